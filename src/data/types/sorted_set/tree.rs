//! The order of a large sorted set: a B+-tree of cells that counts its elements.
//!
//! Inner nodes store the number of cells below each child. So a rank can be found for an element, and an
//! element for a rank, in O(log n).
//!
//! Removals keep every leaf at least a quarter full, unless it is the only one, and leave every inner node at
//! least two children. Nodes at either end of the order may hold less. When a cell is added there, the full
//! node is left as it is and a nearly empty one is added. So a set that is filled in order is packed tightly.
//!
//! To search, the tree compares cells with a [`Cut`], a position between two elements. It needs the arena to
//! read the cells.

use super::arena::{Arena, CellId};
use super::node::{Child, Entry, INNER_MAX, Inner, LEAF_MAX, Leaf, NO_LEAF, Row, Search, head_of};
use crate::types::size_class;
use crate::types::table::prefetch_value;
use crate::types::{Movable, Moves};

/// The most levels above the leaves. This is far more than 2^32 cells need.
const HEIGHT_MAX: usize = 12;

/// A position in the order: some elements are before it, and all others after it.
#[derive(Clone, Copy, Debug)]
pub enum Cut<'a> {
    /// Before all elements.
    Start,
    /// After all elements.
    End,
    /// Before the elements with this score, or after them if `after` is true.
    Score {
        /// The score, which must not be NaN.
        score: f64,
        /// Whether the cut is after the elements with this score.
        after: bool,
    },
    /// Before this member, or after it if `after` is true. The member does not have to exist. Only for sorted
    /// sets in which all scores are equal.
    Member {
        /// The member.
        member: &'a [u8],
        /// Whether the cut is after the member.
        after: bool,
    },
    /// Before this element, or after it if `after` is true. The element does not have to exist.
    Element {
        /// The score, which must not be NaN.
        score: f64,
        /// The member.
        member: &'a [u8],
        /// Whether the cut is after the element.
        after: bool,
    },
}

impl Cut<'_> {
    /// Whether the cut is after an element.
    #[inline]
    pub(super) fn is_after(&self, score: f64, member: &[u8]) -> bool {
        match *self {
            Cut::Start => false,
            Cut::End => true,
            Cut::Score { score: bound, after } => score < bound || (after && score == bound),
            Cut::Member { member: bound, after } => member < bound || (after && member == bound),
            Cut::Element { score: of, member: bound, after } => {
                score < of || (score == of && (member < bound || (after && member == bound)))
            }
        }
    }
}

/// A cut with the head of its score, which decides most comparisons.
struct Probe<'a> {
    cut: Cut<'a>,
    head: Option<u32>,
    arena: &'a Arena,
}

impl<'a> Probe<'a> {
    #[inline]
    fn new(cut: Cut<'a>, arena: &'a Arena) -> Probe<'a> {
        let head = match cut {
            Cut::Score { score, .. } | Cut::Element { score, .. } => Some(head_of(score)),
            _ => None,
        };
        Probe { cut, head, arena }
    }

    #[inline]
    fn is_after(&self, entry: Entry) -> bool {
        match self.head {
            Some(head) if head != entry.head => entry.head < head,
            _ => self.is_after_cell(entry.cell),
        }
    }
}

impl Search for Probe<'_> {
    #[inline]
    fn head(&self) -> Option<u32> {
        self.head
    }

    fn is_after_cell(&self, cell: CellId) -> bool {
        let (member, score) = self.arena.element(cell);
        self.cut.is_after(score, member)
    }
}

/// The nodes of one kind. Other nodes refer to them by number.
#[derive(Clone, Debug)]
struct Nodes<T> {
    nodes: Vec<Option<Box<T>>>,
    free: Vec<u32>,
}

impl<T: Row> Nodes<T> {
    const fn new() -> Self {
        Nodes { nodes: Vec::new(), free: Vec::new() }
    }

    #[inline]
    fn get(&self, id: u32) -> &T {
        self.nodes[id as usize].as_ref().expect("nodes are reached while they live")
    }

    #[inline]
    fn get_mut(&mut self, id: u32) -> &mut T {
        self.nodes[id as usize].as_mut().expect("nodes are reached while they live")
    }

    fn add(&mut self) -> u32 {
        let node = Some(Box::new(T::empty()));
        if let Some(id) = self.free.pop() {
            self.nodes[id as usize] = node;
            return id;
        }
        self.nodes.push(node);
        // The number fits: there are fewer nodes than cells, whose numbers have 32 bits.
        (self.nodes.len() - 1) as u32
    }

