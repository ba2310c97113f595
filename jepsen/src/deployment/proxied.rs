//! A group or a strong cluster whose clients know one address, and must notice no failover.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use super::nodes::{Nodes, PORT};
use super::process::{Process, Program};
use super::{Belief, Choice, Group, Topology, Way, retry};
use crate::client::{Connection, Outcome};
use crate::network::{MachineId, at};
use crate::record::Operation;

/// The sidecar runs on the clients' machine, which no fault affects.
const SIDECAR: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), PORT);
/// Its `proxy-timeout`. No schedule of faults leaves a group without a majority for so long.
pub(crate) const PROXY_TIMEOUT: Duration = Duration::from_secs(120);

/// How clients get past a failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Front {
    /// They use a sidecar, and never send a request twice.
    Sidecar,
    /// A control: they find the primary by themselves, and send a request again until it is answered.
    Resend,
}

pub(crate) struct Proxied {
    inner: Box<dyn Topology>,
    front: Front,
    program: String,
    sidecar: Mutex<Option<Process>>,
}

impl Proxied {
    pub fn new(inner: Box<dyn Topology>, front: Front, program: String) -> Proxied {
        Proxied { inner, front, program, sidecar: Mutex::default() }
    }

    fn start_sidecar(&self, nodes: &Nodes) -> Result<(), String> {
        let options = format!(
            "--bind {} --proxy-port {PORT} --proxy-timeout {} --proxy-to",
            SIDECAR.ip(),
            PROXY_TIMEOUT.as_millis()
        );
        let members = (0..nodes.len()).map(|node| at(node, PORT).to_string());
        let arguments = options.split(' ').map(str::to_owned).chain(members).collect();
        let program =
            Program { path: self.program.clone(), arguments, environment: Vec::new(), log: log(nodes) };
        let machine = &nodes.network.machines[nodes.len()];
        *self.sidecar.lock().expect("nothing panics while it is held") =
            Some(program.start(machine).map_err(|e| e.to_string())?);
        let ping = || Connection::open(SIDECAR, Duration::from_secs(5))?.ask_all(&[vec!["PING"]]);
        retry(Duration::from_secs(30), || {
            machine.inside(ping).flatten().map(drop).map_err(|e| format!("the sidecar: {e}"))
        })
    }
}

fn log(nodes: &Nodes) -> PathBuf {
    nodes.all[0].home.with_file_name("sidecar.log")
}

/// A full disk is an error of the request, and not one of a failover.
fn shows_failover(operation: &Operation) -> bool {
    match &operation.answer.outcome {
        Outcome::Done(_) => false,
        Outcome::Refused(why) => ["READONLY", "CLUSTERDOWN", "TRYAGAIN", "LOADING", "MOVED", "conn"]
            .iter()
            .any(|it| why.contains(it)),
        Outcome::Unknown(why) => !why.starts_with("MISCONF"),
    }
}

impl Topology for Proxied {
    fn form(&self, nodes: &Nodes) -> Result<(), String> {
        self.inner.form(nodes)?;
        if self.front == Front::Sidecar { self.start_sidecar(nodes) } else { Ok(()) }
    }

    fn way_of_client(&self, client: usize) -> (Way, bool) {
        match self.front {
            Front::Sidecar => (Way::Fixed(SIDECAR), false),
            Front::Resend => (self.inner.way(client), true),
        }
    }

    /// A client that finds its idle connection closed opens another, so the sidecar's log counts too.
    fn judge_clients(&self, nodes: &Nodes, operations: &[Operation]) -> Vec<String> {
        let noticed = operations.iter().filter(|it| self.front == Front::Sidecar && shows_failover(it));
        let noticed = noticed.map(|it| {
            format!("a client of the sidecar has noticed a fault at {:.1?}: {}", it.until, it.answer.outcome)
        });
        let log = std::fs::read_to_string(log(nodes)).unwrap_or_default();
        noticed
            .chain(log.lines().filter(|line| line.contains("closes its client")).map(str::to_owned))
            .collect()
    }

    fn group(&self) -> Option<&Group> {
        self.inner.group()
    }

    fn groups(&self) -> &[Group] {
        self.inner.groups()
    }

    fn server_lines(&self, node: MachineId) -> Vec<String> {
        self.inner.server_lines(node)
    }

    fn has_one_primary(&self) -> bool {
        self.inner.has_one_primary()
    }

    fn whole(&self, nodes: &Nodes) -> Result<Vec<MachineId>, String> {
        self.inner.whole(nodes)
    }

    fn way(&self, seat: MachineId) -> Way {
        self.inner.way(seat)
    }

    fn belief(&self, nodes: &Nodes, node: MachineId) -> Option<Belief> {
        self.inner.belief(nodes, node)
    }

    fn choices(&self) -> Vec<Choice> {
        self.inner.choices()
    }

    fn hand_over(&self, nodes: &Nodes, to: MachineId) -> Result<(MachineId, MachineId), String> {
        self.inner.hand_over(nodes, to)
    }

    fn forget(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        self.inner.forget(nodes, node)
    }

    fn welcome(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        self.inner.welcome(nodes, node)
    }

    fn tend(&self, nodes: &Nodes, is_over: &AtomicBool) {
        self.inner.tend(nodes, is_over);
    }
}
