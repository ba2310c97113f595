//! The nodes of a stream in order.
//!
//! The last node, to which entries are added, is stored outside the map. So adding needs no search, and a
//! short stream has only one node to allocate.
//!
//! Invariants: the first ID of the last node (`tail`) is above those of all others. There is a `tail` unless
//! there are no nodes at all. The `tail` is never a block.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Range;
use std::ops::Bound;

use super::id::StreamId;
use super::node::NodeRef;
use super::node_walk::NodeWalk;
use super::stored_node::{Handle, StoredNode};
use super::weight::map_bytes;
use crate::types::block::{BlockRules, BlockUse};
use crate::types::listpack::Listpack;
use crate::types::moves::Next;
use crate::types::{Movable, Moves};

/// All nodes of a stream.
#[derive(Debug, Default)]
pub(super) struct Nodes {
    closed: BTreeMap<StreamId, StoredNode>,
    tail: Option<(StreamId, Listpack)>,
    /// Bytes that the nodes have allocated.
    pack_bytes: usize,
    /// The walk that shows the nodes as they were at one moment, if one is under way.
    walk: RefCell<Option<Box<NodeWalk>>>,
    blocks: Option<Box<BlockUse>>,
}

impl Clone for Nodes {
    fn clone(&self) -> Nodes {
        let (closed, tail) = (self.closed.clone(), self.tail.clone());
        // The copy has no unused space, so it may take fewer bytes than the original.
        let tail_bytes = tail.as_ref().map(|(_, pack)| pack.memory_bytes());
        let pack_bytes = closed.values().map(StoredNode::memory_bytes).chain(tail_bytes).sum();
        Nodes { closed, tail, pack_bytes, walk: RefCell::default(), blocks: self.blocks.clone() }
    }
}

impl Nodes {
    pub(super) fn len(&self) -> usize {
        self.closed.len() + usize::from(self.tail.is_some())
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.pack_bytes + map_bytes(self.closed.len(), size_of::<(StreamId, StoredNode)>())
    }

