//! A node of a large list: a listpack, a compressed listpack, or a single long text. Each may be in a
//! [block](crate::types::block).

use std::ops::ControlFlow;

use super::end::End;
use crate::types::block::{Block, FileId};
use crate::types::listpack::{Item, Listpack, ListpackRef, Spaced};
use crate::types::{Movable, Moves};
use crate::types::{lzf, size_class};

/// Shorter nodes are not compressed.
const COMPRESSED_BYTES_MIN: usize = 48;
/// A node stays uncompressed if compression saves fewer bytes than this.
const SAVED_BYTES_MIN: usize = 8;
/// A compressed node begins with the length of the uncompressed listpack, which takes this many bytes.
const LENGTH_BYTES: usize = 4;

/// A node of a large list. It has no elements only while the list is being changed.
#[derive(Clone, Debug)]
pub(super) enum Node {
    Packed(Spaced),
    /// The uncompressed length, then the compressed bytes of a listpack; and the number of elements.
    Compressed(Box<[u8]>, u32),
    Plain(Box<[u8]>),
    /// A listpack of so many elements and bytes. The block has the compressed form if it is shorter than that.
    PackedBlock {
        block: Block,
        count: u32,
        bytes: u32,
    },
    PlainBlock(Block),
}

const _: () = assert!(size_of::<Node>() == size_of::<Spaced>());

/// The contents of a node, for reading.
#[derive(Clone, Copy, Debug)]
pub enum Content<'a> {
    /// A listpack with the elements.
    Packed(ListpackRef<'a>),
    /// A single long text.
    Plain(&'a [u8]),
}

impl Node {
    pub(super) fn packed(pack: Listpack) -> Node {
        Node::Packed(pack.into())
    }

    pub(super) fn plain(text: &[u8]) -> Node {
        Node::Plain(text.into())
    }

    /// Creates a listpack node with one element.
    pub(super) fn of_one(text: &[u8]) -> Node {
        let item = Item::of(text);
        let mut pack = Listpack::with_capacity(item.packed_bytes());
        pack.push_back(item);
        Node::packed(pack)
    }

    #[inline]
    pub(super) fn count(&self) -> usize {
        match self {
            Node::Packed(pack) => pack.count(),
            Node::Compressed(_, count) | Node::PackedBlock { count, .. } => *count as usize,
            Node::Plain(_) | Node::PlainBlock(_) => 1,
        }
    }

    /// The bytes of the uncompressed listpack, or of the text.
    #[inline]
    pub(super) fn bytes(&self) -> usize {
        match self {
            Node::Packed(pack) => pack.view().bytes().len(),
            Node::Compressed(compressed, _) => uncompressed_bytes(compressed),
            Node::Plain(text) => text.len(),
            Node::PackedBlock { bytes, .. } => *bytes as usize,
            Node::PlainBlock(block) => block.bytes(),
        }
    }

    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        match self {
            Node::Packed(pack) => pack.memory_bytes(),
            Node::Compressed(bytes, _) | Node::Plain(bytes) => size_class(bytes.len()),
            Node::PackedBlock { .. } | Node::PlainBlock(_) => 0,
        }
    }

    #[inline]
    pub(super) fn is_plain(&self) -> bool {
        matches!(self, Node::Plain(_) | Node::PlainBlock(_))
    }

    #[cfg(test)]
    pub(super) fn is_compressed(&self) -> bool {
        matches!(self, Node::Compressed(..))
    }

    /// The contents of the node. A compressed node or a block is put into `buffer`.
    #[inline]
    pub(super) fn content<'a>(&'a self, buffer: &'a mut Vec<u8>) -> Content<'a> {
        match self {
            Node::Packed(pack) => Content::Packed(pack.view()),
            Node::Plain(text) => Content::Plain(text),
            Node::Compressed(compressed, _) => {
                uncompress(compressed, buffer);
                Content::Packed(ListpackRef::trusted(buffer))
            }
            Node::PackedBlock { block, count, bytes } => {
                read_pack(block, (*count, *bytes), buffer);
                Content::Packed(ListpackRef::trusted(buffer))
            }
            Node::PlainBlock(block) => {
                block.read(Vec::new)[..].clone_into(buffer);
                Content::Plain(buffer)
            }
        }
    }

    /// The listpack, to be changed. `None` unless the node is an uncompressed listpack in memory.
    #[inline]
    pub(super) fn pack_mut(&mut self) -> Option<&mut Spaced> {
        if let Node::Packed(pack) = self { Some(pack) } else { None }
    }

    /// The listpack. `None` if the node is a single long text.
    pub(super) fn into_pack(mut self) -> Option<Listpack> {
        self.open();
        if let Node::Packed(pack) = self { Some(pack.into()) } else { None }
    }

    /// Makes the node an uncompressed listpack in memory, unless it is a single long text.
    pub(super) fn open(&mut self) {
        let Node::PackedBlock { block, count, bytes } = self else { return self.uncompress() };
        let mut pack = Vec::new();
        read_pack(block, (*count, *bytes), &mut pack);
        *self = Node::packed(Listpack::from_bytes(pack));
    }

    #[inline]
    pub(super) fn block(&self) -> Option<&Block> {
        if let Node::PackedBlock { block, .. } | Node::PlainBlock(block) = self { Some(block) } else { None }
    }

    pub(super) fn block_bytes(&self) -> usize {
        self.block().map_or(0, Block::bytes)
    }

    /// Makes the node a block, if the file takes it.
    pub(super) fn give_to(&mut self, file: FileId) {
        let (count, bytes) = (self.count() as u32, self.bytes() as u32);
        let packed = |block| Node::PackedBlock { block, count, bytes };
        let given = match self {
            Node::Packed(pack) if count > 0 => Block::new(file, pack.view().bytes()).map(packed),
            Node::Compressed(compressed, _) => Block::new(file, compressed).map(packed),
            Node::Plain(text) => Block::new(file, text).map(Node::PlainBlock),
            _ => None,
        };
        given.into_iter().for_each(|node| *self = node);
    }

    /// Compresses the listpack if that saves enough. Otherwise releases unused memory.
    pub(super) fn compress(&mut self) {
        let Node::Packed(pack) = self else { return };
        pack.edit(Listpack::shrink);
        let bytes = pack.view().bytes();
        if bytes.len() < COMPRESSED_BYTES_MIN {
            return;
        }
        if let Some(compressed) = lzf::compress(bytes, bytes.len() - SAVED_BYTES_MIN - LENGTH_BYTES) {
            let length = (bytes.len() as u32).to_le_bytes();
            *self = Node::Compressed([&length, compressed.as_slice()].concat().into(), pack.count() as u32);
        }
    }

    pub(super) fn uncompress(&mut self) {
        if let Node::Compressed(compressed, _) = self {
            let mut bytes = Vec::new();
            uncompress(compressed, &mut bytes);
            *self = Node::packed(Listpack::from_bytes(bytes));
        }
    }
}

