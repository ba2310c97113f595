//! How a stream keeps a node: as a listpack, or as a [block](crate::types::block) with what a trimming needs to know of it.

use std::rc::Rc;
use std::sync::OnceLock;

use super::id::StreamId;
use super::node::{self, NodeRef};
use crate::types::block::{Block, FileId};
use crate::types::listpack::{Listpack, ListpackRef};
use crate::types::size_class;

#[derive(Clone, Debug)]
pub(super) enum StoredNode {
    Pack(Listpack),
    Block(Box<BlockNode>),
}

const _: () = assert!(size_of::<StoredNode>() == size_of::<Listpack>());

#[derive(Clone, Debug)]
pub(super) struct BlockNode {
    block: Block,
    live: usize,
    last_id: StreamId,
    /// Whether the entry with the node's own ID exists.
    has_base: bool,
    /// Only [`Handle::keep`] uses it.
    kept: OnceLock<Box<Listpack>>,
}

impl BlockNode {
    #[inline(never)]
    fn read(&self, base: StreamId) -> Rc<[u8]> {
        self.block.read(|| self.stand_in(base).into_bytes())
    }

    fn read_pack(&self, base: StreamId) -> Listpack {
        Listpack::from_bytes(self.read(base).to_vec())
    }

    fn stand_in(&self, base: StreamId) -> Listpack {
        let words = [&b"lost"[..]; 2].into_iter();
        let mut pack = node::create(base, words.clone());
        let ids = std::iter::successors(Some(base), |id| id.next()).take(self.live);
        ids.skip(1).for_each(|id| node::append(base, &mut pack, id, words.clone()));
        pack
    }
}

impl StoredNode {
    /// A block, if the file takes it.
    pub fn new(base: StreamId, pack: Listpack, file: Option<FileId>) -> StoredNode {
        let node = NodeRef { base, pack: pack.view() };
        let Some(block) = file.and_then(|file| Block::new(file, node.bytes())) else {
            return StoredNode::Pack(pack);
        };
        let (live, last_id, has_base) = (node.master().live, node.last_id(), node.get(base).is_some());
        StoredNode::Block(Box::new(BlockNode { block, live, last_id, has_base, kept: OnceLock::new() }))
    }

    pub fn into_pack(self, base: StreamId) -> Listpack {
        match self {
            StoredNode::Pack(pack) => pack,
            StoredNode::Block(node) => node.read_pack(base),
        }
    }

    pub fn memory_bytes(&self) -> usize {
        match self {
            StoredNode::Pack(pack) => pack.memory_bytes(),
            StoredNode::Block(_) => size_class(size_of::<BlockNode>()),
        }
    }

    pub fn block_bytes(&self) -> usize {
        if let StoredNode::Block(node) = self { node.block.bytes() } else { 0 }
    }
}

/// A node that has not been read yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handle<'a> {
    pub base: StreamId,
    source: Source<'a, &'a BlockNode>,
}

#[derive(Clone, Copy, Debug)]
enum Source<'a, B> {
    Pack(ListpackRef<'a>),
    Block(B),
}

impl<'a> From<NodeRef<'a>> for Handle<'a> {
    #[inline]
    fn from(node: NodeRef<'a>) -> Handle<'a> {
        Handle { base: node.base, source: Source::Pack(node.pack) }
    }
}

impl<'a> Handle<'a> {
    #[inline]
    pub fn of((base, node): (&StreamId, &'a StoredNode)) -> Handle<'a> {
        let source = match node {
            StoredNode::Pack(pack) => Source::Pack(pack.view()),
            StoredNode::Block(node) => Source::Block(&**node),
        };
        Handle { base: *base, source }
    }

    #[inline]
    pub fn is_block(self) -> bool {
        matches!(self.source, Source::Block(_))
    }

    /// The number of entries that exist.
    #[inline]
    pub fn live(self) -> usize {
        if let Source::Block(node) = self.source { node.live } else { self.open().node().master().live }
    }

    /// The ID of the last entry, even if it was deleted.
    #[inline]
    pub fn last_id(self) -> StreamId {
        if let Source::Block(node) = self.source { node.last_id } else { self.open().node().last_id() }
    }

    /// Whether it is a block whose first entry exists and has the ID `base`, so that no read is needed to find that.
    #[inline]
    pub fn is_block_with_base(self) -> bool {
        matches!(self.source, Source::Block(node) if node.has_base)
    }

    #[inline]
    pub fn open(self) -> Opened<'a> {
        let source = match self.source {
            Source::Pack(pack) => Source::Pack(pack),
            Source::Block(node) => Source::Block(node.read(self.base)),
        };
        Opened { base: self.base, source }
    }

    /// Lends the node for as long as the stream. So a block stays in memory until it changes, and is not counted.
    #[inline]
    pub fn keep(self) -> NodeRef<'a> {
        let pack = match self.source {
            Source::Pack(pack) => pack,
            Source::Block(node) => node.kept.get_or_init(|| node.read_pack(self.base).into()).view(),
        };
        NodeRef { base: self.base, pack }
    }

    pub fn read_ahead(self) {
        if let Source::Block(node) = self.source {
            node.block.read_ahead();
        }
    }
}

/// A node that is in memory for as long as this exists.
pub(super) struct Opened<'a> {
    base: StreamId,
    source: Source<'a, Rc<[u8]>>,
}

impl Opened<'_> {
    #[inline]
    pub fn node(&self) -> NodeRef<'_> {
        let pack = match &self.source {
            Source::Pack(pack) => *pack,
            Source::Block(bytes) => ListpackRef::trusted(bytes),
        };
        NodeRef { base: self.base, pack }
    }
}
