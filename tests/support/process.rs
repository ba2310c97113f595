//! Real servers as processes, each in its own directory, with clients for them.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use seawall::protocol::client::{DecodeLimits, Decoder, Value, encode};

use crate::ports;

pub const OURS: &str = env!("CARGO_BIN_EXE_seawall");
/// A general timeout, which is long enough for a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(120);
const LOG_SHOWN_BYTES: usize = 8192;

/// A directory for one test. It is removed at the end.
pub struct TestDir(pub PathBuf);

impl TestDir {
    pub fn new(name: &str) -> TestDir {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let (process, number) = (std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let path = std::env::temp_dir().join(format!("seawall-{process}-{number}-{name}"));
        // A server must not load what a killed run with the same process ID has left.
        let _ = std::fs::remove_dir_all(&path);
        std::fs::create_dir_all(&path).unwrap();
        TestDir(path)
    }

    pub fn dump(&self) -> PathBuf {
        self.0.join("dump.rdb")
    }
}

impl Drop for TestDir {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// The temporary file to which a server writes its RDB file.
pub fn temporary(test_dir: &TestDir, server: &Server) -> PathBuf {
    test_dir.0.join(format!("temp-{}-dump.rdb", server.port))
}

pub struct Server {
    process: Child,
    pub port: u16,
    /// Removed after the process has ended.
    own_dir: Option<TestDir>,
    /// Has the file with what the process prints. Tests look at the files in its working directory.
    log_dir: TestDir,
}

impl Server {
    /// Runs a command that is to listen at this port.
    pub fn of(command: &mut Command, port: u16) -> std::io::Result<Server> {
        let log_dir = TestDir::new("log");
        let log = std::fs::File::create(log_dir.0.join("log"))?;
        let process = command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn()?;
        Ok(Server { process, port, own_dir: None, log_dir })
    }

    /// The last lines that the process has printed.
    pub fn log(&self) -> String {
        let bytes = std::fs::read(self.log_dir.0.join("log")).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes[bytes.len().saturating_sub(LOG_SHOWN_BYTES)..]);
        format!("--- the log of the server at port {}\n{text}", self.port)
    }

    pub fn owning(mut self, test_dir: TestDir) -> Server {
        self.own_dir = Some(test_dir);
        self
    }

    /// Starts our server in a directory of its own.
    pub fn ours(options: &[&str]) -> Server {
        let test_dir = TestDir::new("server");
        Server::start(OURS, &test_dir.0, options).owning(test_dir)
    }

    /// Starts our server under `ulimit -v`.
    pub fn confined(kilobytes: u64, options: &str) -> Server {
        let (test_dir, port) = (TestDir::new("confined"), ports::free_port());
        let line = format!("ulimit -v {kilobytes}; exec \"$0\" --port {port} --bind 127.0.0.1 {options}");
        let program = std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into());
        let server =
            Server::of(Command::new("sh").args(["-c", &line, &program]).current_dir(&test_dir.0), port)
                .unwrap();
        server.wait_until("it serves", |_| server.serves());
        server.owning(test_dir)
    }

    pub fn spawn(program: &str, test_dir: &Path, options: &[&str]) -> Server {
        Server::spawn_at(program, test_dir, ports::free_port(), options)
    }

    fn spawn_at(program: &str, test_dir: &Path, port: u16, options: &[&str]) -> Server {
        let other = std::env::var("SEAWALL_TEST_PROGRAM").ok().filter(|_| program == OURS);
        let mut command = Command::new(other.as_deref().unwrap_or(program));
        // A configuration file must be the first argument.
        let has_file = options.first().is_some_and(|first| !first.starts_with('-'));
        let (file, options) = options.split_at(usize::from(has_file));
        command.args(file).args(["--port", &port.to_string(), "--bind", "127.0.0.1"]);
        command.args(["--enable-debug-command", "yes"]).args(options);
        Server::of(command.current_dir(test_dir), port).expect(program)
    }

    /// Starts a server and waits until it has loaded its data.
    pub fn start(program: &str, test_dir: &Path, options: &[&str]) -> Server {
        Server::start_at(program, test_dir, ports::free_port(), options)
    }

    /// Starts a server at a given port and waits until it has loaded its data.
    pub fn start_at(program: &str, test_dir: &Path, port: u16, options: &[&str]) -> Server {
        let mut server = Server::spawn_at(program, test_dir, port, options);
        let deadline = Instant::now() + PATIENCE;
        while !server.serves() {
            assert!(!server.has_ended(), "{program} does not start");
            assert!(Instant::now() < deadline, "{program} does not serve within {PATIENCE:?}");
            std::thread::sleep(Duration::from_millis(5));
        }
        server
    }

    fn serves(&self) -> bool {
        let reply = Client::open(self.port).map(|mut client| client.ask(&["PING"]));
        reply == Some(Value::Simple(b"PONG".to_vec()))
    }

