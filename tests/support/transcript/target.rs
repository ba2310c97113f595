//! The server under test. Each transcript gets its own process, in an empty directory.

use std::io;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use super::versions::Identity;
use super::wire::{Connection, Event, Value};
use crate::ports::free_port;
use crate::process::{OURS, PATIENCE, Server, TestDir};

/// Number of attempts to start. Another process may take a port that was found free.
const PORTS_TRIED_MAX: usize = 5;

/// The program to test.
pub struct Target {
    program: String,
    arguments: Vec<String>,
    /// The kind and version of the server.
    pub identity: Identity,
}

impl Target {
    /// Our own server, or the command in `SEAWALL_TRANSCRIPT_SERVER`. `SEAWALL_TEST_PROGRAM` is another build of ours.
    pub fn from_environment() -> Result<Target, String> {
        let command = std::env::var("SEAWALL_TRANSCRIPT_SERVER").unwrap_or_default();
        let mut words = command.split_whitespace().map(String::from);
        let (program, identity) = match words.next() {
            Some(program) => (program.clone(), identify(&program)?),
            None => (std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()), Identity::ours()),
        };
        Ok(Target { program, arguments: words.collect(), identity })
    }

    /// Starts a process with additional options. It ends when the returned value is dropped.
    pub fn start(&self, options: &[String]) -> Result<Server, String> {
        self.start_with(|port, _| {
            let own = ["--port", &port.to_string(), "--bind", "127.0.0.1", "--save", ""].map(String::from);
            Ok([&own, options].concat())
        })
    }

    /// Starts a sentinel with these lines in its configuration file.
    pub fn start_sentinel(&self, lines: &[String]) -> Result<Server, String> {
        self.start_with(|port, directory| {
            let file = directory.join("sentinel.conf");
            std::fs::write(&file, format!("port {port}\nbind 127.0.0.1\n{}\n", lines.join("\n")))?;
            Ok(vec![file.display().to_string(), "--sentinel".into()])
        })
    }

    /// Starts a process with the arguments that belong to its port and directory.
    fn start_with(
        &self,
        arguments: impl Fn(u16, &Path) -> io::Result<Vec<String>>,
    ) -> Result<Server, String> {
        let mut reason = String::new();
        for _ in 0..PORTS_TRIED_MAX {
            let mut server = self.spawn(&arguments).map_err(|error| format!("{}: {error}", self.program))?;
            match wait_until_ready(&mut server) {
                Ok(()) => return Ok(server),
                Err(error) => reason = error,
            }
        }
        Err(format!("{} does not start: {reason}", self.program))
    }

    fn spawn(&self, arguments: impl Fn(u16, &Path) -> io::Result<Vec<String>>) -> io::Result<Server> {
        let port = free_port();
        let test_dir = TestDir::new("transcript");
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).args(arguments(port, &test_dir.0)?).current_dir(&test_dir.0);
        Ok(Server::of(&mut command, port)?.owning(test_dir))
    }
}

fn wait_until_ready(server: &mut Server) -> Result<(), String> {
    let deadline = Instant::now() + PATIENCE;
    while Instant::now() < deadline {
        if is_ready(server.port) {
            return Ok(());
        }
        if server.has_ended() {
            return Err(format!("ended with {}", server.ended()));
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    Err("does not answer".into())
}

/// Whether the server answers and has loaded its data. Another error, for example because it requires a
/// password, counts as an answer.
fn is_ready(port: u16) -> bool {
    let Ok(mut connection) = Connection::open(port) else { return false };
    connection.send(b"PING\r\n");
    match connection.receive(Duration::from_secs(1)) {
        Ok(Event::Reply(Value::Text(b'-', error))) => !error.starts_with(b"LOADING"),
        Ok(Event::Reply(_)) => true,
        _ => false,
    }
}

fn identify(program: &str) -> Result<Identity, String> {
    let output = Command::new(program).arg("--version").output();
    let output = output.map_err(|error| format!("{program}: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    Identity::parse(&text).ok_or_else(|| format!("{program} does not say what it is: {text}"))
}
