//! Consumer groups: how far each group has read, and which entries were delivered to which consumer and not
//! acknowledged.
//!
//! Each pending entry is in two lists: that of the group, which names the consumer, and that of the consumer.
//! Consumers are identified by numbers, so the lists need no references. An entry that XNACK has given back
//! has no consumer. Its second list is the queue of such entries.

use std::collections::btree_map::Entry as Place;
use std::collections::{BTreeMap, BTreeSet};

use super::id::StreamId;
use super::nacked::Nacked;
use super::releases::Releases;
use super::weight::map_bytes;
use crate::types::size_class;

/// The number of a consumer within its group. It is valid until the consumer is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConsumerId(u32);

impl ConsumerId {
    /// Stands for the consumer of an entry that was given back. No consumer has this number.
    const NONE: ConsumerId = ConsumerId(u32::MAX);
}

/// An entry that was delivered and not acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pending {
    /// The consumer that has the entry. It is not valid if the entry [was given back](Pending::is_nacked).
    pub consumer: ConsumerId,
    /// When it was last delivered (Unix time in milliseconds).
    pub delivered_ms: i64,
    /// How many times it was delivered.
    pub deliveries: i64,
}

impl Pending {
    /// Whether the entry was given back with XNACK. Then it has no consumer, and its time of delivery is 0.
    pub fn is_nacked(&self) -> bool {
        self.consumer == ConsumerId::NONE
    }

    /// Whether it has been idle for at least `idle_ms`. One that was given back always has.
    pub fn is_idle_for(&self, idle_ms: i64, now_ms: i64) -> bool {
        self.is_nacked() || now_ms.saturating_sub(self.delivered_ms) >= idle_ms
    }
}

/// A consumer of a group.
#[derive(Clone, Debug)]
pub struct Consumer {
    name: Box<[u8]>,
    /// When it last tried to read (Unix time in milliseconds).
    pub seen_ms: i64,
    /// When it last got an entry (Unix time in milliseconds).
    pub active_ms: Option<i64>,
    pending: BTreeSet<StreamId>,
}

impl Consumer {
    /// The name of the consumer.
    pub fn name(&self) -> &[u8] {
        &self.name
    }

    /// The number of entries that it has not acknowledged.
    pub fn pending_len(&self) -> usize {
        self.pending.len()
    }

    /// The IDs of its pending entries from an ID on, in order.
    pub fn pending_from(&self, start: StreamId) -> impl Iterator<Item = StreamId> {
        self.pending.range(start..).copied()
    }
}

/// Bytes allocated for the list of a consumer's pending entries.
fn list_bytes(len: usize) -> usize {
    map_bytes(len, size_of::<StreamId>())
}

/// A consumer group.
#[derive(Clone, Debug, Default)]
pub struct Group {
    /// The last entry that was delivered to any consumer.
    pub last_id: StreamId,
    /// The number of entries that were added to the stream up to `last_id`. `None` if it is not known.
    pub entries_read: Option<i64>,
    pending: BTreeMap<StreamId, Pending>,
    nacked: Nacked,
    /// The pending entries of consumers by the time of their last delivery. It exists only after
    /// [`Group::index_by_time`] was called.
    by_time: Option<BTreeSet<(i64, StreamId)>>,
    /// The consumers. The index is the consumer's number.
    consumers: Vec<Option<Consumer>>,
    names: BTreeMap<Box<[u8]>, ConsumerId>,
    /// The numbers that are free.
    free: Vec<ConsumerId>,
    name_bytes: usize,
    /// Bytes allocated for the consumers' own lists.
    list_bytes: usize,
    /// Entries that are no longer pending. The next trimming with ACKED needs them.
    pub(super) releases: Releases,
}

impl Group {
    /// Creates a group that has read up to `last_id`.
    pub fn new(last_id: StreamId, entries_read: Option<i64>) -> Group {
        Group { last_id, entries_read, ..Group::default() }
    }

