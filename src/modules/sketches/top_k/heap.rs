//! The k candidates, with the least count at the root. Their order decides between equal counts, so it is Redis's.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages::{Pages, RC_BYTES};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::index::Index;

/// They take just under 16 KB.
const PAGE_ENTRIES: usize = 680;
/// A larger heap has an index.
const SCANNED_ENTRIES_MAX: usize = 256;

/// A candidate. At first the heap has only entries without an item.
#[derive(Clone, Default, Debug)]
pub struct Entry {
    pub fingerprint: u32,
    pub count: u32,
    pub item: Option<Rc<[u8]>>,
}

impl Entry {
    fn is_of(&self, item: &[u8], fingerprint: u32) -> bool {
        self.fingerprint == fingerprint && self.item.as_deref() == Some(item)
    }

    fn item_bytes(&self) -> usize {
        self.item.as_ref().map_or(0, |item| size_class(RC_BYTES + item.len()))
    }
}

/// At least one entry, in pages that clones share.
#[derive(Clone, Debug)]
pub struct Heap {
    pages: Pages<Rc<[Entry]>>,
    len: usize,
    item_bytes: usize,
    /// It has the entries that have an item.
    index: Option<Box<Index>>,
    /// The entries that were loaded with the item of another. A lookup may have to compare all of them.
    repeats: u64,
}

/// An entry that is on its way to another position, with its hash if it belongs into the index.
struct Moving(Entry, Option<u32>);

