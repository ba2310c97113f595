//! A fixed number of bytes in pages, which clones share until one of them writes.
//!
//! Pages that were never written share one page of zeros, so reserving a gigabyte takes no time. They count as memory
//! all the same: what a sketch has reserved must stay below `maxmemory` when it fills.

use std::ops::Range;
use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages;
pub use seawall_data::types::module::pages::RC_BYTES;
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

/// Pages consist of whole words, so that no counter lies in two of them.
const WORD_BYTES: usize = 8;
const PAGE_WORDS: usize = ((16 << 10) - RC_BYTES) / WORD_BYTES;
/// Pages that a simulation has made small grow again, so that there are no more of them than this.
const SMALL_PAGES_MAX: usize = 64;

static ZEROS: [u8; PAGE_WORDS * WORD_BYTES] = [0; PAGE_WORDS * WORD_BYTES];

#[derive(Clone, Debug)]
enum Page {
    /// With its length.
    Zeros(usize),
    Written(Rc<[u8]>),
}

impl Page {
    fn of(bytes: &[u8]) -> Page {
        if *bytes == ZEROS[..bytes.len()] { Page::Zeros(bytes.len()) } else { Page::Written(bytes.into()) }
    }

    #[inline]
    fn bytes(&self) -> &[u8] {
        match self {
            Page::Zeros(len) => &ZEROS[..*len],
            Page::Written(bytes) => bytes,
        }
    }
}

impl pages::Page for Page {
    type Content = [u8];

    #[inline]
    fn make_mut(&mut self) -> &mut [u8] {
        if let Page::Zeros(_) = self {
            *self = Page::Written(self.bytes().into());
        }
        if let Page::Written(bytes) = self { bytes.make_mut() } else { &mut [] }
    }
    fn memory_bytes(&self) -> usize {
        size_class(RC_BYTES + self.bytes().len())
    }
    fn unshared_bytes(&self) -> usize {
        if let Page::Written(bytes) = self { bytes.unshared_bytes() } else { 0 }
    }
}

/// Bytes that begin as zeros.
#[derive(Clone)]
pub struct Pages {
    pages: pages::Pages<Page>,
    page_bytes: usize,
}

fn page_bytes(len: usize) -> usize {
    tuned!(PAGE_WORDS, 1..=16).max(len / WORD_BYTES / SMALL_PAGES_MAX).min(PAGE_WORDS) * WORD_BYTES
}

impl Pages {
    pub fn zeros(len: usize) -> Pages {
        let page_bytes = page_bytes(len);
        let pages = (0..len).step_by(page_bytes).map(|at| Page::Zeros(page_bytes.min(len - at)));
        Pages { pages: pages.collect(), page_bytes }
    }

    pub fn of(bytes: &[u8]) -> Pages {
        let mut pages = Pages::zeros(bytes.len());
        pages.write(0, bytes);
        pages
    }

    pub fn len(&self) -> usize {
        self.pages.split_last().map_or(0, |(last, full)| full.len() * self.page_bytes + last.bytes().len())
    }

    /// The bytes from `at` to the end of their page.
    #[inline]
    pub fn run(&self, at: usize) -> &[u8] {
        &self.pages[at / self.page_bytes].bytes()[at % self.page_bytes..]
    }

    /// [`Pages::run`] for writing. A shared page is copied.
    #[inline]
    pub fn run_mut(&mut self, at: usize) -> &mut [u8] {
        let (number, offset) = (at / self.page_bytes, at % self.page_bytes);
        &mut self.pages.items_mut(number)[offset..]
    }

    /// The bytes of a range, page by page.
    #[inline]
    pub fn runs(&self, mut range: Range<usize>) -> impl Iterator<Item = &[u8]> {
        std::iter::from_fn(move || {
            let run = (!range.is_empty()).then(|| self.run(range.start))?;
            let run = &run[..run.len().min(range.len())];
            range.start += run.len();
            Some(run)
        })
    }

    pub fn to_vec(&self, range: Range<usize>) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(range.len());
        self.runs(range).for_each(|run| bytes.extend_from_slice(run));
        bytes
    }

    /// The number at `at`, which must be a multiple of 4.
    #[inline]
    pub fn u32(&self, at: usize) -> u32 {
        u32::from_le_bytes(*self.run(at).first_chunk().expect("pages consist of whole words"))
    }

    #[inline]
    pub fn set_u32(&mut self, at: usize, number: u32) {
        self.run_mut(at)[..4].copy_from_slice(&number.to_le_bytes());
    }

    /// Overwrites bytes. Pages that have them already stay shared.
    pub fn write(&mut self, mut at: usize, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let old = self.run(at);
            let (new, rest) = bytes.split_at(old.len().min(bytes.len()));
            if !old.starts_with(new) {
                self.run_mut(at)[..new.len()].copy_from_slice(new);
            }
            (at, bytes) = (at + new.len(), rest);
        }
    }

    /// The position of the first byte from `at` on that is not 0.
    pub fn next_nonzero(&self, mut at: usize) -> Option<usize> {
        while at < self.len() {
            let run = self.run(at);
            let is_written = matches!(self.pages[at / self.page_bytes], Page::Written(_));
            if is_written && let Some(offset) = run.iter().position(|byte| *byte != 0) {
                return Some(at + offset);
            }
            at += run.len();
        }
        None
    }

    pub fn memory_bytes(&self) -> usize {
        self.pages.memory_bytes()
    }

    pub fn unshared_bytes(&self) -> usize {
        self.pages.unshared_bytes()
    }

    /// Frees up to `most` pages at the end. True if none is left.
    pub fn dismantle(&mut self, most: usize) -> bool {
        self.pages.free_step(&mut most.max(1))
    }
}

impl std::fmt::Debug for Pages {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} bytes", self.len())
    }
}

/// Pages whose bytes arrive in pieces. They take memory only for what has arrived.
#[derive(Debug)]
pub struct Filling {
    pages: Vec<Page>,
    begun_page: Vec<u8>,
    missing: usize,
    page_bytes: usize,
}

impl Filling {
    pub fn new(len: usize) -> Filling {
        Filling { pages: Vec::new(), begun_page: Vec::new(), missing: len, page_bytes: page_bytes(len) }
    }

    pub fn missing(&self) -> usize {
        self.missing
    }

    /// Appends at most the missing bytes.
    pub fn push(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let (piece, rest) = bytes.split_at(bytes.len().min(self.page_bytes - self.begun_page.len()));
            self.begun_page.extend_from_slice(piece);
            (self.missing, bytes) = (self.missing - piece.len(), rest);
            if self.begun_page.len() == self.page_bytes || self.missing == 0 {
                self.pages.push(Page::of(&self.begun_page));
                self.begun_page.clear();
            }
        }
    }

    /// The pages, once no byte is missing.
    pub fn finish(self) -> Pages {
        Pages { pages: self.pages.into_iter().collect(), page_bytes: self.page_bytes }
    }
}

/// Finds an offset in the bytes of all layers of a filter: the number of the layer, and the offset within it.
pub fn locate<'a>(layers: impl Iterator<Item = &'a Pages>, mut offset: u64) -> Option<(usize, usize)> {
    for (number, layer) in layers.enumerate() {
        match offset.checked_sub(layer.len() as u64) {
            Some(beyond) => offset = beyond,
            None => return Some((number, offset as usize)),
        }
    }
    None
}

impl Movable for Page {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if let Page::Written(bytes) = self { bytes.defrag(moves) } else { true }
    }
}

impl Movable for Pages {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.pages.defrag(moves)
    }
}
