//! Counts the samples that a retention hides, for TS.INFO.

use std::task::{Poll, ready};

use seawall_base::work::Work;

use crate::store::{Chunk, Position, Samples};

/// The work of looking at a chunk.
const LOOK_UNITS: usize = 4;

/// How far the count has come.
#[derive(Debug, Default)]
pub struct HiddenCount {
    samples: usize,
    /// The time after the chunks that are counted.
    since: u64,
    /// The position within the next chunk.
    at: Option<Position>,
}

impl HiddenCount {
    /// The number of samples before `oldest`, and the time of the one after them, or 0.
    pub fn count(&mut self, samples: &Samples, oldest: u64, work: &mut Work) -> Poll<(usize, u64)> {
        for chunk in samples.chunks_since(self.since) {
            ready!(work.check());
            if chunk.last().time >= oldest {
                return self.count_within(chunk, oldest, work);
            }
            (self.samples, self.since) = (self.samples + chunk.len(), chunk.last().time + 1);
            work.spend(LOOK_UNITS);
        }
        Poll::Ready((self.samples, 0))
    }

    fn count_within(&mut self, chunk: &Chunk, oldest: u64, work: &mut Work) -> Poll<(usize, u64)> {
        let at = self.at.get_or_insert(Position::START);
        while chunk.read(at).is_some_and(|sample| sample.time < oldest) {
            self.samples += 1;
            work.spend(1);
            ready!(work.check());
        }
        Poll::Ready((self.samples, at.last.time))
    }
}
