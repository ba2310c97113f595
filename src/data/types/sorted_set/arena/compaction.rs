//! Returns the memory of a sorted set that has shrunk. Its cells slide towards the first page, a few with each change,
//! and then the pages behind them are freed. That needs no memory of its own.

use seawall_base::{sometimes, tuned};

use super::{Arena, CellId, PAGE_UNITS, SIZES, UNIT_BYTES};
use crate::types::size_class;

/// A compaction begins when the arena is this many times as large as its cells. So two removals cost at most one move.
const SPARSE_FACTOR: usize = 3;
/// This many more units may be unused, so that a set with few members is not compacted all the time.
const SLACK_UNITS: usize = if cfg!(test) { 8 } else { 64 };

/// Two positions, in units. There are no cells between them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Compaction {
    /// The end of the cells that have been passed.
    to: usize,
    /// The next cell.
    from: usize,
}

impl Compaction {
    pub(super) fn has_passed(self, id: CellId) -> bool {
        (id.0 as usize) < self.to
    }
}

impl Arena {
    #[inline]
    pub fn is_compacting(&self) -> bool {
        self.compaction.is_some()
    }

    #[inline]
    pub fn begin_compaction_if_due(&mut self) {
        if !self.is_compacting() && self.end() > SPARSE_FACTOR * self.used_units + tuned!(SLACK_UNITS, 8..=16)
        {
            self.free = [CellId::NONE; SIZES];
            self.compaction = Some(Compaction { to: 1, from: 1 });
        }
    }

    /// Looks at the next cell. If it returns one, the caller must pass it to [`Arena::slide`].
    pub fn next_to_slide(&mut self) -> Option<CellId> {
        let Compaction { to, from } = self.compaction?;
        if from >= self.end() {
            self.end_compaction(to);
            return None;
        }
        let from = if self.units_left(from) == 0 { next_page(from) } else { from };
        let free_units = self.free_units(cell_at(from));
        self.compaction = Some(Compaction { to, from: from + free_units.unwrap_or(0) });
        free_units.is_none().then(|| cell_at(from))
    }

    /// Moves the next cell, and returns its new position.
    pub fn slide(&mut self, old: CellId) -> CellId {
        let Compaction { to, from } = self.compaction.expect("it has named this cell");
        let (units, left) = (self.units(old), self.units_left(to));
        let new = if units <= left { to } else { next_page(to) };
        debug_assert!(old == cell_at(from) && new <= from, "no cell that is in use is overwritten");
        self.copy(old, cell_at(new), units * UNIT_BYTES);
        self.compaction = Some(Compaction { to: new + units, from: from + units });
        if (1..units).contains(&left) {
            self.chain(cell_at(to), left);
        }
        cell_at(new)
    }

    fn copy(&mut self, old: CellId, new: CellId, bytes: usize) {
        let content = old.offset()..old.offset() + bytes;
        match self.pages.get_disjoint_mut([old.page(), new.page()]) {
            Ok([from, to]) => to[new.offset()..][..bytes].copy_from_slice(&from[content]),
            Err(_) => self.pages[old.page()].copy_within(content, new.offset()),
        }
    }

    fn end_compaction(&mut self, end: usize) {
        sometimes!("sorted set: memory is compacted");
        let last = cell_at(end - 1);
        self.pages.truncate(last.page() + 1);
        self.pages.shrink_to_fit();
        let page = &mut self.pages[last.page()];
        page.truncate(last.offset() + UNIT_BYTES);
        page.shrink_to(size_class(page.len()));
        self.page_bytes = self.pages.iter().map(|page| size_class(page.capacity())).sum();
        self.compaction = None;
    }

    /// The position behind the last cell.
    #[inline]
    fn end(&self) -> usize {
        self.pages.last().map_or(0, |last| (self.pages.len() - 1) * PAGE_UNITS + last.len() / UNIT_BYTES)
    }

    /// The units from a position to the end of its page.
    fn units_left(&self, at: usize) -> usize {
        self.pages[at / PAGE_UNITS].len() / UNIT_BYTES - at % PAGE_UNITS
    }
}

fn cell_at(position: usize) -> CellId {
    CellId(position as u32)
}

fn next_page(position: usize) -> usize {
    (position / PAGE_UNITS + 1) * PAGE_UNITS
}
