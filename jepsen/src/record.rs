//! Everything that happened in a run, for the checkers. Times count from the start of the clients.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use seawall_checker::loss::{Durability, Kept};
use seawall_scenario::{Attempt, without_writes};

use crate::client::{Answer, Outcome};
use crate::deployment::{Change, Role};
use crate::nemesis::Window;
use crate::network::MachineId;

/// Longest time between an order to become the primary and its effect, if the order arrives.
const OBEYED_MAX: Duration = Duration::from_secs(3);

/// What an operation does. `Display` gives the name for tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Only reads.
    Read,
    /// Replaces a value.
    Write,
    /// Replaces a value if it is the expected one.
    CompareAndSet,
    /// Increments a counter.
    Increment,
    /// Adds an element to a set, or an entry to a stream.
    Add,
    /// Appends to lists, in a transaction.
    Append,
    /// Appends to lists and reads some, in a transaction.
    AppendAndRead,
    /// Pushes an element to a queue.
    Push,
    /// Pops an element from a queue.
    Pop,
    /// Reads an entry as a consumer of a group, and acknowledges it.
    Consume,
    /// A given request that writes no key which the loss meter can judge.
    Unmetered,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Kind::Read => "read",
            Kind::Write => "write",
            Kind::CompareAndSet => "cas",
            Kind::Increment => "increment",
            Kind::Add => "add",
            Kind::Append => "append",
            Kind::AppendAndRead => "append+read",
            Kind::Push => "push",
            Kind::Pop => "pop",
            Kind::Consume => "consume",
            Kind::Unmetered => "unmetered",
        })
    }
}

/// One operation of a client.
#[derive(Clone, Debug, PartialEq)]
pub struct Operation {
    /// The client's number.
    pub client: usize,
    /// The operation's number, unique within the run.
    pub number: u64,
    /// What it does.
    pub kind: Kind,
    /// When the client began it.
    pub from: Duration,
    /// When the client had the final outcome, acknowledgements by WAIT included.
    pub until: Duration,
    /// The outcome, and the server that gave it.
    pub answer: Answer,
    /// The confirmed durability, if the operation was executed.
    pub durability: Durability,
}

/// The complete record of a run.
#[derive(Clone, Debug)]
pub struct Record {
    /// Number of nodes.
    pub nodes: usize,
    /// Whether one node is the primary for all keys. In a cluster there are several.
    pub has_one_primary: bool,
    /// What a process still has after it was killed.
    pub kept: Kept,
    /// All operations, in the order in which they began.
    pub operations: Vec<Operation>,
    /// The applied faults.
    pub faults: Vec<Window>,
    /// Changes of nodes' roles.
    pub roles: Vec<Change>,
    /// Promotions by the operator, each with the nodes that it compared.
    pub choices: Vec<Rise>,
}

/// A node became the primary. It was a replica before, or the operator chose it among several primaries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rise {
    /// The node.
    pub node: MachineId,
    /// When it was last seen not being the primary.
    pub after: Duration,
    /// When it was first seen as the primary.
    pub at: Duration,
    /// Nodes with the last primary's replication ID. None had a higher offset. Empty if that is unknown.
    pub compared: Vec<MachineId>,
    /// The old primary, if it handed over itself (FAILOVER).
    pub handed_over_by: Option<MachineId>,
}

impl Record {
    /// When the last operation ended.
    pub fn end(&self) -> Duration {
        self.operations.iter().map(|operation| operation.until).max().unwrap_or_default()
    }

    /// How long the client that fared worst tried to write without an acknowledgement. Times of up to half a
    /// second do not count.
    pub fn without_writes(&self) -> Duration {
        let writes = self.operations.iter().filter(|operation| operation.kind != Kind::Read);
        without_writes(writes.map(|&Operation { client, from, until, ref answer, .. }| {
            (client, Attempt { from, until, is_acknowledged: answer.outcome.is_done() })
        }))
    }

