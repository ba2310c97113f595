//! Ends a move although its two primaries cannot reach each other.
//!
//! A *move* passes hash slots from one shard, the *source*, to another, the *target*. When the target has all keys, it
//! is *sealed*, and waits for the source's *decision*: to give the slots, or to abort. The source's primary sends that
//! as TAKE or DROP. If it cannot, the slots stay down between two shards that both work.
//!
//! A decision is committed, and TAKE and DROP may come late and more than once. So any node may send them:
//!
//! 1. Each member of the source reports the decisions that have been unanswered for some time.
//! 2. Each member of the target that hears of one sends it to its own primary.
//! 3. Each member of the target reports those that its committed state has. That is as good as the reply.

use super::state::{Move, ShardState, Stage};
use crate::cluster::SlotSet;
use seawall_base::injected;
use seawall_base::time::Monotonic;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How a source has ended a move, in its committed log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Decision {
    /// The target is to take the slots.
    Give(Move),
    /// The target is to drop the keys.
    Abort(Move),
}

impl Decision {
    /// The move that it ends.
    pub fn moved(&self) -> &Move {
        let (Decision::Give(moved) | Decision::Abort(moved)) = self;
        moved
    }

    /// The command that tells the target's primary of this decision: SHARD TAKE or SHARD DROP.
    pub fn request(&self) -> [String; 3] {
        let word = if matches!(self, Decision::Give(_)) { "TAKE" } else { "DROP" };
        ["SHARD".into(), word.into(), self.moved().to_string()]
    }

    /// Whether a target with this state would answer the request with OK, and change nothing.
    pub fn is_applied_in(&self, state: &ShardState) -> bool {
        // The target still has the job, so it has not heard of the decision.
        if state.job.as_ref().is_some_and(|job| job.moved == *self.moved()) {
            return false;
        }
        match self {
            // Taking the slots raises their versions above that of the move. The source deletes its keys on this proof.
            Decision::Give(moved) => {
                state.versions.values_of(&moved.slots).all(|version| version > moved.version)
            }
            // Dropping raises the versions of the slots that the target does not own. Only then does it refuse a late
            // IMPORT.
            Decision::Abort(moved) => {
                let foreign = moved.slots.without(&state.owned);
                state.versions.values_of(&foreign).all(|version| version >= moved.version)
            }
        }
    }
}

/// What a member reports of handoffs that take too long. Usually it is empty.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct LateHandoffs {
    /// Its shard's decisions that their targets have not answered.
    pub decided: Vec<Decision>,
    /// The reported decisions of other shards that its shard has applied.
    pub applied: Vec<Decision>,
    /// The slots for which its shard has awaited a decision for `group-timeout`. It refuses their requests.
    pub sealed: SlotSet,
}

impl LateHandoffs {
    /// Whether there is nothing to tell. A report then leaves the field out.
    pub(super) fn is_empty(&self) -> bool {
        *self == LateHandoffs::default()
    }
}

/// Since when a member's committed state has been waiting for other shards.
#[derive(Debug, Default)]
pub(super) struct Waits {
    /// As a source: the decisions that their targets have not confirmed.
    decided: Vec<Wait<Decision>>,
    /// As a target: the sealed move that awaits a decision. There is at most one.
    sealed: Vec<Wait<Move>>,
}

/// Something that waits for another shard, and when this member first saw it.
#[derive(Clone, Debug)]
struct Wait<T> {
    item: T,
    since: Monotonic,
}

impl Waits {
    /// Notes what this committed state waits for, and returns what has waited too long. `timeout` is `group-timeout`.
    /// The caller fills in `applied`.
    pub fn update(&mut self, state: &ShardState, timeout: Duration, now: Monotonic) -> LateHandoffs {
        let given = state.move_at(Stage::Given).cloned().map(Decision::Give);
        let decisions = state.aborted.iter().cloned().map(Decision::Abort).chain(given);
        // A request for a sealed slot waits at the target for a whole timeout. A decision that is reported after half
        // of it still lets that request succeed.
        let decided = lasting(&mut self.decided, decisions, timeout / 2, now);
        let sealed =
            match lasting(&mut self.sealed, state.move_at(Stage::Sealed).cloned(), timeout, now).pop() {
                Some(moved) if !injected!("untaken-slots-count") => moved.slots,
                _ => SlotSet::default(),
            };
        LateHandoffs { decided, applied: Vec::new(), sealed }
    }
}

/// Replaces the known items by the present ones, and returns those that have been waiting for at least `time`. An item
/// that was known before keeps its start.
fn lasting<T: Clone + PartialEq>(
    known: &mut Vec<Wait<T>>,
    present: impl IntoIterator<Item = T>,
    time: Duration,
    now: Monotonic,
) -> Vec<T> {
    let with_start =
        |item: T| known.iter().find(|it| it.item == item).cloned().unwrap_or(Wait { item, since: now });
    *known = present.into_iter().map(with_start).collect();
    known.iter().filter(|it| now - it.since >= time).map(|it| it.item.clone()).collect()
}
