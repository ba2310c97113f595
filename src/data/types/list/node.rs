//! A node of a large list: a listpack, a compressed listpack, or a single long text.

use std::ops::ControlFlow;

use super::end::End;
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
}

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
            Node::Compressed(_, count) => *count as usize,
            Node::Plain(_) => 1,
        }
    }

    /// The bytes of the uncompressed listpack, or of the text.
    #[inline]
    pub(super) fn bytes(&self) -> usize {
        match self {
            Node::Packed(pack) => pack.view().bytes().len(),
            Node::Compressed(compressed, _) => uncompressed_bytes(compressed),
            Node::Plain(text) => text.len(),
        }
    }

    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        match self {
            Node::Packed(pack) => pack.memory_bytes(),
            Node::Compressed(bytes, _) | Node::Plain(bytes) => size_class(bytes.len()),
        }
    }

    #[inline]
    pub(super) fn is_plain(&self) -> bool {
        matches!(self, Node::Plain(_))
    }

    #[cfg(test)]
    pub(super) fn is_compressed(&self) -> bool {
        matches!(self, Node::Compressed(..))
    }

    /// The contents of the node. A compressed node is decompressed into `buffer`.
    #[inline]
    pub(super) fn content<'a>(&'a self, buffer: &'a mut Vec<u8>) -> Content<'a> {
        match self {
            Node::Packed(pack) => Content::Packed(pack.view()),
            Node::Plain(text) => Content::Plain(text),
            Node::Compressed(compressed, _) => {
                uncompress(compressed, buffer);
                Content::Packed(ListpackRef::trusted(buffer))
            }
        }
    }

    /// The listpack, to be changed. It is not compressed afterwards. `None` if the node is a single long text.
    #[inline]
    pub(super) fn pack_mut(&mut self) -> Option<&mut Spaced> {
        if matches!(self, Node::Compressed(..)) {
            self.uncompress();
        }
        if let Node::Packed(pack) = self { Some(pack) } else { None }
    }

    /// The listpack. `None` if it is compressed, or if the node is a single long text.
    pub(super) fn into_pack(self) -> Option<Listpack> {
        if let Node::Packed(pack) = self { Some(pack.into()) } else { None }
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
        }
    }
}