    pub(super) fn first(&self) -> Option<Handle<'_>> {
        self.closed.first_key_value().map(Handle::of).or(self.last().map(Handle::from))
    }

    #[inline]
    pub(super) fn last(&self) -> Option<NodeRef<'_>> {
        self.tail.as_ref().map(|(base, pack)| NodeRef { base: *base, pack: pack.view() })
    }

    /// The nodes that may contain IDs from `from` on.
    pub(super) fn from(&self, from: StreamId) -> Forward<'_> {
        let (mut closed, tail) = (self.closed.range(from..), self.last());
        if tail.is_none_or(|tail| tail.base > from)
            && let Some((base, _)) = self.closed.range(..=from).next_back()
        {
            closed = self.closed.range(base..);
        }
        Forward { closed, tail }
    }

    /// The nodes that may contain IDs up to `to`, in reverse order.
    pub(super) fn up_to(&self, to: StreamId) -> Backward<'_> {
        Backward { closed: self.closed.range(..=to), tail: self.last().filter(|tail| tail.base <= to) }
    }

    /// Changes the last node, if there is one.
    #[inline]
    pub(super) fn edit_last<R>(&mut self, edit: impl FnOnce(StreamId, &mut Listpack) -> R) -> Option<R> {
        let (base, pack) = self.tail.as_mut()?;
        if let Some(walk) = self.walk.get_mut() {
            walk.before_change(*base, || StoredNode::Pack(pack.clone()));
        }
        let before = pack.memory_bytes();
        let result = edit(*base, pack);
        self.pack_bytes = self.pack_bytes + pack.memory_bytes() - before;
        Some(result)
    }

    /// Changes the node with this first ID.
    pub(super) fn edit<R>(&mut self, base: StreamId, edit: impl FnOnce(&mut Listpack) -> R) -> Option<R> {
        if self.tail.as_ref().is_some_and(|tail| tail.0 == base) {
            return self.edit_last(|_, pack| edit(pack));
        }
        let node = self.closed.get_mut(&base)?;
        if let Some(walk) = self.walk.get_mut() {
            walk.before_change(base, || node.clone());
        }
        let StoredNode::Pack(pack) = node else { return self.edit_block(base, edit) };
        let before = pack.memory_bytes();
        let result = edit(pack);
        self.pack_bytes = self.pack_bytes + pack.memory_bytes() - before;
        Some(result)
    }

    /// The first node stays in memory, since a trimming changes it again and again.
    #[cold]
    fn edit_block<R>(&mut self, base: StreamId, edit: impl FnOnce(&mut Listpack) -> R) -> Option<R> {
        let is_first = self.first()?.base == base;
        let mut pack = self.take_closed(base)?.into_pack(base);
        let result = edit(&mut pack);
        self.add_closed(base, pack, !is_first);
        Some(result)
    }

    fn add_closed(&mut self, base: StreamId, pack: Listpack, may_be_block: bool) {
        let node =
            StoredNode::new(base, pack, self.blocks.as_ref().filter(|_| may_be_block).map(|it| it.file));
        self.pack_bytes += node.memory_bytes();
        self.blocks.iter_mut().for_each(|it| it.bytes += node.block_bytes());
        self.closed.insert(base, node);
    }

    fn take_closed(&mut self, base: StreamId) -> Option<StoredNode> {
        let node = self.closed.remove(&base)?;
        self.pack_bytes -= node.memory_bytes();
        self.blocks.iter_mut().for_each(|it| it.bytes -= node.block_bytes());
        Some(node)
    }

    fn replace_tail(&mut self, tail: Option<(StreamId, Listpack)>) -> Option<(StreamId, Listpack)> {
        self.pack_bytes += tail.as_ref().map_or(0, |(_, pack)| pack.memory_bytes());
        std::mem::replace(&mut self.tail, tail).inspect(|(_, pack)| self.pack_bytes -= pack.memory_bytes())
    }

    /// Appends a node. The previous last node will not grow any more, so its unused memory is released.
    pub(super) fn push(&mut self, base: StreamId, pack: Listpack) {
        self.edit_last(|_, pack| pack.shrink());
        if let Some((base, closed)) = self.replace_tail(Some((base, pack))) {
            self.add_closed(base, closed, true);
        }
        self.walk.get_mut().iter_mut().for_each(|walk| walk.note_added(base));
        debug_assert!(self.closed.last_key_value().is_none_or(|(last, _)| *last < base));
    }

    /// Adds a node at any place. Its IDs must not overlap with those of another.
    pub(super) fn insert(&mut self, base: StreamId, mut pack: Listpack) {
        if self.tail.as_ref().is_none_or(|(last, _)| *last < base) {
            return self.push(base, pack);
        }
        pack.shrink();
        self.add_closed(base, pack, true);
        self.walk.get_mut().iter_mut().for_each(|walk| walk.note_added(base));
    }

    /// Removes the node with this first ID.
    pub(super) fn remove(&mut self, base: StreamId) {
        let removed = if self.tail.as_ref().is_some_and(|tail| tail.0 == base) {
            let before = self.closed.last_key_value().map(|(base, _)| *base);
            let next = before.and_then(|base| Some((base, self.take_closed(base)?.into_pack(base))));
            self.replace_tail(next).map(|(_, pack)| StoredNode::Pack(pack))
        } else {
            self.take_closed(base)
        };
        if let (Some(walk), Some(node)) = (self.walk.get_mut(), removed) {
            walk.before_change(base, || node);
        }
    }

    #[inline]
    pub(super) fn block_bytes(&self) -> usize {
        self.blocks.as_ref().map_or(0, |it| it.bytes)
    }

    pub(super) fn breaks_block_rules(&self, rules: &BlockRules) -> bool {
        BlockUse::has_to_change(self.blocks.as_deref(), self.pack_bytes >= rules.stream_bytes_min)
    }

    pub(super) fn follow_block_rules(&mut self, rules: &BlockRules) {
        if self.breaks_block_rules(rules) && self.blocks.take().is_none() {
            self.blocks = Some(Box::new(BlockUse { file: rules.file, bytes: 0 }));
            for (base, node) in std::mem::take(&mut self.closed) {
                self.pack_bytes -= node.memory_bytes();
                self.add_closed(base, node.into_pack(base), true);
            }
        }
    }

    /// Begins a walk over the nodes as they are now. Returns false if another walk is under way.
    pub(super) fn begin_walk(&self) -> bool {
        let mut walk = self.walk.borrow_mut();
        let free = walk.is_none();
        if free {
            *walk = Some(Box::new(NodeWalk::new(self.tail.as_ref().map(|(base, _)| *base))));
        }
        free
    }

    /// Shows the next node of a walk. Returns false when there is none.
    pub(super) fn walk(&self, each: &mut dyn FnMut(NodeRef<'_>)) -> bool {
        let mut held = self.walk.borrow_mut();
        let Some(walk) = held.as_mut() else { return false };
        let mut ahead = std::iter::successors(self.behind(walk.position), |it| self.behind(Some(it.base)));
        let live = ahead.find(|node| !walk.added.contains(&node.base)).filter(|it| Some(it.base) <= walk.end);
        if let Some((base, saved)) = walk.take_saved(live.map(|node| node.base)) {
            walk.position = Some(base);
            each(Handle::of((&base, &saved)).open().node());
            return true;
        }
        match live {
            Some(node) => {
                walk.position = Some(node.base);
                each(node.open().node());
            }
            None => *held = None,
        }
        live.is_some()
    }

    /// The first node whose first ID is above `position`.
    pub(super) fn behind(&self, position: Option<StreamId>) -> Option<Handle<'_>> {
        let Some(position) = position else { return self.first() };
        let above = (Bound::Excluded(position), Bound::Unbounded);
        let tail = self.last().filter(|tail| tail.base > position);
        self.closed.range(above).next().map(Handle::of).or(tail.map(Handle::from))
    }

    pub(super) fn end_walk(&self) {
        self.walk.replace(None);
    }

    pub(super) fn walk_bytes(&self) -> usize {
        self.walk.borrow().as_ref().map_or(0, |walk| walk.memory_bytes())
    }
}

