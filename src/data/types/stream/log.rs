//! The entries of a stream, and the counts and IDs that outlive them.
//!
//! Entries are added at the end, with ascending IDs. They can be deleted anywhere, or trimmed from the
//! beginning. A node that is full gets no more entries. It is removed with its last entry.
//!
//! Invariant: no entry of a node, not even a deleted one, has an ID above the stream's last ID.

use super::compacting;
use super::entries::{Entries, EntriesBack};
use super::id::{StreamId, WantedId};
use super::node::{self, Entry, NodeRef};
use super::nodes::Nodes;
use super::passed::Passed;
use super::stored_node::Handle;
use crate::types::listpack::Listpack;

/// The most bytes that the fields and values of one entry, or a node, may have in total.
pub const ENTRY_BYTES_MAX: usize = 1 << 30;

/// When a node is full: `stream-node-max-bytes` and `stream-node-max-entries`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NodeLimits {
    /// The most bytes of a node; 0 for no limit other than [`ENTRY_BYTES_MAX`].
    pub bytes_max: u64,
    /// The most entries of a node, including deleted ones; 0 for no limit.
    pub entries_max: u64,
}

/// Why an entry cannot get the wanted ID.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IdError {
    /// The last entry has the greatest possible ID.
    Exhausted,
    /// The wanted ID is not above the last one.
    NotAbove,
}

/// The counts and IDs that a stream stores in addition to its entries.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Figures {
    /// The number of entries.
    pub len: usize,
    /// The ID of the first entry; 0-0 if there is none.
    pub first_id: StreamId,
    /// The last ID. New entries must have a greater one.
    pub last_id: StreamId,
    /// The greatest ID of an entry that was deleted, not trimmed; 0-0 if there is none.
    pub max_deleted_id: StreamId,
    /// The number of entries that were ever added.
    pub entries_added: u64,
}

/// The entries of a stream, with its counts and IDs.
///
/// With `enable-flex`, [`Log::entries`], [`Log::entries_back`], [`Log::get`] and [`Log::nodes`] keep each cold node that they
/// read in memory, since they lend it. So the server uses `visit`, `visit_back` and `with_entry`.
#[derive(Clone, Debug, Default)]
pub struct Log {
    pub(super) nodes: Nodes,
    pub(super) figures: Figures,
    /// Entries that the next trimming with ACKED does not have to check again.
    pub(super) passed: Option<Box<Passed>>,
}

impl Log {
    /// The counts and IDs that are stored in addition to the entries.
    pub fn figures(&self) -> &Figures {
        &self.figures
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.figures.len
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.figures.len == 0
    }

