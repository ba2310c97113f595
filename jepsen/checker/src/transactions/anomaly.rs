//! Kinds of anomalies, and the isolation levels that forbid them.

use std::collections::BTreeMap;
use std::fmt;

/// Isolation levels. Each includes the guarantees of those before it. Only items (lists) are covered, not
/// predicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// PL-1: writes of different transactions have one order.
    ReadUncommitted,
    /// PL-2: transactions see only committed data, in its committed form.
    ReadCommitted,
    /// PL-SI: each transaction reads one state, and no other transaction writes the same lists meanwhile.
    SnapshotIsolation,
    /// PL-3: the result is as if transactions ran one after another.
    Serializable,
    /// Serializable, in an order that agrees with real time and with each client's own order.
    StrictSerializable,
}

impl Level {
    /// All levels, the weakest first.
    pub const ALL: [Level; 5] = [
        Level::ReadUncommitted,
        Level::ReadCommitted,
        Level::SnapshotIsolation,
        Level::Serializable,
        Level::StrictSerializable,
    ];
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Level::ReadUncommitted => "read uncommitted",
            Level::ReadCommitted => "read committed",
            Level::SnapshotIsolation => "snapshot isolation",
            Level::Serializable => "serializable",
            Level::StrictSerializable => "strict serializable",
        })
    }
}

/// The kinds of dependencies in a cycle. Each shape also allows what those before it allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Shape {
    /// Only writes that follow other writes.
    G0,
    /// Also reads that see a write.
    G1c,
    /// Also one read that misses a write.
    GSingle,
    /// Several reads that miss a write, but never two in a row.
    GNonadjacent,
    /// Any dependencies.
    G2Item,
}

impl Shape {
    pub(super) const ALL: [Shape; 5] =
        [Shape::G0, Shape::G1c, Shape::GSingle, Shape::GNonadjacent, Shape::G2Item];
}

/// The order that a cycle depends on, beside what transactions saw of each other. Each variant also allows
/// what those before it allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Order {
    /// No other order.
    Data,
    /// The order in which a client sent its transactions.
    Process,
    /// Real time: one transaction completed before another began.
    Realtime,
}

impl Order {
    pub(super) const ALL: [Order; 3] = [Order::Data, Order::Process, Order::Realtime];
}

/// A kind of anomaly. `Display` gives its name in the literature and in Elle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// A read shows an element that was never appended.
    Unwritten,
    /// A read shows an element twice.
    Duplicate,
    /// Two reads of one list disagree on the order. One of them saw data that was never committed.
    IncompatibleOrder,
    /// A read shows an element that a refused transaction appended.
    AbortedRead,
    /// A read shows an element of a transaction, but not its next element in the same list.
    IntermediateRead,
    /// A transaction reads an element before it appends it.
    FutureRead,
    /// A read contradicts what the same transaction has read or appended before.
    Internal,
    /// A transaction sees an append of another one, but misses its append to a second list.
    FracturedRead,
    /// Two transactions read the same version of a list, and both appended to it.
    LostUpdate,
    /// An acknowledged append was never seen, although the list was read later.
    LostAppend,
    /// A cycle of transactions, each of which must come before the next.
    Cycle(Shape, Order),
}

impl Kind {
    /// The weakest level that forbids this anomaly.
    pub fn forbidden_by(self) -> Level {
        match self {
            Kind::Unwritten | Kind::Duplicate => Level::ReadUncommitted,
            Kind::IncompatibleOrder | Kind::AbortedRead | Kind::IntermediateRead | Kind::FutureRead => {
                Level::ReadCommitted
            }
            Kind::Internal | Kind::FracturedRead | Kind::LostUpdate => Level::SnapshotIsolation,
            Kind::LostAppend | Kind::Cycle(_, Order::Process | Order::Realtime) => Level::StrictSerializable,
            Kind::Cycle(shape, Order::Data) => match shape {
                Shape::G0 => Level::ReadUncommitted,
                Shape::G1c => Level::ReadCommitted,
                Shape::GSingle | Shape::GNonadjacent => Level::SnapshotIsolation,
                Shape::G2Item => Level::Serializable,
            },
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self {
            Kind::Unwritten => "unwritten",
            Kind::Duplicate => "duplicate-elements",
            Kind::IncompatibleOrder => "incompatible-order",
            Kind::AbortedRead => "G1a",
            Kind::IntermediateRead => "G1b",
            Kind::FutureRead => "future-read",
            Kind::Internal => "internal",
            Kind::FracturedRead => "fractured-read",
            Kind::LostUpdate => "lost-update",
            Kind::LostAppend => "lost-append",
            Kind::Cycle(shape, order) => return f.pad(&format!("{shape}{order}")),
        };
        f.pad(name)
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Shape::G0 => "G0",
            Shape::G1c => "G1c",
            Shape::GSingle => "G-single",
            Shape::GNonadjacent => "G-nonadjacent",
            Shape::G2Item => "G2-item",
        })
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Order::Data => "",
            Order::Process => "-process",
            Order::Realtime => "-realtime",
        })
    }
}

/// A kind of anomaly that was found, with the smallest example.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anomaly {
    /// What is wrong.
    pub kind: Kind,
    /// How often it was found: the number of reads that show it, of lost appends, or of groups of
    /// transactions with such a cycle.
    pub count: usize,
    /// The smallest example.
    pub example: Example,
}

/// Transactions that contradict each other, with an explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Example {
    /// Their positions in the log. Those of a cycle are in its order.
    pub transactions: Vec<usize>,
    /// A timeline of the transactions and the reasons for the contradiction, as lines of text.
    pub text: String,
}

/// The anomalies found so far.
#[derive(Default)]
pub(super) struct Findings {
    /// For each kind: the number of cases, the weight of the best example, and this example.
    found: BTreeMap<Kind, (usize, usize, Example)>,
}

impl Findings {
    /// Notes one case. The example is built only if its weight is lower than that of the current one.
    pub(super) fn note(&mut self, kind: Kind, weight: usize, example: impl FnOnce() -> Example) {
        match self.found.get_mut(&kind) {
            Some((count, least, best)) => {
                *count += 1;
                if weight < *least {
                    *least = weight;
                    *best = example();
                }
            }
            None => drop(self.found.insert(kind, (1, weight, example()))),
        }
    }

    /// All anomalies, sorted by the level that forbids them, the weakest first.
    pub(super) fn into_anomalies(self) -> Vec<Anomaly> {
        let found = self.found.into_iter();
        let mut anomalies: Vec<Anomaly> =
            found.map(|(kind, (count, _, example))| Anomaly { kind, count, example }).collect();
        anomalies.sort_by_key(|anomaly| anomaly.kind.forbidden_by());
        anomalies
    }
}
