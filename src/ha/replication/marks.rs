//! Finds the value that was noted when a growing position was reached.
//!
//! - Which offset of the replication stream is on disk? The AOF counts bytes of its own, so the offset is
//!   noted by AOF position.
//! - Up to which moment does a replica have all writes? It reports only offsets, so the time is noted by
//!   offset.
//!
//! Only a few pairs of position and value are kept. When there are too many, every other pair is dropped, and
//! new ones are noted half as often. So the value found may be too old, by a small part of the distance that
//! has not been reached yet. It is never too new.

use std::collections::VecDeque;

/// The number of pairs that are kept.
const PAIRS_MAX: usize = 128;
/// With fewer pairs than this, new ones are noted more often again.
const PAIRS_FEW: usize = PAIRS_MAX / 4;

/// A value, and the position at which it holds.
#[derive(Clone, Copy, Debug)]
struct Pair<T> {
    place: u64,
    what: T,
}

/// Values noted by position, for a position that only grows.
#[derive(Clone, Debug)]
pub struct Marks<T> {
    /// Position and value, both rising. Positions are at least `stride` apart.
    pairs: VecDeque<Pair<T>>,
    stride: u64,
    latest: Option<Pair<T>>,
    reached: Option<T>,
}

impl<T> Default for Marks<T> {
    fn default() -> Marks<T> {
        Marks { pairs: VecDeque::new(), stride: 0, latest: None, reached: None }
    }
}

impl<T: Copy> Marks<T> {
    /// Notes that `what` holds at `place`.
    pub fn note(&mut self, place: u64, what: T) {
        if let Some(latest) =
            self.latest.filter(|latest| latest.place != place && self.is_far_from_last(latest.place))
        {
            if self.pairs.len() == PAIRS_MAX {
                self.thin_out(latest.place);
            }
            self.pairs.push_back(latest);
        }
        self.latest = Some(Pair { place, what });
    }

    fn is_far_from_last(&self, place: u64) -> bool {
        self.pairs.back().is_none_or(|last| place >= last.place.saturating_add(self.stride))
    }

    fn thin_out(&mut self, latest: u64) {
        let mut number = 0;
        self.pairs.retain(|_| {
            number += 1;
            number % 2 == 1
        });
        let span = latest - self.pairs.front().map_or(0, |first| first.place);
        self.stride = (2 * self.stride).max(span / PAIRS_MAX as u64);
    }

    /// Notes that `place` has been reached. Returns the last value noted there or before, if any. `place`
    /// must never fall.
    pub fn reached(&mut self, place: u64) -> Option<T> {
        while let Some(Pair { what, .. }) = self.pairs.pop_front_if(|pair| pair.place <= place) {
            self.reached = Some(what);
        }
        if let Some(Pair { what, .. }) = self.latest.filter(|latest| latest.place <= place) {
            self.reached = Some(what);
        }
        if self.pairs.len() < PAIRS_FEW {
            self.stride /= 2;
        }
        self.reached
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_reached_is_never_said_to_be_more() {
        let mut synced = Marks::default();
        assert_eq!(synced.reached(0), None);
        for step in 1..=1000 {
            synced.note(step * 10, step * 7);
            synced.note(step * 10, step * 7 + 3);
        }
        assert!(synced.pairs.len() <= PAIRS_MAX);
        let said = synced.reached(5000).expect("some was noted before");
        assert!(said <= 500 * 7 + 3 && said > 400 * 7, "{said}");
        assert_eq!(synced.reached(10_000), Some(7003));
        synced.note(10_000, 7100);
        assert_eq!(synced.reached(10_000), Some(7100), "what changes nothing needs no sync");
    }
}
