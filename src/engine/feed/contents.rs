//! The stored feed, and what each record does to it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use seawall_config::FeedRules;
use seawall_data::keyspace::hash_slot;
use seawall_data::types::stream::{Entry, Group, Keep, Pending, Stream, StreamId};
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::parse_slots;

use super::entry::{NODE_LIMITS, with_key};
use super::owners::Owner;
use super::record::{Reader, kind};

/// What files and replicas have of the feed.
#[derive(Debug, Default)]
pub(super) struct Contents {
    pub rules: FeedRules,
    pub stream: Stream,
    /// The ID of the last entry that was dropped, or 0-0. A reader before it has a gap.
    pub dropped_id: StreamId,
    pub moved: Vec<Moved>,
    /// By the names of the consumer groups.
    pub owners: BTreeMap<Vec<u8>, Owner>,
    /// The ID of the Raft group whose primary has written last. It is empty for another server.
    pub writer: Vec<u8>,
}

/// About the memory of a pending entry.
pub(super) const PENDING_BYTES: usize = 130;
/// This much memory of the consumer groups does not count, so that a small feed can have some.
const UNCOUNTED_GROUP_BYTES: usize = 64 << 10;

/// Entries that another shard's feed has taken over with their slots.
#[derive(Clone, Debug)]
pub(super) struct Moved {
    pub slots: SlotSet,
    pub ids: RangeInclusive<StreamId>,
}

/// Whether an entry has gone to another shard.
pub(super) fn has_moved(moved: &[Moved], entry: &Entry<'_>) -> bool {
    let mut covering = moved.iter().filter(|it| it.ids.contains(&entry.id)).peekable();
    covering.peek().is_some()
        && with_key(entry, |_, key| hash_slot(key))
            .is_some_and(|slot| covering.any(|it| it.slots.contains(slot)))
}

impl Contents {
    pub fn last_id(&self) -> StreamId {
        self.stream.log().figures().last_id
    }

    /// The memory of the consumer groups that counts for `change-feed-max-bytes`.
    pub fn group_bytes(&self) -> usize {
        self.stream.groups().memory_bytes().saturating_sub(UNCOUNTED_GROUP_BYTES)
    }

    /// All memory that counts for `change-feed-max-bytes`.
    pub fn counted_bytes(&self) -> usize {
        self.stream.log().memory_bytes() + self.group_bytes()
    }

    /// The ID up to which all consumer groups have acknowledged all entries. `None` without a group.
    pub fn acknowledged_id(&self) -> Option<StreamId> {
        let of_group = |group: &Group| match group.pending_ends() {
            Some((first, _)) => first.prev().unwrap_or_default().min(group.last_id),
            None => group.last_id,
        };
        self.stream.groups().iter().map(|(_, group)| of_group(group)).min()
    }

    /// The last of the oldest entries that must go for the rest to fit. Their pending entries go with them. It drops
    /// whole nodes, and none with an entry beyond `most`. `None` if nothing must go, or nothing can.
    pub fn excess(&self, max_bytes: u64, most: StreamId) -> Option<StreamId> {
        let (mut excess_bytes, mut through) = (self.counted_bytes().saturating_sub(max_bytes as usize), None);
        let mut group_bytes = self.group_bytes();
        for node in self.stream.log().nodes() {
            if excess_bytes == 0 || node.last_id() > most {
                break;
            }
            let last_id = node.last_id();
            let pending = |(_, group): (&[u8], &Group)| {
                group.pending_from(node.base).take_while(|(id, _)| *id <= last_id).count()
            };
            let groups = self.stream.groups().iter().take_while(|_| group_bytes > 0);
            let pending_bytes = group_bytes.min(groups.map(pending).sum::<usize>() * PENDING_BYTES);
            group_bytes -= pending_bytes;
            excess_bytes = excess_bytes.saturating_sub(node.bytes().len() + pending_bytes);
            through = Some(last_id);
        }
        through
    }

