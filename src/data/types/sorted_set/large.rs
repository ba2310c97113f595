//! The large form of a sorted set. Every element has a cell with its member and score. The index finds it by
//! member, and the tree by order.

use std::cell::RefCell;
use std::fmt;

use super::Element;
use super::arena::{Arena, CellId};
use super::index::Index;
use super::tree::{Cells, Cut, Tree};
use super::walk::Walk;
use crate::types::HashKey;
use crate::types::shared::Shared;
use crate::types::{Movable, Moves};

/// A compaction looks at this many cells for each member that is added, and at twice as many for one that is removed.
const CELLS_PER_CHANGE: usize = 12;

/// A large sorted set. The index and the tree hold the same cells, and all of them are in use.
pub struct Large {
    arena: Arena,
    index: Index,
    tree: Tree,
    /// The walk that shows the set as it was at one moment, if one is under way.
    walk: RefCell<Option<Box<Walk>>>,
}

impl Clone for Large {
    fn clone(&self) -> Large {
        let (mut index, mut tree) = (self.index.clone(), self.tree.clone());
        // The copies have no unused space.
        index.measure();
        tree.measure();
        Large { arena: self.arena.clone(), index, tree, walk: RefCell::default() }
    }
}

impl fmt::Debug for Large {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Large({} elements)", self.len())
    }
}

impl Large {
    /// Creates an empty sorted set that hashes its members with this secret.
    pub(super) fn new(hash_key: HashKey) -> Large {
        let (arena, index, tree) = (Arena::new(), Index::new(hash_key), Tree::new());
        Large { arena, index, tree, walk: RefCell::default() }
    }

    /// A sorted set with the same secret, and without elements.
    pub(in crate::types) fn without_elements(&self) -> Large {
        Large::new(self.index.hash_key)
    }

    #[inline]
    pub(in crate::types) fn len(&self) -> usize {
        self.index.len()
    }

    /// Bytes allocated, by size class, including those of this struct.
    #[inline]
    pub(in crate::types) fn memory_bytes(&self) -> usize {
        Shared::<Large>::BYTES
            + self.arena.memory_bytes()
            + self.index.memory_bytes()
            + self.tree.memory_bytes()
    }

    pub(in crate::types) fn dismantle(&mut self, elements: usize) -> bool {
        // The divisors estimate how much of each part belongs to `elements` elements.
        let cells_gone = self.arena.dismantle(elements / 2048 + 1);
        let index_gone = self.index.dismantle(elements / 2048 + 1);
        self.tree.dismantle(elements / 32 + 1) && cells_gone && index_gone
    }

    /// The hash of a member.
    #[inline]
    pub(in crate::types) fn hash_of(&self, member: &[u8]) -> u64 {
        self.index.hash(member)
    }

    /// Prefetches the bucket of a member with this hash.
    #[inline]
    pub(in crate::types) fn prefetch_bucket(&self, hash: u64) {
        self.index.prefetch_bucket(hash);
    }

    /// Prefetches the cell that a member with this hash probably has, according to its bucket.
    #[inline]
    pub(in crate::types) fn prefetch_cell(&self, hash: u64) {
        self.index.prefetch_cell(hash, &self.arena);
    }

    pub(super) fn score(&self, member: &[u8]) -> Option<f64> {
        let cell = self.index.find(self.index.hash(member), member, &self.arena)?;
        Some(self.arena.score(cell))
    }

    pub(super) fn rank(&self, cut: Cut<'_>) -> usize {
        match cut {
            Cut::Start => 0,
            Cut::End => self.len(),
            cut => self.tree.rank(cut, &self.arena),
        }
    }

    /// Calls `decide` with the score of a member, and gives the member the score that it returns. Returns the
    /// old and the new score.
    pub(super) fn update(
        &mut self,
        member: &[u8],
        decide: impl FnOnce(Option<f64>) -> Option<f64>,
    ) -> (Option<f64>, Option<f64>) {
        let hash = self.index.hash(member);
        let cell = self.index.find(hash, member, &self.arena);
        let old = cell.map(|cell| self.arena.score(cell));
        let new = decide(old);
        match (cell, old, new) {
            (Some(cell), Some(old), Some(new)) if old != new => self.rescore(cell, member, old, new),
            (None, _, Some(new)) => self.insert(hash, member, new),
            _ => {}
        }
        (old, new)
    }

    fn insert(&mut self, hash: u64, member: &[u8], score: f64) {
        let cell = self.arena.create(member, score);
        self.index.insert(hash, cell, &self.arena);
        self.tree.insert(cell, &self.arena);
        if let Some(walk) = self.walk.get_mut() {
            walk.after_enter(cell, member, score);
        }
        self.compact(1);
    }

    fn rescore(&mut self, cell: CellId, member: &[u8], old: f64, new: f64) {
        if let Some(walk) = self.walk.get_mut() {
            walk.before_leave(cell, member, old);
            walk.after_enter(cell, member, new);
        }
        self.tree.rescore(cell, new, &mut self.arena);
    }

