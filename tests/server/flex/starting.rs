//! Wrong settings, and the life of the file.

use std::os::unix::fs::PermissionsExt;

use super::{ALL_COLD, assert_values, fill};
use crate::process::{OURS, Server, TestDir};

fn check_config(test_dir: &TestDir, options: &[&str]) -> (bool, String) {
    let check = std::process::Command::new(OURS)
        .arg("--check-config")
        .args(options)
        .current_dir(&test_dir.0)
        .output()
        .unwrap();
    let said = String::from_utf8([check.stdout, check.stderr].concat()).unwrap();
    (check.status.success(), said)
}

#[test]
fn the_start_and_the_check_warn_of_limits_beyond_the_machine() {
    let test_dir = TestDir::new("flex-warnings");
    let options = [ALL_COLD, &["--flex-max-storage", "100000gb", "--maxmemory", "100000gb"]].concat();
    let (is_valid, said) = check_config(&test_dir, &options);
    let server = Server::start(OURS, &test_dir.0, &options);
    for warning in ["flex-max-storage is more than", "maxmemory is more than"] {
        assert!(is_valid && said.contains(warning), "{said}");
        assert!(server.log().contains(warning), "{}", server.log());
        assert!(!check_config(&test_dir, ALL_COLD).1.contains(warning));
    }
}

#[test]
fn a_wrong_setting_is_named_by_the_start_and_by_the_check() {
    let test_dir = TestDir::new("flex-wrong");
    for (setting, cause) in [
        (["--flex-storage-path", "not-mounted"], "not-mounted: No such file or directory"),
        (["--flex-hot-threshold", "80"], "between 0 and 0.95"),
        (["--flex-max-storage", "100"], "at least 128mb"),
    ] {
        let options = [ALL_COLD, &setting].concat();
        let mut server = Server::spawn(OURS, &test_dir.0, &options);
        assert!(!server.ended().success() && server.log().contains(cause), "{}", server.log());
        let (is_valid, said) = check_config(&test_dir, &options);
        assert!(!is_valid && said.contains(cause), "{said}");
    }
}

#[test]
fn the_file_belongs_to_one_server_and_goes_with_it() {
    let (own, other) = (TestDir::new("flex-own"), TestDir::new("flex-other"));
    let (mut server, path) = (Server::start(OURS, &own.0, ALL_COLD), own.0.join("values.flex"));
    fill(&mut server.client(), 3);
    let mut second = Server::spawn(
        OURS,
        &other.0,
        &[ALL_COLD, &["--flex-storage-path", own.0.to_str().unwrap()]].concat(),
    );
    assert!(!second.ended().success() && second.log().contains("another server uses"), "{}", second.log());
    assert_values(&mut server.client(), 0..3);
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    server.signal("TERM");
    assert!(server.ended().success() && !path.exists());
}
