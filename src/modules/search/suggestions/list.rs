//! The suggestions of a key, in shared pages. They are sorted by their text in lower case.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages::{PageContent, Pages, RC_BYTES};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::entry::Entry;

const PAGE_ENTRIES_MAX: usize = 256;

/// A clone takes constant time, since each FT.SUGGET makes one.
#[derive(Clone, Default, Debug)]
pub struct Suggestions {
    pub(super) pages: Rc<Pages<Rc<Page>>>,
    pub(super) len: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Page {
    /// At least one.
    pub entries: Vec<Entry>,
    /// No entry has a higher score. It is not negative.
    pub score_bound: f32,
    entries_bytes: usize,
}

impl Suggestions {
    /// Adds an entry, or updates the one with its text.
    pub fn add(&mut self, entry: Entry, is_increment: bool) {
        let (at, pages) = (self.page_of(entry.sort_key()), Rc::make_mut(&mut self.pages));
        if pages.is_empty() {
            self.len = 1;
            return pages.insert(0, Rc::new(Page::of(vec![entry])));
        }
        self.len += usize::from(pages.edit(at, |page| page.add(entry, is_increment)));
        if pages[at].entries.len() > tuned!(PAGE_ENTRIES_MAX, 2..=8) {
            let halves = pages[at].halves();
            pages.splice(at..at + 1, halves.map(Rc::new));
        }
    }

    /// False if no entry has exactly this text.
    pub fn remove(&mut self, text: &[u8]) -> bool {
        let Some(wanted) = Entry::new(text, 0.0, b"") else { return false };
        let at = self.page_of(wanted.sort_key());
        let Some(Ok(position)) = self.pages.get(at).map(|page| page.find(&wanted)) else { return false };
        let pages = Rc::make_mut(&mut self.pages);
        pages.edit(at, |page| page.remove(position));
        if pages[at].entries.is_empty() {
            pages.remove(at);
        }
        self.len -= 1;
        true
    }

    /// The page into which a sort key belongs.
    pub(super) fn page_of(&self, key: [&[u8]; 2]) -> usize {
        self.pages.partition_point(|page| page.entries[0].sort_key() <= key).saturating_sub(1)
    }
}

impl Page {
    fn of(entries: Vec<Entry>) -> Page {
        let score_bound = entries.iter().map(|it| it.score).fold(0.0, f32::max);
        Page { score_bound, entries_bytes: entries.iter().map(Entry::memory_bytes).sum(), entries }
    }

    /// The first and the last text, in lower case.
    pub fn ends(&self) -> [&[u8]; 2] {
        [0, self.entries.len() - 1].map(|at| self.entries[at].lower())
    }

    fn find(&self, wanted: &Entry) -> Result<usize, usize> {
        self.entries.binary_search_by_key(&wanted.sort_key(), Entry::sort_key)
    }

    /// True if the text is new.
    fn add(&mut self, entry: Entry, is_increment: bool) -> bool {
        let found @ (Ok(at) | Err(at)) = self.find(&entry);
        if found.is_ok() {
            self.entries_bytes -= self.entries[at].memory_bytes();
            self.entries[at].update(entry, is_increment);
        } else {
            self.entries.reserve_exact(1);
            self.entries.insert(at, entry);
        }
        self.entries_bytes += self.entries[at].memory_bytes();
        self.score_bound = self.score_bound.max(self.entries[at].score);
        found.is_err()
    }

    fn remove(&mut self, at: usize) {
        self.entries_bytes -= self.entries.remove(at).memory_bytes();
        self.entries.shrink_to_fit();
    }

    fn halves(&self) -> [Page; 2] {
        let (first, second) = self.entries.split_at(self.entries.len() / 2);
        [first, second].map(|half| Page::of(half.to_vec()))
    }
}

impl PageContent for Page {
    fn page_bytes(&self) -> usize {
        size_class(RC_BYTES + size_of::<Page>())
            + size_class(size_of_val(&self.entries[..]))
            + self.entries_bytes
    }

    fn free_parts(&mut self, allocations: &mut usize) -> bool {
        *allocations = allocations.saturating_sub(self.entries.len());
        true
    }
}

impl Movable for Page {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.entries);
        true
    }
}
