//! The large form of a list: a sequence of nodes that each hold many elements.
//!
//! The ends are reached at once. The middle is reached by stepping over whole nodes. Their element counts are
//! next to each other in memory, which makes this fast. Nodes are created, split and merged as in Redis. This
//! is visible to clients, because OBJECT ENCODING shows when only one node is left.
//!
//! Between calls these invariants hold:
//!
//! - No node is empty.
//! - `count` and `bytes` are the sums over all nodes.
//! - The `depth` outermost nodes at each end are not compressed.
//! - Only a list with `blocks` has nodes that are blocks, and that has the sum of their lengths.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::fmt;
use std::ops::{ControlFlow, Range};

use super::end::End;
use super::limits::Limits;
use super::node::{Content, Node};
use super::walk::{Next, Walk};
use crate::types::block::BlockUse;
use crate::types::listpack::{Item, Listpack, Spaced};
use crate::types::shared::Shared;
use crate::types::size_class;
use crate::types::{Movable, Moves};

/// An estimate for the bytes that an element takes in addition to its text.
const OVERHEAD_BYTES: usize = 8;
/// This many bytes count as one element when the work of a step is limited.
const BYTES_PER_ELEMENT: usize = 64;
/// Memory for nodes is released when the capacity is more than this many times the number of nodes.
const SPARE_FACTOR: usize = 4;

/// A list that consists of several nodes.
pub struct Quicklist {
    pub(super) nodes: VecDeque<Node>,
    /// The number of elements in all nodes.
    count: usize,
    /// Bytes that the nodes have allocated.
    bytes: usize,
    /// The limits at the time when the list became large.
    pub(super) limits: Limits,
    /// The walk that shows the list as it was at one moment, if one is under way.
    walk: RefCell<Option<Box<Walk>>>,
    pub(super) blocks: Option<Box<BlockUse>>,
}

impl Clone for Quicklist {
    /// Copies the list. The copy may take less memory, because its nodes have no unused space.
    fn clone(&self) -> Self {
        let nodes = self.nodes.clone();
        let bytes = nodes.iter().map(Node::memory_bytes).sum();
        Quicklist {
            nodes,
            count: self.count,
            bytes,
            limits: self.limits,
            walk: RefCell::default(),
            blocks: self.blocks.clone(),
        }
    }
}

impl fmt::Debug for Quicklist {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.nodes.fmt(f)
    }
}

impl Quicklist {
    /// Creates a list from one node.
    pub(super) fn new(pack: Listpack, limits: Limits) -> Quicklist {
        let (nodes, count, bytes) = (VecDeque::with_capacity(2), 0, 0);
        let mut list = Quicklist { nodes, count, bytes, limits, walk: RefCell::default(), blocks: None };
        if !pack.view().is_empty() {
            list.insert_node(0, Node::packed(pack));
        }
        list
    }

