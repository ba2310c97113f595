//! Options of earlier versions are still accepted. `--help` ends the program once all others are known.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

const COMMAND_LINES: &[&str] =
    &["60 --seed 1 --ours file --theirs file --only string,list --plain --length 60 --differences 20"];

#[test]
fn options_of_4f239d8_are_accepted() {
    for line in COMMAND_LINES {
        let mut command = Command::new(env!("CARGO_BIN_EXE_seawall-differential"));
        let output = command.args(line.split(' ')).arg("--help").output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
