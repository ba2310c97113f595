//! The server under test. Each transcript gets its own process.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use super::ports::free_port;
use super::versions::Identity;
use super::wire::{Connection, Event, Value};

/// Number of attempts to start. Another process may take a port that was found free.
const PORTS_TRIED_MAX: usize = 5;
/// Longest time from a server's start until it listens.
const START_MAX: Duration = Duration::from_secs(10);

/// The program to test, and the directory for its processes.
pub struct Target {
    program: String,
    arguments: Vec<String>,
    directory: PathBuf,
    /// The kind and version of the server.
    pub identity: Identity,
}

impl Target {
    /// Our own server, or the command in `SEAWALL_TRANSCRIPT_SERVER`. `SEAWALL_TEST_PROGRAM` is another build of ours.
    pub fn from_environment(ours: &str, directory: &str) -> Result<Target, String> {
        let command = std::env::var("SEAWALL_TRANSCRIPT_SERVER").unwrap_or_default();
        let mut words = command.split_whitespace().map(String::from);
        let (program, identity) = match words.next() {
            Some(program) => (program.clone(), identify(&program)?),
            None => (std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(ours.into()), Identity::ours()),
        };
        Ok(Target { program, arguments: words.collect(), directory: directory.into(), identity })
    }

    /// Starts a process with additional options. It ends when the returned value is dropped.
    pub fn start(&self, options: &[String]) -> Result<Server, String> {
        self.start_with(|port| {
            let port = port.to_string();
            let own = ["--port", &port, "--bind", "127.0.0.1", "--save", ""];
            let mut arguments = [&own.map(String::from), options].concat();
            if options.iter().any(|option| option == "--cluster-enabled") {
                arguments.extend(["--dir".into(), self.empty_directory(&port)?]);
            }
            Ok(arguments)
        })
    }

    /// A node of a cluster must not find the nodes.conf of another.
    fn empty_directory(&self, port: &str) -> Result<String, String> {
        let path = self.directory.join(format!("node-{port}"));
        let _ = std::fs::remove_dir_all(&path);
        std::fs::create_dir(&path).map_err(|error| error.to_string())?;
        Ok(path.display().to_string())
    }

    /// Starts a sentinel with these lines in its configuration file.
    pub fn start_sentinel(&self, lines: &[String]) -> Result<Server, String> {
        self.start_with(|port| {
            let file = self.directory.join(format!("sentinel-{port}.conf"));
            let text = format!("port {port}\nbind 127.0.0.1\n{}\n", lines.join("\n"));
            std::fs::write(&file, text).map_err(|error| error.to_string())?;
            Ok(vec![file.display().to_string(), "--sentinel".into()])
        })
    }

    /// Starts a process with the arguments that belong to its port.
    fn start_with(&self, arguments: impl Fn(u16) -> Result<Vec<String>, String>) -> Result<Server, String> {
        let mut reason = String::new();
        for _ in 0..PORTS_TRIED_MAX {
            let port = free_port();
            match self.start_on(port, &arguments(port)?) {
                Ok(server) => return Ok(server),
                Err(error) => reason = error,
            }
        }
        Err(format!("{} does not start: {reason}", self.program))
    }

    fn start_on(&self, port: u16, arguments: &[String]) -> Result<Server, String> {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).args(arguments);
        command.current_dir(&self.directory).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let process = command.spawn().map_err(|error| error.to_string())?;
        let mut server = Server { process, port };
        server.wait_until_ready()?;
        Ok(server)
    }
}

/// A running server.
pub struct Server {
    process: Child,
    /// The port on which it listens.
    pub port: u16,
}

impl Server {
    fn wait_until_ready(&mut self) -> Result<(), String> {
        let deadline = Instant::now() + START_MAX;
        while Instant::now() < deadline {
            if self.is_ready() {
                return Ok(());
            }
            if let Ok(Some(status)) = self.process.try_wait() {
                return Err(format!("ended with {status}"));
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        Err("does not answer".into())
    }

    /// Whether the server answers and has loaded its data. Another error, for example because it requires a
    /// password, counts as an answer.
    fn is_ready(&self) -> bool {
        let Ok(mut connection) = Connection::open(self.port) else { return false };
        connection.send(b"PING\r\n");
        match connection.receive(Duration::from_secs(1)) {
            Ok(Event::Reply(Value::Text(b'-', error))) => !error.starts_with(b"LOADING"),
            Ok(Event::Reply(_)) => true,
            _ => false,
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn identify(program: &str) -> Result<Identity, String> {
    let output = Command::new(program).arg("--version").output();
    let output = output.map_err(|error| format!("{program}: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    Identity::parse(&text).ok_or_else(|| format!("{program} does not say what it is: {text}"))
}