    /// Takes a node out of the list, to change it beside another one. The caller puts it back.
    fn take(&mut self, id: u32) -> Box<T> {
        self.nodes[id as usize].take().expect("nodes are reached while they live")
    }

    fn free(&mut self, id: u32) {
        self.nodes[id as usize] = None;
        self.free.push(id);
    }

    fn memory_bytes(&self) -> usize {
        (self.nodes.len() - self.free.len()) * size_class(size_of::<T>())
            + size_class(self.nodes.capacity() * size_of::<Option<Box<T>>>())
            + size_class(self.free.capacity() * size_of::<u32>())
    }

    fn dismantle(&mut self, count: usize) -> bool {
        self.free = Vec::new();
        self.nodes.truncate(self.nodes.len().saturating_sub(count));
        self.nodes.is_empty()
    }

    /// Balances two neighbours, one of which has become small. Either moves everything into the left one and
    /// returns true, or gives each about half.
    fn even_out(&mut self, left: u32, right: u32) -> bool {
        let (mut l, mut r) = (self.take(left), self.take(right));
        let all = l.len() + r.len();
        let merges = all <= T::MAX * 3 / 4;
        if merges {
            r.move_tail(0, &mut l);
        } else if l.len() < r.len() {
            r.move_front(all / 2 - l.len(), &mut l);
        } else {
            let kept = all.div_ceil(2);
            (kept..l.len()).rev().for_each(|i| r.insert(0, l.get(i)));
            l.truncate(kept);
        }
        self.nodes[left as usize] = Some(l);
        self.nodes[right as usize] = Some(r);
        merges
    }
}

/// The path from the root to a leaf: the inner nodes, and the index of the child that was taken in each.
#[derive(Clone, Copy)]
struct Path {
    steps: [(u32, u16); HEIGHT_MAX],
    len: usize,
}

impl Path {
    const ROOT: Path = Path { steps: [(0, 0); HEIGHT_MAX], len: 0 };

    fn push(&mut self, node: u32, child: usize) {
        self.steps[self.len] = (node, child as u16);
        self.len += 1;
    }

    /// The steps in reverse order, from the leaf to the root.
    fn up(&self) -> impl Iterator<Item = (u32, usize)> {
        self.steps[..self.len].iter().rev().map(|(node, child)| (*node, usize::from(*child)))
    }
}

/// The position of a cell in the tree.
#[derive(Clone, Copy, Debug)]
struct At {
    leaf: u32,
    index: usize,
}

/// Iterates over cells in order or in reverse order.
#[derive(Clone, Debug)]
pub(super) struct Cells<'a> {
    leaves: &'a Nodes<Leaf>,
    leaf: &'a Leaf,
    /// The cells of the leaf that are still to come.
    rest: std::slice::Iter<'a, CellId>,
    reverse: bool,
}

impl Iterator for Cells<'_> {
    type Item = CellId;

    #[inline]
    fn next(&mut self) -> Option<CellId> {
        if self.rest.len() == 0 {
            let next = if self.reverse { self.leaf.prev } else { self.leaf.next };
            self.leaf = (next != NO_LEAF).then(|| self.leaves.get(next))?;
            self.rest = self.leaf.cells().iter();
        }
        if self.reverse { self.rest.next_back() } else { self.rest.next() }.copied()
    }
}

/// A B+-tree of cells.
#[derive(Clone, Debug)]
pub(super) struct Tree {
    leaves: Nodes<Leaf>,
    inners: Nodes<Inner>,
    root: u32,
    /// The number of levels above the leaves.
    height: usize,
    len: usize,
    /// Bytes allocated, by size class.
    bytes: usize,
}

impl Tree {
    pub(super) fn new() -> Tree {
        let mut leaves = Nodes::new();
        let root = leaves.add();
        Tree { bytes: leaves.memory_bytes(), leaves, inners: Nodes::new(), root, height: 0, len: 0 }
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        debug_assert_eq!(self.bytes, self.leaves.memory_bytes() + self.inners.memory_bytes());
        self.bytes
    }

    /// Must be called after nodes were added or freed.
    pub(super) fn measure(&mut self) {
        self.bytes = self.leaves.memory_bytes() + self.inners.memory_bytes();
    }

    /// Frees up to `leaves` leaves. Returns true when nothing is left. The tree must not be used for anything
    /// else afterwards.
    pub(super) fn dismantle(&mut self, leaves: usize) -> bool {
        self.len = 0;
        let inners_gone = self.inners.dismantle(leaves);
        let leaves_gone = self.leaves.dismantle(leaves);
        self.measure();
        leaves_gone && inners_gone
    }

