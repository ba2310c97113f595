//! The record of a run: which client called what, when, and the replies.
//!
//! An operation is *invoked*, and later *completed* in one of three ways:
//!
//! | outcome       | recorded by | effect                                                                  |
//! |---------------|-------------|-------------------------------------------------------------------------|
//! | ok            | `ok`        | happened once, between invocation and completion, and gave this reply   |
//! | failed        | `fail`      | did not happen and never will (refused, or never sent)                  |
//! | indeterminate | `unknown`   | happened once at any time after its invocation, or never                |
//!
//! An operation that is never completed is indeterminate. When in doubt, record `unknown`. That is always
//! true, while a wrong `fail` can make a correct server look wrong.
//!
//! **Order.** Record events in the order in which they happen: an invocation before anything is sent, a
//! completion after the reply has come. Two events at the same time keep the order in which they were
//! recorded. A *client* is one sequence of calls, like a connection. Its calls on one key take effect in the
//! order of their invocations, even if pipelined calls overlap. A client with several connections counts as
//! several clients here.
//!
//! **Wipes.** A node without persistence loses everything when it crashes. This is an operation of its own on
//! every key. The crash invokes it, the restart completes it, and it leaves the key absent. A crashed node
//! that has not restarted leaves an indeterminate wipe.

use crate::call::{Call, Reply};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// A point in a history: a time, and the rank among the events at that time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Moment {
    /// Time since the run began.
    pub at: Duration,
    /// Number of earlier events at the same time.
    pub rank: u32,
}

impl Moment {
    /// The moment of the next event after this one.
    pub fn then(self, at: Duration) -> Moment {
        let rank = if self.at == at { self.rank + 1 } else { 0 };
        Moment { at, rank }
    }
}

/// The outcome of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It happened, with this reply.
    Ok(Reply),
    /// It definitely did not happen.
    Failed,
    /// It may have happened at any time after its invocation, or never.
    Indeterminate,
}

/// One call of one client on one key, or the loss of all keys in a crash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The client; `None` for a wipe.
    pub client: Option<u32>,
    /// The key; empty for a wipe, which affects all keys.
    pub key: Vec<u8>,
    /// The call.
    pub call: Call,
    /// The moment of its invocation. It had no effect before.
    pub invoked: Moment,
    /// When the client got the outcome or gave up waiting. This limits the effect only if the outcome is
    /// `Ok`.
    pub completed: Option<Moment>,
    /// The outcome.
    pub outcome: Outcome,
}

impl Operation {
    /// The reply, if there was one.
    pub fn reply(&self) -> Option<&Reply> {
        match &self.outcome {
            Outcome::Ok(reply) => Some(reply),
            Outcome::Failed | Outcome::Indeterminate => None,
        }
    }

    /// Whether this operation completed before `later` was invoked.
    pub fn precedes(&self, later: &Operation) -> bool {
        let over = self.reply().and(self.completed);
        over.is_some_and(|over| over < later.invoked)
    }
}

/// Identifies an operation in the history that issued this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct OpId(usize);

/// Identifies a wipe in the history that issued this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct WipeId(usize);

/// An error that a harness made in recording. It says nothing about the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Malformed {
    /// An event has an earlier time than the one recorded before it.
    TimeRanBackwards {
        /// The time of the later event.
        at: Duration,
        /// The time of the event before it.
        after: Duration,
    },
    /// An operation or wipe was completed that was never begun.
    NeverInvoked,
    /// An operation or wipe was completed twice.
    CompletedTwice(Box<Operation>),
    /// An operation was completed before its invocation, or has a reply and no completion.
    Inverted(Box<Operation>),
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TimeRanBackwards { at, after } => {
                write!(f, "an event at {at:?} was recorded after one at {after:?}")
            }
            Self::NeverInvoked => f.write_str("an operation was completed that was never invoked"),
            Self::CompletedTwice(op) => write!(f, "completed twice: {op}"),
            Self::Inverted(op) => write!(f, "completed without or before its invocation: {op}"),
        }
    }
}

impl std::error::Error for Malformed {}

/// One line for error messages: client, time and call.
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.client {
            Some(client) => write!(f, "client {client}")?,
            None => f.write_str("crash")?,
        }
        write!(f, " at {:?}: {}", self.invoked.at, self.call)
    }
}

/// All operations of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    operations: Vec<Operation>,
    wipes: Vec<Operation>,
    latest: Option<Moment>,
    /// The first error in recording. Later ones often follow from it.
    malformed: Option<Malformed>,
}

impl History {
    /// An empty history.
    pub fn new() -> Self {
        Self::default()
    }

    /// `client` is about to send `call` on `key`.
    pub fn invoke(&mut self, client: u32, key: impl Into<Vec<u8>>, call: Call, at: Duration) -> OpId {
        let invoked = self.moment(at);
        self.operations.push(Operation {
            client: Some(client),
            key: key.into(),
            call,
            invoked,
            completed: None,
            outcome: Outcome::Indeterminate,
        });
        OpId(self.operations.len() - 1)
    }

    /// The reply to `op` has come.
    pub fn ok(&mut self, op: OpId, reply: Reply, at: Duration) {
        self.complete(op, Outcome::Ok(reply), at);
    }

