//! Nodes. Each is a machine with a server, an optional sentinel, and a directory that outlives them.
//!
//! Requests of the harness are sent from the node's own machine, so no partition hides a node from the
//! harness.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;
use seawall_disk::{Disk, Settings};

use super::clock::Clock;
use super::process::{Process, Program};
use crate::client::{Connection, State, refuse};
use crate::network::{MachineId, Network, at};

/// The port of all servers.
pub const PORT: u16 = 6379;
/// The port of all sentinels.
pub const SENTINEL_PORT: u16 = 26379;
/// Timeout for a request on the same machine. A server that exceeds it is taken for stopped.
const PATIENCE: Duration = Duration::from_millis(500);
/// Longest time from a server's start until it answers. A server that exceeds it is taken for broken.
const START_MAX: Duration = Duration::from_secs(60);

/// A program of a node, and its process while it runs.
#[derive(Debug)]
pub struct Service {
    program: Program,
    port: u16,
    first_conf: String,
    process: Mutex<Option<Process>>,
}

impl Service {
    /// Whether it runs. False while it is being started or ended.
    pub fn runs(&self) -> bool {
        self.process.try_lock().is_ok_and(|process| process.is_some())
    }

    /// The path of its configuration file.
    fn file(&self) -> &str {
        &self.program.arguments[0]
    }

    /// Replaces its configuration, which counts from the next start on.
    pub fn configure(&self, conf: &str) -> io::Result<()> {
        std::fs::write(self.file(), conf)
    }

    /// Puts its configuration back to what it was before the first start.
    pub fn reset(&self) -> io::Result<()> {
        self.configure(&self.first_conf)
    }

    /// Appends a line to its configuration, which the server may have rewritten itself. The last line of a
    /// parameter counts.
    pub fn add_line(&self, line: &str) -> io::Result<()> {
        self.configure(&format!("{}\n{line}\n", std::fs::read_to_string(self.file())?))
    }

    /// Locks the process, so that no other thread starts or ends it.
    pub fn process(&self) -> MutexGuard<'_, Option<Process>> {
        self.process.lock().expect("no thread panics while it holds a process")
    }
}

/// A node's directory, programs, disk and clock.
#[derive(Debug)]
pub struct Node {
    /// Its directory.
    pub home: PathBuf,
    /// The server.
    pub server: Service,
    /// The sentinel, if there is one.
    pub sentinel: Option<Service>,
    /// The simulated disk for its data; `None` for this machine's disk. It outlives the processes that use
    /// it.
    pub disk: Option<Disk>,
    /// Its own wall clock; `None` for this machine's clock.
    pub clock: Option<Clock>,
    /// Number of disk faults in effect. While there is one, a server that ends by itself is not a crash.
    excuses: AtomicUsize,
    /// Whether the server has ended, or could not start, because of a disk fault.
    has_fallen: AtomicBool,
}

/// All nodes. The network may have more machines, for clients.
#[derive(Debug)]
pub struct Nodes {
    /// The network with the nodes' machines.
    pub network: Network,
    /// The nodes, by their numbers.
    pub all: Vec<Node>,
    crashes: Mutex<Vec<String>>,
}

/// Writes a program's configuration file into the node's directory, and prepares the program to be started
/// with it.
fn service(
    path: &str,
    home: &Path,
    name: &str,
    conf: &str,
    port: u16,
    clock: Option<&Clock>,
) -> io::Result<Service> {
    let file = home.join(format!("{name}.conf"));
    std::fs::write(&file, conf)?;
    let mut arguments = vec![file.display().to_string()];
    arguments.extend((port == SENTINEL_PORT).then(|| "--sentinel".to_owned()));
    let environment = clock.map(Clock::environment).unwrap_or_default();
    let log = home.join(format!("{name}.log"));
    let program = Program { path: path.to_owned(), arguments, environment, log };
    Ok(Service { program, port, first_conf: conf.to_owned(), process: Mutex::new(None) })
}

/// The directory in which a node's server saves its data.
pub fn data(home: &Path) -> PathBuf {
    home.join("data")
}

impl Node {
    /// Creates a node's directory and configuration. With `disk` its data is on a simulated disk. With
    /// `clock`, the path of the clock library, it has its own wall clock. Server and sentinel are given by
    /// program and configuration. They are not started.
    pub fn lay_out(
        home: PathBuf,
        disk: Option<&Settings>,
        clock: Option<&Path>,
        server: (&str, &str),
        sentinel: Option<(&str, &str)>,
    ) -> io::Result<Node> {
        std::fs::create_dir_all(data(&home))?;
        let disk = disk.map(|settings| Disk::mount(&data(&home), settings.clone())).transpose()?;
        let clock = clock.map(|library| Clock::make(library, &home)).transpose()?;
        let service =
            |name, (path, conf): (&str, &str), port| service(path, &home, name, conf, port, clock.as_ref());
        let server = service("server", server, PORT)?;
        let sentinel = sentinel.map(|given| service("sentinel", given, SENTINEL_PORT)).transpose()?;
        Ok(Node {
            server,
            sentinel,
            disk,
            clock,
            home,
            excuses: AtomicUsize::new(0),
            has_fallen: AtomicBool::new(false),
        })
    }

    /// A disk fault begins. Until [`Nodes::help_up`] has been called as often as this, the server may end by
    /// itself.
    pub fn excuse(&self) {
        self.excuses.fetch_add(1, Ordering::Relaxed);
    }
}

