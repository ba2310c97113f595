//! The record of a run: transactions on lists, and what their clients were told.

use crate::durability::Fate;
use crate::history::Moment;
use std::collections::HashMap;
use std::collections::hash_map::{DefaultHasher, Entry};
use std::fmt;
use std::hash::BuildHasherDefault;
use std::time::Duration;

/// Identifies a list in the [`Log`] that issued this key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(pub(super) u32);

impl Key {
    pub(super) fn index(self) -> usize {
        self.0 as usize
    }
}

/// One operation of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MicroOp {
    /// Appends an element to a list. No other append to this list uses the same element.
    Append(Key, i64),
    /// Reads the whole list.
    Read(Key),
}

/// An operation of an acknowledged transaction, with its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Done<'a> {
    /// This element was appended.
    Appended(Key, i64),
    /// The list had this content; empty if the key did not exist.
    Found(Key, &'a [i64]),
}

/// A transaction, and what is known about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// The connection that sent it.
    pub client: u32,
    /// When it was sent.
    pub invoked: Moment,
    /// When its outcome was known, or its client gave up.
    pub completed: Option<Moment>,
    /// Its outcome.
    pub fate: Fate,
    /// Its operations, in order.
    pub ops: Vec<MicroOp>,
    /// The results of its reads, in order. Empty unless it was acknowledged.
    pub reads: Vec<Vec<i64>>,
}

impl Transaction {
    /// Its operations with their results, in order. Only valid for an acknowledged transaction.
    pub fn done(&self) -> impl Iterator<Item = Done<'_>> {
        let mut reads = self.reads.iter();
        self.ops.iter().map(move |op| match *op {
            MicroOp::Append(key, element) => Done::Appended(key, element),
            MicroOp::Read(key) => Done::Found(key, reads.next().map_or(&[], Vec::as_slice)),
        })
    }

    /// The lists that it read, each with its key.
    pub fn found(&self) -> impl Iterator<Item = (Key, &[i64])> {
        self.done().filter_map(|done| match done {
            Done::Found(key, list) => Some((key, list)),
            Done::Appended(..) => None,
        })
    }

    /// When it can have no further effect; `None` if it always can.
    pub fn over(&self) -> Option<Moment> {
        self.completed.filter(|_| self.fate == Fate::Acknowledged)
    }

    /// Whether it completed before `later` began.
    pub fn precedes(&self, later: &Transaction) -> bool {
        self.over().is_some_and(|over| over < later.invoked)
    }
}

/// Identifies a transaction in the log that issued this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionId(usize);

/// An error that a harness made in recording. It says nothing about the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Malformed {
    /// The transaction at this position ended before it began, or was acknowledged without an end.
    Inverted(usize),
    /// The acknowledged transaction at this position has more or fewer results than reads.
    Results(usize),
    /// The same element is appended to the same list twice, so a read does not show which append it saw.
    AppendedTwice {
        /// The list's name.
        key: String,
        /// The element.
        element: i64,
    },
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Inverted(position) => write!(f, "T{position} has no end, or one before its beginning"),
            Self::Results(position) => write!(f, "T{position} has not as many results as reads"),
            Self::AppendedTwice { key, element } => write!(f, "{element} is appended to {key} twice"),
        }
    }
}

impl std::error::Error for Malformed {}

/// The record of a run. Events must be recorded in the order in which they happened, as in a
/// [`History`](crate::History).
#[derive(Clone, Debug, Default)]
pub struct Log {
    names: Vec<String>,
    keys: HashMap<String, Key, BuildHasherDefault<DefaultHasher>>,
    transactions: Vec<Transaction>,
    latest: Moment,
}

impl Log {
    /// An empty log.
    pub fn new() -> Log {
        Log::default()
    }

    /// The key of the list with this name. A new name gets a new key.
    pub fn key(&mut self, name: &str) -> Key {
        let next = Key(u32::try_from(self.names.len()).expect("nobody names 2^32 lists"));
        match self.keys.entry(name.to_owned()) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(new) => {
                self.names.push(name.to_owned());
                *new.insert(next)
            }
        }
    }

    /// The name of a list.
    pub fn name(&self, key: Key) -> &str {
        &self.names[key.index()]
    }

    /// Number of lists.
    pub fn key_count(&self) -> usize {
        self.names.len()
    }

    /// A client is about to send a transaction.
    pub fn begin(&mut self, client: u32, ops: Vec<MicroOp>, at: Duration) -> TransactionId {
        let invoked = self.moment(at);
        let (completed, fate, reads) = (None, Fate::Unknown, Vec::new());
        self.push(Transaction { client, invoked, completed, fate, ops, reads })
    }

    /// The transaction was executed. `reads` are the results of its reads, in order. Record an element that
    /// is not a number as a number that is never appended.
    pub fn acknowledge(&mut self, transaction: TransactionId, reads: Vec<Vec<i64>>, at: Duration) {
        self.complete(transaction, Fate::Acknowledged, at).reads = reads;
    }

    /// The transaction was refused, so it was not executed and never will be.
    pub fn refuse(&mut self, transaction: TransactionId, at: Duration) {
        self.complete(transaction, Fate::Refused, at);
    }

    /// The outcome is unknown, and the client gives up.
    pub fn unknown(&mut self, transaction: TransactionId, at: Duration) {
        self.complete(transaction, Fate::Unknown, at);
    }

    /// Adds a transaction whose moments are known. Events with equal moments count as concurrent.
    pub fn push(&mut self, transaction: Transaction) -> TransactionId {
        self.transactions.push(transaction);
        TransactionId(self.transactions.len() - 1)
    }

    /// All transactions, in the order in which they were recorded. Reports call the first one T0.
    pub fn transactions(&self) -> &[Transaction] {
        &self.transactions
    }

    /// Checks the order of beginnings and ends, and the number of results. Whether elements are unique is
    /// checked later.
    pub(super) fn validate(&self) -> Result<(), Malformed> {
        for (position, transaction) in self.transactions.iter().enumerate() {
            let is_acknowledged = transaction.fate == Fate::Acknowledged;
            let has_end = transaction.completed.is_some_and(|end| end >= transaction.invoked);
            if !has_end && (is_acknowledged || transaction.completed.is_some()) {
                return Err(Malformed::Inverted(position));
            }
            let is_read = |op: &&MicroOp| matches!(op, MicroOp::Read(_));
            if is_acknowledged && transaction.ops.iter().filter(is_read).count() != transaction.reads.len() {
                return Err(Malformed::Results(position));
            }
        }
        Ok(())
    }

    fn complete(&mut self, transaction: TransactionId, fate: Fate, at: Duration) -> &mut Transaction {
        let completed = self.moment(at);
        let transaction = &mut self.transactions[transaction.0];
        transaction.fate = fate;
        transaction.completed = Some(completed);
        transaction
    }

    fn moment(&mut self, at: Duration) -> Moment {
        self.latest = self.latest.then(at);
        self.latest
    }
}
