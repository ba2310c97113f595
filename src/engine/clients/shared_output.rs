//! The large strings that a client's unsent replies refer to instead of copying them (`omem-shared`).

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Weak};

use seawall_base::protocol::reply::Gap;

/// The references, in the order of the output. They keep no string alive.
#[derive(Debug, Default)]
pub(crate) struct SharedOutput(VecDeque<Reference>);

#[derive(Debug)]
struct Reference {
    string: Weak<Vec<u8>>,
    bytes: usize,
    /// Where it ends, in bytes of output since the client connected.
    end: u64,
    /// The bytes that other references to the same strings pay for: before this one, and with it.
    discounted: Range<usize>,
}

impl SharedOutput {
    /// Adds the gaps of replies that follow `unsent_bytes` of earlier ones.
    pub fn add(&mut self, gaps: &[Gap], sent_bytes: u64, unsent_bytes: usize) {
        self.0.drain(..self.0.partition_point(|it| it.end <= sent_bytes));
        let mut before = sent_bytes + unsent_bytes as u64;
        for Gap { at, string, part } in gaps {
            before += part.len() as u64;
            // The key has one of the references.
            let share = part.len() / (Arc::strong_count(string) - 1).max(1);
            let earlier = self.0.back().map_or(0, |last| last.discounted.end);
            self.0.push_back(Reference {
                discounted: earlier..earlier + part.len() - share,
                string: Arc::downgrade(string),
                bytes: part.len(),
                end: before + *at as u64,
            });
        }
    }

    /// The unsent bytes that do not count for the budget, because many replies share one string.
    pub fn discounted_bytes(&self, sent_bytes: u64) -> usize {
        let first = self.0.get(self.0.partition_point(|it| it.end <= sent_bytes));
        first.zip(self.0.back()).map_or(0, |(first, last)| last.discounted.end - first.discounted.start)
    }

    /// The bytes of all references that are not sent yet, and of those whose string nothing else holds any more.
    pub fn bytes(&self, sent_bytes: u64) -> (usize, usize) {
        let unsent = || self.0.iter().filter(|it| it.end > sent_bytes);
        let alone = unsent().filter(|it| it.string.strong_count() == 1);
        (unsent().map(|it| it.bytes).sum(), alone.map(|it| it.bytes).sum())
    }
}
