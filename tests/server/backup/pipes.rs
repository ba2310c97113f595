//! Backups on standard output and input.

use std::io::Write;
use std::process::{Command, Stdio};

use super::cluster::{cluster, fill};
use super::{address, command, outcome, succeed};
use crate::process::TestDir;

fn restore(test_dir: &TestDir, input: &[u8]) -> (bool, String) {
    let mut child = command(&test_dir.0, &["restore", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    // The tool may refuse before it has read all.
    let _ = child.stdin.take().unwrap().write_all(input);
    outcome(child.wait_with_output().unwrap())
}

#[test]
fn a_cluster_passes_through_a_pipe_unless_that_is_cut() {
    let (test_dir, nodes) = (TestDir::new("pipe"), cluster(2));
    fill(&nodes);
    let archive = command(&test_dir.0, &["backup", &address(&nodes[0]), "-"]).output().unwrap().stdout;
    assert!(matches!(restore(&test_dir, &archive), (true, text) if text.contains("600 keys")));
    let end = archive.iter().rposition(|byte| *byte == b'}').unwrap();
    for cut in (0..end).step_by(512).chain([100, 700, end]) {
        assert!(!restore(&test_dir, &archive[..cut]).0, "cut at {cut}");
    }
    std::fs::write(test_dir.0.join("all.tar"), archive).unwrap();
    assert!(Command::new("tar").args(["xf", "all.tar"]).current_dir(&test_dir.0).status().unwrap().success());
    assert!(["all.tar", "."].iter().all(|it| succeed(&test_dir, &["restore", it]).contains("600 keys")));
}

#[test]
fn an_rdb_file_is_read_from_a_pipe_and_a_closed_pipe_is_a_failure() {
    let (server, test_dir) = super::refusals::backed_up(&["DEBUG POPULATE 20000"]);
    let file = std::fs::read(test_dir.0.join("one/dump.rdb")).unwrap();
    assert!(matches!(restore(&test_dir, &file), (true, text) if text.contains("20000 keys")));
    let (_, closed) = std::io::pipe().unwrap();
    let output = command(&test_dir.0, &["backup", &address(&server), "-"]).stdout(closed).output().unwrap();
    assert!(matches!(outcome(output), (false, text) if text.contains("There is no backup")));
}
