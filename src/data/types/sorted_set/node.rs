//! The nodes of the tree, and operations on one or two of them.
//!
//! A leaf holds cells in order. With each cell it stores the *head* of the score: the highest 32 bits of an
//! integer form of the score that has the same order as the scores. The heads decide most comparisons. The
//! cell itself is only read if the heads are equal.
//!
//! For each child, an inner node stores the number of cells below it and its *separator*: the first cell of
//! the child, with its head. The separator of child 0 is never used, and may be outdated.

use super::arena::CellId;

/// The most cells of a leaf. With it, a leaf takes 512 bytes.
pub(super) const LEAF_MAX: usize = 62;
/// The most children of an inner node. With it, an inner node takes 1024 bytes.
pub(super) const INNER_MAX: usize = 63;

/// Means that there is no neighbour: for the first and the last leaf.
pub(super) const NO_LEAF: u32 = u32::MAX;

/// The head of a score. A lower score never has a higher head.
#[inline]
pub(super) fn head_of(score: f64) -> u32 {
    // Adding 0 turns -0 into 0, which must have the same head.
    let bits = (score + 0.0).to_bits();
    let ordered = if bits >> 63 == 1 { !bits } else { bits | 1 << 63 };
    (ordered >> 32) as u32
}

/// A cell with the head of its score.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry {
    pub(super) head: u32,
    pub(super) cell: CellId,
}

/// A position in the order that is searched for.
pub(super) trait Search {
    /// The head of its score, if it has one.
    fn head(&self) -> Option<u32>;
    /// Whether it is after a cell.
    fn is_after_cell(&self, cell: CellId) -> bool;
}

/// A leaf of the tree: cells in order, and the neighbouring leaves.
#[derive(Clone, Debug)]
pub(super) struct Leaf {
    len: u16,
    pub(super) prev: u32,
    pub(super) next: u32,
    heads: [u32; LEAF_MAX],
    cells: [CellId; LEAF_MAX],
}

/// A child of an inner node: its number, the number of cells below it, and its separator.
#[derive(Clone, Copy, Debug)]
pub(super) struct Child {
    pub(super) node: u32,
    pub(super) count: u32,
    pub(super) separator: Entry,
}

/// An inner node of the tree.
#[derive(Clone, Debug)]
pub(super) struct Inner {
    len: u16,
    nodes: [u32; INNER_MAX],
    counts: [u32; INNER_MAX],
    heads: [u32; INNER_MAX],
    cells: [CellId; INNER_MAX],
}

/// The common interface of leaves and inner nodes: a sequence of items with a maximum length.
pub(super) trait Row: Sized {
    type Item: Copy;
    const MAX: usize;

    fn empty() -> Self;
    fn len(&self) -> usize;
    fn get(&self, at: usize) -> Self::Item;
    fn insert(&mut self, at: usize, item: Self::Item);
    fn remove(&mut self, at: usize);
    fn truncate(&mut self, len: usize);

    /// Moves the items from `at` on to the end of another node.
    fn move_tail(&mut self, at: usize, to: &mut Self) {
        for i in at..self.len() {
            to.insert(to.len(), self.get(i));
        }
        self.truncate(at);
    }

    /// Moves the first `count` items to the end of another node.
    fn move_front(&mut self, count: usize, to: &mut Self) {
        for i in 0..count {
            to.insert(to.len(), self.get(i));
        }
        (0..count).for_each(|_| self.remove(0));
    }
}

impl Leaf {
    /// The number of cells before a cut.
    #[inline]
    pub(super) fn partition(&self, cut: &impl Search) -> usize {
        partition(&self.heads[..self.len()], self.cells(), cut)
    }

    /// The cells in order.
    #[inline]
    pub(super) fn cells(&self) -> &[CellId] {
        &self.cells[..self.len()]
    }

    /// Replaces the head of a cell.
    pub(super) fn set_head(&mut self, at: usize, head: u32) {
        self.heads[at] = head;
    }
}

impl Row for Leaf {
    type Item = Entry;
    const MAX: usize = LEAF_MAX;

    fn empty() -> Leaf {
        let (heads, cells) = ([0; LEAF_MAX], [CellId::NONE; LEAF_MAX]);
        Leaf { len: 0, prev: NO_LEAF, next: NO_LEAF, heads, cells }
    }

    #[inline]
    fn len(&self) -> usize {
        usize::from(self.len)
    }

    #[inline]
    fn get(&self, at: usize) -> Entry {
        Entry { head: self.heads[at], cell: self.cells[at] }
    }

    fn insert(&mut self, at: usize, item: Entry) {
        let len = self.len();
        open(&mut self.heads, len, at, item.head);
        open(&mut self.cells, len, at, item.cell);
        self.len += 1;
    }

    fn remove(&mut self, at: usize) {
        let len = self.len();
        self.heads.copy_within(at + 1..len, at);
        self.cells.copy_within(at + 1..len, at);
        self.len -= 1;
    }