    /// Removes a member and returns its score. `None` if it does not exist.
    pub(super) fn remove(&mut self, member: &[u8]) -> Option<f64> {
        let hash = self.index.hash(member);
        let cell = self.index.find(hash, member, &self.arena)?;
        let score = self.arena.score(cell);
        if let Some(walk) = self.walk.get_mut() {
            walk.before_leave(cell, member, score);
        }
        self.tree.remove(score, member, &self.arena);
        self.index.remove(hash, cell);
        self.arena.free(cell);
        self.after_removals(1);
        Some(score)
    }

    /// Removes `count` elements from the rank `first` on. They must exist.
    pub(super) fn remove_ranks(&mut self, first: usize, count: usize) {
        for _ in 0..count {
            let cell = self.tree.remove_rank(first);
            let member = self.arena.member(cell);
            let hash = self.index.hash(member);
            if let Some(walk) = self.walk.get_mut() {
                walk.before_leave(cell, member, self.arena.score(cell));
            }
            self.index.remove(hash, cell);
            self.arena.free(cell);
        }
        self.after_removals(count);
    }

    /// The end of one compaction may make the next one due.
    fn after_removals(&mut self, count: usize) {
        self.compact(count);
        self.arena.begin_compaction_if_due();
        self.compact(count);
    }

    #[inline]
    fn compact(&mut self, changes: usize) {
        let mut left = changes * CELLS_PER_CHANGE;
        while left > 0 && self.arena.is_compacting() {
            self.arena.next_to_slide().into_iter().for_each(|cell| self.slide(cell));
            left -= 1;
        }
    }

    #[inline(never)]
    fn slide(&mut self, old: CellId) {
        let (member, score) = self.arena.element(old);
        let hash = self.index.hash(member);
        self.tree.remove(score, member, &self.arena);
        let new = self.arena.slide(old);
        self.tree.insert(new, &self.arena);
        self.index.replace(hash, old, new);
        if let Some(walk) = self.walk.get_mut()
            && walk.new.remove(&old)
        {
            walk.new.insert(new);
        }
    }

    /// The cells from the one with this rank on, which must be below the length, to either end.
    #[inline]
    pub(super) fn cells_from(&self, rank: usize, reverse: bool) -> Cells<'_> {
        self.tree.cells_from(rank, reverse)
    }

    /// The member and the score of a cell.
    #[inline]
    pub(super) fn element(&self, cell: CellId) -> (&[u8], f64) {
        self.arena.element(cell)
    }

    /// Calls `each` for the elements of one bucket and returns the next cursor. A walk begins at cursor 0 and
    /// ends when 0 is returned.
    pub(super) fn scan(&self, cursor: u64, mut each: impl FnMut(&[u8], f64)) -> u64 {
        self.index.scan(cursor, |cell| each(self.arena.member(cell), self.arena.score(cell)))
    }

    /// Begins a walk over the elements as they are now. Returns false if another walk is under way.
    pub(in crate::types) fn begin_walk(&self) -> bool {
        let mut walk = self.walk.borrow_mut();
        let free = walk.is_none();
        if free {
            *walk = Some(Box::default());
        }
        free
    }

    /// Shows about `elements` more elements. Returns true when all have been shown.
    pub(in crate::types) fn walk(&self, elements: usize, mut each: impl FnMut(Element<'_>)) -> bool {
        let mut held = self.walk.borrow_mut();
        let Some(walk) = held.as_mut() else { return true };
        let mut left = elements.max(1);
        while left > 0
            && let Some((score, member)) = walk.take_saved()
        {
            left -= 1;
            each(Element { member: Element::bytes(&member), score });
        }
        self.walk_down(walk, left, &mut each);
        let over = walk.over && walk.saved.is_empty();
        if over {
            *held = None;
        }
        over
    }

    /// Continues a walk over `elements` elements, including those that are skipped because they are new.
    fn walk_down(&self, walk: &mut Walk, elements: usize, each: &mut impl FnMut(Element<'_>)) {
        let ahead = match &walk.position {
            None => self.len(),
            Some((score, member)) => self.rank(Cut::Element { score: *score, member, after: false }),
        };
        let cells = ahead.checked_sub(1).map(|rank| self.cells_from(rank, true));
        let mut last = None;
        for cell in cells.into_iter().flatten().take(elements) {
            let (member, score) = self.element(cell);
            if !walk.new.remove(&cell) {
                each(Element { member: Element::bytes(member), score });
            }
            last = Some((score, member));
        }
        walk.over = walk.over || ahead <= elements;
        if let Some((score, member)) = last {
            walk.position = Some((score, member.into()));
        }
    }

    pub(in crate::types) fn end_walk(&self) {
        self.walk.replace(None);
    }

    pub(in crate::types) fn walk_bytes(&self) -> usize {
        self.walk.borrow().as_ref().map_or(0, |walk| walk.memory_bytes())
    }

    #[cfg(test)]
    pub(super) fn check(&self) {
        self.tree.check(&self.arena);
        assert_eq!(self.tree.len(), self.index.len());
    }
}

impl Movable for Large {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.arena, &mut self.index, &mut self.tree])
    }
}
