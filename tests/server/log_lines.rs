//! The server log must contain the messages for which container health checks, alerts and test harnesses of
//! Redis wait.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

/// The server's process ID, and the lines of its log up to the one that contains `last`.
fn first_lines(options: &[&str], last: &str) -> (u32, Vec<String>) {
    let port = crate::ports::free_port().to_string();
    let mut process = Command::new(env!("CARGO_BIN_EXE_seawall"))
        .args(["--port", &port, "--bind", "127.0.0.1", "--save", ""])
        .args(options)
        .stdout(Stdio::piped())
        .spawn()
        .expect("the server starts");
    let output = process.stdout.take().expect("its output is piped");
    let mut lines = Vec::new();
    for line in BufReader::new(output).lines().map_while(Result::ok) {
        lines.push(line);
        if lines.last().is_some_and(|line| line.contains(last)) {
            break;
        }
    }
    let _ = process.kill();
    let _ = process.wait();
    (process.id(), lines)
}

#[test]
fn a_harness_finds_process_number_and_readiness() {
    let (process, lines) = first_lines(&["--always-show-logo", "yes"], "Ready to accept connections");
    let text = lines.join("\n");
    let mut rest = text.as_str();
    for expected in [&format!(" PID: {process}"), "Server initialized", "Ready to accept connections"] {
        let Some(at) = rest.find(expected) else {
            panic!("{expected:?} is missing, or comes too early:\n{text}")
        };
        rest = &rest[at..];
    }
}

#[test]
fn a_maxmemory_without_its_unit_is_named() {
    let says_so = |limit: &str| {
        let (_, lines) = first_lines(&["--maxmemory", limit], "Ready to accept connections");
        lines.iter().any(|line| line.contains("You specified a maxmemory value that is less than 1MB"))
    };
    assert!(says_so("100"));
    assert!(!says_so("100mb") && !says_so("0"));
}