    fn truncate(&mut self, len: usize) {
        self.len = len as u16;
    }

    fn move_tail(&mut self, at: usize, to: &mut Leaf) {
        let (from, end) = (at..self.len(), to.len() + self.len() - at);
        to.heads[usize::from(to.len)..end].copy_from_slice(&self.heads[from.clone()]);
        to.cells[usize::from(to.len)..end].copy_from_slice(&self.cells[from]);
        (self.len, to.len) = (at as u16, end as u16);
    }
}

impl Inner {
    /// The child in which to continue a search: the last whose separator is before the cut, otherwise the
    /// first.
    #[inline]
    pub(super) fn child_for(&self, cut: &impl Search) -> usize {
        partition(&self.heads[1..self.len()], &self.cells[1..self.len()], cut)
    }

    /// The child that holds the cell with a rank within this node, and the rank within that child.
    #[inline]
    pub(super) fn child_of_rank(&self, rank: usize) -> (usize, usize) {
        /// This many children are passed with one comparison.
        const STRIDE: usize = 8;
        let (mut at, mut rank) = (0, rank as u32);
        for counts in self.counts[..self.len()].as_chunks::<STRIDE>().0 {
            let Some(rest) = rank.checked_sub(counts.iter().sum()) else { break };
            (at, rank) = (at + STRIDE, rest);
        }
        // Callers only ask for ranks below the node's count.
        while let Some(rest) = rank.checked_sub(self.counts[at]) {
            (at, rank) = (at + 1, rest);
        }
        (at, rank as usize)
    }

    /// The number of cells below the children before `at`.
    #[inline]
    pub(super) fn count_before(&self, at: usize) -> usize {
        // The sum fits: the numbers of cells have 32 bits.
        self.counts[..at].iter().sum::<u32>() as usize
    }

    /// The number of cells below this node.
    pub(super) fn count(&self) -> usize {
        self.count_before(self.len())
    }

    #[inline]
    pub(super) fn node(&self, at: usize) -> u32 {
        self.nodes[at]
    }

    /// Adds `change` to the number of cells below a child.
    #[inline]
    pub(super) fn count_change(&mut self, at: usize, change: i32) {
        self.counts[at] = self.counts[at].wrapping_add_signed(change);
    }

    pub(super) fn set_count(&mut self, at: usize, count: usize) {
        self.counts[at] = count as u32;
    }

    pub(super) fn set_separator(&mut self, at: usize, separator: Entry) {
        (self.heads[at], self.cells[at]) = (separator.head, separator.cell);
    }
}

impl Row for Inner {
    type Item = Child;
    const MAX: usize = INNER_MAX;

    fn empty() -> Inner {
        let (heads, cells) = ([0; INNER_MAX], [CellId::NONE; INNER_MAX]);
        Inner { len: 0, nodes: [0; INNER_MAX], counts: [0; INNER_MAX], heads, cells }
    }

    #[inline]
    fn len(&self) -> usize {
        usize::from(self.len)
    }

    fn get(&self, at: usize) -> Child {
        let separator = Entry { head: self.heads[at], cell: self.cells[at] };
        Child { node: self.nodes[at], count: self.counts[at], separator }
    }

    fn insert(&mut self, at: usize, item: Child) {
        let len = self.len();
        open(&mut self.nodes, len, at, item.node);
        open(&mut self.counts, len, at, item.count);
        open(&mut self.heads, len, at, item.separator.head);
        open(&mut self.cells, len, at, item.separator.cell);
        self.len += 1;
    }

    fn remove(&mut self, at: usize) {
        let len = self.len();
        self.nodes.copy_within(at + 1..len, at);
        self.counts.copy_within(at + 1..len, at);
        self.heads.copy_within(at + 1..len, at);
        self.cells.copy_within(at + 1..len, at);
        self.len -= 1;
    }

    fn truncate(&mut self, len: usize) {
        self.len = len as u16;
    }
}

/// Inserts an item into an array of which `len` items are used.
#[inline]
fn open<T: Copy>(row: &mut [T], len: usize, at: usize, item: T) {
    row.copy_within(at..len, at + 1);
    row[at] = item;
}

/// The number of cells before a cut. Only cells whose head is that of the cut are read.
#[inline]
fn partition(heads: &[u32], cells: &[CellId], cut: &impl Search) -> usize {
    let Some(head) = cut.head() else { return cells.partition_point(|cell| cut.is_after_cell(*cell)) };
    let below = heads.partition_point(|other| *other < head);
    if heads.get(below) != Some(&head) {
        return below;
    }
    let equal = match heads.get(below + 1) {
        Some(next) if *next == head => heads[below..].partition_point(|other| *other == head),
        _ => 1,
    };
    below + cells[below..below + equal].partition_point(|cell| cut.is_after_cell(*cell))
}
