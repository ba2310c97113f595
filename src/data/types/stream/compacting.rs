//! Writes a node again without its deleted entries.
//!
//! XSETID can lower the last ID below that of a deleted entry. New entries would follow that one out of order, and no search
//! would find them. Files of Redis and of earlier releases can hold such nodes.

use std::iter::successors;
use std::ops::Range;

use super::entries::Entries;
use super::id::StreamId;
use super::node::{Entry, NodeRef};
use crate::types::listpack::{Item, Listpack};

/// The existing entries of a node, with their IDs as differences to `base`. The master fields stay, so no entry repeats them.
pub(super) fn compacted(node: NodeRef<'_>, base: StreamId) -> Listpack {
    let master = node.master();
    let counts = [Item::Int(master.live as i64), Item::Int(0)];
    let fields = elements(node, node.pack.start()..master.entries).skip(counts.len());
    let entries = existing(node).flat_map(|entry| entry_elements(node, entry, base));
    let mut pack = Listpack::new();
    pack.push_all(counts.into_iter().chain(fields).chain(entries));
    pack
}

/// Makes a well-formed node, with its first ID, of bytes in which only deleted entries are out of order. `None` for other bytes.
pub(super) fn ordered(base: StreamId, bytes: &[u8]) -> Option<(StreamId, Listpack)> {
    let node = NodeRef::parse_with(base, bytes, |_| true)?;
    let base = existing(node).next().map_or(base, |first| first.id);
    let pack = compacted(node, base);
    NodeRef::parse(base, pack.view().bytes()).is_some().then_some((base, pack))
}

/// A walk over all IDs searches for none, so it does not rely on their order.
fn existing(node: NodeRef<'_>) -> Entries<'_> {
    Entries::within(node, StreamId::MIN, StreamId::MAX)
}

fn entry_elements<'a>(node: NodeRef<'a>, entry: Entry<'a>, base: StreamId) -> impl Iterator<Item = Item<'a>> {
    let (ms, seq) = entry.id.delta(base);
    let head = [node.pack.get(entry.place), Item::Int(ms), Item::Int(seq)];
    head.into_iter().chain(elements(node, entry.place..entry.end()).skip(head.len()))
}

/// The elements within these places, of which there must be one at least.
fn elements(node: NodeRef<'_>, places: Range<usize>) -> impl Iterator<Item = Item<'_>> {
    let next = move |place: &usize| Some(node.pack.next(*place)).filter(|next| *next < places.end);
    successors(Some(places.start), next).map(move |place| node.pack.get(place))
}
