//! The server log must contain the messages for which container health checks, alerts and test harnesses of
//! Redis wait.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::process::{OURS, Server, TestDir};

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

#[test]
fn structured_lines_keep_any_text_on_one_line() {
    let test_dir = TestDir::new("log-format");
    let options = ["--logfile", "log", "--log-format", "json", "--log-timestamp-format", "milliseconds"];
    let server = Server::start(OURS, &test_dir.0, &options);
    let (text, read) = ("a\n\"b\" \\ level=x", || std::fs::read_to_string(test_dir.0.join("log")).unwrap());
    let log = || server.client().ask(&["EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", "0", text]);
    log();
    let lines: Vec<Value> = read().lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let last = lines.last().unwrap();
    assert_eq!((&last["role"], &last["level"]), (&json!("primary"), &json!("warning")));
    assert!(last["message"].as_str().unwrap().ends_with("\"b\" \\ level=x"), "{last}");
    assert!(last["timestamp"].as_str().unwrap().parse::<u64>().is_ok() && last["pid"] == server.process_id());
    server.client().run(&["CONFIG SET log-format logfmt log-timestamp-format iso8601"]);
    log();
    let line = read().lines().last().unwrap().to_owned();
    assert!(line.starts_with(&format!("pid={} role=primary timestamp=\"2", server.process_id())), "{line}");
    assert!(line.contains(" level=warning message=\"a") && line.ends_with(r#"\"b\" \\ level=x""#), "{line}");
}

#[test]
fn user_data_can_be_kept_out_of_the_log() {
    let test_dir = TestDir::new("log-hidden");
    std::fs::write(test_dir.0.join("appendonly.aof"), "*2\r\n$7\r\nunknown\r\n$7\r\nprivate\r\n").unwrap();
    let options = ["--logfile", "log", "--appendonly", "yes", "--aof-skip-failing-commands", "yes"];
    let _server =
        Server::start(OURS, &test_dir.0, &[&options[..], &["--hide-user-data-from-log", "yes"]].concat());
    let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    assert!(log.contains("'unknown *redacted*'") && !log.contains("private"), "{log}");
}

#[test]
fn a_crash_leaves_a_last_line_in_the_format_of_the_others() {
    use std::os::unix::process::ExitStatusExt;
    let formats = [("legacy", "legacy"), ("logfmt", "iso8601"), ("json", "milliseconds")];
    for (signal, (format, time)) in ["ABRT", "SEGV", "BUS", "ILL", "FPE"].iter().zip(formats.iter().cycle()) {
        let test_dir = TestDir::new("log-crash");
        let options = ["--logfile", "log", "--log-format", format, "--log-timestamp-format", time];
        let mut server = Server::start(OURS, &test_dir.0, &options);
        server.client().ask(&["EVAL", "redis.log(redis.LOG_WARNING, 'Seawall runs')", "0"]);
        server.signal(signal);
        let number = server.ended().signal().expect("the signal ends the server");
        let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
        let (usual, last) = (log.lines().find(|line| line.contains("Seawall runs")), log.lines().last());
        assert!(last.unwrap().contains(&format!("crashed by signal: {number} (SIG{signal})")), "{log}");
        let head = |line: &str| line.split("Seawall").next().unwrap().replace(char::is_numeric, "0");
        assert_eq!(last.map(head), usual.map(head));
    }
}

/// An RDB file with these parts and no checksum.
fn write_rdb(test_dir: &TestDir, parts: &[u8]) {
    std::fs::write(test_dir.0.join("dump.rdb"), [b"REDIS0009", parts, b"\xff", &[0; 8]].concat()).unwrap();
}

/// A string of an RDB file, with 5,000 lines.
fn long_rdb_text() -> Vec<u8> {
    let text = b"\nforged \x1b[31m".repeat(5000);
    [&[0x80][..], &(text.len() as u32).to_be_bytes(), &text].concat()
}

#[test]
fn aux_fields_are_logged_shortly_and_in_bounded_number() {
    let (test_dir, text) = (TestDir::new("log-aux"), long_rdb_text());
    let fields = [&text[..], b"\x09redis-ver", b"\x03lua"].map(|name| [b"\xfa", name, &text].concat());
    write_rdb(&test_dir, &fields.concat().repeat(30));
    let (_, lines) = first_lines(&["--dir", test_dir.0.to_str().unwrap()], "DB loaded from disk");
    let count = |words: &str| lines.iter().filter(|line| line.contains(words)).count();
    assert_eq!([r"AUX field: '\nforged", r"by version \nforged", "Can't add a script"].map(count), [10; 3]);
    assert_eq!(count("of this file are not logged"), 3);
    assert!(lines.iter().all(|line| line.len() < 1000 && !line.contains(char::is_control)));
}

#[test]
fn a_long_key_of_a_damaged_file_is_shortened() {
    let test_dir = TestDir::new("log-long-key");
    write_rdb(&test_dir, &[&b"\x10"[..], &long_rdb_text(), b"\x03bad"].concat());
    let (_, lines) = first_lines(&["--dir", test_dir.0.to_str().unwrap()], "forged");
    let last = lines.last().unwrap();
    assert!(last.contains("forged") && last.len() < 16 * 1024, "{} bytes", last.len());
}

#[test]
fn a_script_logs_all_its_text_but_cannot_forge_a_record() {
    let (test_dir, long) = (TestDir::new("log-forged"), "x".repeat(20_000));
    let server = Server::start(OURS, &test_dir.0, &["--logfile", "log"]);
    server.client().ask(&[
        "EVAL",
        "redis.log(redis.LOG_WARNING, ARGV[1])",
        "0",
        &format!("{long}\n1:M forged"),
    ]);
    let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    assert!(log.contains(&long) && log.contains("1:M forged") && !log.contains("\n1:M forged"));
}