    /// Bytes allocated, by size class.
    pub fn memory_bytes(&self) -> usize {
        map_bytes(self.pending.len(), size_of::<(StreamId, Pending)>())
            + map_bytes(self.by_time.as_ref().map_or(0, BTreeSet::len), size_of::<(i64, StreamId)>())
            + self.list_bytes
            + self.nacked.memory_bytes()
            + map_bytes(self.names.len(), size_of::<(Box<[u8]>, ConsumerId)>())
            + size_class(self.consumers.capacity() * size_of::<Option<Consumer>>())
            + size_class(self.free.capacity() * size_of::<ConsumerId>())
            + self.name_bytes
            + self.releases.memory_bytes()
    }

    /// The consumers in the order of their names.
    pub fn consumers(&self) -> impl ExactSizeIterator<Item = &Consumer> {
        self.names.values().map(|id| self.consumer(*id))
    }

    /// A consumer by its number, which must belong to this group.
    pub fn consumer(&self, id: ConsumerId) -> &Consumer {
        // Numbers are only used while their consumer exists.
        self.consumers[id.0 as usize].as_ref().expect("a consumer with pending entries is there")
    }

    /// A consumer by its number, which must belong to this group, to be changed.
    pub fn consumer_mut(&mut self, id: ConsumerId) -> &mut Consumer {
        self.consumers[id.0 as usize].as_mut().expect("a consumer with pending entries is there")
    }

    /// The name of the consumer that has a pending entry. It is empty if the entry was given back.
    pub fn consumer_name(&self, pending: &Pending) -> &[u8] {
        if pending.is_nacked() { b"" } else { self.consumer(pending.consumer).name() }
    }

    /// The number of the consumer with this name.
    pub fn find_consumer(&self, name: &[u8]) -> Option<ConsumerId> {
        self.names.get(name).copied()
    }

    /// The number of the consumer with this name, which is created if it does not exist. The second value is
    /// true if it was created.
    pub fn consumer_or_new(&mut self, name: &[u8], now_ms: i64) -> (ConsumerId, bool) {
        if let Some(id) = self.find_consumer(name) {
            return (id, false);
        }
        let consumer =
            Consumer { name: name.into(), seen_ms: now_ms, active_ms: None, pending: BTreeSet::new() };
        let id = self.free.pop().unwrap_or_else(|| {
            self.consumers.push(None);
            // The number fits: there is not enough memory for 2^32 consumers.
            ConsumerId((self.consumers.len() - 1) as u32)
        });
        self.consumers[id.0 as usize] = Some(consumer);
        self.names.insert(name.into(), id);
        self.name_bytes += 2 * size_class(name.len());
        (id, true)
    }

    /// Removes a consumer with its pending entries, and returns their number. `None` if there is no such
    /// consumer.
    pub fn remove_consumer(&mut self, name: &[u8]) -> Option<usize> {
        let id = self.names.remove(name)?;
        let consumer = self.consumers[id.0 as usize].take()?;
        self.free.push(id);
        self.name_bytes -= 2 * size_class(name.len());
        self.list_bytes -= list_bytes(consumer.pending.len());
        for entry in &consumer.pending {
            if let Some(pending) = self.pending.remove(entry) {
                self.forget_time(*entry, &pending);
                self.releases.note(*entry);
            }
        }
        Some(consumer.pending.len())
    }

    /// The number of entries that are not acknowledged.
    pub fn pending_len(&self) -> usize {
        self.pending.len()
    }

    /// The pending entries from an ID on, in order.
    pub fn pending_from(&self, start: StreamId) -> impl Iterator<Item = (StreamId, &Pending)> {
        self.pending.range(start..).map(|(id, pending)| (*id, pending))
    }

    /// The IDs of the first and the last pending entry.
    pub fn pending_ends(&self) -> Option<(StreamId, StreamId)> {
        Some((*self.pending.first_key_value()?.0, *self.pending.last_key_value()?.0))
    }

    /// The state of a pending entry.
    pub fn pending(&self, id: StreamId) -> Option<&Pending> {
        self.pending.get(&id)
    }

    /// Builds the index of pending entries by the time of their last delivery, and keeps it up to date from
    /// now on.
    pub fn index_by_time(&mut self) {
        let owned = self.pending.iter().filter(|(_, pending)| !pending.is_nacked());
        let times = || owned.map(|(id, pending)| (pending.delivered_ms, *id)).collect();
        self.by_time.get_or_insert_with(times);
    }

