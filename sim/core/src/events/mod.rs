//! What happened in a run, as data: faults, roles, epochs, votes, resyncs, log lines, and what the checkers found.
//!
//! Nothing is collected unless [`record`] asks for it, and collecting never changes the trace. So a failed seed can
//! be run again to learn more about it. Faults are noted where the world applies them, so no injector can forget one.
//!
//! | file | job |
//! |---|---|
//! | `sink` | the record of the run on this thread |
//! | `faults` | turns changes of the world into faults with a begin and an end |
//! | `finding` | how a checker reports a broken rule |
//! | `log` | catches log lines |
//! | `servers` | reads each engine after it was polled |
//! | `keys` | follows single keys through the servers |
//! | `text` | events as sentences |
//! | `traffic` | what clients send, and how servers are configured |
//! | `exchanges` | pairs the requests of that traffic with their replies |

mod exchanges;
#[doc(hidden)]
pub mod faults;
mod finding;
#[doc(hidden)]
pub mod keys;
mod log;
pub(crate) mod servers;
pub(crate) mod sink;
mod text;
#[doc(hidden)]
pub mod traffic;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

pub use faults::{Fault, FaultKind};
pub use finding::{Finding, Rule, Step};
pub use keys::{KeyChange, Source};
#[doc(hidden)]
pub use log::read_log;
pub(crate) use sink::{note, note_at_node};
pub use text::seconds;
#[doc(hidden)]
pub use text::{printable, quoted};

use crate::environment::NodeId;

/// What to collect.
#[derive(Clone, Debug, Default)]
pub struct Request {
    is_detailed: bool,
    has_traffic: bool,
    echo: Option<fn(&str)>,
    followed: Vec<keys::Followed>,
    copies: Vec<(NodeId, Duration)>,
    fingerprints: Vec<u64>,
}

impl Request {
    /// Faults, starts and ends of processes, counted names, and findings. That hardly slows a run down.
    pub fn outline() -> Request {
        Request::default()
    }

    /// The outline, and what happens within the servers.
    pub fn everything() -> Request {
        Request { is_detailed: true, ..Request::default() }
    }

    /// Also what clients send, and how servers are configured.
    #[doc(hidden)]
    pub fn with_traffic(self) -> Request {
        Request { has_traffic: true, ..self }
    }

    /// Also passes each event to this function as a line, while the run goes on.
    pub fn echo(self, print: fn(&str)) -> Request {
        Request { echo: Some(print), ..self }
    }

    /// Also notes each change of these keys.
    #[doc(hidden)]
    pub fn follow(self, followed: Vec<keys::Followed>) -> Request {
        Request { followed, ..self }
    }

    /// Also copies the data that have these fingerprints, when a checker first sees them.
    #[doc(hidden)]
    pub fn copy_by_fingerprint(self, fingerprints: Vec<u64>) -> Request {
        Request { fingerprints, ..self }
    }

    /// Also copies the data of these servers, each at its moment.
    #[doc(hidden)]
    pub fn copy(self, copies: Vec<(NodeId, Duration)>) -> Request {
        Request { copies, ..self }
    }
}

/// Calls `run`, and returns the record of the last simulation that it ran.
pub fn record<T>(request: Request, run: impl FnOnce() -> T) -> (T, Record) {
    sink::collect(request, run)
}

/// All that was collected in a run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Record {
    /// The machines, in the order of their [`NodeId`].
    pub machines: Vec<Machine>,
    /// The events, in the order of time.
    pub events: Vec<Event>,
    /// The faults, in the order of their begin.
    pub faults: Vec<Fault>,
    /// When the run ended.
    pub end: Duration,
    /// All that checkers have reported, also while a scenario was only waiting for it to end.
    findings: Vec<Finding>,
    /// The copies of data that were asked for.
    #[doc(hidden)]
    pub copies: BTreeMap<(NodeId, Duration), keys::Data>,
    #[doc(hidden)]
    pub copies_by_fingerprint: BTreeMap<u64, keys::Data>,
    #[doc(hidden)]
    pub mismatch: Option<keys::Mismatch>,
    /// Each change of a server's activities. Only a detailed record has them.
    #[doc(hidden)]
    pub activities: Vec<(Duration, NodeId, Vec<String>)>,
    /// Each change of a server's configuration. Only a detailed record has them.
    #[doc(hidden)]
    pub configs: Vec<(Duration, NodeId, seawall_config::Config)>,
    /// The machine whose code ran when the run ended. After a panic it is the one that panicked.
    #[doc(hidden)]
    pub last_running: Option<NodeId>,
    #[doc(hidden)]
    pub traffic: traffic::Traffic,
}

