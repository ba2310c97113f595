//! Checks linearizability: every key behaved like one copy that executes one operation at a time, between its
//! call and its reply.
//!
//! Linearizability is local: a history is linearizable if the operations on each key are (Herlihy and Wing,
//! 1990). So each key is judged separately: registers whose values are each written once by
//! [`crate::registers`], all others by a search. The problem is NP-complete. A search that exceeds its budget
//! is *inconclusive*, which must never be read as passed.

use crate::history::{History, Malformed, Operation, Outcome};
use crate::model::Model;
use crate::registers::{self, Ruling};
use crate::search::{DeadEnd, Ending, search};

/// The default budget for a key. Ordinary histories with some thousand operations a key stay far below it.
/// Rare ones, such as a counter with many increments of unknown outcome, stay within it. In the worst case it
/// takes a minute and some hundred megabytes.
pub const STEPS_MAX: u64 = 100_000_000;

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum Verdict {
    /// For every key there is an order of operations that explains all replies.
    Linearizable {
        /// Number of keys.
        keys: usize,
        /// Number of keys that needed a search, because they are not registers whose values are each written
        /// once.
        searched: usize,
        /// Steps of the model, over all keys.
        steps: u64,
    },
    /// For some key there is no such order.
    Violation(Box<Violation>),
    /// The budget for a key was exceeded. No key is known to be violated.
    Inconclusive {
        /// The first such key.
        key: Vec<u8>,
        /// Steps spent on it.
        steps: u64,
    },
}

/// A key for which no order explains the replies, with the best attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The key.
    pub key: Vec<u8>,
    /// All operations that happened on the key, or may have happened, in the order of invocation. If a part
    /// of them is enough for a violation, only that part. The positions below are indices into this list.
    pub operations: Vec<Operation>,
    /// The longest order that was found before a reply could not be explained.
    pub order: Vec<Placed>,
    /// The operation whose reply could not be explained, followed by concurrent operations that did not fit
    /// after `order` either. Never empty.
    pub unplaced: Vec<usize>,
    /// The values of the key in all attempts to place the first of these operations. They show why its reply
    /// was impossible. At most a few are listed.
    pub states: Vec<String>,
}

/// One step of an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placed {
    /// Position of the operation.
    pub position: usize,
    /// The value of the key after it.
    pub state: String,
}

/// Checks a history against the model, with at most `steps_max` steps of the model for each key.
///
/// The first violated key, in sorted order, is reported. An error means that the history was not recorded
/// correctly.
pub fn check<M: Model>(history: &History, model: &M, steps_max: u64) -> Result<Verdict, Malformed> {
    history.validate()?;
    let keys = history.by_key();
    let (mut total, mut searched) = (0, 0);
    let mut inconclusive = None;
    for (key, operations) in &keys {
        let possible = |operation: &&Operation| operation.outcome != Outcome::Failed;
        let mut operations: Vec<&Operation> = operations.iter().copied().filter(possible).collect();
        let mut budget = steps_max;
        match if_register(model, &operations) {
            Ruling::Linearizable => continue,
            // These are only a few operations, so the search explains them at once.
            Ruling::Violation(few) => {
                operations = few.into_iter().map(|position| operations[position]).collect();
                budget = u64::MAX;
            }
            Ruling::NotApplicable(_) => searched += 1,
        }
        let (ending, steps) = search(model, &operations, budget);
        total += steps;
        match ending {
            Ending::Order => {}
            Ending::NoOrder(dead_end) => {
                let violation = Violation::new(key, &operations, dead_end);
                return Ok(Verdict::Violation(Box::new(violation)));
            }
            Ending::Exhausted => {
                inconclusive.get_or_insert((key.to_vec(), steps));
            }
        }
    }
    Ok(match inconclusive {
        Some((key, steps)) => Verdict::Inconclusive { key, steps },
        None => Verdict::Linearizable { keys: keys.len(), searched, steps: total },
    })
}

fn if_register<M: Model>(model: &M, operations: &[&Operation]) -> Ruling {
    match model.has_registers() {
        true => registers::judge(operations),
        false => Ruling::NotApplicable("the model knows no registers"),
    }
}

impl Violation {
    fn new(key: &[u8], operations: &[&Operation], dead_end: DeadEnd) -> Self {
        let order = dead_end.order.into_iter();
        Self {
            key: key.to_vec(),
            operations: operations.iter().copied().cloned().collect(),
            order: order.map(|(position, state)| Placed { position, state }).collect(),
            unplaced: dead_end.unplaced,
            states: dead_end.states,
        }
    }
}
