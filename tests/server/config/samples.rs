//! Configuration files as they are left by old versions, distributions, container images, charts, editors and
//! users. A server must start with each of them and use the right values, or name the wrong line and what to
//! do. `files/expected.txt` gives the expected results.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use seawall::config::Config;
use seawall::protocol::client::Value;

use super::support::value;
use crate::ports;
use crate::process::{Client, OURS, PATIENCE, TestDir};

enum Expected {
    /// The server starts with these values of parameters.
    Starts(Vec<(String, String)>),
    /// The server refuses this line, with a message that contains this text.
    Refused(String, String),
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/server/config/files")
}

fn expectations() -> BTreeMap<String, Expected> {
    let text = include_str!("files/expected.txt");
    let paragraphs = text.split("\n\n").skip(1);
    let read = |paragraph: &str| {
        let mut lines = paragraph.lines();
        let name = lines.next().expect("a file's name").to_owned();
        let lines: Vec<&str> = lines.map(str::trim).collect();
        if let Some((line, reason)) =
            lines[0].strip_prefix("refused at line ").and_then(|rest| rest.split_once(": "))
        {
            return (name, Expected::Refused(line.to_owned(), reason.to_owned()));
        }
        let values = lines.iter().map(|line| {
            let (name, value) = line.split_once('=').expect("a parameter and its value");
            (name.trim().to_owned(), value.trim().to_owned())
        });
        (name, Expected::Starts(values.collect()))
    };
    paragraphs.map(read).collect()
}

#[test]
fn every_file_starts_or_names_the_line() {
    let expected = expectations();
    let listed = std::fs::read_dir(folder()).unwrap().map(|entry| entry.unwrap().file_name());
    let mut files: Vec<String> = listed.map(|name| name.into_string().unwrap()).collect();
    files.retain(|name| name.ends_with(".conf"));
    files.sort();
    assert!(files.iter().eq(expected.keys()), "each file stands in expected.txt: {files:?}");
    assert!(files.len() >= 60, "there are {}", files.len());
    let test_dir = TestDir::new("files");
    for (name, expected) in expected {
        let outcome = start(&name, &test_dir.0);
        match expected {
            Expected::Starts(values) => {
                assert_eq!(outcome, Ok(()), "{name}");
                let config = read(&name);
                for (parameter, expected) in values {
                    assert_eq!(value(&config, &parameter), expected, "{name}: {parameter}");
                }
            }
            Expected::Refused(line, reason) => {
                let said = outcome.expect_err(&name);
                assert!(said.contains(&format!("{name}, at line {line}\n")), "{name}: {said}");
                assert!(said.contains(&reason), "{name}: {said}");
            }
        }
    }
}

/// Starts a server with the file, but in another directory and without a primary. The error is what the
/// server printed instead of starting.
fn start(name: &str, test_dir: &Path) -> Result<(), String> {
    let port = ports::free_port();
    let mut command = Command::new(std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()));
    command.args([name, "--port", &port.to_string(), "--bind", "127.0.0.1", "--unixsocket", ""]);
    // The certificates that a file names are not on this machine. `ci/secured` starts servers with TLS.
    command.args(["--tls-port", "0"]);
    command.args(["--daemonize", "no", "--supervised", "no", "--logfile", "", "--pidfile", ""]);
    command.args(["--replicaof", "no", "one", "--dir"]).arg(test_dir).current_dir(folder());
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut process = Ended(command.spawn().unwrap());
    let deadline = Instant::now() + PATIENCE;
    while Instant::now() < deadline {
        if process.0.try_wait().unwrap().is_some() {
            let mut said = String::new();
            std::io::Read::read_to_string(&mut process.0.stderr.take().unwrap(), &mut said).unwrap();
            return Err(said);
        }
        let is_loading = |reply: &Value| reply.as_error().is_some_and(|text| text.starts_with(b"LOADING"));
        let reply = Client::open(port).map(|mut client| client.ask(&["PING"]));
        if let Some(reply) = reply.filter(|reply| !is_loading(reply)) {
            let is_served = match &reply {
                Value::Simple(text) => text == b"PONG",
                Value::Error(text) => text.starts_with(b"NOAUTH"),
                _ => false,
            };
            assert!(is_served, "{name}: {reply:?}");
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    Err("neither serves nor ends".to_owned())
}

/// A process that is killed when this is dropped.
struct Ended(Child);

impl Drop for Ended {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn read(name: &str) -> Config {
    let mut config = Config::default();
    let text = std::fs::read(folder().join(name)).unwrap();
    let mut include = |path: &str| match std::fs::read(folder().join(path)) {
        Ok(text) => Ok(vec![(path.to_owned(), text)]),
        Err(_) if path.contains('*') => Ok(Vec::new()),
        Err(e) => Err(e.to_string()),
    };
    config.load(name, &text, &mut include).unwrap_or_else(|error| panic!("{error}"));
    config
}
