//! Decides when no linked peer can add an entry to a stream before one that is here.
//!
//! A peer that has an entry gives its own later ones greater IDs. So a batch is *settled* with a peer when that has
//! acknowledged it, and this server has all that the peer had then. No clock takes part.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_base::time::Now;

use super::peer::{Peer, State};
use super::peers::Peers;
use crate::format::codec::Dot;
use crate::vector::Vector;

/// A peer that has been silent for this long counts as cut off.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// A peer that answers and applies nothing holds a batch back for at most this many microseconds.
const AGE_MAX_US: u64 = 10_000_000;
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

    /// True if more is settled.
    fn advance(&mut self, own: &Vector) -> bool {
        let count = self.waiting.len();
        while let Some(changes) = self.waiting.pop_front_if(|it| own.covers_all(it)) {
            self.settled.join(&changes);
        }
        self.waiting.len() < count
    }
}

impl Peer {
    fn is_linked(&self, now: Now) -> bool {
        self.state() == State::Streaming
            && self.readers().next().is_some()
            && now.mono < self.heartbeat_at.min(self.ack_at) + SILENCE_MAX
    }
}

impl Peers {
    /// Must be called when batches or acknowledgements have arrived. True if more is settled.
    pub fn settle(&mut self, own: &Vector) -> bool {
        let links = self.all.iter_mut().flat_map(|peer| peer.outgoing.values_mut());
        links.fold(false, |has_more, link| link.settling.advance(own) | has_more)
    }

    /// Whether a batch is settled with all linked peers.
    pub fn is_settled(&self, dot: Dot, now: Now) -> bool {
        let has_it = |peer: &Peer| peer.readers().any(|link| link.settling.settled.covers(dot));
        dot.time.saturating_add(AGE_MAX_US) < now.wall.0.max(0) as u64
            || self.counted().filter(|peer| peer.is_linked(now)).all(has_it)
    }
}
