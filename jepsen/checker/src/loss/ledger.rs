//! The record of a run: writes, the durability of their acknowledgements, what happened to the nodes, and the
//! data at the end.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use super::report::Cause;
use crate::durability::{Effect, Fate, Reading};

/// How far a write was replicated and synced, as confirmed to its client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Durability {
    /// Only the primary has acknowledged it.
    #[default]
    Async,
    /// The number of replicas that had it: the reply of WAIT, not the requested number. 0 counts as
    /// [`Durability::Async`].
    Wait(u32),
    /// The numbers of nodes that had synced it: the reply of WAITAOF.
    WaitAof {
        /// Whether the primary had: 0 or 1.
        local: u32,
        /// The number of replicas that had.
        replicas: u32,
    },
}

impl Durability {
    /// The number of replicas that have the write.
    pub fn replicas(self) -> u32 {
        match self {
            Durability::Async => 0,
            Durability::Wait(replicas) | Durability::WaitAof { replicas, .. } => replicas,
        }
    }
}

impl fmt::Display for Durability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Durability::Async => f.pad("async"),
            Durability::Wait(replicas) => f.pad(&format!("wait {replicas}")),
            Durability::WaitAof { local, replicas } => f.pad(&format!("waitaof {local} {replicas}")),
        }
    }
}

/// An atomic batch, and what is known about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// The connection that sent it.
    pub client: u32,
    /// The node to which it was sent.
    pub node: u32,
    /// When it was sent.
    pub invoked: Duration,
    /// When its reply came.
    pub acknowledged: Option<Duration>,
    /// Its outcome, as its client knows it.
    pub fate: Fate,
    /// The highest durability that was confirmed.
    pub durability: Durability,
    /// When that was confirmed.
    pub assured: Option<Duration>,
    /// Its effects.
    pub effects: Vec<Effect>,
    /// Whether it was sent before. An earlier attempt may have taken effect, so its order relative to other
    /// writes is unknown.
    pub is_again: bool,
}

/// Identifies a write in the ledger that issued this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteId(usize);

/// Identifies a fault in the ledger that issued this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultId(usize);

/// The time in which a fault was in effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Window {
    pub name: String,
    pub from: Duration,
    pub until: Option<Duration>,
}

/// A promotion of a node to the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Promotion {
    /// The promoted node.
    pub node: u32,
    /// The nodes whose offsets were compared, the promoted one included. Nodes with another replication ID
    /// than the last primary's do not count, nor do nodes in the middle of a full resync.
    pub compared: Vec<u32>,
    /// Whether none of them had a higher offset.
    pub is_furthest: bool,
    /// When the first of them was asked. What another node acknowledges later is not covered by the
    /// promotion. For a handover this is when it was requested.
    pub decided: Duration,
    /// When the node was known to be the primary.
    pub done: Duration,
    /// The old primary, if it handed over itself (a successful FAILOVER). Then everything that it
    /// acknowledged until `done` is covered.
    pub handed_over_by: Option<u32>,
}

/// What a restarted process still has of its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kept {
    /// Possibly nothing.
    Nothing,
    /// Everything that it had reported as synced.
    Synced,
    /// Everything.
    All,
}

/// Acknowledged writes that may be lost, although no recorded promotion or restart explains it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Allowance {
    /// Those that a node has acknowledged in some time.
    Acknowledged {
        /// The node.
        node: u32,
        /// When the replies arrived.
        time: Range<Duration>,
        /// What the report gives as the cause.
        cause: Cause,
    },
    /// Those to keys with this hash tag, whose slot another node has taken by force.
    Tagged(String),
}

impl Allowance {
    /// When the node was deposed, or else when the writes were lost. `None` if the allowance does not show it.
    pub(super) fn moment(&self) -> Option<Duration> {
        match self {
            Allowance::Acknowledged { time, cause: Cause::Deposed, .. } => Some(time.start),
            Allowance::Acknowledged { time, .. } => Some(time.end).filter(|end| *end != Duration::MAX),
            Allowance::Tagged(_) => None,
        }
    }