    /// The record as the checkers have to see it. A restore drops the writes since its backup on purpose, so
    /// these count as unknown.
    pub fn excusing_restores(&self) -> Record {
        let mut record = self.clone();
        for restore in self.faults.iter().filter(|fault| fault.kind == "restore" && fault.effect.is_ok()) {
            let is_dropped = |it: &&mut Operation| restore.from <= it.until && it.from <= restore.until;
            for operation in record.operations.iter_mut().filter(is_dropped) {
                operation.answer.outcome = Outcome::Unknown("dropped by a restore".into());
            }
        }
        record
    }

    /// The names of the faults in effect at a moment.
    pub fn faults_at(&self, at: Duration) -> Vec<String> {
        let there = self.faults.iter().filter(|fault| fault.from <= at && at <= fault.until);
        there.map(|fault| fault.name.clone()).collect()
    }

    /// For each operation, the number of a connection that could have carried it. The operations on one
    /// connection do not overlap. None follows one with an unknown outcome, because that may take effect at
    /// any time.
    pub fn connections(&self) -> Vec<u32> {
        let mut free: BTreeMap<usize, Vec<(Duration, u32)>> = BTreeMap::new();
        let mut count = 0;
        let carry = |operation: &Operation| {
            let free = free.entry(operation.client).or_default();
            let idle = free.iter().position(|(until, _)| *until < operation.from);
            let connection = idle.map_or(count, |place| free.swap_remove(place).1);
            count = count.max(connection + 1);
            if !matches!(operation.answer.outcome, Outcome::Unknown(_)) {
                free.push((operation.until, connection));
            }
            connection
        };
        self.operations.iter().map(carry).collect()
    }

    /// All promotions, sorted by time: observed role changes, combined with the operator's choices.
    pub fn rises(&self) -> Vec<Rise> {
        let mut was_replica = vec![false; self.nodes];
        let mut rises = Vec::new();
        for Change { node, after, at, role } in self.roles.iter().copied() {
            match role {
                Role::Silent => {}
                Role::Replica(_) => was_replica[node] = true,
                Role::Primary => {
                    if std::mem::take(&mut was_replica[node]) {
                        rises.push(Rise { node, after, at, compared: Vec::new(), handed_over_by: None });
                    }
                }
            }
        }
        self.choices.iter().for_each(|choice| explain(&mut rises, choice));
        rises.sort_by_key(|rise| rise.after);
        rises
    }
}

/// Adds the operator's choice to the promotion that it caused: the next one of the same node, if it came soon
/// enough. Otherwise the choice is an entry of its own.
fn explain(rises: &mut Vec<Rise>, choice: &Rise) {
    let is_result = |rise: &&mut Rise| {
        rise.node == choice.node && choice.at <= rise.at && rise.after <= choice.at + OBEYED_MAX
    };
    match rises.iter_mut().find(is_result) {
        Some(rise) => {
            let (after, at) = (rise.after.min(choice.at), rise.at);
            *rise = Rise { after, at, ..choice.clone() };
        }
        None => rises.push(Rise { compared: Vec::new(), ..choice.clone() }),
    }
}

#[cfg(test)]
mod tests {
    use seawall_base::protocol::client::Value;

    use super::*;

    #[test]
    fn on_a_connection_nothing_overlaps_and_nothing_follows_what_was_not_answered() {
        let operation = |client, from, until, is_answered| {
            let unknown = Outcome::Unknown("late".into());
            let outcome = if is_answered { Outcome::Done(Value::Null) } else { unknown };
            let [from, until] = [from, until].map(Duration::from_secs);
            let (answer, durability) = (Answer { outcome, server: None }, Durability::Async);
            Operation { client, number: 0, kind: Kind::Write, from, until, answer, durability }
        };
        let operations = vec![
            operation(0, 1, 3, true),
            operation(0, 2, 4, false),
            operation(1, 5, 6, true),
            operation(0, 5, 6, true),
            operation(0, 6, 7, true),
            operation(0, 8, 9, true),
        ];
        let (nodes, has_one_primary, kept) = (1, true, Kept::All);
        let (faults, roles, choices) = (Vec::new(), Vec::new(), Vec::new());
        let record = Record { nodes, has_one_primary, kept, operations, faults, roles, choices };
        let connections = record.connections();
        assert_eq!(connections[..5], [0, 1, 2, 0, 3]);
        assert!([0, 3].contains(&connections[5]));
    }
}