impl Nodes {
    /// Nodes on the first machines of a network. No server runs yet.
    pub fn new(network: Network, all: Vec<Node>) -> Nodes {
        Nodes { network, all, crashes: Mutex::default() }
    }

    /// Ends a server. Fails if it does not run, or if it had ended by itself, which also counts as a
    /// [crash](Nodes::crashes).
    pub fn end(
        &self,
        node: MachineId,
        how: impl FnOnce(Process) -> Result<(), String>,
    ) -> Result<(), String> {
        let process = self.all[node].server.process().take().ok_or("it does not run")?;
        how(process).inspect_err(|why| self.note_crash(node, why))
    }

    /// Descriptions of all servers and sentinels that ended by themselves without a fault that excuses it.
    /// They can be started again.
    pub fn crashes(&self) -> Vec<String> {
        for (number, node) in self.all.iter().enumerate() {
            for service in [Some(&node.server), node.sentinel.as_ref()].into_iter().flatten() {
                let mut process = service.process();
                if let Some(how) = process.as_mut().and_then(Process::ended) {
                    *process = None;
                    self.note_crash(number, &format!("it ended by itself: {how}"));
                }
            }
        }
        self.crashes.lock().expect("no thread panics while it holds the crashes").clone()
    }

    /// A disk fault of a node has ended. If it was the last one and the server has ended by itself, the
    /// server is started again. Returns whether that happened.
    pub fn help_up(&self, number: MachineId) -> Result<bool, String> {
        let node = &self.all[number];
        if node.server.process().as_mut().and_then(Process::ended).is_some() {
            *node.server.process() = None;
            node.has_fallen.store(true, Ordering::Relaxed);
        }
        let is_last = node.excuses.fetch_sub(1, Ordering::Relaxed) == 1;
        let falls = is_last && node.has_fallen.swap(false, Ordering::Relaxed);
        if falls {
            self.start(number, &node.server)?;
        }
        Ok(falls)
    }

    /// Waits until a node's server does not run, for `patience` at most.
    pub fn await_end(&self, node: MachineId, patience: Duration) {
        let deadline = Instant::now() + patience;
        let runs = || self.all[node].server.process().as_mut().is_some_and(|it| it.ended().is_none());
        while runs() && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    fn note_crash(&self, node: MachineId, why: &str) {
        if self.all[node].excuses.load(Ordering::Relaxed) > 0 {
            return self.all[node].has_fallen.store(true, Ordering::Relaxed);
        }
        let text = format!("node {}: {why}; its log says more", node + 1);
        self.crashes.lock().expect("no thread panics while it holds the crashes").push(text);
    }

    /// Number of nodes.
    pub fn len(&self) -> usize {
        self.all.len()
    }

    /// Whether there are no nodes.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Starts a service unless it runs, and waits until it answers.
    pub fn start(&self, node: MachineId, service: &Service) -> Result<(), String> {
        let mut process = service.process();
        if process.is_none() {
            let started = service.program.start(&self.network.machines[node]);
            *process = Some(started.map_err(|e| e.to_string())?);
        }
        let deadline = Instant::now() + START_MAX;
        loop {
            if let Some(how) = process.as_mut().and_then(Process::ended) {
                *process = None;
                if self.all[node].excuses.load(Ordering::Relaxed) > 0 {
                    self.all[node].has_fallen.store(true, Ordering::Relaxed);
                }
                let log = service.program.log.display();
                return Err(format!("node {} does not start: {how}; see {log}", node + 1));
            }
            match self.look(node, service.port, |connection| refuse(connection.ask(&["PING"])?)) {
                Ok(_) => return Ok(()),
                Err(e) if Instant::now() > deadline => {
                    return Err(format!("node {} does not serve within {START_MAX:?}: {e}", node + 1));
                }
                Err(_) => std::thread::sleep(Duration::from_millis(10)),
            }
        }
    }

    /// Opens a connection to a node from its own machine, and sends requests on it.
    pub fn look<T: Send>(
        &self,
        node: MachineId,
        port: u16,
        ask: impl FnOnce(&mut Connection) -> io::Result<T> + Send,
    ) -> io::Result<T> {
        let open_and_ask = || ask(&mut Connection::open(at(node, port), PATIENCE)?);
        self.network.machines[node].inside(open_and_ask)?
    }

    /// Sends one request to a server. An error reply is returned as an error.
    pub fn order(&self, node: MachineId, request: &[&str]) -> Result<(), String> {
        self.reply(node, request).map(drop)
    }

    /// The reply to a request that returns a string.
    pub(super) fn text(&self, node: MachineId, request: &[&str]) -> Result<String, String> {
        Ok(String::from_utf8_lossy(self.reply(node, request)?.as_bytes().unwrap_or_default()).into_owned())
    }

    pub(super) fn reply(&self, node: MachineId, request: &[&str]) -> Result<Value, String> {
        let asked = self.look(node, PORT, |connection| refuse(connection.ask(request)?));
        asked.map_err(|e| format!("node {}, {:.100}: {e}", node + 1, request.join(" ")))
    }

    /// The replication state of each server; `None` for those that do not answer.
    pub fn states(&self) -> Vec<Option<State>> {
        (0..self.len()).map(|node| self.look(node, PORT, State::ask).ok()).collect()
    }
}
