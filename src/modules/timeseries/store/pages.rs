//! Chunks in the order of time, in pages that clones share.
//!
//! How chunks are divided among pages shows nowhere: they are found by time.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages::{self, PageContent, RC_BYTES};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::chunk::Chunk;

const PAGE_CHUNKS_MAX: usize = 64;
const OWN_BYTES: usize = size_class(RC_BYTES + size_of::<Pages>());

impl PageContent for Chunk {
    fn page_bytes(&self) -> usize {
        self.memory_bytes()
    }
}

/// Chunks that are not empty and do not overlap. No page is empty.
#[derive(Clone, Debug, Default)]
pub struct Pages {
    pages: pages::Pages<Rc<pages::Pages<Rc<Chunk>>>>,
    pub chunks: usize,
    pub samples: usize,
    pub chunks_with_nan: usize,
}

impl Pages {
    /// What it takes behind an `Rc`.
    pub fn memory_bytes(&self) -> usize {
        OWN_BYTES + self.pages.memory_bytes()
    }

    pub fn unshared_bytes(&self) -> usize {
        OWN_BYTES + self.pages.unshared_bytes()
    }

    /// The page and the index of the first chunk that has a sample at this time or later.
    fn locate(&self, time: u64) -> (usize, usize) {
        let is_earlier = |chunk: &Rc<Chunk>| chunk.last().time < time;
        let page = self.pages.partition_point(|page| page.last().is_some_and(is_earlier));
        (page, self.pages.get(page).map_or(0, |page| page.partition_point(is_earlier)))
    }

    /// The chunks that have a sample at this time or later.
    pub fn since(&self, time: u64) -> impl Iterator<Item = &Rc<Chunk>> {
        let (page, index) = self.locate(time);
        self.pages[page..].iter().flat_map(|page| page.iter()).skip(index)
    }

    /// The last chunk that has a sample before this time.
    pub fn last_before(&self, time: u64) -> Option<&Rc<Chunk>> {
        let is_earlier = |chunk: &Rc<Chunk>| chunk.first().time < time;
        let page = &self.pages[self.pages.partition_point(|page| is_earlier(&page[0])).checked_sub(1)?];
        page[..page.partition_point(is_earlier)].last()
    }

    pub fn insert(&mut self, chunk: Rc<Chunk>) {
        self.count(&chunk, 1);
        let page_max = tuned!(PAGE_CHUNKS_MAX, 1..=3);
        let (page, index) = match (self.locate(chunk.first().time), self.pages.last()) {
            (found @ (page, _), _) if page < self.pages.len() => found,
            ((page, _), Some(last)) if last.len() < page_max => (page - 1, last.len()),
            ((page, _), _) => return self.pages.insert(page, Rc::new([chunk].into_iter().collect())),
        };
        self.pages.edit(page, |page| page.insert(index, chunk));
        if self.pages[page].len() > page_max {
            let (low, high) = self.pages[page].split_at(self.pages[page].len() / 2);
            let halves = [low, high].map(|half| Rc::new(half.iter().cloned().collect()));
            self.pages.splice(page..page + 1, halves);
        }
    }

    /// Removes the first chunk that has a sample at this time or later.
    pub fn remove(&mut self, time: u64) -> Option<Rc<Chunk>> {
        let (page, index) = self.locate(time);
        self.pages.get(page)?;
        let chunk = self.pages.edit(page, |page| page.remove(index));
        if self.pages[page].is_empty() {
            self.pages.remove(page);
        }
        self.count(&chunk, -1);
        Some(chunk)
    }

    /// Frees the last page, and returns the number of its chunks.
    pub fn free_page(&mut self) -> Option<usize> {
        let page = self.pages.pop()?;
        page.iter().for_each(|chunk| self.count(chunk, -1));
        Some(page.len())
    }

    fn count(&mut self, chunk: &Chunk, sign: isize) {
        let add = |total: &mut usize, part: usize| *total = total.wrapping_add_signed(sign * part as isize);
        add(&mut self.chunks, 1);
        add(&mut self.samples, chunk.len());
        add(&mut self.chunks_with_nan, chunk.has_nan().into());
    }
}

impl Movable for Pages {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.pages.defrag(moves)
    }
}
