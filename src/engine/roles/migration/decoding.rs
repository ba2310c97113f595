//! A payload that is decoded in slices, and its share of the growth of all such payloads.

use std::cell::Cell;
use std::rc::Rc;

use seawall_data::dump::{Expansion, Limits, Restoring};

/// Any payload may grow by this much, as any write may exceed `maxmemory` a little.
pub(super) const FREE_EXPANSION_BYTES: usize = 1 << 20;

/// The payload of a RESTORE that waits.
#[derive(Debug)]
pub(crate) struct Receiving {
    pub(super) restoring: Restoring,
    /// By how much the payloads of all clients have grown, and the share of this one.
    all_bytes: Rc<Cell<usize>>,
    own_bytes: usize,
}

/// The payload of the next command of a stream, as far as it is decoded.
#[derive(Debug, Default)]
pub struct Decoding {
    pub(super) receiving: Option<Box<Receiving>>,
    pub(super) payload_bytes: usize,
}

impl Receiving {
    pub(super) fn new(all_bytes: Rc<Cell<usize>>) -> Receiving {
        Receiving { restoring: Restoring::default(), all_bytes, own_bytes: 0 }
    }

    pub(super) fn step(&mut self, payload: &[u8], limits: &Limits, most: Expansion) -> bool {
        let Ok(taken) = self.restoring.expansion() else { return true };
        let others_bytes = self.all_bytes.get() - self.own_bytes;
        let stored_bytes = most.stored_bytes.saturating_sub(others_bytes).max(FREE_EXPANSION_BYTES);
        let allowed = Expansion { stored_bytes, ..most }.less(taken).unwrap_or_default();
        let is_done = self.restoring.step_within(payload, limits, allowed);
        self.own_bytes = self.restoring.expansion().map_or(0, |it| it.stored_bytes);
        self.all_bytes.set(others_bytes + self.own_bytes);
        is_done
    }
}

impl Drop for Receiving {
    fn drop(&mut self) {
        self.all_bytes.set(self.all_bytes.get() - self.own_bytes);
    }
}
