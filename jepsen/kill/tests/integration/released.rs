//! Options of earlier versions are still accepted. `--help` ends the program once all others are known.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

const COMMAND_LINES: &[&str] = &[
    "200 1 --server file --mode everysec --run 1 --lives 5 --ballast 10 --prove --replicated --room folder",
];

#[test]
fn options_of_4f239d8_are_accepted() {
    for line in COMMAND_LINES {
        let mut command = Command::new(env!("CARGO_BIN_EXE_seawall-kill"));
        let output = command.args(line.split(' ')).arg("--help").output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