    /// Pending entries whose last delivery was at `last_ms` (Unix time in milliseconds) or before, the oldest
    /// first. There are none before [`Group::index_by_time`] was called.
    pub fn delivered_until(&self, last_ms: i64) -> impl Iterator<Item = StreamId> {
        let times = self.by_time.iter().flat_map(move |times| times.range(..=(last_ms, StreamId::MAX)));
        self.nacked().take_while(move |_| last_ms >= 0).chain(times.map(|(_, id)| *id))
    }

    /// The earliest time of a last delivery among all pending entries. `None` before [`Group::index_by_time`]
    /// was called.
    pub fn oldest_delivery(&self) -> Option<i64> {
        let owned = self.by_time.as_ref()?.first().map(|(delivered_ms, _)| *delivered_ms);
        self.nacked().next().map(|_| 0).or(owned)
    }

    /// The pending entries without a consumer, in the order in which they were given back.
    pub fn nacked(&self) -> impl ExactSizeIterator<Item = StreamId> {
        self.nacked.iter()
    }

    /// Records that an entry is pending without a consumer. It becomes the last of [`Group::nacked`].
    pub fn nack(&mut self, id: StreamId, deliveries: i64) {
        let pending = Pending { consumer: ConsumerId::NONE, delivered_ms: 0, deliveries };
        if let Some(before) = self.pending.insert(id, pending) {
            self.forget_time(id, &before);
            self.unlist(id, before.consumer);
        }
        self.nacked.push(id);
    }

    /// Removes an entry from the list of its consumer, or from that of the entries without one.
    fn unlist(&mut self, id: StreamId, consumer: ConsumerId) {
        match consumer {
            ConsumerId::NONE => self.nacked.remove(id),
            _ => self.edit_list(consumer, |list| list.remove(&id)),
        }
    }

    fn forget_time(&mut self, id: StreamId, pending: &Pending) {
        if let Some(times) = &mut self.by_time {
            times.remove(&(pending.delivered_ms, id));
        }
    }

    /// Records that an entry is pending, even if another consumer had it before.
    pub fn assign(&mut self, id: StreamId, pending: Pending) {
        if let Some(times) = &mut self.by_time {
            if let Some(before) = self.pending.get(&id) {
                times.remove(&(before.delivered_ms, id));
            }
            times.insert((pending.delivered_ms, id));
        }
        let before = match self.pending.entry(id) {
            Place::Vacant(vacant) => {
                vacant.insert(pending);
                None
            }
            Place::Occupied(mut occupied) => Some(occupied.insert(pending).consumer),
        };
        if before == Some(pending.consumer) {
            return;
        }
        if let Some(before) = before {
            self.unlist(id, before);
        }
        self.edit_list(pending.consumer, |list| list.insert(id));
    }

    /// Changes a consumer's own list, and updates the bytes counted for it.
    fn edit_list(&mut self, consumer: ConsumerId, edit: impl FnOnce(&mut BTreeSet<StreamId>) -> bool) {
        let list = &mut self.consumer_mut(consumer).pending;
        let before = list_bytes(list.len());
        edit(list);
        let after = list_bytes(list.len());
        self.list_bytes = self.list_bytes + after - before;
    }

    /// Removes a pending entry, because it was acknowledged or no longer exists. Returns false if it was not
    /// pending.
    pub fn acknowledge(&mut self, id: StreamId) -> bool {
        let Some(pending) = self.pending.remove(&id) else { return false };
        self.forget_time(id, &pending);
        self.unlist(id, pending.consumer);
        self.releases.note(id);
        true
    }

    /// Frees up to `entries` pending entries of a group that is no longer needed. Returns true when none is
    /// left.
    pub(super) fn dismantle(&mut self, entries: usize) -> bool {
        self.by_time = None;
        for _ in 0..entries {
            let Some((id, pending)) = self.pending.pop_first() else { return true };
            self.unlist(id, pending.consumer);
        }
        self.pending.is_empty()
    }
}
