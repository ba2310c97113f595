//! The server that transcripts are played against. Each gets its own process, in an empty directory.
//!
//! All calls block, so no future of this file is ever pending.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use seawall_transcript::{
    Identity, Launcher, Ports, Script, Servers, Socket, Variables, is_ready, option_arguments,
};

use crate::group::Group;
use crate::ports::free_port;
use crate::process::{OURS, PATIENCE, Server, TestDir};

/// Number of attempts to start. Another process may take a port that was found free.
const PORTS_TRIED_MAX: usize = 5;

/// The program to test.
pub struct Target {
    pub program: String,
    arguments: Vec<String>,
    /// The kind and version of the server.
    pub identity: Identity,
}

impl Target {
    /// Our own server, or the command in `SEAWALL_TRANSCRIPT_SERVER`. `SEAWALL_TEST_PROGRAM` is another build of ours.
    /// With `SEAWALL_TRANSCRIPT_GROUP=yes`, ours is the primary of a group.
    pub fn from_environment() -> Result<Target, String> {
        let command = std::env::var("SEAWALL_TRANSCRIPT_SERVER").unwrap_or_default();
        let mut words = command.split_whitespace().map(String::from);
        let is_group = std::env::var("SEAWALL_TRANSCRIPT_GROUP").is_ok_and(|value| value == "yes");
        let ours = if is_group { Identity::group() } else { Identity::ours() };
        let (program, identity) = match words.next() {
            Some(_) if is_group => return Err("a group takes its program from SEAWALL_TEST_PROGRAM".into()),
            Some(program) => (program.clone(), identify(&program)?),
            None => (std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()), ours),
        };
        Ok(Target { program, arguments: words.collect(), identity })
    }

    /// Starts a process in a new directory, with the arguments that belong to its port and directory.
    pub fn spawn(
        &self,
        port: u16,
        arguments: impl Fn(u16, &Path) -> io::Result<Vec<String>>,
    ) -> io::Result<Server> {
        let test_dir = TestDir::new("transcript");
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).args(arguments(port, &test_dir.0)?).current_dir(&test_dir.0);
        Ok(Server::of(&mut command, port)?.owning(test_dir))
    }
}

/// The processes of one transcript. They end when it is dropped.
pub struct Processes<'a> {
    target: &'a Target,
    script: &'a Script,
    servers: Vec<Server>,
    /// The group whose primary is the main server.
    pub group: Option<Group>,
    ports: Ports,
    start: Instant,
}

impl<'a> Processes<'a> {
    pub async fn launch(target: &'a Target, script: &'a Script) -> Result<Processes<'a>, String> {
        let mut all = Processes {
            target,
            script,
            servers: Vec::new(),
            group: None,
            ports: Ports::default(),
            start: Instant::now(),
        };
        all.ports = Ports::launch(script, &mut all).await?;
        Ok(all)
    }

    /// The ends of the servers' logs.
    pub fn logs(&self) -> String {
        self.servers.iter().map(Server::log).collect()
    }

    /// Starts a process with the arguments that belong to its port and directory.
    async fn start(
        &mut self,
        arguments: impl Fn(u16, &Path) -> io::Result<Vec<String>>,
    ) -> Result<u16, String> {
        let (program, mut reason) = (&self.target.program, String::new());
        for _ in 0..PORTS_TRIED_MAX {
            let mut server =
                self.target.spawn(free_port(), &arguments).map_err(|error| format!("{program}: {error}"))?;
            match self.wait_until_ready(&mut server).await {
                Ok(()) => return Ok(self.servers.push_mut(server).port),
                Err(error) => reason = error,
            }
        }
        Err(format!("{program} does not start: {reason}"))
    }

    async fn wait_until_ready(&self, server: &mut Server) -> Result<(), String> {
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            if is_ready(Stream::open(server.port)).await {
                return Ok(());
            }
            if server.has_ended() {
                return Err(format!("ended with {}\n{}", server.ended(), server.log()));
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        Err("does not answer".into())
    }
}

impl Launcher for Processes<'_> {
    async fn start_server(&mut self, lines: &[String]) -> Result<u16, String> {
        let options = options_of(lines)?;
        self.start(|port, _| Ok(server_arguments(port, &options))).await
    }

    async fn start_main(&mut self, lines: &[String]) -> Result<u16, String> {
        if !self.target.identity.is_group {
            return self.start_server(lines).await;
        }
        Ok(self.group.insert(Group::start(self.target, self.script)?).primary_port())
    }

    async fn start_sentinel(&mut self, lines: &[String]) -> Result<u16, String> {
        let arguments = |port: u16, directory: &Path| {
            let file = directory.join("sentinel.conf");
            std::fs::write(&file, format!("port {port}\nbind 127.0.0.1\n{}\n", lines.join("\n")))?;
            Ok(vec![file.display().to_string(), "--sentinel".into()])
        };
        self.start(arguments).await
    }
}

impl Servers for Processes<'_> {
    type Socket = Stream;

    fn variables(&self) -> Variables {
        self.ports.variables()
    }

    async fn connect(&self, client: &str) -> io::Result<Stream> {
        Stream::open(self.ports.of(client))
    }

    async fn sleep(&self, lasting: Duration) {
        std::thread::sleep(lasting);
    }

    /// The kernel has passed it to the server's socket when the write returns.
    async fn let_request_arrive(&self) {}

    fn now(&self) -> Duration {
        self.start.elapsed()
    }
}

/// A client's socket.
pub struct Stream(TcpStream);

impl Stream {
    fn open(port: u16) -> io::Result<Stream> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_nodelay(true)?;
        Ok(Stream(stream))
    }
}

impl Socket for Stream {
    async fn send(&mut self, bytes: &[u8]) {
        _ = self.0.write_all(bytes);
    }

    async fn read(&mut self, buffer: &mut [u8], patience: Duration) -> io::Result<usize> {
        self.0.set_nonblocking(patience.is_zero())?;
        self.0.set_read_timeout(Some(patience).filter(|patience| !patience.is_zero()))?;
        let read = self.0.read(buffer);
        self.0.set_nonblocking(false).and(read)
    }
}

/// Turns lines of redis.conf into arguments.
pub fn options_of(lines: &[String]) -> Result<Vec<String>, String> {
    Ok(lines.iter().map(|line| option_arguments(line)).collect::<Result<Vec<_>, _>>()?.concat())
}

/// All arguments of a server with this port and these options.
pub fn server_arguments(port: u16, options: &[String]) -> Vec<String> {
    let own = ["--port", &port.to_string(), "--bind", "127.0.0.1", "--save", ""].map(String::from);
    [&own[..], options].concat()
}

fn identify(program: &str) -> Result<Identity, String> {
    let output = Command::new(program).arg("--version").output();
    let output = output.map_err(|error| format!("{program}: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    Identity::parse(&text).ok_or_else(|| format!("{program} does not say what it is: {text}"))
}