    /// The cause of the loss, if this write is among those that may be lost.
    pub(super) fn cause_for(&self, write: &Write) -> Option<Cause> {
        match self {
            Allowance::Acknowledged { node, time, cause } => {
                (write.node == *node && time.contains(&write.acknowledged?)).then_some(*cause)
            }
            Allowance::Tagged(tag) => {
                let key = String::from_utf8_lossy(write.effects.first()?.key());
                key.contains(&format!("{{{tag}}}")).then_some(Cause::Deposed)
            }
        }
    }
}

/// What happened to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Promoted(Promotion),
    Restarted { node: u32, kept: Kept, at: Duration },
}

/// A reading of a node's data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Look {
    pub began: Duration,
    pub reading: Reading,
}

/// The record of a run. Record everything when it happens. Times are counted from the start of the run, by
/// one clock.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ledger {
    pub(super) nodes: u32,
    pub(super) first_primary: u32,
    pub(super) writes: Vec<Write>,
    pub(super) windows: Vec<Window>,
    pub(super) events: Vec<Event>,
    pub(super) looks: Vec<Look>,
    pub(super) glances: Vec<Look>,
    pub(super) reads: Vec<Look>,
    pub(super) allowances: Vec<Allowance>,
    pub(super) is_cluster: bool,
}

impl Ledger {
    /// A ledger for this number of nodes with data, including the first primary, which has number `primary`.
    pub fn new(nodes: u32, primary: u32) -> Ledger {
        Ledger { nodes, first_primary: primary, ..Ledger::default() }
    }

    /// A ledger for a cluster. Several nodes are primaries, and slots move between them. So promotions and restarts
    /// explain no loss: each must be [allowed](Ledger::allow).
    pub fn of_cluster(nodes: u32) -> Ledger {
        Ledger { nodes, is_cluster: true, ..Ledger::default() }
    }

    /// These writes may be lost.
    pub fn allow(&mut self, allowance: Allowance) {
        self.allowances.push(allowance);
    }

    /// A write has gone to another node than it began with.
    pub fn redirect(&mut self, write: WriteId, node: u32) {
        self.writes[write.0].node = node;
    }

    /// A client is about to send a write to a node. The rules are those of [`crate::durability`]: every value
    /// and element is written once in a run, a key has one use, and elements are never removed.
    pub fn begin(&mut self, client: u32, node: u32, effects: Vec<Effect>, at: Duration) -> WriteId {
        let durability = Durability::Async;
        let fate = Fate::Unknown;
        let write = Write {
            client,
            node,
            invoked: at,
            acknowledged: None,
            fate,
            durability,
            assured: None,
            effects,
            is_again: false,
        };
        self.writes.push(write);
        WriteId(self.writes.len() - 1)
    }

    /// A write without a reply is sent again, in a form that servers execute only once (XADD with IDMP). The
    /// returned write stands for all attempts.
    pub fn begin_again(&mut self, before: WriteId, client: u32, node: u32, at: Duration) -> WriteId {
        let effects = std::mem::take(&mut self.writes[before.0].effects);
        let write = self.begin(client, node, effects, at);
        self.writes[write.0].is_again = true;
        write
    }

    /// The write was executed. `numbers` are the results of its increments, in order.
    pub fn acknowledge(&mut self, write: WriteId, numbers: &[i64], at: Duration) {
        let write = &mut self.writes[write.0];
        let mut numbers = numbers.iter();
        for effect in &mut write.effects {
            if let Effect::Increment { reply, .. } = effect {
                *reply = numbers.next().copied();
            }
        }
        write.fate = Fate::Acknowledged;
        write.acknowledged = Some(at);
        write.assured = Some(at);
    }

