//! Cells: memory for the members and scores of a large sorted set.
//!
//! Cells are in pages of 64 KiB. A [`CellId`] of 32 bits names a cell by its position, in units of 8 bytes. A
//! freed cell is reused for the next one of the same size. The free cells of each size form a linked list,
//! which is stored in the cells themselves. So a cell takes the size of its contents, rounded up to 8 bytes,
//! and needs no call of the allocator. Pages are freed by `compaction`.
//!
//! | part | bytes |
//! |---|---|
//! | score | 8 |
//! | length of the member | 1; 255 means that the member is stored elsewhere, and 4 bytes say where |
//! | member | its length |
//!
//! In place of its score, a free cell has the next free one in 4 bytes, its units in 1, and [`FREE`].

mod compaction;

use compaction::Compaction;

use crate::types::size_class;
use crate::types::table::prefetch_value;
use crate::types::{Movable, Moves};

const UNIT_BYTES: usize = 8;
const PAGE_UNITS: usize = 1 << PAGE_BITS;
const PAGE_BITS: u32 = 13;
const PAGE_BYTES: usize = PAGE_UNITS * UNIT_BYTES;
const HEAD_BYTES: usize = 9;
/// The longest member that is stored in its cell.
const INLINE_BYTES_MAX: usize = 254;
const ELSEWHERE: u8 = 255;
/// The high bytes of a NaN, which no score is.
const FREE: [u8; 3] = [0xff; 3];
/// The size of a small cell. It may lie across two cache lines.
const PREFETCHED_BYTES: usize = 32;
/// The number of cell sizes, in units, from 0 to the longest.
const SIZES: usize = (HEAD_BYTES + INLINE_BYTES_MAX).div_ceil(UNIT_BYTES) + 1;

/// The position of a cell. It is never 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct CellId(u32);

impl CellId {
    /// No cell. It marks empty positions in nodes and buckets.
    pub(super) const NONE: CellId = CellId(0);

    fn page(self) -> usize {
        (self.0 >> PAGE_BITS) as usize
    }

    fn offset(self) -> usize {
        (self.0 as usize & (PAGE_UNITS - 1)) * UNIT_BYTES
    }
}

/// The memory of all cells of a sorted set.
#[derive(Clone, Debug)]
pub(super) struct Arena {
    pages: Vec<Vec<u8>>,
    /// The first free cell of each size.
    free: [CellId; SIZES],
    /// Members that are too long for a cell.
    long: Vec<Box<[u8]>>,
    /// Free positions in `long`.
    long_free: Vec<u32>,
    /// Bytes of long members, by size class.
    long_bytes: usize,
    /// Bytes of pages, by size class.
    page_bytes: usize,
    /// The units of all cells that are not free.
    used_units: usize,
    compaction: Option<Compaction>,
}

impl Arena {
    pub(super) fn new() -> Arena {
        Arena {
            pages: Vec::new(),
            free: [CellId::NONE; SIZES],
            long: Vec::new(),
            long_free: Vec::new(),
            long_bytes: 0,
            page_bytes: 0,
            used_units: 0,
            compaction: None,
        }
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        let pages = self.page_bytes + size_class(self.pages.capacity() * size_of::<Vec<u8>>());
        if self.long.capacity() == 0 {
            return pages;
        }
        pages
            + self.long_bytes
            + size_class(self.long.capacity() * size_of::<Box<[u8]>>())
            + size_class(self.long_free.capacity() * size_of::<u32>())
    }

    /// Creates a cell.
    pub(super) fn create(&mut self, member: &[u8], score: f64) -> CellId {
        if member.len() > INLINE_BYTES_MAX {
            let place = self.put_long(member).to_le_bytes();
            return self.write(score, ELSEWHERE, &place);
        }
        self.write(score, member.len() as u8, member)
    }