    /// The number of elements.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.count
    }

    #[inline]
    pub(in crate::types) fn memory_bytes(&self) -> usize {
        Shared::<Quicklist>::BYTES + size_class(self.nodes.capacity() * size_of::<Node>()) + self.bytes
    }

    /// A list without elements or allocations.
    pub(in crate::types) fn without_elements(&self) -> Quicklist {
        Quicklist {
            nodes: VecDeque::new(),
            count: 0,
            bytes: 0,
            limits: self.limits,
            walk: RefCell::default(),
            blocks: None,
        }
    }

    /// Removes and returns the only listpack, if just one is left and it is short enough for the small form.
    #[inline]
    pub(super) fn take_small(&mut self, limits: Limits) -> Option<Listpack> {
        let node = self.nodes.front().filter(|_| self.nodes.len() == 1)?;
        if node.is_plain() || !limits.admit_return(node.bytes(), node.count()) {
            return None;
        }
        let mut pack = self.take_node(0).into_pack()?;
        pack.shrink();
        Some(pack)
    }

    /// Adds an element at an end.
    #[inline]
    pub(super) fn push(&mut self, end: End, text: &[u8]) {
        let at = self.outermost(end);
        if self.accepts(at, text.len()) {
            let item = Item::of(text);
            self.change(at, |pack| match end {
                End::Front => pack.push_front(item),
                End::Back => pack.push_back(item),
            });
        } else {
            self.add_node(end, Node::for_text(text, self.limits));
        }
    }

    /// The index of the outermost node at an end; 0 if there is none.
    #[inline]
    fn outermost(&self, end: End) -> usize {
        if end == End::Front { 0 } else { self.nodes.len().saturating_sub(1) }
    }

    /// Adds a node at an end. It must not be empty.
    pub(super) fn add_node(&mut self, end: End, node: Node) {
        let at = self.outermost(end);
        self.close(at);
        self.insert_node(if end == End::Front { 0 } else { self.nodes.len() }, node);
        self.settle(at..at);
    }

    /// Whether a text of this many bytes may be added to a node.
    #[inline]
    pub(super) fn accepts(&self, at: usize, bytes: usize) -> bool {
        let fits = |node: &Node| {
            let (bytes, count) = (node.bytes() + bytes + OVERHEAD_BYTES, node.count() + 1);
            !node.is_plain() && self.limits.admit(bytes, count)
        };
        !self.limits.is_large(bytes) && self.nodes.get(at).is_some_and(fits)
    }

    /// Calls `visit` for the elements, beginning at one end and leaving out the first `skip`, until it
    /// returns `Break`.
    #[inline]
    pub(super) fn walk(
        &self,
        from: End,
        skip: usize,
        visit: &mut impl FnMut(Item<'_>) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        if skip >= self.count {
            return ControlFlow::Continue(());
        }
        let mut buffer = Vec::new();
        let mut read = |node: &Node, skip| node.content(&mut buffer).walk(from, skip, visit);
        match from {
            End::Front => {
                let (first, mut skip) = self.locate(skip);
                self.nodes.range(first..).try_for_each(|node| read(node, std::mem::take(&mut skip)))
            }
            End::Back => {
                let (last, offset) = self.locate(self.count - 1 - skip);
                let mut skip = self.nodes[last].count() - 1 - offset;
                let nodes = self.nodes.range(..=last).rev();
                nodes.into_iter().try_for_each(|node| read(node, std::mem::take(&mut skip)))
            }
        }
    }

    /// Finds an element by its position, which must exist. Returns the index of its node and its position
    /// within the node.
    pub(super) fn locate(&self, index: usize) -> (usize, usize) {
        debug_assert!(index < self.count);
        if index < self.count / 2 {
            return locate_forward(&self.nodes, index);
        }
        let mut behind = self.count - index;
        for (at, node) in self.nodes.iter().enumerate().rev() {
            if behind <= node.count() {
                return (at, node.count() - behind);
            }
            behind -= node.count();
        }
        locate_forward(&self.nodes, index)
    }

    /// The index of the node, and the place within it, of the first element with this text.
    pub(super) fn find(&self, text: &[u8]) -> Option<(usize, usize)> {
        let mut buffer = Vec::new();
        let find = |(at, node): (usize, &Node)| Some((at, node.content(&mut buffer).find(text)?));
        self.nodes.iter().enumerate().find_map(find)
    }

    /// Calls `visit` for the first or last element and removes it. The list must not be empty.
    #[inline]
    pub(super) fn pop(&mut self, end: End, mut visit: impl FnMut(Item<'_>)) {
        let at = self.outermost(end);
        if self.nodes[at].count() == 1 {
            return self.pop_node(at, &mut visit);
        }
        self.change(at, |pack| match end {
            End::Front => pack.pop_front(visit),
            End::Back => pack.pop_back(visit),
        });
    }

    /// Calls `visit` for the only element of a node, and removes the node.
    fn pop_node(&mut self, at: usize, visit: &mut dyn FnMut(Item<'_>)) {
        match self.take_node(at).content(&mut Vec::new()) {
            Content::Packed(pack) => visit(pack.get(pack.start())),
            Content::Plain(text) => visit(Item::Bytes(text)),
        }
        self.settle(at..at);
        self.read_ahead(at);
    }

    /// Removes the elements at a range of positions, which must exist.
    pub(super) fn remove(&mut self, range: Range<usize>) {
        let mut left = range.len();
        if left == 0 {
            return;
        }
        let (first, offset) = self.locate(range.start);
        let mut at = first;
        if offset > 0 {
            let here = left.min(self.nodes[at].count() - offset);
            self.cut(at, offset, here);
            left -= here;
            at += 1;
        }
        let whole = self.nodes.range(at..).take_while(|node| {
            let fits = node.count() <= left;
            left -= if fits { node.count() } else { 0 };
            fits
        });
        let end = at + whole.count();
        self.take_nodes(at..end);
        if left > 0 {
            self.cut(at, 0, left);
        }
        self.settle(first..at + 1);
        self.read_ahead(at);
    }

    /// Removes some elements of a node, but not all.
    fn cut(&mut self, at: usize, offset: usize, count: usize) {
        self.edit(at, |pack| {
            let place = pack.view().seek(offset as i64).unwrap_or(pack.view().end());
            pack.remove_many(place, count);
            pack.shrink();
        });
    }

    /// Changes the listpack of a node, and updates the sums over all nodes. `None` if the node is a single
    /// long text.
    pub(super) fn edit<R>(&mut self, at: usize, edit: impl FnOnce(&mut Listpack) -> R) -> Option<R> {
        self.change(at, |pack| pack.edit(edit))
    }

    /// [`Quicklist::edit`] for changes at the ends of the node.
    #[inline]
    fn change<R>(&mut self, at: usize, change: impl FnOnce(&mut Spaced) -> R) -> Option<R> {
        let mut node = &mut self.nodes[at];
        if let Some(walk) = self.walk.get_mut() {
            walk.before_change(at, node);
        }
        if !matches!(node, Node::Packed(_)) {
            self.rewrite(at, Node::open);
            node = &mut self.nodes[at];
        }
        let pack = node.pack_mut()?;
        let (count, bytes) = (pack.count(), pack.memory_bytes());
        let result = change(pack);
        self.count = self.count - count + pack.count();
        self.bytes = self.bytes - bytes + pack.memory_bytes();
        Some(result)
    }

    pub(super) fn insert_node(&mut self, at: usize, node: Node) {
        self.count += node.count();
        self.bytes += node.memory_bytes();
        self.nodes.insert(at, node);
        if let Some(walk) = self.walk.get_mut() {
            walk.after_insert(at);
        }
    }

    /// Removes a node and returns it. It must exist.
    pub(super) fn take_node(&mut self, at: usize) -> Node {
        let node = self.nodes.remove(at).expect("the caller knows that there is such a node");
        self.count -= node.count();
        self.bytes -= node.memory_bytes();
        self.blocks.iter_mut().for_each(|it| it.bytes -= node.block_bytes());
        if let Some(walk) = self.walk.get_mut() {
            walk.after_take(at, &node);
        }
        self.trim_row();
        node
    }

    pub(super) fn take_nodes(&mut self, range: Range<usize>) {
        let first = range.start;
        for node in self.nodes.drain(range) {
            self.count -= node.count();
            self.bytes -= node.memory_bytes();
            self.blocks.iter_mut().for_each(|it| it.bytes -= node.block_bytes());
            if let Some(walk) = self.walk.get_mut() {
                walk.after_remove(first, node);
            }
        }
        self.trim_row();
    }

    /// Removes the nodes that have lost all their elements.
    pub(super) fn drop_empty(&mut self) {
        let (bytes, walk) = (&mut self.bytes, self.walk.get_mut());
        let mut kept = 0;
        self.nodes.retain(|node| {
            let keeps = node.count() > 0;
            kept += usize::from(keeps);
            if !keeps {
                *bytes -= node.memory_bytes();
                if let Some(walk) = walk {
                    walk.after_take(kept, node);
                }
            }
            keeps
        });
        self.trim_row();
        self.settle(0..0);
    }

    /// Releases memory for nodes after many have been removed.
    fn trim_row(&mut self) {
        if self.nodes.capacity() > SPARE_FACTOR * (self.nodes.len() + 1) {
            self.nodes.shrink_to(2 * self.nodes.len());
        }
    }

    /// Releases unused memory of a node that will hardly grow any more.
    fn close(&mut self, at: usize) {
        if at < self.nodes.len() && !self.nodes[at].is_plain() {
            self.edit(at, Listpack::shrink);
        }
    }

    /// Compresses changed nodes in the middle or makes them blocks, and uncompresses the nodes near the ends. Must be
    /// called when nodes were added or removed, or when any node but the first and last was changed.
    #[inline]
    pub(super) fn settle(&mut self, changed: Range<usize>) {
        if self.limits.depth() > 0 {
            self.settle_compression(changed.clone());
        }
        if self.blocks.is_some() {
            self.settle_blocks(changed);
        }
    }

    /// Changes the form of a node, and not its elements.
    #[inline(never)]
    pub(super) fn rewrite(&mut self, at: usize, rewrite: impl FnOnce(&mut Node)) {
        let node = &mut self.nodes[at];
        let (bytes, block_bytes) = (node.memory_bytes(), node.block_bytes());
        rewrite(node);
        self.bytes = self.bytes - bytes + node.memory_bytes();
        self.blocks.iter_mut().for_each(|it| it.bytes = it.bytes - block_bytes + node.block_bytes());
    }

    /// Frees about `elements` elements. Returns true when none is left.
    pub(in crate::types) fn dismantle(&mut self, elements: usize) -> bool {
        let mut left = elements;
        while left > 0 && !self.nodes.is_empty() {
            let node = self.take_node(self.nodes.len() - 1);
            left = left.saturating_sub(if node.block().is_some() { 1 } else { node.count() });
        }
        self.nodes.is_empty()
    }

    /// Begins a walk over the nodes as they are now, and returns their number. `None` if another walk is
    /// under way.
    pub(in crate::types) fn begin_walk(&self) -> Option<usize> {
        let mut walk = self.walk.borrow_mut();
        if walk.is_some() {
            return None;
        }
        *walk = Some(Box::new(Walk::new(self.nodes.len())));
        Some(self.nodes.len())
    }

    /// Shows nodes with about `elements` elements in total. Returns true when all have been shown.
    pub(in crate::types) fn show(&self, elements: usize, each: &mut dyn FnMut(Content<'_>)) -> bool {
        let mut held = self.walk.borrow_mut();
        let Some(walk) = held.as_mut() else { return true };
        let (mut left, mut buffer) = (elements.max(1), Vec::new());
        while left > 0 {
            let saved;
            let node = match walk.next() {
                Some(Next::Old(at)) => &self.nodes[at],
                Some(Next::Saved(node)) => {
                    saved = node;
                    &saved
                }
                None => {
                    *held = None;
                    return true;
                }
            };
            left = left.saturating_sub(node.count().max(node.bytes() / BYTES_PER_ELEMENT));
            each(node.content(&mut buffer));
        }
        false
    }

    pub(in crate::types) fn end_walk(&self) {
        self.walk.replace(None);
    }

    pub(in crate::types) fn walk_bytes(&self) -> usize {
        self.walk.borrow().as_ref().map_or(0, |walk| size_class(size_of::<Walk>()) + walk.memory_bytes())
    }

    /// Checks the invariants.
    #[cfg(test)]
    pub(super) fn check(&self) {
        let depth = self.limits.depth();
        let sum = |of: fn(&Node) -> usize| self.nodes.iter().map(of).sum::<usize>();
        assert_eq!((self.count, self.bytes), (sum(Node::count), sum(Node::memory_bytes)));
        for (at, node) in self.nodes.iter().enumerate() {
            let from_end = at.min(self.nodes.len() - 1 - at);
            assert!(node.count() > 0);
            assert!(
                !node.is_compressed() || depth > 0 && from_end >= depth,
                "node {at} of {}",
                self.nodes.len()
            );
            let mut elements = 0;
            let _ = node.content(&mut Vec::new()).walk(End::Front, 0, &mut |_| {
                elements += 1;
                ControlFlow::Continue(())
            });
            assert_eq!(elements, node.count());
        }
    }
}

impl Node {
    /// A node with one element. A long text gets an allocation of its own.
    pub(super) fn for_text(text: &[u8], limits: Limits) -> Node {
        if limits.is_large(text.len()) { Node::plain(text) } else { Node::of_one(text) }
    }
}

fn locate_forward(nodes: &VecDeque<Node>, index: usize) -> (usize, usize) {
    let mut before = index;
    let holds = |node: &Node| {
        let here = before < node.count();
        before -= if here { 0 } else { node.count() };
        here
    };
    let at = nodes.iter().position(holds).unwrap_or(nodes.len());
    (at, before)
}

impl Movable for Quicklist {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if moves.is_first_visit() && moves.counts.admit(self.nodes.capacity() * size_of::<Node>()) {
            let mut nodes = VecDeque::with_capacity(self.nodes.capacity());
            nodes.append(&mut self.nodes);
            self.nodes = nodes;
        }
        moves.up_to(self.nodes.len(), |at, moves| self.nodes[at].defrag(moves))
    }
}