    pub fn client(&self) -> Client {
        Client::open(self.port).unwrap()
    }

    /// A socket, for tests of the bytes on it.
    pub fn connect(&self) -> TcpStream {
        self.client().stream
    }

    /// A figure of Linux about the process's memory, such as `VmRSS:`.
    pub fn kilobytes(&self, figure: &str) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.process.id())).unwrap();
        let value = status.lines().find_map(|line| line.strip_prefix(figure)).unwrap();
        value.trim().trim_end_matches(" kB").parse().unwrap()
    }

    pub fn wait_until(&self, what: &str, mut holds: impl FnMut(&mut Client) -> bool) {
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            if let Some(mut client) = Client::open(self.port)
                && holds(&mut client)
            {
                return;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        panic!("not within {PATIENCE:?}: {what}");
    }

    /// Sends a signal, such as `TERM`.
    pub fn signal(&self, name: &str) {
        // A minimal system has only the shell's `kill`.
        let line = format!("kill -s {name} {}", self.process.id());
        assert!(Command::new("sh").args(["-c", &line]).status().unwrap().success());
    }

    /// Sends SIGKILL, as in a crash.
    pub fn kill(mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }

    pub fn has_ended(&mut self) -> bool {
        self.process.try_wait().unwrap().is_some()
    }

    pub fn process_id(&self) -> u32 {
        self.process.id()
    }

    pub fn ended(&mut self) -> ExitStatus {
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            if let Some(status) = self.process.try_wait().unwrap() {
                return status;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        panic!("the process does not end");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let ended = self.process.try_wait();
        let _ = self.process.kill();
        let _ = self.process.wait();
        if std::thread::panicking() {
            if let Ok(Some(status)) = ended {
                eprintln!("--- the server at port {} had ended with {status}", self.port);
            }
            eprintln!("{}", self.log());
        }
    }
}

pub struct Client {
    stream: TcpStream,
    decoder: Decoder,
}

impl Client {
    pub fn open(port: u16) -> Option<Client> {
        let stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
        stream.set_read_timeout(Some(PATIENCE)).ok()?;
        Some(Client { stream, decoder: Decoder::new(DecodeLimits::default()) })
    }

    /// Sends a request and returns the reply. If the connection ends, that is returned as an error.
    pub fn ask(&mut self, words: &[&str]) -> Value {
        self.send(words);
        self.receive()
    }

    pub fn send(&mut self, words: &[&str]) {
        self.send_all(&[words.to_vec()]);
    }

    /// Sends several requests in one write.
    pub fn send_all(&mut self, requests: &[Vec<&str>]) {
        let mut bytes = Vec::new();
        requests.iter().for_each(|words| encode(&mut bytes, words));
        let _ = self.stream.write_all(&bytes);
    }

    /// Sends a request whose words may contain any bytes.
    pub fn ask_words<W: AsRef<[u8]>>(&mut self, words: &[W]) -> Value {
        let mut bytes = Vec::new();
        encode(&mut bytes, words);
        let _ = self.stream.write_all(&bytes);
        self.receive()
    }

    /// Sends requests in one write, one for each line. None may fail.
    pub fn run_together(&mut self, lines: &[String]) {
        let requests: Vec<Vec<&str>> = lines.iter().map(|line| line.split(' ').collect()).collect();
        self.send_all(&requests);
        for line in lines {
            let reply = self.receive();
            assert!(!matches!(reply, Value::Error(_)), "{line:.200}: {reply:?}");
        }
    }

    pub fn receive(&mut self) -> Value {
        let mut buffer = [0; 65_536];
        loop {
            if let Some(value) = self.decoder.next().expect("a server speaks RESP") {
                return value;
            }
            match self.stream.read(&mut buffer) {
                Ok(length) if length > 0 => self.decoder.feed(&buffer[..length]),
                Err(e) if e.kind() == ErrorKind::Interrupted => {}
                ended => return Value::Error(format!("the connection has ended: {ended:?}").into_bytes()),
            }
        }
    }

    /// Sends requests one after the other, one for each line. None may fail.
    pub fn run(&mut self, lines: &[&str]) {
        for line in lines {
            let words: Vec<&str> = line.split(' ').collect();
            let reply = self.ask(&words);
            assert!(!matches!(reply, Value::Error(_)), "{line}: {reply:?}");
        }
    }

    pub fn info(&mut self, field: &str) -> String {
        let reply = self.ask(&["INFO"]);
        let bytes = reply.as_bytes().unwrap_or_else(|| panic!("the reply to INFO is {reply:?}"));
        let text = String::from_utf8_lossy(bytes).into_owned();
        let line = text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
        line.unwrap_or_else(|| panic!("INFO has no {field}")).to_owned()
    }
}

/// The reply OK.
pub fn ok() -> Value {
    Value::Simple(b"OK".to_vec())
}

/// Copies all that is in a folder.
pub fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy_folder(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}
