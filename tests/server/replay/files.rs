//! Writes AOFs for tests, and starts servers that load them.

use std::fs;

use seawall::protocol::client::{Value, encode};

use crate::process::{Client, OURS, Server, TestDir};

/// Commands in RESP. Each line is one command. A quoted word may contain spaces.
pub fn stream(lines: &[&str]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for line in lines {
        encode(&mut bytes, &seawall::text::quote::split_args(line.as_bytes()).unwrap());
    }
    bytes
}

/// A directory with an AOF of these bytes, in the place where servers before Redis 7 keep it.
pub fn test_dir(name: &str, log: &[u8]) -> TestDir {
    let test_dir = TestDir::new(&format!("replay-{name}"));
    fs::write(test_dir.0.join("appendonly.aof"), log).unwrap();
    test_dir
}

const OPTIONS: [&str; 6] = ["--appendonly", "yes", "--save", "", "--logfile", "server.log"];

/// Starts a server that loads this AOF.
pub fn load(test_dir: &TestDir, options: &[&str]) -> Server {
    Server::start(OURS, &test_dir.0, &[&OPTIONS, options].concat())
}

/// Starts a server that must refuse this AOF. Returns its log.
pub fn refusal(test_dir: &TestDir, options: &[&str]) -> String {
    let mut server = Server::spawn(OURS, &test_dir.0, &[&OPTIONS, options].concat());
    assert!(!server.ended().success());
    fs::read_to_string(test_dir.0.join("server.log")).unwrap()
}

/// Executes a command. Returns the reply as text.
pub fn ask(client: &mut Client, line: &str) -> String {
    let words = seawall::text::quote::split_args(line.as_bytes()).unwrap();
    text(&client.ask_words(&words))
}

fn text(value: &Value) -> String {
    match value {
        Value::Integer(number) => number.to_string(),
        Value::Null => "nil".into(),
        Value::Array(values) => values.iter().map(text).collect::<Vec<_>>().join(" "),
        Value::Error(error) => String::from_utf8_lossy(error).into_owned(),
        other => String::from_utf8_lossy(other.as_bytes().unwrap_or_default()).into_owned(),
    }
}