    fn write(&mut self, score: f64, len: u8, body: &[u8]) -> CellId {
        debug_assert!(!score.is_nan(), "the cell could look free");
        let id = self.allocate((HEAD_BYTES + body.len()).div_ceil(UNIT_BYTES));
        let cell = &mut self.pages[id.page()][id.offset()..];
        cell[..8].copy_from_slice(&score.to_le_bytes());
        cell[8] = len;
        cell[HEAD_BYTES..HEAD_BYTES + body.len()].copy_from_slice(body);
        id
    }

    /// The score of a cell.
    #[inline]
    pub(super) fn score(&self, id: CellId) -> f64 {
        let cell = &self.pages[id.page()][id.offset()..];
        // Every cell begins with the eight bytes of the score.
        f64::from_le_bytes(cell[..8].try_into().expect("eight bytes"))
    }

    /// Changes the score of a cell.
    #[inline]
    pub(super) fn set_score(&mut self, id: CellId, score: f64) {
        self.pages[id.page()][id.offset()..][..8].copy_from_slice(&score.to_le_bytes());
    }

    /// The member of a cell.
    #[inline]
    pub(super) fn member(&self, id: CellId) -> &[u8] {
        self.element(id).0
    }

    /// The member and the score of a cell.
    #[inline]
    pub(super) fn element(&self, id: CellId) -> (&[u8], f64) {
        let cell = &self.pages[id.page()][id.offset()..];
        let ([score @ .., len], body) = cell.split_first_chunk::<HEAD_BYTES>().expect("a cell has a head");
        let member: &[u8] = match *len {
            ELSEWHERE => &self.long[long_place(&cell[8..])],
            len => &body[..usize::from(len)],
        };
        (member, f64::from_le_bytes(*score))
    }

    /// Prefetches as many bytes of a cell as a small one has.
    #[inline]
    pub(super) fn prefetch(&self, id: CellId) {
        let cell = &self.pages[id.page()][id.offset()..];
        prefetch_value(&cell[0]);
        cell.get(PREFETCHED_BYTES - 1).into_iter().for_each(prefetch_value);
    }

    /// Frees a cell.
    pub(super) fn free(&mut self, id: CellId) {
        let cell = &self.pages[id.page()][id.offset() + 8..];
        if cell[0] == ELSEWHERE {
            self.free_long(long_place(cell));
        }
        let units = self.units(id);
        self.used_units -= units;
        self.chain(id, units);
    }

    /// The size of a cell that is in use.
    fn units(&self, id: CellId) -> usize {
        let len = self.pages[id.page()][id.offset() + 8];
        (HEAD_BYTES + if len == ELSEWHERE { 4 } else { usize::from(len) }).div_ceil(UNIT_BYTES)
    }

    /// The size of a cell, if it is free.
    fn free_units(&self, id: CellId) -> Option<usize> {
        let head = &self.pages[id.page()][id.offset()..][..UNIT_BYTES];
        head.ends_with(&FREE).then(|| head[4].into())
    }

    /// Marks a cell as free, and adds it at the beginning of the list for its size unless a compaction will overwrite it.
    fn chain(&mut self, id: CellId, units: usize) {
        let head = &mut self.pages[id.page()][id.offset()..][..UNIT_BYTES];
        head[..4].copy_from_slice(&self.free[units].0.to_le_bytes());
        head[4] = units as u8;
        head[5..].copy_from_slice(&FREE);
        if self.compaction.is_none_or(|compaction| compaction.has_passed(id)) {
            self.free[units] = id;
        }
    }

    fn allocate(&mut self, units: usize) -> CellId {
        self.used_units += units;
        let first = self.free[units];
        if first == CellId::NONE {
            return self.extend(units);
        }
        let next = &self.pages[first.page()][first.offset()..][..4];
        self.free[units] = CellId(u32::from_le_bytes(next.try_into().expect("four bytes")));
        first
    }

