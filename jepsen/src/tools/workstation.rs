//! The tool's machine: its links, its processes, and a server that no fault strikes.
//!
//! Its links are slow. So a tool works for some seconds on few keys, and faults meet it at each of its stages.

use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use super::data;
use crate::deployment::{Deployment, PORT, Plan, Process, Program, conf};
use crate::network::{LinkSettings, Machine, MachineId, at};

/// A tool that has not ended after this time counts as hanging.
pub const RUN_MAX: Duration = Duration::from_secs(180);
const SERVER_START_MAX: Duration = Duration::from_secs(60);
const PERIOD: Duration = Duration::from_millis(50);
const LATENCY: Duration = Duration::from_millis(10);
/// A tool counts as connected once it has got this many packets. Unlike a time, that holds on a busy machine too.
const CONNECTED_PACKETS: u64 = 30;

/// How a tool's process went. Times count from the start of the clients.
#[derive(Clone, Debug, Default)]
pub struct Invocation {
    pub command: String,
    pub from: Duration,
    /// When it had got its first replies from nodes.
    pub connected: Option<Duration>,
    pub until: Duration,
    /// `None` if a signal has ended it, or the time limit.
    pub status: Option<i32>,
    pub stderr: String,
}

/// The last machine of a run's network.
pub struct Workstation<'a> {
    pub deployment: &'a Deployment,
    pub plan: &'a Plan,
    pub program: &'a str,
    pub home: &'a Path,
    /// The node whose faults of the network it shares. Without one it reaches all nodes.
    pub neighbour: Option<MachineId>,
    /// The machine on which the tool runs, if this one only relays its connections.
    pub isolated: Option<&'a Machine>,
}

impl Workstation<'_> {
    pub fn machine(&self) -> &Machine {
        &self.deployment.nodes.network.machines[self.plan.nodes + self.plan.outside - 1]
    }

    pub fn server_address(&self) -> SocketAddr {
        at(self.machine().id, PORT)
    }

    /// Starts a server, which loads `server.rdb` if that exists.
    pub fn start_server(&self) -> io::Result<Process> {
        self.start_at("server", self.server_address())
    }

    /// Starts a server whose files have this name.
    pub fn start_at(&self, name: &str, address: SocketAddr) -> io::Result<Process> {
        let [file, log] = ["conf", "log"].map(|end| self.home.join(name).with_extension(end));
        let lines =
            [format!("dir {}\ndbfilename {name}.rdb\nsave \"\"\nbind {}", self.home.display(), address.ip())];
        std::fs::write(&file, conf::server(&lines))?;
        let (path, arguments) = (self.plan.server.clone(), vec![file.display().to_string()]);
        self.await_server(
            Program { path, arguments, environment: Vec::new(), log }.start(self.machine())?,
            address,
        )
    }

    fn await_server(&self, mut process: Process, address: SocketAddr) -> io::Result<Process> {
        let began = Instant::now();
        while let Err(e) = self.machine().inside(|| data::ask(address, &["DBSIZE"]))? {
            if process.ended().is_some() || began.elapsed() > SERVER_START_MAX {
                return Err(io::Error::other(format!(
                    "no server: {e}; see its log in {}",
                    self.home.display()
                )));
            }
            std::thread::sleep(PERIOD);
        }
        Ok(process)
    }

    pub fn slow_down_links(&self, bytes_per_second: u64) {
        let (own, mut links) = (self.machine().id, self.deployment.nodes.network.switch.links());
        let rate = Some(bytes_per_second);
        for (from, to) in (0..self.plan.nodes).flat_map(|node| [(own, node), (node, own)]) {
            links.change(from, to, |link| (link.latency, link.rate) = (LATENCY..2 * LATENCY, rate));
        }
    }

    fn share_faults(&self) {
        let Some(neighbour) = self.neighbour else { return };
        let (own, mut links) = (self.machine().id, self.deployment.nodes.network.switch.links());
        let both_ways = |node| [((neighbour, node), (own, node)), ((node, neighbour), (node, own))];
        for (theirs, ours) in (0..self.plan.nodes).flat_map(both_ways) {
            let LinkSettings { down, loss, .. } = *links.settings(theirs.0, theirs.1);
            links.change(ours.0, ours.1, |link| (link.down, link.loss) = (down, loss));
        }
    }

    fn is_connected(&self) -> bool {
        let links = self.deployment.nodes.network.switch.links();
        (0..self.plan.nodes).map(|node| links.traffic(node, self.machine().id).passed).sum::<u64>()
            >= CONNECTED_PACKETS
    }

    /// Runs the tools' program to its end. Its output stays in files that have the name of the subcommand.
    pub fn invoke(&self, arguments: &[&str], began: Instant) -> io::Result<Invocation> {
        let [stdout, stderr] = ["out", "err"].map(|end| self.home.join(arguments[0]).with_extension(end));
        let mut command = Command::new(std::path::absolute(self.program)?);
        command.args(arguments).current_dir(self.home).stdin(Stdio::null());
        command.stdout(File::create(stdout)?).stderr(File::create(&stderr)?);
        self.share_faults();
        let from = began.elapsed();
        let ended =
            self.await_end(self.isolated.unwrap_or(self.machine()).inside(|| command.spawn())??, began)?;
        let stderr = String::from_utf8_lossy(&std::fs::read(stderr)?).into_owned();
        Ok(Invocation { command: arguments.join(" "), from, stderr, ..ended })
    }

    fn await_end(&self, mut child: Child, began: Instant) -> io::Result<Invocation> {
        let (started, mut connected) = (Instant::now(), None);
        while child.try_wait()?.is_none() && started.elapsed() < RUN_MAX {
            std::thread::sleep(PERIOD);
            self.share_faults();
            connected = connected.or_else(|| self.is_connected().then(|| began.elapsed()));
        }
        child.kill()?;
        Ok(Invocation {
            connected,
            until: began.elapsed(),
            status: child.wait()?.code(),
            ..Invocation::default()
        })
    }
}
