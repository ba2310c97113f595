//! The questions of a long read to all other shards, in several rounds.
//!
//! The answers of all rounds are for the same owners of hash slots, and each slot has exactly one. If that changes, or a
//! shard answers TRYAGAIN or LOADING, the read starts again a little later. While MIGRATE moves a slot, both ends answer
//! for the keys that they have.

use seawall_base::protocol::client::Value;
use seawall_ha::cluster::SlotSet;

use super::memory::GatheredBytes;
use crate::command::failure::Failure;

/// A part of a [`StateRead`](crate::state::StateRead), from [`Call::rounds`](crate::Call::rounds).
#[derive(Debug)]
pub struct Rounds {
    pub(super) unsent: Option<Vec<Vec<u8>>>,
    pub(super) answers: Answers,
    /// The read can do nothing more without the answers.
    pub(super) is_waiting: bool,
    /// The slots of the other shards and then of this node, when the first round began.
    pub(super) owners: Vec<SlotSet>,
    pub(super) restarts: u32,
    pub(super) gathered: GatheredBytes,
}

/// How a round has ended.
#[derive(Debug, Default)]
pub enum Answers {
    /// It has not. The step must return, and the next comes when it has.
    #[default]
    Pending,
    /// One for each other shard, in the same order in each round.
    Complete(Vec<Answer>),
    /// The read must forget all answers and its own part, and ask its first question again.
    Restart,
    /// A shard cannot be reached, is not a Seawall, or has answered with an error.
    Failed(Failure),
}

/// What a shard has answered.
#[derive(Debug)]
pub struct Answer {
    /// In RESP2. It is no error, but may be malformed.
    pub reply: Value,
    /// The slots that the shard owns.
    pub slots: SlotSet,
}

impl Rounds {
    /// Begins a round. The request leaves when the step has returned, and further steps run while the shards work.
    pub fn ask(&mut self, words: Vec<Vec<u8>>) {
        (self.unsent, self.is_waiting) = (Some(words), false);
    }

    /// Takes the end of the round. Call it when this node's own part is done.
    pub fn answers(&mut self) -> Answers {
        self.is_waiting = matches!(self.answers, Answers::Pending);
        std::mem::take(&mut self.answers)
    }
}
