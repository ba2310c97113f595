//! The large strings that a client's unsent replies refer to instead of copying them (`omem-shared`).

use std::collections::VecDeque;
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
}

impl SharedOutput {
    /// Adds the gaps of replies that follow `unsent_bytes` of earlier ones.
    pub fn add(&mut self, gaps: &[Gap], sent_bytes: u64, unsent_bytes: usize) {
        self.0.drain(..self.0.partition_point(|it| it.end <= sent_bytes));
        let mut before = sent_bytes + unsent_bytes as u64;
        for Gap { at, string, part } in gaps {
            before += part.len() as u64;
            self.0.push_back(Reference {
                string: Arc::downgrade(string),
                bytes: part.len(),
                end: before + *at as u64,
            });
        }
    }

    /// The bytes of all references that are not sent yet, and of those whose string nothing else holds any more.
    pub fn bytes(&self, sent_bytes: u64) -> (usize, usize) {
        let unsent = || self.0.iter().filter(|it| it.end > sent_bytes);
        let alone = unsent().filter(|it| it.string.strong_count() == 1);
        (unsent().map(|it| it.bytes).sum(), alone.map(|it| it.bytes).sum())
    }
}
