//! Sorts the entries of a stream whose nodes are out of order.
//!
//! Redis makes such streams when XSETID lowers the last ID below that of a node which has only deleted entries. It loads
//! them again, so they are in files, payloads and full resyncs.

use super::entries::Entries;
use super::id::StreamId;
use super::log::{Log, NodeLimits};
use super::node::{Entry, NodeRef};
use crate::types::listpack::{Item, ListpackRef};

/// The defaults of `stream-node-max-bytes` and `stream-node-max-entries`.
const NODE_LIMITS: NodeLimits = NodeLimits { bytes_max: 4096, entries_max: 100 };

/// The nodes that [`Log::add_node`] has refused only for the order of their IDs.
#[derive(Debug, Default)]
pub struct Unordered {
    nodes: Vec<(StreamId, Vec<u8>)>,
}

impl Unordered {
    /// Whether all nodes were in order.
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Keeps a node. False if it is malformed.
    pub fn add(&mut self, base: StreamId, bytes: Vec<u8>) -> bool {
        let is_node = NodeRef::parse_with(base, &bytes, |_| true).is_some();
        self.nodes.extend(is_node.then_some((base, bytes)));
        is_node
    }

    fn with<'a>(&'a self, log: &'a Log) -> impl Iterator<Item = NodeRef<'a>> {
        let own =
            self.nodes.iter().map(|(base, bytes)| NodeRef { base: *base, pack: ListpackRef::trusted(bytes) });
        log.nodes().chain(own)
    }

    fn entries<'a>(&'a self, log: &'a Log) -> impl Iterator<Item = Entry<'a>> {
        self.with(log).flat_map(|node| Entries::within(node, StreamId::MIN, StreamId::MAX))
    }

    /// The bytes of these nodes and those of the log, and about the most that [`Unordered::sorted_with`] allocates. That
    /// can be far more, since an entry may have to repeat the names that it has shared with others.
    pub fn bytes_with(&self, log: &Log) -> (usize, usize) {
        let of_entry =
            |entry: Entry<'_>| size_of::<Entry<'_>>() + entry.words().map(Item::packed_bytes).sum::<usize>();
        (self.with(log).map(|node| node.bytes().len()).sum(), self.entries(log).map(of_entry).sum())
    }

    /// A log with the entries of these nodes and of another log. `None` if two have the same ID.
    pub fn sorted_with(&self, log: &Log) -> Option<Log> {
        let mut entries = Vec::from_iter(self.entries(log));
        entries.sort_unstable_by_key(|entry| entry.id);
        let mut sorted = Log::default();
        for entry in entries {
            (entry.id > sorted.figures().last_id).then_some(())?;
            let words = Vec::from_iter(entry.words().map(Item::to_vec));
            sorted.append(entry.id, words.iter().map(Vec::as_slice), NODE_LIMITS);
        }
        Some(sorted)
    }
}