    /// WAIT or WAITAOF has confirmed this durability. It must have been sent on the same connection after the
    /// write was answered. A lower durability than the one already confirmed changes nothing.
    pub fn assure(&mut self, write: WriteId, durability: Durability, at: Duration) {
        let write = &mut self.writes[write.0];
        let is_more = durability.replicas() > write.durability.replicas()
            || matches!(durability, Durability::WaitAof { local: 1, .. })
                && write.durability == Durability::Async;
        if write.fate == Fate::Acknowledged && is_more {
            write.durability = durability;
            write.assured = Some(at);
        }
    }

    /// The write was refused, so it was not executed and never will be.
    pub fn refuse(&mut self, write: WriteId) {
        self.writes[write.0].fate = Fate::Refused;
    }

    /// A fault begins. Writes in this time are attributed to it, even if it loses none of them.
    pub fn fault_begins(&mut self, name: &str, at: Duration) -> FaultId {
        self.windows.push(Window { name: name.to_owned(), from: at, until: None });
        FaultId(self.windows.len() - 1)
    }

    /// A fault is over.
    pub fn fault_ends(&mut self, fault: FaultId, at: Duration) {
        self.windows[fault.0].until = Some(at);
    }

    /// A node was promoted.
    pub fn promoted(&mut self, promotion: Promotion) {
        self.events.push(Event::Promoted(promotion));
    }

    /// A node answers again after a restart, as the primary or as a replica.
    pub fn restarted(&mut self, node: u32, kept: Kept, at: Duration) {
        self.events.push(Event::Restarted { node, kept, at });
    }

    /// All data of a node, read from `began` on, while no client wrote and all faults were over. The last
    /// reading that is recorded decides.
    pub fn read(&mut self, began: Duration, reading: Reading) {
        self.looks.push(Look { began, reading });
    }

    /// All data of the primary at a moment during the run, if that can be read. What is present then was not
    /// lost before. This helps to find causes, and never decides whether a write is lost.
    pub fn glance(&mut self, at: Duration, reading: Reading) {
        self.glances.push(Look { began: at, reading });
    }

    /// What a client read from any node while others wrote, from `began` on. It shows stale reads (see
    /// [`elements`](super::elements)), and never decides whether a write is lost.
    pub fn client_read(&mut self, began: Duration, reading: Reading) {
        self.reads.push(Look { began, reading });
    }

    /// Number of recorded promotions and restarts.
    pub fn event_count(&self) -> usize {
        self.events.len()
    }

    /// All writes, in the order of invocation.
    pub fn writes(&self) -> &[Write] {
        &self.writes
    }

    /// The name and the beginning of each fault.
    pub fn faults(&self) -> impl Iterator<Item = (&str, Duration)> {
        self.windows.iter().map(|window| (window.name.as_str(), window.from))
    }
}

impl Event {
    /// The moment from which on the event affects what is acknowledged.
    pub fn at(&self) -> Duration {
        match self {
            Event::Promoted(promotion) => promotion.decided,
            Event::Restarted { at, .. } => *at,
        }
    }

    /// The node whose reign the event begins, if that node is the primary then.
    pub fn node(&self) -> u32 {
        match self {
            Event::Promoted(promotion) => promotion.node,
            Event::Restarted { node, .. } => *node,
        }
    }
}

impl Ledger {
    /// The primary just before an event.
    pub(super) fn primary_before(&self, event: usize) -> u32 {
        let earlier = self.events[..event].iter().rev().find_map(|event| match event {
            Event::Promoted(promotion) => Some(promotion.node),
            Event::Restarted { .. } => None,
        });
        earlier.unwrap_or(self.first_primary)
    }

    /// The reign in which a node answered a write that was sent at `from` and answered at `until`: the node,
    /// and how many reigns it had begun. `None` if another one began meanwhile.
    pub(super) fn reign(&self, node: u32, from: Duration, until: Duration) -> Option<(u32, usize)> {
        let begun = |at: Duration| {
            self.events.iter().filter(|event| event.node() == node && event.at() <= at).count()
        };
        (!self.is_cluster && begun(from) == begun(until)).then(|| (node, begun(from)))
    }
}
