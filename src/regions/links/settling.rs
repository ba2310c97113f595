//! Decides when no linked peer can add an entry to a stream before one that is here.
//!
//! A peer that has an entry gives its own later ones greater IDs. So a batch is *settled* with a peer when that has
//! acknowledged it, and this server has all that the peer had then. No clock takes part.

use std::collections::VecDeque;

use crate::format::codec::Dot;
use crate::vector::Vector;

/// Further acknowledgements are joined to the last.
const WAITING_MAX: usize = 64;

/// What is settled on one link.
#[derive(Default)]
pub(super) struct Settling {
    settled: Vector,
    /// The acknowledgements that name batches which have not arrived here.
    waiting: VecDeque<Vector>,
}

impl Settling {
    pub fn on_ack(&mut self, changes: &Vector) {
        let is_full = self.waiting.len() >= WAITING_MAX;
        match self.waiting.back_mut() {
            Some(last) if is_full => last.join(changes),
            _ => self.waiting.push_back(changes.clone()),
        }
    }

    pub fn covers(&self, dot: Dot) -> bool {
        self.settled.covers(dot)
    }

    /// True if more is settled.
    pub fn advance(&mut self, own: &Vector) -> bool {
        let count = self.waiting.len();
        while let Some(changes) = self.waiting.pop_front_if(|it| own.covers_all(it)) {
            self.settled.join(&changes);
        }
        self.waiting.len() < count
    }
}
