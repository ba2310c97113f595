//! What the compressed values with one dictionary have in common. The table does not know how they are compressed.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use super::handle::OwnedEntry;
use crate::types::Payload;

/// The stored bytes of a compressed value.
#[derive(Clone, Copy)]
pub(crate) struct Compressed<'a> {
    /// What the decompressor has to know besides the bytes.
    pub form: u8,
    pub bytes: &'a [u8],
}

/// What some compressed entries take.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The number of entries. Copies for snapshots count too, and entries that wait to be freed.
    pub values: usize,
    /// Their compressed bytes.
    pub stored_bytes: usize,
    /// What their values took before.
    pub plain_bytes: usize,
}

impl Usage {
    fn combined(self, other: Usage, combine: fn(usize, usize) -> usize) -> Usage {
        Usage {
            values: combine(self.values, other.values),
            stored_bytes: combine(self.stored_bytes, other.stored_bytes),
            plain_bytes: combine(self.plain_bytes, other.plain_bytes),
        }
    }
}

/// The sums over all decompressors of a node.
#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub usage: Cell<Usage>,
    pub dictionaries: Cell<usize>,
    pub dictionary_bytes: Cell<usize>,
    pub decompressions: Cell<u64>,
    /// The names of the keys that were opened. Some may be closed or gone by now.
    pub opened: RefCell<Vec<Box<[u8]>>>,
    /// The memory that their plain copies took.
    pub opened_bytes: Cell<usize>,
}

/// Makes a plain entry without an expiry from a key and its stored bytes.
pub(crate) type Decode<V> = Box<dyn Fn(&[u8], Compressed<'_>) -> OwnedEntry<V>>;

/// Each compressed entry holds one, so a dictionary lives exactly as long as its last value.
pub(crate) struct Decompressor<V: Payload> {
    decode: Decode<V>,
    totals: Rc<Totals>,
    usage: Cell<Usage>,
    /// The memory of its dictionary, or 0 if it has none.
    pub dictionary_bytes: usize,
    /// Whether it was made from so few samples that its values should move to the next one.
    pub is_provisional: bool,
}

impl<V: Payload> Decompressor<V> {
    pub fn new(totals: Rc<Totals>, decode: Decode<V>, dictionary_bytes: usize, is_provisional: bool) -> Self {
        totals.dictionaries.update(|count| count + usize::from(dictionary_bytes > 0));
        totals.dictionary_bytes.update(|bytes| bytes + dictionary_bytes);
        Self { decode, totals, usage: Cell::default(), dictionary_bytes, is_provisional }
    }

    pub fn usage(&self) -> Usage {
        self.usage.get()
    }

    pub(super) fn decompress(&self, key: &[u8], compressed: Compressed<'_>) -> OwnedEntry<V> {
        self.totals.decompressions.update(|count| count + 1);
        (self.decode)(key, compressed)
    }

    pub(super) fn note_opened(&self, plain: &OwnedEntry<V>) {
        self.totals.opened.borrow_mut().push(plain.key().into());
        self.totals.opened_bytes.update(|bytes| bytes + plain.entry().memory_bytes());
    }

    pub(super) fn add(&self, entry: Usage) {
        [&self.usage, &self.totals.usage]
            .iter()
            .for_each(|sum| sum.update(|it| it.combined(entry, |a, b| a + b)));
    }

    pub(super) fn subtract(&self, entry: Usage) {
        [&self.usage, &self.totals.usage]
            .iter()
            .for_each(|sum| sum.update(|it| it.combined(entry, |a, b| a - b)));
    }
}

impl<V: Payload> Drop for Decompressor<V> {
    fn drop(&mut self) {
        self.totals.dictionaries.update(|count| count - usize::from(self.dictionary_bytes > 0));
        self.totals.dictionary_bytes.update(|bytes| bytes - self.dictionary_bytes);
    }
}
