//! Adds an entry at any place of a stream. Only active-active regions do that, for entries that arrive late.

use std::ops::Range;

use super::entries::Entries;
use super::id::StreamId;
use super::log::{Log, NodeLimits, has_room};
use super::node::{self, NodeRef};

/// Copies of the entries of one node, in the order of their IDs.
#[derive(Default)]
struct Copies {
    bytes: Vec<u8>,
    words: Vec<Range<usize>>,
    /// Each ID has the indexes of its words.
    entries: Vec<(StreamId, Range<usize>)>,
}

impl Copies {
    fn of(node: NodeRef<'_>) -> Copies {
        let mut copies = Copies::default();
        for entry in Entries::within(node, StreamId::MIN, StreamId::MAX) {
            let first = copies.words.len();
            entry.words().for_each(|word| copies.add_word(word.text(&mut itoa::Buffer::new())));
            copies.entries.push((entry.id, first..copies.words.len()));
        }
        copies
    }

    fn add_word(&mut self, word: &[u8]) {
        self.words.push(self.bytes.len()..self.bytes.len() + word.len());
        self.bytes.extend_from_slice(word);
    }

    /// Adds an entry, or replaces the one with its ID. True if it is new.
    fn set<'w>(&mut self, id: StreamId, words: impl Iterator<Item = &'w [u8]>) -> bool {
        let first = self.words.len();
        words.for_each(|word| self.add_word(word));
        let found = self.entries.binary_search_by_key(&id, |(id, _)| *id);
        match found {
            Ok(at) => self.entries[at].1 = first..self.words.len(),
            Err(at) => self.entries.insert(at, (id, first..self.words.len())),
        }
        found.is_err()
    }

    fn words(&self, indexes: &Range<usize>) -> impl ExactSizeIterator<Item = &[u8]> + Clone {
        self.words[indexes.clone()].iter().map(|word| &self.bytes[word.clone()])
    }
}

impl Log {
    /// Adds an entry with any ID above 0-0, or replaces the entry with that ID. `words` are as for [`Log::append`]. Unless
    /// the entry is the last, this takes time in proportion to a node.
    #[doc(hidden)]
    pub fn insert<'w>(
        &mut self,
        id: StreamId,
        words: impl ExactSizeIterator<Item = &'w [u8]> + Clone,
        limits: NodeLimits,
    ) {
        let last_id = std::mem::take(&mut self.figures.last_id).max(id);
        if self.nodes.last().is_none_or(|last| last.last_id() < id) {
            self.append(id, words, limits);
        } else {
            self.rebuild_node(id, words, limits);
        }
        self.figures.last_id = last_id;
        // The entry may stand in a range that a trimming has checked already.
        self.passed = None;
    }

    /// Writes the node again to which an ID belongs. A full one becomes two halves, so that further entries find room.
    fn rebuild_node<'w>(
        &mut self,
        id: StreamId,
        words: impl ExactSizeIterator<Item = &'w [u8]> + Clone,
        limits: NodeLimits,
    ) {
        let Some(old) = self.nodes.up_to(id).next().or(self.nodes.first()) else { return };
        let (base, opened) = (old.base, old.open());
        let (mut copies, fits) = (Copies::of(opened.node()), has_room(opened.node(), words.clone(), limits));
        let is_new = copies.set(id, words);
        self.nodes.remove(base);
        for entries in copies.entries.chunks(copies.entries.len().div_ceil(if fits { 1 } else { 2 })) {
            let (base, first) = &entries[0];
            let mut pack = node::create(*base, copies.words(first));
            entries[1..]
                .iter()
                .for_each(|(id, words)| node::append(*base, &mut pack, *id, copies.words(words)));
            self.nodes.insert(*base, pack);
        }
        self.figures.len += usize::from(is_new);
        self.figures.entries_added = self.figures.entries_added.wrapping_add(is_new.into());
        self.figures.first_id = self.figures.first_id.min(id);
    }
}
