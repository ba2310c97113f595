//! The state that all parts of the world share: current time, future events, nodes, trace and counters. The
//! network and the disks get it with each call. They do not know the executor or each other.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use seawall_runtime::Monotonic;

use crate::clock::{Clock, Nanos};
use crate::coverage::{Counter, Coverage};
use crate::cpu::{Cpu, POLL_WORK_MAX, Work};
use crate::queue::Queue;
use crate::random::{Random, Seeds};
use crate::trace::{Kind, Trace};

/// A machine with one process, numbered in the order of creation. Node 0 runs the scenario itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u32);

impl NodeId {
    /// The node that runs the scenario's code.
    pub const SCENARIO: NodeId = NodeId(0);
}

/// The address of the scenario's node.
pub const SCENARIO_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 255, 255, 254));

/// One life of a node's process, from a start to its end. What belongs to an earlier life has no effect any
/// more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Life {
    /// The node.
    pub node: NodeId,
    /// The number of restarts before this life.
    pub number: u32,
}

/// The status of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// Its process runs.
    Running,
    /// Its process is stopped. The kernel still acknowledges and buffers.
    Paused,
    /// Its process has exited or crashed. The kernel refuses connections.
    Ended,
    /// The machine has no power and answers nothing.
    Off,
}

/// The state of one node.
#[derive(Debug)]
pub struct Node {
    /// Its name in reports.
    pub name: String,
    /// Its only address, besides loopback.
    pub ip: IpAddr,
    /// The current life. While the process is down it is the last one.
    pub life: Life,
    /// Its current status.
    pub status: Status,
    /// When the process continues, if it waits for its disk.
    pub stalled_until: Option<Nanos>,
    /// Its monotonic clock and its wall clock.
    pub clock: Clock,
    /// How often a task of its processes was polled. Between two polls, a process does not change.
    pub polls: u64,
    /// The random stream behind `Runtime::random`.
    pub random: Random,
    /// The random stream for delays that the machine itself causes.
    pub delays: Random,
    /// Why its last server did not start, or could not go on.
    pub(crate) error: Option<String>,
    /// Whether it has started a server or a sentinel.
    pub(crate) is_server: bool,
    /// How many of its connections faults have reset.
    pub(crate) resets: u64,
    /// When one of its earlier requests was last repeated.
    pub(crate) repeated_at: Option<std::time::Duration>,
    /// The time that its code takes.
    pub(crate) cpu: Cpu,
    /// The last reading of the monotonic clock by the current process.
    pub(crate) last_reading: Monotonic,
    next_port: u16,
}

impl Node {
    /// Whether its tasks have to wait.
    pub(crate) fn is_stopped(&self) -> bool {
        self.status == Status::Paused || self.cpu.is_stopped()
    }

    /// A port for an outgoing connection. Ports are given out in turn from 32768 up. None is in use long
    /// enough to meet its reuse.
    pub fn take_port(&mut self) -> u16 {
        self.next_port = self.next_port.checked_add(1).unwrap_or(32768);
        self.next_port
    }
}

/// A future event. It contains only numbers, since what they refer to may be gone when the event is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A timer of the timer table.
    Timer(u32),
    /// The first segment of a pipe is due. The fields are the connection and the sending side.
    Deliver(u64, usize),
    /// Delivered bytes of a pipe are not acknowledged yet. The fields are the connection and the sending
    /// side.
    Acknowledge(u64, usize),
    /// The next step of a connection attempt is due.
    Connect(u64),
    /// An idle end of a connection sends a keep-alive probe.
    Keepalive(u64, usize),
    /// A node's disk or processor has caught up: the process continues unless it has been stopped again.
    StallOver(NodeId),
}

/// The state that all parts of the world share.
#[derive(Debug)]
pub struct Environment {
    /// True time of the current event, in nanoseconds since the run began.
    pub now: Nanos,
    /// The future events.
    pub queue: Queue<Event>,
    /// The trace of what has happened.
    pub trace: Trace,
    /// Counters of what has happened.
    pub coverage: Coverage,
    /// The source of all random streams.
    pub seeds: Seeds,
    nodes: Vec<Node>,
    by_ip: BTreeMap<IpAddr, NodeId>,
}

