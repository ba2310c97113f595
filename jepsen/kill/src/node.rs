//! The process that is killed, and the directory that outlives it.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use seawall_base::protocol::client::Value;

use crate::link;
use crate::run::{Failure, trouble};

/// Longest time from a server's start until it answers. A server that exceeds it is taken for broken.
const RETURN_MAX: Duration = Duration::from_secs(600);

/// Longest wait for an orderly end.
const END_MAX: Duration = Duration::from_secs(600);

/// How to start a server.
#[derive(Clone, Debug)]
pub struct Program {
    /// Path of the executable.
    pub path: String,
    /// Its port, which stays the same over restarts.
    pub port: u16,
    /// Its data directory.
    pub home: PathBuf,
    /// Options as separate words: `--name`, `value`.
    pub options: Vec<String>,
}

/// A running server.
pub struct Node {
    process: Child,
    port: u16,
    home: PathBuf,
}

impl Program {
    /// Starts the server without waiting until it answers. Its output is appended to a log file beside its
    /// directory.
    pub fn spawn(&self) -> io::Result<Node> {
        let log = File::options().create(true).append(true).open(self.log())?;
        let mut command = Command::new(&self.path);
        command
            .args(["--port", &self.port.to_string(), "--bind", "127.0.0.1", "--dir"])
            .arg(&self.home)
            .args(&self.options);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        // Child processes are in the same group, so they are killed too. One that outlives its parent could
        // still replace a file.
        command.process_group(0);
        Ok(Node { process: command.spawn()?, port: self.port, home: self.home.clone() })
    }

    /// Starts the server and waits until it answers.
    pub fn start(&self) -> Result<Node, String> {
        let mut node = self.spawn().map_err(|e| format!("{}: {e}", self.path))?;
        node.await_service(Instant::now() + RETURN_MAX)?;
        Ok(node)
    }

    /// The path of its log file.
    pub fn log(&self) -> PathBuf {
        self.home.with_extension("log")
    }
}

impl Node {
    fn await_service(&mut self, deadline: Instant) -> Result<(), String> {
        while Instant::now() < deadline {
            if let Some(status) = self.process.try_wait().map_err(|e| e.to_string())? {
                return Err(format!("the server does not come back: it ended with {status}"));
            }
            if let Ok(mut link) = link::open(self.port)
                && matches!(link.ask(&["PING"]), Ok(Value::Simple(_)))
            {
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        Err(format!("the server does not serve within {RETURN_MAX:?}"))
    }

    /// Sends SIGKILL to the process and its children, and waits until it has ended. Fails if it had ended
    /// before.
    pub fn kill(mut self) -> Result<(), String> {
        let status = self.end()?;
        if status.signal() == Some(Signal::SIGKILL as i32) {
            Ok(())
        } else {
            Err(format!("the server had ended by itself, with {status}"))
        }
    }

    /// Sends a signal to the process and its children.
    pub fn signal(&self, signal: Signal) -> nix::Result<()> {
        killpg(Pid::from_raw(self.process.id().cast_signed()), signal)
    }

    /// Waits until the process has ended. Its exit status must be 0, unless it was killed. It fails if that
    /// takes longer than [`END_MAX`], which is enough on any busy machine.
    pub fn ended(&mut self, is_killed: bool) -> Result<(), Failure> {
        let deadline = Instant::now() + END_MAX;
        while Instant::now() < deadline {
            match self.process.try_wait().map_err(trouble)? {
                Some(status) if status.success() || is_killed => return Ok(()),
                Some(status) => {
                    return Err(Failure::Broken(format!("it was told to end, and ended with {status}")));
                }
                None => std::thread::sleep(Duration::from_micros(200)),
            }
        }
        Err(Failure::Broken(format!("it was told to end, and has not within {END_MAX:?}")))
    }

    fn end(&mut self) -> Result<ExitStatus, String> {
        let group = Pid::from_raw(self.process.id().cast_signed());
        // This fails if the process has already ended. Its exit status shows how.
        let _ = killpg(group, Signal::SIGKILL);
        self.process.wait().map_err(|e| e.to_string())
    }

    /// Sends a command that ends the server, and waits.
    pub fn shut_down(mut self, how: &[&str]) -> Result<(), String> {
        let mut link = link::open(self.port).map_err(|e| e.to_string())?;
        let _ = link.ask(how);
        let status = self.process.wait().map_err(|e| e.to_string())?;
        if status.success() { Ok(()) } else { Err(format!("{how:?} ended the server with {status}")) }
    }

    /// Waits until the set of files in its directory has changed `count` times, but at most for `longest`.
    pub fn await_changes(&self, count: u64, longest: Duration) {
        let deadline = Instant::now() + longest;
        let (mut before, mut changes) = (names(&self.home), 0);
        while changes < count && Instant::now() < deadline {
            std::thread::sleep(Duration::from_micros(30));
            let now = names(&self.home);
            changes += u64::from(now != before);
            before = now;
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if matches!(self.process.try_wait(), Ok(None)) {
            let _ = self.end();
        }
    }
}

/// All files in a directory and below it, with their inode numbers, which tell a new file from an old one of
/// the same name.
pub fn names(home: &Path) -> BTreeSet<(PathBuf, u64)> {
    use std::os::unix::fs::MetadataExt;
    let mut all = BTreeSet::new();
    for entry in std::fs::read_dir(home).into_iter().flatten().flatten() {
        // The file may have been removed since the directory was read.
        let Ok(about) = entry.metadata() else { continue };
        if about.is_dir() {
            all.extend(names(&entry.path()));
        }
        all.insert((entry.path(), about.ino()));
    }
    all
}