    /// `op` definitely did not happen and never will.
    pub fn fail(&mut self, op: OpId, at: Duration) {
        self.complete(op, Outcome::Failed, at);
    }

    /// The client of `op` gives up without knowing the outcome (timeout, reset, crash).
    pub fn unknown(&mut self, op: OpId, at: Duration) {
        self.complete(op, Outcome::Indeterminate, at);
    }

    /// The node crashes and loses all its data.
    pub fn crash(&mut self, at: Duration) -> WipeId {
        let invoked = self.moment(at);
        self.wipes.push(Operation {
            client: None,
            key: Vec::new(),
            call: Call::Wipe,
            invoked,
            completed: None,
            outcome: Outcome::Indeterminate,
        });
        WipeId(self.wipes.len() - 1)
    }

    /// The node of `wipe` answers again, without data.
    pub fn restart_empty(&mut self, wipe: WipeId, at: Duration) {
        let completed = self.moment(at);
        let found = self.wipes.get_mut(wipe.0);
        let result = set_outcome(found, Outcome::Ok(Reply::Ok), completed);
        self.note(result);
    }

    /// Adds an operation or wipe (an operation without client) whose moments are known. Any order is allowed.
    /// Events with equal moments count as concurrent.
    pub fn push(&mut self, operation: Operation) {
        let last = operation.completed.unwrap_or(operation.invoked);
        self.latest = self.latest.max(Some(last.max(operation.invoked)));
        match operation.client {
            Some(_) => self.operations.push(operation),
            None => self.wipes.push(operation),
        }
    }

    /// All operations of clients, in the order in which they were recorded.
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// All crashes after which a node came back, or may come back, without data.
    pub fn wipes(&self) -> &[Operation] {
        &self.wipes
    }

    /// For every key, in sorted order: its operations and all wipes, by invocation.
    pub fn by_key(&self) -> BTreeMap<&[u8], Vec<&Operation>> {
        let mut keys: BTreeMap<&[u8], Vec<&Operation>> = BTreeMap::new();
        for operation in &self.operations {
            keys.entry(&operation.key).or_default().push(operation);
        }
        for operations in keys.values_mut() {
            operations.extend(&self.wipes);
            operations.sort_by_key(|operation| operation.invoked);
        }
        keys
    }

    /// Checks that the history was recorded correctly. Every checker calls this first.
    pub fn validate(&self) -> Result<(), Malformed> {
        if let Some(malformed) = &self.malformed {
            return Err(malformed.clone());
        }
        let inverted = |op: &&Operation| match op.completed {
            Some(completed) => completed < op.invoked,
            None => op.outcome != Outcome::Indeterminate,
        };
        match self.operations.iter().chain(&self.wipes).find(inverted) {
            Some(op) => Err(Malformed::Inverted(Box::new(op.clone()))),
            None => Ok(()),
        }
    }

    fn complete(&mut self, op: OpId, outcome: Outcome, at: Duration) {
        let completed = self.moment(at);
        let result = set_outcome(self.operations.get_mut(op.0), outcome, completed);
        self.note(result);
    }

    fn note(&mut self, result: Result<(), Malformed>) {
        if let (None, Err(malformed)) = (&self.malformed, result) {
            self.malformed = Some(malformed);
        }
    }

    /// The moment of the next event.
    fn moment(&mut self, at: Duration) -> Moment {
        if let Some(after) = self.latest.map(|latest| latest.at).filter(|&t| t > at) {
            self.note(Err(Malformed::TimeRanBackwards { at, after }));
        }
        let moment = self.latest.map_or(Moment { at, rank: 0 }, |latest| latest.then(at));
        self.latest = self.latest.max(Some(moment));
        moment
    }
}

fn set_outcome(found: Option<&mut Operation>, outcome: Outcome, completed: Moment) -> Result<(), Malformed> {
    let operation = found.ok_or(Malformed::NeverInvoked)?;
    if operation.completed.is_some() {
        return Err(Malformed::CompletedTwice(Box::new(operation.clone())));
    }
    operation.completed = Some(completed);
    operation.outcome = outcome;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn events_of_one_instant_keep_their_order() {
        let mut history = History::new();
        let first = history.invoke(1, "k", Call::Get, at(3));
        history.ok(first, Reply::Nil, at(3));
        history.invoke(1, "k", Call::Get, at(3));
        let [a, b] = history.operations() else {
            panic!("two operations were recorded");
        };
        assert!(a.precedes(b));
        assert_eq!(history.validate(), Ok(()));
    }

    #[test]
    fn mistakes_in_recording_are_named() {
        let mut history = History::new();
        let op = history.invoke(1, "k", Call::Get, at(3));
        history.ok(op, Reply::Nil, at(2));
        let found = history.validate();
        assert!(matches!(found, Err(Malformed::TimeRanBackwards { .. })));

        let mut history = History::new();
        let op = history.invoke(1, "k", Call::Get, at(3));
        history.fail(op, at(4));
        history.unknown(op, at(5));
        let found = history.validate();
        assert!(matches!(found, Err(Malformed::CompletedTwice(_))));

        let mut other = History::new();
        other.ok(op, Reply::Nil, at(1));
        assert_eq!(other.validate(), Err(Malformed::NeverInvoked));
    }
}