impl Heap {
    pub fn new(len: usize, secret: u64) -> Heap {
        let page = |len| std::iter::repeat_n(Entry::default(), len).collect::<Rc<[Entry]>>();
        let (first, starts) = (page(len.min(PAGE_ENTRIES)), (0..len).step_by(PAGE_ENTRIES));
        let pages =
            starts.map(|at| if len - at < first.len() { page(len - at) } else { first.clone() }).collect();
        let index = (len > tuned!(SCANNED_ENTRIES_MAX, 0..=4)).then(|| Box::new(Index::new(len, secret)));
        Heap { pages, len, item_bytes: 0, index, repeats: 0 }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn repeats(&self) -> u64 {
        self.repeats
    }

    pub fn entry(&self, at: usize) -> &Entry {
        &self.pages[at / PAGE_ENTRIES][at % PAGE_ENTRIES]
    }

    fn entry_mut(&mut self, at: usize) -> &mut Entry {
        &mut self.pages.items_mut(at / PAGE_ENTRIES)[at % PAGE_ENTRIES]
    }

    pub fn least_count(&self) -> u32 {
        self.entry(0).count
    }

    /// The last entry with an item.
    pub fn find(&self, item: &[u8], fingerprint: u32) -> Option<usize> {
        match &self.index {
            Some(index) => self.positions(index, item, fingerprint).max(),
            None => self.pages[0].iter().rposition(|entry| entry.is_of(item, fingerprint)),
        }
    }

    pub fn contains(&self, item: &[u8], fingerprint: u32) -> bool {
        match &self.index {
            Some(index) => self.positions(index, item, fingerprint).next().is_some(),
            None => self.find(item, fingerprint).is_some(),
        }
    }

    fn positions(&self, index: &Index, item: &[u8], fingerprint: u32) -> impl Iterator<Item = usize> {
        index.find(index.hash(item, fingerprint)).filter(move |at| self.entry(*at).is_of(item, fingerprint))
    }

    /// Puts a loaded entry into a position that has no item.
    pub fn load(&mut self, at: usize, entry: Entry) {
        self.repeats +=
            u64::from(entry.item.as_ref().is_some_and(|item| self.contains(item, entry.fingerprint)));
        let new = self.admit(entry);
        self.put(at, new);
    }

    /// Sets an item's count. A new item replaces the root, whose item is returned.
    pub fn set(&mut self, item: &[u8], fingerprint: u32, count: u32) -> Option<Rc<[u8]>> {
        if let Some(at) = self.find(item, fingerprint) {
            let Moving(entry, hash) = self.take(at);
            self.sink(at, Moving(Entry { count, ..entry }, hash));
            return None;
        }
        let (Moving(root, _), new) =
            (self.take(0), self.admit(Entry { fingerprint, count, item: Some(item.into()) }));
        self.item_bytes -= root.item_bytes();
        self.sink(0, new);
        root.item
    }

    fn admit(&mut self, entry: Entry) -> Moving {
        self.item_bytes += entry.item_bytes();
        let hash = self
            .index
            .as_ref()
            .zip(entry.item.as_ref())
            .map(|(index, item)| index.hash(item, entry.fingerprint));
        Moving(entry, hash)
    }

    fn take(&mut self, at: usize) -> Moving {
        let entry = std::mem::take(self.entry_mut(at));
        let hash = self.index.as_mut().filter(|_| entry.item.is_some()).map(|index| index.remove(at));
        Moving(entry, hash)
    }

    fn put(&mut self, at: usize, Moving(entry, hash): Moving) {
        *self.entry_mut(at) = entry;
        if let Some((index, hash)) = self.index.as_mut().zip(hash) {
            index.insert(at, hash);
        }
    }

    /// Puts an entry at or below a position whose entry was taken. It passes a child with an equal count only in its
    /// first step. It never rises.
    fn sink(&mut self, start: usize, sinking: Moving) {
        let (mut at, own) = (start, sinking.0.count);
        while let Some((other, child)) = self.smaller_child(at)
            && (other < own || other == own && at == start)
        {
            let rising = self.take(child);
            self.put(at, rising);
            at = child;
        }
        self.put(at, sinking);
    }

    /// Its count and its position. It is the left one if they are equal.
    fn smaller_child(&self, parent: usize) -> Option<(u32, usize)> {
        (2 * parent + 1..self.len.min(2 * parent + 3)).map(|child| (self.entry(child).count, child)).min()
    }

    pub fn memory_bytes(&self) -> usize {
        let index =
            self.index.as_ref().map_or(0, |it| size_class(size_of::<Index>()) + it.rows.memory_bytes());
        self.pages.memory_bytes() + self.item_bytes + index
    }

    /// An estimate from the share of unshared pages, since looking at each item would take long.
    pub fn unshared_bytes(&self) -> usize {
        let unshared = self.pages.iter().filter(|page| Rc::strong_count(page) == 1).count();
        self.memory_bytes() / self.pages.len().max(1) * unshared
    }

    /// Frees about `most` items or pages of the index. True if the rest can be dropped at once.
    pub fn dismantle(&mut self, most: usize) -> bool {
        for page in std::iter::from_fn(|| self.pages.pop()).take(1 + most / PAGE_ENTRIES) {
            self.item_bytes -= page.iter().map(Entry::item_bytes).sum::<usize>();
        }
        self.pages.is_empty() && self.index.as_mut().is_none_or(|index| index.rows.dismantle(most))
    }
}

impl Movable for Heap {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.pages.defrag(moves)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn heap_of_several_pages_finds_its_items_and_frees_them() {
        let mut heap = Heap::new(2 * PAGE_ENTRIES + 3, 0);
        let items = 1..=heap.len() as u32;
        assert!(items.clone().all(|it| heap.set(&it.to_le_bytes(), it, it).is_none()));
        assert!(items.clone().all(|it| heap.contains(&it.to_le_bytes(), it)));
        while !heap.dismantle(1) {}
        assert_eq!(heap.item_bytes, 0);
    }

    proptest! {
        #[test]
        fn heap_with_index_changes_as_one_without(
            loaded in vec(proptest::option::of(0..12_u8), 1..20),
            changes in vec((0..30_u8, 0..6_u32), 0..80),
        ) {
            let plain = Heap::new(loaded.len(), 0);
            let mut heaps = [Heap { index: Some(Box::new(Index::new(plain.len, 7))), ..plain.clone() }, plain];
            for (at, item) in loaded.into_iter().enumerate() {
                let entry = Entry { fingerprint: 1, count: 0, item: item.map(|it| [it].into()) };
                heaps.iter_mut().for_each(|heap| heap.load(at, entry.clone()));
            }
            for (item, count) in changes {
                let [indexed, plain] = heaps.each_mut().map(|heap| (heap.set(&[item], 1, count), heap.find(&[item], 1)));
                prop_assert_eq!(indexed, plain);
            }
        }
    }
}