#[inline(never)]
fn read_pack(block: &Block, (count, bytes): (u32, u32), buffer: &mut Vec<u8>) {
    let stored = block.read(Vec::new);
    if stored.is_empty() {
        let mut stand_in = Listpack::new();
        (0..count).for_each(|_| stand_in.push_back(Item::Int(0)));
        *buffer = stand_in.into_bytes();
    } else if stored.len() < bytes as usize {
        uncompress(&stored, buffer);
    } else {
        stored[..].clone_into(buffer);
    }
}

fn uncompressed_bytes(compressed: &[u8]) -> usize {
    let [a, b, c, d, ..] = *compressed else { return 0 };
    u32::from_le_bytes([a, b, c, d]) as usize
}

fn uncompress(compressed: &[u8], buffer: &mut Vec<u8>) {
    let whole = lzf::decompress_into(&compressed[LENGTH_BYTES..], uncompressed_bytes(compressed), buffer);
    assert!(whole, "only Node::compress makes compressed nodes");
}

impl<'a> Content<'a> {
    /// Calls `visit` for the elements, beginning at one end and leaving out the first `skip`, until it
    /// returns `Break`. `skip` must not be more than the number of elements.
    #[inline]
    pub(super) fn walk(
        self,
        from: End,
        skip: usize,
        visit: &mut impl FnMut(Item<'_>) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        match self {
            Content::Plain(text) if skip == 0 => visit(Item::Bytes(text)),
            Content::Plain(_) => ControlFlow::Continue(()),
            Content::Packed(pack) => walk(pack, from, skip, visit),
        }
    }

    /// The place of the first element with this text. The only element of a long-text node has the place 0.
    pub(super) fn find(self, text: &[u8]) -> Option<usize> {
        match self {
            Content::Plain(whole) => (whole == text).then_some(0),
            Content::Packed(pack) => pack.find(pack.start(), text, 0),
        }
    }
}

#[inline]
fn walk(
    pack: ListpackRef<'_>,
    from: End,
    skip: usize,
    visit: &mut impl FnMut(Item<'_>) -> ControlFlow<()>,
) -> ControlFlow<()> {
    match from {
        End::Front => {
            let start = if skip == 0 { Some(pack.start()) } else { pack.seek(skip as i64) };
            pack.iter_from(start.unwrap_or(pack.end())).try_for_each(visit)
        }
        End::Back => {
            let mut before = pack.seek(-(skip as i64) - 1);
            while let Some(place) = before {
                visit(pack.get(place))?;
                before = pack.prev(place);
            }
            ControlFlow::Continue(())
        }
    }
}

impl Movable for Node {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        match self {
            Node::Packed(pack) => pack.defrag(moves),
            Node::Compressed(bytes, _) | Node::Plain(bytes) => bytes.defrag(moves),
            Node::PackedBlock { .. } | Node::PlainBlock(_) => true,
        }
    }
}