    /// The number of elements before a cut.
    pub(super) fn rank(&self, cut: Cut<'_>, arena: &Arena) -> usize {
        let (probe, mut node, mut rank) = (Probe::new(cut, arena), self.root, 0);
        for _ in 0..self.height {
            let inner = self.inners.get(node);
            let child = inner.child_for(&probe);
            rank += inner.count_before(child);
            node = inner.node(child);
        }
        rank + self.leaves.get(node).partition(&probe)
    }

    /// The cell at a position.
    #[inline]
    fn cell(&self, at: At) -> CellId {
        self.leaves.get(at.leaf).get(at.index).cell
    }

    /// The cells from the one with this rank on, which must be below the length, to either end.
    pub(super) fn cells_from(&self, rank: usize, reverse: bool) -> Cells<'_> {
        let At { leaf, index } = self.descend_to_rank(rank, |_, _| ());
        let leaf = self.leaves.get(leaf);
        let rest = if reverse { &leaf.cells()[..=index] } else { &leaf.cells()[index..] };
        Cells { leaves: &self.leaves, leaf, rest: rest.iter(), reverse }
    }

    /// Adds a cell that is not in the tree yet.
    pub(super) fn insert(&mut self, cell: CellId, arena: &Arena) {
        let (member, score) = arena.element(cell);
        let (path, mut at) = self.path_behind(Cut::Element { score, member, after: true }, arena);
        self.count(&path, 1);
        self.len += 1;
        let entry = Entry { head: head_of(score), cell };
        if self.leaves.get(at.leaf).len() == LEAF_MAX {
            let right = self.split_leaf(&path, at);
            let left = self.leaves.get(at.leaf).len();
            if at.index > left || left == LEAF_MAX {
                at = At { leaf: right, index: at.index - left };
            }
            self.leaves.get_mut(at.leaf).insert(at.index, entry);
            self.admit_leaf(&path, right);
            self.measure();
        } else {
            self.leaves.get_mut(at.leaf).insert(at.index, entry);
        }
    }

    /// Removes the cell of an element, which must be in the tree.
    pub(super) fn remove(&mut self, score: f64, member: &[u8], arena: &Arena) {
        let (path, at) = self.path_behind(Cut::Element { score, member, after: true }, arena);
        // The element is the last one before the cut. It is in the leaf that was found, because the cut is at
        // the beginning of a leaf only if there is no element before it.
        self.take(&path, At { index: at.index - 1, ..at });
    }

    /// Removes and returns the cell with this rank, which must be below the length.
    pub(super) fn remove_rank(&mut self, rank: usize) -> CellId {
        let mut path = Path::ROOT;
        let at = self.descend_to_rank(rank, |node, child| path.push(node, child));
        let cell = self.cell(at);
        self.take(&path, at);
        cell
    }

    /// Gives a cell another score, and moves it if that changes the order.
    pub(super) fn rescore(&mut self, cell: CellId, new: f64, arena: &mut Arena) {
        let (member, score) = arena.element(cell);
        let (path, behind) = self.path_behind(Cut::Element { score, member, after: true }, arena);
        let (at, leaf) = (At { index: behind.index - 1, ..behind }, self.leaves.get(behind.leaf));
        let probe = Probe::new(Cut::Element { score: new, member, after: false }, arena);
        // Looking at a neighbour in another leaf is not worth it.
        let stays = at.index > 0
            && behind.index < leaf.len()
            && probe.is_after(leaf.get(at.index - 1))
            && !probe.is_after(leaf.get(behind.index));
        arena.set_score(cell, new);
        if stays {
            self.leaves.get_mut(at.leaf).set_head(at.index, head_of(new));
        } else {
            self.take(&path, at);
            self.insert(cell, arena);
        }
    }

    /// The path to the leaf that contains a cut, and the position after the cut in that leaf.
    #[inline(always)]
    fn path_behind(&self, cut: Cut<'_>, arena: &Arena) -> (Path, At) {
        let (probe, mut path, mut node) = (Probe::new(cut, arena), Path::ROOT, self.root);
        for _ in 0..self.height {
            let inner = self.inners.get(node);
            let child = inner.child_for(&probe);
            path.push(node, child);
            node = inner.node(child);
        }
        let leaf = self.leaves.get(node);
        // A change reads most of the leaf, which is seldom in the cache if the set is large.
        prefetch_value(leaf);
        (path, At { leaf: node, index: leaf.partition(&probe) })
    }

    /// Finds the cell with a rank, and calls `step` with each inner node on the way and the child taken there.
    #[inline]
    fn descend_to_rank(&self, mut rank: usize, mut step: impl FnMut(u32, usize)) -> At {
        let mut node = self.root;
        for _ in 0..self.height {
            let inner = self.inners.get(node);
            let (child, within) = inner.child_of_rank(rank);
            step(node, child);
            (node, rank) = (inner.node(child), within);
        }
        At { leaf: node, index: rank }
    }

    #[inline]
    fn count(&mut self, path: &Path, change: i32) {
        for (node, child) in path.up() {
            self.inners.get_mut(node).count_change(child, change);
        }
    }

    /// Splits a full leaf into which a cell is about to be inserted. Returns the new leaf to the right.
    fn split_leaf(&mut self, path: &Path, at: At) -> u32 {
        let right = self.leaves.add();
        let mut tail = self.leaves.take(right);
        let leaf = self.leaves.get_mut(at.leaf);
        // At either end of the order, the full part stays full.
        let last = leaf.next == NO_LEAF && at.index == LEAF_MAX;
        let first = leaf.prev == NO_LEAF && at.index == 0 && path.len > 0;
        let kept = match (last, first) {
            (true, _) => LEAF_MAX,
            (_, true) => 1,
            _ => LEAF_MAX / 2,
        };
        leaf.move_tail(kept, &mut tail);
        let next = std::mem::replace(&mut leaf.next, right);
        (tail.prev, tail.next) = (at.leaf, next);
        self.leaves.nodes[right as usize] = Some(tail);
        if next != NO_LEAF {
            self.leaves.get_mut(next).prev = right;
        }
        right
    }

    /// Adds a new leaf to the nodes above, after a split. `path` leads to the left part.
    fn admit_leaf(&mut self, path: &Path, right: u32) {
        let leaf = self.leaves.get(right);
        let mut child = Child { node: right, count: leaf.len() as u32, separator: leaf.get(0) };
        for (node, index) in path.up() {
            let inner = self.inners.get_mut(node);
            inner.count_change(index, -(child.count as i32));
            if inner.len() < INNER_MAX {
                inner.insert(index + 1, child);
                return;
            }
            child = self.split_inner(node, index + 1, child);
        }
        self.grow(child);
    }

    /// Splits a full inner node and inserts a child. Returns the new right part as a child for the node
    /// above.
    fn split_inner(&mut self, node: u32, at: usize, child: Child) -> Child {
        let right = self.inners.add();
        let mut tail = self.inners.take(right);
        let inner = self.inners.get_mut(node);
        // If the child is added at the end, only two others move with it. The left part stays nearly full.
        let left = if at == INNER_MAX { INNER_MAX - 2 } else { INNER_MAX / 2 };
        inner.move_tail(left, &mut tail);
        match at.checked_sub(left).filter(|at| *at > 0) {
            Some(at) => tail.insert(at, child),
            None => inner.insert(at, child),
        }
        let parted = Child { node: right, count: tail.count() as u32, separator: tail.get(0).separator };
        self.inners.nodes[right as usize] = Some(tail);
        parted
    }

    /// Adds a new root above the old one and its new right neighbour.
    fn grow(&mut self, right: Child) {
        let root = self.inners.add();
        let left =
            Child { node: self.root, count: self.len as u32 - right.count, separator: right.separator };
        let inner = self.inners.get_mut(root);
        inner.insert(0, left);
        inner.insert(1, right);
        self.root = root;
        self.height += 1;
    }

    /// Removes the cell at a position.
    fn take(&mut self, path: &Path, at: At) {
        self.count(path, -1);
        self.len -= 1;
        let leaf = self.leaves.get_mut(at.leaf);
        leaf.remove(at.index);
        let len = leaf.len();
        if at.index == 0 && len > 0 {
            let first = leaf.get(0);
            self.separate(path, first);
        }
        if len < LEAF_MAX / 4 {
            self.mend(path);
            self.measure();
        }
    }

    /// Makes a cell the separator of the leaf at the end of the path.
    fn separate(&mut self, path: &Path, first: Entry) {
        if let Some((node, child)) = path.up().find(|(_, child)| *child > 0) {
            self.inners.get_mut(node).set_separator(child, first);
        }
    }

    /// Merges or balances nodes that have become small along a path.
    fn mend(&mut self, path: &Path) {
        for (level, (node, child)) in path.up().enumerate() {
            let left = child.saturating_sub(1);
            let merged = if level == 0 { self.mend_leaves(node, left) } else { self.mend_inners(node, left) };
            if level == 0 && child == 0 {
                // The leaf may have been empty. It has a first cell again, which must become its separator.
                let first = self.leaves.get(self.inners.get(node).node(0)).get(0);
                self.separate(path, first);
            }
            let inner = self.inners.get(node);
            if !merged || inner.len() >= INNER_MAX / 4 {
                break;
            }
        }
        self.lower();
    }

    /// Removes roots that have only one child.
    fn lower(&mut self) {
        while self.height > 0 && self.inners.get(self.root).len() == 1 {
            let root = self.root;
            self.root = self.inners.get(root).node(0);
            self.inners.free(root);
            self.height -= 1;
        }
    }

    /// Balances the leaves that are the children `left` and `left + 1` of a node. Returns true if they were
    /// merged.
    fn mend_leaves(&mut self, node: u32, left: usize) -> bool {
        let inner = self.inners.get(node);
        let (l, r) = (inner.node(left), inner.node(left + 1));
        let merged = self.leaves.even_out(l, r);
        if merged {
            let next = self.leaves.get(r).next;
            self.leaves.get_mut(l).next = next;
            if next != NO_LEAF {
                self.leaves.get_mut(next).prev = l;
            }
            self.leaves.free(r);
        }
        let (count, rest) = (self.leaves.get(l).len(), (!merged).then(|| self.leaves.get(r)));
        let rest = rest.map(|leaf| (leaf.len(), leaf.get(0)));
        self.recount(node, left, count, rest);
        merged
    }

    /// Balances the inner nodes that are the children `left` and `left + 1` of a node. Returns true if they
    /// were merged.
    fn mend_inners(&mut self, node: u32, left: usize) -> bool {
        let inner = self.inners.get(node);
        let (l, r) = (inner.node(left), inner.node(left + 1));
        let separator = inner.get(left + 1).separator;
        self.inners.get_mut(r).set_separator(0, separator);
        let merged = self.inners.even_out(l, r);
        if merged {
            self.inners.free(r);
        }
        let (count, rest) = (self.inners.get(l).count(), (!merged).then(|| self.inners.get(r)));
        let rest = rest.map(|inner| (inner.count(), inner.get(0).separator));
        self.recount(node, left, count, rest);
        merged
    }

    /// Updates the count of the child `left` of a node, and the count and separator of the next child. With
    /// `None`, the next child is removed.
    fn recount(&mut self, node: u32, left: usize, count: usize, right: Option<(usize, Entry)>) {
        let inner = self.inners.get_mut(node);
        inner.set_count(left, count);
        match right {
            Some((count, separator)) => {
                inner.set_count(left + 1, count);
                inner.set_separator(left + 1, separator);
            }
            None => inner.remove(left + 1),
        }
    }

    /// Checks the invariants.
    #[cfg(test)]
    pub(super) fn check(&self, arena: &Arena) {
        let cells: Vec<CellId> = if self.len > 0 { self.cells_from(0, false).collect() } else { Vec::new() };
        let element = |cell: &CellId| (arena.score(*cell), arena.member(*cell));
        assert!(cells.iter().map(element).is_sorted_by(|a, b| a < b), "cells are in order");
        assert_eq!(cells.len(), self.len);
        for leaf in self.leaves.nodes.iter().flatten() {
            let mut entries = (0..leaf.len()).map(|at| leaf.get(at));
            assert!(entries.all(|entry| entry.head == head_of(arena.score(entry.cell))));
        }
        assert_eq!(self.check_below(self.root, self.height).0, self.len);
    }

    #[cfg(test)]
    fn check_below(&self, node: u32, height: usize) -> (usize, Option<CellId>) {
        if height == 0 {
            let leaf = self.leaves.get(node);
            return (leaf.len(), (leaf.len() > 0).then(|| leaf.get(0).cell));
        }
        let (inner, mut all, mut first) = (self.inners.get(node), 0, None);
        assert!(inner.len() >= 2, "an inner node has two children at least");
        for at in 0..inner.len() {
            let child = inner.get(at);
            let (count, cell) = self.check_below(child.node, height - 1);
            assert_eq!(count, child.count as usize);
            assert!(at == 0 || cell == Some(child.separator.cell), "separators are first cells");
            first = if at == 0 { cell } else { first };
            all += count;
        }
        (all, first)
    }
}

impl<T: Clone> Movable for Nodes<T> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.free);
        moves.vec(&mut self.nodes);
        moves.each(&mut self.nodes, |node, moves| {
            *node = node.take().map(|mut old| moves.moved(&mut *old).unwrap_or(old));
            true
        })
    }
}

impl Movable for Tree {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.leaves, &mut self.inners])
    }
}