/// Iterates over nodes in order.
#[derive(Clone, Debug, Default)]
pub(super) struct Forward<'a> {
    closed: Range<'a, StreamId, StoredNode>,
    tail: Option<NodeRef<'a>>,
}

impl<'a> Iterator for Forward<'a> {
    type Item = Handle<'a>;

    #[inline]
    fn next(&mut self) -> Option<Handle<'a>> {
        self.closed.next().map(Handle::of).or_else(|| self.tail.take().map(Handle::from))
    }
}

/// Iterates over nodes in reverse order.
#[derive(Clone, Debug, Default)]
pub(super) struct Backward<'a> {
    closed: Range<'a, StreamId, StoredNode>,
    tail: Option<NodeRef<'a>>,
}

impl<'a> Iterator for Backward<'a> {
    type Item = Handle<'a>;

    fn next(&mut self) -> Option<Handle<'a>> {
        self.tail.take().map(Handle::from).or_else(|| self.closed.next_back().map(Handle::of))
    }
}

impl Movable for Nodes {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if let Some((_, pack)) = self.tail.as_mut().filter(|_| moves.is_first_visit()) {
            pack.defrag(moves.counts);
        }
        moves.walk(|at, moves| {
            let from = StreamId { ms: (at >> 64) as u64, seq: at as u64 };
            let Some((base, node)) = self.closed.range_mut(from..).next() else { return Next::End };
            if let StoredNode::Pack(pack) = node {
                pack.defrag(moves.counts);
            }
            base.next().map_or(Next::End, |next| Next::At(u128::from(next.ms) << 64 | u128::from(next.seq)))
        })
    }
}