    /// Applies the rest of a record that changes an existing feed. `None` if it is malformed, or does not fit.
    pub fn apply(&mut self, letter: u8, reader: &mut Reader<'_>) -> Option<()> {
        match letter {
            kind::ENTRY => {
                let (id, words) = reader.entry().filter(|(id, _)| *id > self.last_id())?;
                self.stream.log_mut().append(id, words.as_slice().iter().copied(), NODE_LIMITS);
            }
            kind::FIGURES => {
                let last_id = reader.id()?.max(self.last_id());
                let added = reader.number()?.clamp(self.stream.log().len() as u64, i64::MAX as u64);
                self.stream.log_mut().set_figures(last_id, Some(added), None);
            }
            kind::MOVED => {
                let slots = parse_slots(str::from_utf8(reader.text()?).ok()?)?;
                self.moved.push(Moved { slots, ids: reader.id()?..=reader.id()? });
            }
            kind::GROUP => {
                let (name, group) = (reader.text()?, Group::new(reader.id()?, reader.optional()?));
                self.stream.groups_mut().create(name, group);
            }
            kind::OWNER => match (reader.text()?, Owner::read(reader)?) {
                (group, owner) if owner == Owner::default() => _ = self.owners.remove(group),
                (group, owner) => _ = self.owners.insert(group.to_vec(), owner),
            },
            kind::WRITER => self.writer = reader.text()?.to_vec(),
            _ => apply_to_group(&mut *self.stream.edit_group(reader.text()?)?, letter, reader)?,
        }
        Some(())
    }

    /// Drops the entries up to an ID.
    pub fn drop_through(&mut self, id: StreamId) {
        self.dropped_id = self.dropped_id.max(id);
        self.stream.log_mut().trim(Keep::From(id.next().unwrap_or(id)), false, 0);
        self.moved.retain(|moved| *moved.ids.end() > id);
        let has_dropped =
            |group: &Group| group.pending_from(StreamId::MIN).nth(1).is_some_and(|it| it.0 <= id);
        let groups = self.stream.groups().iter().filter(|(_, group)| has_dropped(group));
        for name in Vec::from_iter(groups.map(|(name, _)| name.to_vec())) {
            if let Some(mut group) = self.stream.edit_group(&name) {
                forget_dropped(&mut group, id);
            }
        }
    }
}

/// Keeps one of each consumer's dropped entries pending, which then reads as a gap. So a reader that never acknowledges
/// takes no more memory than the entries do.
fn forget_dropped(group: &mut Group, through: StreamId) {
    let (mut last_of_consumer, mut forgotten) = (BTreeMap::new(), Vec::new());
    for (id, pending) in group.pending_from(StreamId::MIN).take_while(|(id, _)| *id <= through) {
        let consumer = (!pending.is_nacked()).then(|| group.consumer_name(pending));
        forgotten.extend(last_of_consumer.insert(consumer, id));
    }
    forgotten.into_iter().for_each(|id| _ = group.acknowledge(id));
}

/// Applies the rest of a record of a snapshot that describes a part of a consumer group.
fn apply_to_group(group: &mut Group, letter: u8, reader: &mut Reader<'_>) -> Option<()> {
    match letter {
        kind::CONSUMER => {
            let (id, _) = group.consumer_or_new(reader.text()?, reader.number()? as i64);
            group.consumer_mut(id).active_ms = reader.optional()?;
        }
        kind::PENDING => {
            let consumer = group.find_consumer(reader.text()?)?;
            for _ in 0..reader.number()? {
                let (id, delivered_ms, deliveries) = (reader.id()?, reader.number()?, reader.number()?);
                group.assign(
                    id,
                    Pending { consumer, delivered_ms: delivered_ms as i64, deliveries: deliveries as i64 },
                );
            }
        }
        kind::NACKED => group.nack(reader.id()?, reader.number()? as i64),
        _ => return None,
    }
    Some(())
}
