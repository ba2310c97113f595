//! One process of a deployment, and the tool's connection to it.

use std::fs::{self, File};
use std::io::{self, Read};
use std::net::{Ipv4Addr, Shutdown, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use seawall_base::protocol::client::{Value, encode};

use crate::connection::Connection;
use crate::replies::{Fields, printable};

const CONFIG: &str = "redis.conf";
const LOG: &str = "log";
const LOG_LINES: usize = 8;
/// Long enough for a busy machine. A server that a test has left paused is started again after this time.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// The sockets of all servers of this program. `None` after [`end_all`].
static SOCKETS: Mutex<Option<Vec<Weak<UnixStream>>>> = Mutex::new(Some(Vec::new()));

/// Makes all servers end, and lets no other start. So a thread that waits for one gets an error, and can clean up.
pub fn end_all() {
    let sockets = SOCKETS.lock().unwrap_or_else(PoisonError::into_inner).take();
    sockets
        .iter()
        .flatten()
        .filter_map(Weak::upgrade)
        .for_each(|socket| drop(socket.shutdown(Shutdown::Both)));
}

fn register(socket: UnixStream) -> io::Result<Arc<UnixStream>> {
    let (mut sockets, socket) = (SOCKETS.lock().unwrap_or_else(PoisonError::into_inner), Arc::new(socket));
    let sockets = sockets.as_mut().ok_or(io::ErrorKind::Interrupted)?;
    sockets.retain(|it| it.strong_count() > 0);
    sockets.push(Arc::downgrade(&socket));
    Ok(socket)
}

/// The process is killed when this is dropped, and so are the children that it has forked.
pub struct Server {
    pub port: u16,
    folder: PathBuf,
    process: Child,
    /// The other end is the standard input of the process, which ends when this closes.
    socket: Arc<UnixStream>,
    /// Whether the process was waited for. Its ID may then become that of another.
    is_reaped: bool,
    password: Option<Vec<u8>>,
    connection: Option<Connection>,
}

impl Server {
    pub fn spawn(folder: PathBuf, config: &str, port: u16, is_sentinel: bool) -> io::Result<Server> {
        fs::write(folder.join(CONFIG), config)?;
        let ((socket, input), log) = (UnixStream::pair()?, File::create(folder.join(LOG))?);
        let socket = register(socket)?;
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["--for-tests", CONFIG]).args(is_sentinel.then_some("--sentinel"));
        // A process group of its own keeps Ctrl-C away from it, which may be meant for a debugger.
        command.current_dir(&folder).process_group(0);
        let process = command.stdin(OwnedFd::from(input)).stdout(log.try_clone()?).stderr(log).spawn()?;
        Ok(Server { port, folder, process, socket, is_reaped: false, password: None, connection: None })
    }

    pub fn set_password(&mut self, password: Option<Vec<u8>>) {
        self.password = password;
    }

    /// Afterwards the port is known to be this process's. The error has the end of its log.
    pub fn wait_until_listening(&mut self) -> Result<(), String> {
        (&*self.socket).read_exact(&mut [0]).map_err(|_| {
            let _ = self.process.wait();
            self.end();
            format!("The server has not started:\n{}", self.log_tail())
        })
    }

    pub fn log_tail(&self) -> String {
        let log = fs::read(self.folder.join(LOG)).unwrap_or_default();
        let lines =
            Vec::from_iter(log.split(|byte| *byte == b'\n').filter(|it| !it.is_empty()).map(printable));
        lines[lines.len().saturating_sub(LOG_LINES)..].join("\n")
    }

    pub fn has_ended(&mut self) -> bool {
        if !matches!(self.process.try_wait(), Ok(None)) {
            self.end();
        }
        self.is_reaped
    }

    /// Kills the process and its children, and waits for it.
    pub fn end(&mut self) {
        if !std::mem::replace(&mut self.is_reaped, true) {
            let _ = killpg(Pid::from_raw(self.process.id() as i32), Signal::SIGKILL);
            let _ = self.process.wait();
        }
    }

    /// Its configuration file, in which a sentinel also keeps its state.
    pub fn config(&self) -> io::Result<String> {
        fs::read_to_string(self.folder.join(CONFIG))
    }

    pub fn ask(&mut self, words: &[&str]) -> io::Result<Value> {
        self.ask_all(&[words]).map(|mut replies| replies.remove(0))
    }

    /// For a reply with lines of `name:value`.
    pub fn ask_fields(&mut self, words: &[&str]) -> io::Result<Fields> {
        self.ask(words).map(|reply| Fields::of_lines(&reply))
    }

    /// Sends a pipeline. An error reply becomes an error.
    pub fn ask_all<A: AsRef<[u8]>>(&mut self, requests: &[&[A]]) -> io::Result<Vec<Value>> {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
        let replies = match self.exchange(requests) {
            // CLIENT KILL or `timeout` has closed the connection while it was idle, so the requests have not run.
            Err(e) if matches!(e.kind(), UnexpectedEof | ConnectionReset | BrokenPipe) => {
                self.exchange(requests)?
            }
            replies => replies?,
        };
        match replies.iter().find_map(Value::as_error) {
            Some(text) => Err(io::Error::other(printable(text))),
            None => Ok(replies),
        }
    }

    /// After an error the connection is closed, since a late reply would be taken for that of the next request.
    fn exchange<A: AsRef<[u8]>>(&mut self, requests: &[&[A]]) -> io::Result<Vec<Value>> {
        let mut connection = self.connection.take().map_or_else(|| self.connect(), Ok)?;
        let mut bytes = Vec::new();
        requests.iter().for_each(|words| encode(&mut bytes, words));
        connection.send(&bytes)?;
        let replies = requests.iter().map(|_| connection.receive()).collect::<io::Result<_>>()?;
        self.connection = Some(connection);
        Ok(replies)
    }

    /// A further connection, on which the tool is logged in.
    pub fn connect(&mut self) -> io::Result<Connection> {
        if self.has_ended() {
            return Err(io::Error::other("it has ended"));
        }
        let socket = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port))?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(REPLY_TIMEOUT))?;
        let mut connection = Connection::over(socket);
        if let Some(password) = &self.password {
            connection.ask_ok(&[b"AUTH", &password[..]])?;
        }
        // If a test has moved the server, its port may be another's, whose data a reset would delete.
        let info = Fields::of_lines(&connection.ask_ok(&["INFO", "server"])?);
        if info.number("process_id") != Some(self.process.id()) {
            return Err(io::Error::other("another process has its port"));
        }
        Ok(connection)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.end();
    }
}