impl Environment {
    /// The state of a world without nodes.
    pub fn new(seed: u64) -> Environment {
        Environment {
            now: 0,
            queue: Queue::default(),
            trace: Trace::default(),
            coverage: Coverage::default(),
            seeds: Seeds(seed),
            nodes: Vec::new(),
            by_ip: BTreeMap::new(),
        }
    }

    /// Adds a running node. Its monotonic clock starts at a random point within a day. Its wall clock is
    /// right.
    ///
    /// # Panics If another node has that address, since the scenario is wrong then.
    pub fn add_node(&mut self, name: &str, ip: IpAddr) -> NodeId {
        let node = NodeId(self.nodes.len() as u32);
        let number = u64::from(node.0);
        let mut delays = self.seeds.stream("node delays", number);
        let uptime = delays.below(86_400_000_000_000);
        assert!(self.by_ip.insert(ip, node).is_none(), "two nodes at {ip}");
        self.nodes.push(Node {
            name: name.into(),
            ip,
            life: Life { node, number: 0 },
            status: Status::Running,
            stalled_until: None,
            clock: Clock::new(self.now, uptime),
            polls: 0,
            random: self.seeds.stream("node", number),
            delays,
            error: None,
            is_server: false,
            resets: 0,
            repeated_at: None,
            cpu: Cpu::new(),
            last_reading: Monotonic(0),
            next_port: 32767,
        });
        node
    }

    /// The state of a node.
    pub fn node(&self, node: NodeId) -> &Node {
        // Only `add_node` makes ids, and nodes are never removed.
        &self.nodes[node.0 as usize]
    }

    /// The state of a node, to change it.
    pub fn node_mut(&mut self, node: NodeId) -> &mut Node {
        &mut self.nodes[node.0 as usize]
    }

    /// The ids of all nodes.
    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len() as u32).map(NodeId)
    }

    /// The node at this address, as seen from `from`. A loopback address leads back to `from`.
    pub fn node_at(&self, from: NodeId, ip: IpAddr) -> Option<NodeId> {
        if ip.is_loopback() { Some(from) } else { self.by_ip.get(&ip).copied() }
    }

    /// Whether this life is the node's current one and has not ended.
    pub fn is_alive(&self, life: Life) -> bool {
        let node = self.node(life.node);
        node.life == life && matches!(node.status, Status::Running | Status::Paused)
    }

    /// Whether the machine has power, and so answers at all.
    pub fn has_power(&self, node: NodeId) -> bool {
        self.node(node).status != Status::Off
    }

    /// Lets work of a living process take time.
    ///
    /// # Panics If its poll has done too much. Nothing else could end a poll that never returns.
    pub(crate) fn charge(&mut self, life: Life, work: Work) {
        let now = self.now;
        if self.is_alive(life) && !self.node_mut(life.node).cpu.charge(now, work) {
            self.node_mut(life.node).cpu.reset();
            let (name, limit_ms) = (&self.node(life.node).name, POLL_WORK_MAX / 1_000_000);
            panic!("a task of {name} has worked for more than {limit_ms} ms without letting other tasks run");
        }
    }

    /// Lets other nodes' tasks that are ready run before the next poll of this node.
    pub(crate) fn hold(&mut self, node: NodeId) {
        let now = self.now;
        self.node_mut(node).cpu.hold(now);
    }

    /// A node's monotonic clock as its code sees it. That is ahead of true time, so a new drift could set it back.
    pub(crate) fn read_monotonic(&mut self, node: NodeId) -> Monotonic {
        let now = self.now;
        let node = self.node_mut(node);
        node.last_reading = node.last_reading.max(node.clock.monotonic(node.cpu.time(now)));
        node.last_reading
    }

    /// Adds an entry to the trace at the current time.
    pub fn record(&mut self, kind: Kind, first: u64, second: u64) {
        self.trace.record(kind, self.now, first, second);
    }

    /// Adds one to a counter.
    pub fn count(&mut self, counter: Counter) {
        self.coverage.count(counter);
    }
}
