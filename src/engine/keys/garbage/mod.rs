//! Memory of removed data that has not been freed yet.
//!
//! Freeing a large collection takes long, so it is done in steps, by commands and by the node between them.
//! This holds whatever removes it: DEL, a SET that overwrites it, expiry, eviction or a flush.
//!
//! Three rules keep memory within bounds whatever clients do:
//!
//! - A command that removes data frees up to [`SHARE_BYTES`] at once, so small values never wait.
//! - While something waits to be freed, a command frees as many bytes as it has added. So data and garbage
//!   together do not grow until the garbage is gone.
//! - No command frees more than [`STEP_BYTES`] at once. It leaves the rest to its client's connection, which
//!   frees it in steps before it reads further requests. Other clients are served in between.

mod freeing;

use seawall_data::keyspace::{Cleared, Object, Payload, Removed};
use seawall_data::types::size_class;

/// A command that removes data frees at least this much, if there is that much.
const SHARE_BYTES: usize = 32 << 10;
/// The limit for one step: some thousand elements, which take less than a millisecond.
const STEP_BYTES: usize = 128 << 10;
/// The number of elements is limited, too: one for this many bytes.
const BYTES_PER_ELEMENT: usize = 16;
/// The number of elements that are freed before the remaining bytes are counted again.
const SLICE_ELEMENTS: usize = 32;

/// Removed data that has not been freed yet.
#[derive(Default)]
pub(crate) struct Garbage {
    waiting: Vec<Waiting>,
    bytes: usize,
    /// Bytes discarded by the command that is running.
    discarded: usize,
    /// Bytes of data and garbage after the last command.
    total_before: usize,
    /// Bytes that the last command has left to its client's connection to free.
    owed: usize,
}

/// Data that waits to be freed.
enum Waiting {
    Databases(Cleared),
    Entry(Removed),
    Value(Box<Object>),
}

impl Waiting {
    fn memory_bytes(&self) -> usize {
        match self {
            Waiting::Databases(cleared) => cleared.memory_bytes(),
            Waiting::Entry(removed) => removed.entry().memory_bytes(),
            Waiting::Value(value) => size_class(size_of::<Object>()) + value.memory_bytes(),
        }
    }

    /// Frees about this number of elements. True when the rest can be dropped at once.
    fn free(&mut self, elements: usize) -> bool {
        match self {
            Waiting::Databases(cleared) => cleared.free_step(elements),
            Waiting::Entry(removed) => removed.dismantle(elements),
            Waiting::Value(value) => value.dismantle(elements),
        }
    }

    fn len(&self) -> usize {
        match self {
            Waiting::Databases(cleared) => cleared.len(),
            Waiting::Entry(_) | Waiting::Value(_) => 1,
        }
    }
}

impl Garbage {
    /// Whether nothing waits to be freed.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Bytes that wait to be freed.
    #[inline]
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Keeps the contents of a cleared table, unless it has none. `data_bytes` is the size of the data without them.
    pub(crate) fn add_cleared(&mut self, cleared: Cleared, data_bytes: usize) {
        if !cleared.is_freed() {
            self.add(Waiting::Databases(cleared), data_bytes);
        }
    }

    /// Keeps a large entry. `data_bytes` is the size of the data without it.
    pub(crate) fn add_entry(&mut self, removed: Removed, data_bytes: usize) {
        self.add(Waiting::Entry(removed), data_bytes);
    }

    /// Adds removed data. `data_bytes` is the size of the data without it.
    fn add(&mut self, waiting: Waiting, data_bytes: usize) {
        let bytes = waiting.memory_bytes();
        if self.is_empty() {
            self.total_before = data_bytes + bytes;
        }
        self.bytes += bytes;
        self.discarded += bytes;
        self.waiting.push(waiting);
    }

    /// Frees this many bytes, within a proportional number of elements. Returns how many of these bytes are
    /// left.
    fn free(&mut self, bytes: usize) -> usize {
        let end = self.bytes.saturating_sub(bytes);
        let mut elements = bytes / BYTES_PER_ELEMENT + 1;
        while self.bytes > end && elements > 0 {
            let slice = elements.min(SLICE_ELEMENTS);
            elements -= slice;
            self.free_slice(slice);
        }
        self.bytes.saturating_sub(end)
    }

    fn free_slice(&mut self, elements: usize) {
        let Some(last) = self.waiting.last_mut() else { return };
        let before = last.memory_bytes();
        let left = if last.free(elements) { None } else { Some(last.memory_bytes()) };
        if left.is_none() {
            self.waiting.pop();
        }
        // A value that is taken apart may count as larger for a while, such as a tree without its list of free nodes.
        let left = left.unwrap_or_default();
        self.bytes = self.bytes + left - before;
        self.total_before = (self.total_before + left).saturating_sub(before);
    }

    /// Frees the share of a command that has ended. `data_bytes` is the size of the data now. With `whole` it
    /// frees all of its share, otherwise it may leave some to its client's connection.
    fn settle(&mut self, data_bytes: usize, whole: bool) {
        let added = (data_bytes + self.bytes).saturating_sub(self.total_before);
        let due = added + std::mem::take(&mut self.discarded).min(SHARE_BYTES);
        let now = if whole { due } else { due.min(STEP_BYTES) };
        self.owed += due - now + self.free(now);
        self.owed = self.owed.min(self.bytes);
        self.total_before = data_bytes + self.bytes;
    }
}