    /// Creates a cell at the end of the last page, or in a new page.
    fn extend(&mut self, units: usize) -> CellId {
        let used = self.pages.last().map_or(PAGE_BYTES, Vec::len);
        if used + units * UNIT_BYTES > PAGE_BYTES {
            self.leave_page();
            self.new_page();
        }
        let number = self.pages.len() - 1;
        let page = &mut self.pages[number];
        let (start, end) = (page.len(), page.len() + units * UNIT_BYTES);
        if end > page.capacity() {
            let old = size_class(page.capacity());
            // Reserves an eighth more than needed, rounded up to a size class.
            page.reserve_exact(size_class(end + end / 8).min(PAGE_BYTES) - start);
            self.page_bytes = self.page_bytes + size_class(page.capacity()) - old;
        }
        page.resize(end, 0);
        let unit = (number << PAGE_BITS) | (start / UNIT_BYTES);
        // A 32-bit number of units of 8 bytes limits the cells of one sorted set to 32 GiB.
        CellId(u32::try_from(unit).expect("the cells of a sorted set take less than 32 GiB"))
    }

    /// Turns the unused end of the last page into a free cell, if it has a usable size.
    fn leave_page(&mut self) {
        let Some(page) = self.pages.last_mut() else { return };
        let (start, number) = (page.len(), self.pages.len() - 1);
        let units = (PAGE_BYTES - start) / UNIT_BYTES;
        if (2..SIZES).contains(&units) {
            self.pages[number].reserve_exact(PAGE_BYTES - start);
            self.pages[number].resize(PAGE_BYTES, 0);
            self.chain(CellId(((number << PAGE_BITS) | (start / UNIT_BYTES)) as u32), units);
        }
    }

    fn new_page(&mut self) {
        let mut page = match self.pages.is_empty() {
            true => Vec::new(),
            false => Vec::with_capacity(PAGE_BYTES),
        };
        if self.pages.is_empty() {
            // The first unit is left unused, because 0 means no cell.
            page.extend_from_slice(&[0; UNIT_BYTES]);
        }
        self.page_bytes += size_class(page.capacity());
        self.pages.push(page);
    }

    fn put_long(&mut self, member: &[u8]) -> u32 {
        self.long_bytes += size_class(member.len());
        if let Some(place) = self.long_free.pop() {
            self.long[place as usize] = member.into();
            return place;
        }
        self.long.push(member.into());
        // Each has more than 254 bytes, so they would take a terabyte before this limit is reached.
        u32::try_from(self.long.len() - 1).expect("fewer than 2^32 long members")
    }

    fn free_long(&mut self, place: usize) {
        self.long_bytes -= size_class(self.long[place].len());
        self.long[place] = Box::default();
        self.long_free.push(place as u32);
    }

    /// Frees up to `pages` pages with everything in them. Returns true when none is left. Nothing may be read
    /// afterwards.
    pub(super) fn dismantle(&mut self, pages: usize) -> bool {
        for _ in 0..pages {
            let page = self.pages.pop();
            self.page_bytes -= page.map_or(0, |page| size_class(page.capacity()));
        }
        let kept = self.long.len().saturating_sub(pages * 16);
        self.long_bytes -= self.long[kept..].iter().map(|member| size_class(member.len())).sum::<usize>();
        self.long.truncate(kept);
        self.pages.is_empty() && self.long.is_empty()
    }
}

/// The position of a long member. `cell` begins after the score.
fn long_place(cell: &[u8]) -> usize {
    u32::from_le_bytes(cell[1..5].try_into().expect("four bytes")) as usize
}

impl Movable for Arena {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        // Only the first page can be smaller than a page of the allocator.
        self.pages.iter_mut().take(1).for_each(|page| moves.vec(page));
        moves.vec(&mut self.pages);
        moves.vec(&mut self.long_free);
        moves.vec(&mut self.long);
        moves.each(&mut self.long, Movable::defrag)
    }
}
