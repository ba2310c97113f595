//! Ends a move although its two primaries cannot reach each other.
//!
//! A decision is committed, and TAKE and DROP may come late and more than once. So it does not matter who sends them:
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

    /// The request for the target's primary.
    pub fn request(&self) -> [String; 3] {
        let word = if matches!(self, Decision::Give(_)) { "TAKE" } else { "DROP" };
        ["SHARD".into(), word.into(), self.moved().to_string()]
    }

    /// Whether a target with this state would answer the request with OK, and change nothing.
    pub fn is_applied_in(&self, state: &ShardState) -> bool {
        let versions = |slots| state.versions.values_of(slots);
        match self {
            _ if state.job.as_ref().is_some_and(|job| job.moved == *self.moved()) => false,
            Decision::Give(moved) => versions(&moved.slots).all(|version| version > moved.version),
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
    pub(super) fn is_empty(&self) -> bool {
        *self == LateHandoffs::default()
    }
}

/// Since when a member's committed state has been waiting for other shards.
#[derive(Debug, Default)]
pub(super) struct Waits {
    decided: Vec<(Decision, Monotonic)>,
    sealed: Vec<(Move, Monotonic)>,
}

impl Waits {
    /// Decisions are reported after half of the timeout, so that the requests which wait at the target still succeed.
    pub fn update(&mut self, state: &ShardState, timeout: Duration, now: Monotonic) -> LateHandoffs {
        let given = state.move_at(Stage::Given).cloned().map(Decision::Give);
        let decided = state.aborted.iter().cloned().map(Decision::Abort).chain(given);
        let sealed = lasting(&mut self.sealed, state.move_at(Stage::Sealed).cloned(), timeout, now).pop();
        LateHandoffs {
            decided: lasting(&mut self.decided, decided, timeout / 2, now),
            applied: Vec::new(),
            sealed: sealed
                .filter(|_| !injected!("untaken-slots-count"))
                .map(|moved| moved.slots)
                .unwrap_or_default(),
        }
    }
}

/// Replaces the known items by the present ones, and returns those that have been known for this time.
fn lasting<T: Clone + PartialEq>(
    known: &mut Vec<(T, Monotonic)>,
    present: impl IntoIterator<Item = T>,
    time: Duration,
    now: Monotonic,
) -> Vec<T> {
    let with_start = |item: T| known.iter().find(|it| it.0 == item).cloned().unwrap_or((item, now));
    *known = present.into_iter().map(with_start).collect();
    known.iter().filter(|(_, since)| now - *since >= time).map(|(item, _)| item.clone()).collect()
}
