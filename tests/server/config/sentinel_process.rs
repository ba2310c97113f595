//! How a sentinel starts, and what it does when its file cannot be written.

use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::{Command, Stdio};

use crate::process::{OURS, Server, TestDir};

/// A file for a sentinel that monitors a server that does not exist.
fn write(test_dir: &TestDir, more: &str) -> String {
    let file = test_dir.0.join("sentinel.conf");
    std::fs::write(&file, format!("# mine\nsentinel monitor cache 127.0.0.1 1 2\n{more}")).unwrap();
    file.display().to_string()
}

fn start(program: &str, test_dir: &TestDir, options: &[&str]) -> Server {
    Server::start(program, &test_dir.0, &[options, &["--logfile", "log"]].concat())
}

fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

fn wait_for(server: &Server, path: &Path, text: &str) {
    server.wait_until(text, |_| read(path).contains(text));
}

/// The error of a program that does not start.
fn refusal(test_dir: &TestDir, args: &[&str]) -> String {
    let output =
        Command::new(OURS).args(args).current_dir(&test_dir.0).stdin(Stdio::null()).output().unwrap();
    assert!(!output.status.success());
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn a_link_with_the_name_of_a_sentinel_runs_one() {
    let test_dir = TestDir::new("sentinel-link");
    let (file, link) = (write(&test_dir, ""), test_dir.0.join("redis-sentinel"));
    symlink(OURS, &link).unwrap();
    let server = start(link.to_str().unwrap(), &test_dir, &[&file]);
    let log = read(test_dir.0.join("log"));
    let line = log.lines().find(|line| line.contains("Running mode=sentinel, port=")).expect(&log);
    assert!(line.contains(":X "), "{line}");
    wait_for(&server, Path::new(&file), "sentinel myid ");
    assert!(read(&file).starts_with("# mine\nsentinel monitor cache 127.0.0.1 1 2\n"));
}

#[test]
fn what_keeps_a_sentinel_from_starting_is_named() {
    let test_dir = TestDir::new("sentinel-refused");
    let needs_file =
        "Sentinel needs config file on disk to save state. Exiting... Name it as the first argument.";
    assert_eq!(refusal(&test_dir, &["--sentinel"]).trim_end(), needs_file);
    assert!(refusal(&test_dir, &["--sentinel", "gone.conf"]).contains("can't open config file 'gone.conf'"));
    let state =
        refusal(&test_dir, &[&write(&test_dir, "sentinel state-config-file /nowhere/s.conf"), "--sentinel"]);
    let expected = "Sentinel config file /nowhere/s.conf is not writable: No such file or directory. Exiting... Make it writable, or set 'sentinel state-config-file' to a file that is";
    assert!(state.contains(expected), "{state}");
    let script = test_dir.0.join("script");
    std::fs::write(&script, "#!/bin/sh\n").unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o644)).unwrap();
    let file = write(&test_dir, &format!("sentinel notification-script cache {}", script.display()));
    let said = refusal(&test_dir, &[&file, "--sentinel"]);
    assert!(said.contains("at line 3\n"), "{said}");
    assert!(said.contains("Notification script seems non existing or non executable."), "{said}");
}

#[test]
fn a_file_for_the_state_leaves_the_own_file_alone() {
    let test_dir = TestDir::new("sentinel-state");
    let more = "sentinel state-config-file state.conf\nsentinel parallel-syncs cache 3\n";
    let (file, state) = (write(&test_dir, more), test_dir.0.join("state.conf"));
    let before = read(&file);
    let server = start(OURS, &test_dir, &[&file, "--sentinel"]);
    wait_for(&server, &state, "sentinel myid ");
    server.kill();
    let first = read(&state);
    assert!(!first.contains("monitor") && !first.contains("parallel-syncs"), "{first}");
    std::fs::write(&state, format!("{first}sentinel monitor cache 127.0.0.1 2 2\n")).unwrap();
    let server = start(OURS, &test_dir, &[&file, "--sentinel", "--sentinel", "announce-port", "7"]);
    wait_for(&server, &state, "sentinel announce-port 7");
    let second = read(&state);
    assert!(first.lines().all(|line| second.contains(line)), "{second}");
    assert!(second.contains("sentinel monitor cache 127.0.0.1 2 2"), "{second}");
    assert_eq!(read(&file), before);
}

#[test]
fn a_save_that_fails_is_reported_once_and_tried_again() {
    let test_dir = TestDir::new("sentinel-saving");
    let file = write(&test_dir, "");
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).unwrap();
    let (leftover, other) = (format!("{file}.1f.tmp"), format!("{file}.mine.tmp"));
    std::fs::write(&leftover, "sentinel my").unwrap();
    std::fs::write(&other, "").unwrap();
    let server = start(OURS, &test_dir, &[&file, "--sentinel"]);
    wait_for(&server, Path::new(&file), "sentinel myid ");
    assert!(!Path::new(&leftover).exists() && Path::new(&other).exists());
    assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    // A directory in place of the file lets every save fail.
    std::fs::remove_file(&file).unwrap();
    std::fs::create_dir(&file).unwrap();
    let hello = |epoch: u32| format!("127.0.0.1,5,{},{epoch},cache,127.0.0.1,1,0", "a".repeat(40));
    let mut client = server.client();
    let log = test_dir.0.join("log");
    for epoch in 1..4 {
        client.ask(&["PUBLISH", "__sentinel__:hello", &hello(epoch)]);
        wait_for(&server, &log, &format!("+new-epoch {epoch}"));
    }
    wait_for(&server, &log, "-save cannot save the state");
    let verdict = client.ask(&["SENTINEL", "CKQUORUM", "cache"]);
    assert!(String::from_utf8_lossy(verdict.as_error().unwrap()).contains("This Sentinel cannot vote"));
    std::fs::remove_dir(&file).unwrap();
    wait_for(&server, &log, "+save the state can be saved again");
    assert_eq!(read(&log).matches("-save cannot").count(), 1);
    assert!(read(&file).contains("sentinel current-epoch 3"));
}