impl Record {
    /// The machines on which a server or a sentinel has run.
    #[doc(hidden)]
    pub fn servers(&self) -> Vec<NodeId> {
        let numbered = self.machines.iter().zip(0..);
        numbered.filter(|(machine, _)| machine.is_server).map(|(_, number)| NodeId(number)).collect()
    }

    /// The name of a machine.
    pub fn name(&self, node: NodeId) -> &str {
        self.machines.get(node.0 as usize).map_or("an unknown machine", |machine| &machine.name)
    }

    /// The last machine that got this name.
    pub fn node(&self, name: &str) -> Option<NodeId> {
        self.machines.iter().rposition(|machine| machine.name == name).map(|index| NodeId(index as u32))
    }
}

/// A machine of the simulated world.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Machine {
    /// Its name, such as `server-0`.
    pub name: String,
    /// Its address.
    pub ip: IpAddr,
    /// Whether a server or a sentinel has run on it. Only a detailed record knows that.
    pub is_server: bool,
}

/// Something that happened on one machine.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Event {
    /// True time since the run began.
    pub at: Duration,
    /// The machine. For a fault it is the first one that the fault strikes.
    pub node: NodeId,
    /// What happened.
    pub what: What,
}

/// The kinds of events. Other machines are named as the server knows them, by address or host name.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum What {
    /// The fault with this index in [`Record::faults`] begins.
    FaultBegins(usize),
    /// The fault with this index ends. One that takes no time has no such event.
    FaultEnds(usize),
    /// A process starts.
    Started,
    /// The process ends by itself.
    Exited,
    /// The server does not start, or cannot go on, for this reason.
    Error(String),
    /// The server has a new role.
    Role(Role),
    /// The server's data belong to the replication stream with this ID from now on.
    Stream {
        /// The first digits of the ID.
        id: String,
        /// The server's offset.
        offset: u64,
    },
    /// A replica's link to its primary has come up.
    Resync {
        /// Whether a snapshot has replaced its data.
        is_full: bool,
        /// Its offset afterwards.
        offset: u64,
    },
    /// A sentinel or a node of a cluster has a new configuration.
    Epoch {
        /// The configuration epoch.
        epoch: u64,
        /// The primary that a sentinel names.
        primary: Option<String>,
    },
    /// A sentinel or a node of a cluster has voted.
    Vote {
        /// The epoch of the election.
        epoch: u64,
        /// The first digits of the candidate's ID, if a sentinel has voted.
        candidate: Option<String>,
    },
    /// A node of a cluster claims this number of slots.
    Slots(usize),
    /// A step of a member of a group, in words.
    Member(String),
    /// A key that is followed has changed.
    Key(KeyChange),
    /// A line of the log.
    Log(String),
    /// A name that the scenario has counted.
    Counted(String),
    /// The server has reached a `sometimes!` point. Repetitions in quick succession are left out.
    Met(&'static str),
}

/// The role of a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// It follows no other server.
    Primary,
    /// It follows another.
    Replica {
        /// The host of that server.
        primary: String,
        /// Whether it receives the replication stream.
        is_linked: bool,
    },
    /// It is a sentinel.
    Sentinel,
}

/// Notes that the running server has reached a `sometimes!` point.
pub fn met(name: &'static str) {
    sink::with_details(|sink| sink.meet(name));
}