    /// The number of nodes.
    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// The nodes in order, for RDB files.
    pub fn nodes(&self) -> impl Iterator<Item = NodeRef<'_>> {
        self.nodes.from(StreamId::MIN).map(Handle::keep)
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.nodes.memory_bytes() + self.passed.as_ref().map_or(0, |passed| passed.memory_bytes())
    }

    /// Whether servers disagree on the bytes of one of its nodes (see [`BackLengths`](crate::dump::BackLengths)).
    pub fn has_ambiguous(&self) -> bool {
        self.nodes.from(StreamId::MIN).any(|node| node.open().node().pack.has_ambiguous())
    }

    /// The ID that an entry would get if it were added now.
    #[inline]
    pub fn next_id(&self, wanted: WantedId, now_ms: i64) -> Result<StreamId, IdError> {
        let last = self.figures.last_id;
        if last == StreamId::MAX {
            return Err(IdError::Exhausted);
        }
        let now_ms = u64::try_from(now_ms).unwrap_or(0);
        let id = match wanted {
            WantedId::Any if now_ms > last.ms => Some(StreamId { ms: now_ms, seq: 0 }),
            WantedId::Any => last.next(),
            WantedId::At(ms) if ms == last.ms => last.seq.checked_add(1).map(|seq| StreamId { ms, seq }),
            WantedId::At(ms) => Some(StreamId { ms, seq: 0 }),
            WantedId::Exactly(id) => Some(id),
        };
        id.filter(|id| *id > last).ok_or(IdError::NotAbove)
    }

    /// Adds an entry with an ID from [`Log::next_id`]. `words` are fields and values in turn, at least one
    /// pair. Together they must not be longer than [`ENTRY_BYTES_MAX`].
    pub fn append<'w>(
        &mut self,
        id: StreamId,
        words: impl ExactSizeIterator<Item = &'w [u8]> + Clone,
        limits: NodeLimits,
    ) {
        debug_assert!(id > self.figures.last_id);
        let fits = self.nodes.last().is_some_and(|last| has_room(last, words.clone(), limits));
        if fits {
            self.nodes.edit_last(|base, pack| node::append(base, pack, id, words));
        } else {
            self.nodes.push(id, node::create(id, words));
        }
        self.figures.len += 1;
        self.figures.entries_added = self.figures.entries_added.wrapping_add(1);
        self.figures.last_id = id;
        if self.figures.len == 1 {
            self.figures.first_id = id;
        }
    }

    /// The entries from one ID to another, both included.
    pub fn entries(&self, start: StreamId, end: StreamId) -> Entries<'_> {
        Entries::new(&self.nodes, start, end)
    }

    /// The entries from one ID to another, both included, in reverse order.
    pub fn entries_back(&self, start: StreamId, end: StreamId) -> EntriesBack<'_> {
        EntriesBack::new(&self.nodes, start, end)
    }

    /// The entry with this ID.
    pub fn get(&self, id: StreamId) -> Option<Entry<'_>> {
        self.nodes.up_to(id).next()?.keep().get(id)
    }

    /// The ID of the last entry that still exists; 0-0 if there is none.
    pub fn last_live_id(&self) -> StreamId {
        let mut last = StreamId::MIN;
        self.visit_back_while(Log::ALL, 1, |entry| {
            last = entry.id;
            false
        });
        last
    }

    /// The first ID that is still in a node, even if its entry was deleted. [`StreamId::MAX`] if there are no
    /// nodes.
    pub fn first_kept_id(&self) -> StreamId {
        let first_id =
            |it: Handle<'_>| if it.is_block_with_base() { it.base } else { it.open().node().first_id() };
        self.nodes.first().map_or(StreamId::MAX, first_id)
    }

    /// Deletes an entry. Returns false if it does not exist.
    pub fn delete(&mut self, id: StreamId) -> bool {
        let find = |node: NodeRef<'_>| Some((node.base, node.get(id)?.place, node.master()));
        let found = self.nodes.up_to(id).next().and_then(|it| find(it.open().node()));
        let Some((base, place, master)) = found else { return false };
        if master.live == 1 {
            self.nodes.remove(base);
        } else {
            self.nodes.edit(base, |pack| {
                node::mark_deleted(pack, place);
                node::count_deleted(pack, &master, 1);
            });
        }
        self.figures.len -= 1;
        self.figures.max_deleted_id = self.figures.max_deleted_id.max(id);
        if id == self.figures.first_id {
            self.find_first();
        }
        true
    }

    /// Updates the ID of the first entry after others have been removed.
    pub(super) fn find_first(&mut self) {
        let first_id = |node: Handle<'_>| match node.is_block_with_base() {
            true => Some(node.base),
            false => Entries::within(node.open().node(), StreamId::MIN, StreamId::MAX).next().map(|it| it.id),
        };
        self.figures.first_id = self.nodes.from(StreamId::MIN).find_map(first_id).unwrap_or(StreamId::MIN);
    }

    /// Sets the counts and IDs that a client may set (XSETID) or that an RDB file contains. `None` leaves a
    /// value as it is. The last ID must not be below that of an existing entry. A greatest deleted ID
    /// above it, which Redis 7.0 allows, is lowered to it.
    pub fn set_figures(
        &mut self,
        last_id: StreamId,
        entries_added: Option<u64>,
        max_deleted_id: Option<StreamId>,
    ) {
        // With a smaller last ID, new entries may be added in a range that a trimming has already checked.
        self.passed = None;
        if let Some(next) = last_id.next() {
            self.drop_deleted_from(next);
        }
        let figures = &mut self.figures;
        figures.last_id = last_id;
        figures.entries_added = entries_added.unwrap_or(figures.entries_added);
        figures.max_deleted_id = max_deleted_id.unwrap_or(figures.max_deleted_id).min(last_id);
    }

    /// Appends a node from an RDB file. Returns false and changes nothing if the bytes are not a valid node,
    /// or if its IDs are not above those of the existing entries. Deleted entries that are out of order are dropped.
    ///
    /// The stream's last ID becomes that of the node's last entry, even if that entry was deleted. Set the
    /// counts and IDs that the entries do not tell afterwards, with [`Log::set_figures`].
    pub fn add_node(&mut self, base: StreamId, bytes: Vec<u8>) -> bool {
        if NodeRef::parse(base, &bytes).is_some() {
            return self.add_ordered_node(base, Listpack::from_bytes(bytes));
        }
        compacting::ordered(base, &bytes).is_some_and(|(base, pack)| self.add_ordered_node(base, pack))
    }

    fn add_ordered_node(&mut self, base: StreamId, pack: Listpack) -> bool {
        let node = NodeRef { base, pack: pack.view() };
        let (live, last_id) = (node.master().live, node.last_id());
        // Redis may leave a node in which every entry is deleted. Such a node is dropped.
        if live == 0 {
            return true;
        }
        if !self.is_empty() && self.last_live_id() >= base {
            return false;
        }
        self.drop_deleted_from(base);
        self.nodes.push(base, pack);
        self.figures.len += live;
        self.figures.last_id = last_id;
        if self.figures.first_id.is_zero() {
            self.find_first();
        }
        true
    }

    /// Frees the IDs from this one on for new entries. It must be above all existing entries. Each node has one of those, so
    /// only the last node can hold such IDs.
    fn drop_deleted_from(&mut self, id: StreamId) {
        if let Some(last) = self.nodes.last().filter(|last| last.last_id() >= id) {
            let compacted = compacting::compacted(last, last.base);
            self.nodes.edit_last(|_, pack| *pack = compacted);
        }
    }
}

/// Whether another entry fits into a node.
#[inline]
pub(super) fn has_room<'w>(
    node: NodeRef<'_>,
    words: impl Iterator<Item = &'w [u8]>,
    limits: NodeLimits,
) -> bool {
    let most = ENTRY_BYTES_MAX as u64;
    let bytes_max = if limits.bytes_max == 0 { most } else { limits.bytes_max.min(most) };
    let bytes = node.bytes().len() + words.map(<[u8]>::len).sum::<usize>();
    if bytes as u64 >= bytes_max {
        return false;
    }
    limits.entries_max == 0 || (node.entry_count() as u64) < limits.entries_max
}
