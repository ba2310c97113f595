//! The names of the keys that BLESS has protected from eviction.
//!
//! They are ordered by hash slot, and divided into pages that clones share. So a snapshot takes a clone at no cost, and a
//! later change copies one page.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

use siphasher::sip::SipHasher13;

use super::key::hash_slot;
use crate::types::size_class;

/// Estimated bytes for each name beside its text. The nodes of a page take 320 bytes and are about two thirds full.
const NAME_BYTES: usize = 44;
/// The position of a name is its hash slot above this many bits of its hash. A position is also a cursor of BLESS SCAN.
const SLOT_AT: u32 = 32;
/// A page has the names of 16 hash slots.
const PAGE_AT: u32 = SLOT_AT + 4;

type Name = (u64, Box<[u8]>);

#[derive(Clone, Default)]
pub(super) struct Blessed {
    /// `None` while no key has been blessed. No page is empty.
    pages: Option<Rc<BTreeMap<u64, Rc<BTreeSet<Name>>>>>,
    len: usize,
    bytes: usize,
}

fn position(key: &[u8]) -> u64 {
    u64::from(hash_slot(key)) << SLOT_AT | SipHasher13::new().hash(key) >> SLOT_AT
}

fn names_at(positions: Range<u64>) -> Range<Name> {
    (positions.start, Box::default())..(positions.end, Box::default())
}

fn bytes_of(key: &[u8]) -> usize {
    NAME_BYTES + size_class(key.len())
}

impl Blessed {
    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }

    #[inline]
    pub fn contains(&self, key: &[u8]) -> bool {
        !self.is_empty() && self.find(key)
    }

    #[inline(never)]
    fn find(&self, key: &[u8]) -> bool {
        let at = position(key);
        self.from(at).take_while(|name| name.0 == at).any(|name| *name.1 == *key)
    }

    /// The names from a position on.
    pub fn from(&self, at: u64) -> impl Iterator<Item = &Name> {
        let pages = self.pages.iter().flat_map(move |pages| pages.range(at >> PAGE_AT..));
        pages.flat_map(move |(_, page)| page.range((at, Box::default())..))
    }

    /// Returns false if the key was blessed already.
    pub fn insert(&mut self, key: &[u8]) -> bool {
        let is_new = !self.contains(key);
        if is_new {
            let (at, pages) = (position(key), Rc::make_mut(self.pages.get_or_insert_default()));
            Rc::make_mut(pages.entry(at >> PAGE_AT).or_default()).insert((at, key.into()));
            (self.len, self.bytes) = (self.len + 1, self.bytes + bytes_of(key));
        }
        is_new
    }

    /// Returns false if the key was not blessed.
    #[inline]
    pub fn remove(&mut self, key: &[u8]) -> bool {
        let was_blessed = self.contains(key);
        if was_blessed {
            self.remove_if(position(key)..position(key) + 1, |name| name == key);
        }
        was_blessed
    }

    pub fn remove_slot(&mut self, slot: u16) {
        self.remove_if(u64::from(slot) << SLOT_AT..u64::from(slot + 1) << SLOT_AT, |_| true);
    }

    /// The positions must be of one page.
    #[cold]
    fn remove_if(&mut self, positions: Range<u64>, goes: impl Fn(&[u8]) -> bool) {
        let number = positions.start >> PAGE_AT;
        let Some(pages) = self.pages.as_mut().map(Rc::make_mut) else { return };
        let Some(page) = pages.get_mut(&number).map(Rc::make_mut) else { return };
        for (_, key) in page.extract_if(names_at(positions), |name| goes(&name.1)) {
            (self.len, self.bytes) = (self.len - 1, self.bytes - bytes_of(&key));
        }
        if page.is_empty() {
            pages.remove(&number);
        }
    }

    /// Frees a page of names that are no longer needed. True when none is left.
    pub fn free_page(&mut self) -> bool {
        let Some((_, page)) = self.pages.as_mut().and_then(Rc::get_mut).and_then(BTreeMap::pop_last) else {
            return true;
        };
        self.bytes -= page.iter().map(|name| bytes_of(&name.1)).sum::<usize>();
        self.bytes == 0
    }
}
