//! Idempotent producers. A stream remembers which entry was added with which idempotent ID (XADD with IDMP).
//! So a producer that repeats a request does not add the same entry twice.
//!
//! An ID is forgotten when its entry is older than a certain duration, or when its producer has too many
//! newer IDs. Only the duration limits the number of producers.

use std::collections::BTreeSet;

use super::by_name::ByName;
use super::id::StreamId;
use super::producer::Producer;
use super::weight::map_bytes;
use crate::types::size_class;

/// How long idempotent IDs are remembered, and how many for each producer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ProducerLimits {
    duration_s: u32,
    ids_max: u32,
}

impl Default for ProducerLimits {
    fn default() -> ProducerLimits {
        ProducerLimits { duration_s: 100, ids_max: 100 }
    }
}

impl ProducerLimits {
    /// The longest duration that may be set, in seconds.
    pub const DURATION_S_MAX: u64 = 86_400;
    /// The most IDs for each producer that may be set.
    pub const IDS_MAX: u64 = 10_000;

    /// Makes the limits. `None` if one is out of range.
    pub fn new(duration_s: u64, ids_max: u64) -> Option<ProducerLimits> {
        let fits = (1..=Self::DURATION_S_MAX).contains(&duration_s) && (1..=Self::IDS_MAX).contains(&ids_max);
        // Both numbers fit, because they are in range.
        fits.then_some(ProducerLimits { duration_s: duration_s as u32, ids_max: ids_max as u32 })
    }

    /// How long an ID is remembered, in seconds.
    pub fn duration_s(self) -> u64 {
        self.duration_s.into()
    }

    /// How many IDs are remembered for each producer.
    pub fn ids_max(self) -> u64 {
        self.ids_max.into()
    }

    /// When the ID of an entry is forgotten (Unix time in milliseconds).
    fn expiry_ms(self, entry: StreamId) -> i64 {
        let expiry_ms = entry.ms.saturating_add(u64::from(self.duration_s) * 1000);
        i64::try_from(expiry_ms).unwrap_or(i64::MAX)
    }
}

/// Counts over the whole life of a stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ProducerCounts {
    /// The entries that were added with an idempotent ID.
    pub added: u64,
    /// The entries that were not added, because their idempotent ID was known.
    pub duplicates: u64,
}

/// The limits and counts that are stored in addition to the IDs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ProducerFigures {
    /// The limits for idempotent IDs.
    pub limits: ProducerLimits,
    /// The counts over the life of the stream.
    pub counts: ProducerCounts,
}

/// The idempotent producers of a stream.
#[derive(Clone, Debug, Default)]
pub struct Producers {
    figures: ProducerFigures,
    pub(super) by_name: ByName<Producer>,
    /// Each producer once, ordered by the entry of its oldest ID. The recorded entry may be older than that,
    /// but never newer if entries are recorded in order.
    by_age: BTreeSet<(StreamId, Box<[u8]>)>,
    name_bytes: usize,
    /// Whether limits were set for this stream. They may come from the configuration or from a client.
    has_own_limits: bool,
}

impl Producers {
    /// The limits and counts.
    pub fn figures(&self) -> &ProducerFigures {
        &self.figures
    }

    /// The number of producers that are remembered.
    pub fn len(&self) -> usize {
        self.by_name.len()
    }

    /// Whether no producer is remembered.
    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    /// The producers in the order of their names.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&[u8], &Producer)> {
        self.by_name.iter()
    }

    /// The number of idempotent IDs that are remembered, for all producers together.
    pub fn ids_len(&self) -> usize {
        self.by_name.elements()
    }

    /// Whether there is data that producers need. Counts alone are not worth a newer RDB version, which older
    /// servers cannot read.
    pub fn is_used(&self) -> bool {
        self.figures.limits != ProducerLimits::default() || !self.is_empty()
    }

    /// Whether limits were set for this stream. They may come from the configuration or from a client.
    pub fn has_own_limits(&self) -> bool {
        self.has_own_limits
    }

    /// The entry that a producer has added with this ID. `None` if the ID is unknown or has expired.
    pub fn find(&self, producer: &[u8], id: &[u8], now_ms: i64) -> Option<StreamId> {
        let entry = self.by_name.get(producer)?.find(id)?;
        (self.figures.limits.expiry_ms(entry) >= now_ms).then_some(entry)
    }

    /// Remembers the ID with which a producer has added an entry. The producer's oldest ID is forgotten if
    /// there are too many. Returns false and changes nothing if the ID is known with another entry.
    pub fn record(&mut self, producer: &[u8], id: &[u8], entry: StreamId) -> bool {
        if self.by_name.create(producer, Producer::default()) {
            self.by_age.insert((entry, producer.into()));
            self.name_bytes += size_class(producer.len());
        }
        // Always succeeds: the producer existed, or was created above.
        let Some(mut known) = self.by_name.edit(producer, None) else { return false };
        if let Some(there) = known.find(id) {
            return there == entry;
        }
        known.push(id, entry);
        while known.len() as u64 > self.figures.limits.ids_max() {
            known.pop();
        }
        self.figures.counts.added += 1;
        true
    }

    /// Counts an entry that was not added because its ID was known.
    pub fn count_duplicate(&mut self) {
        self.figures.counts.duplicates += 1;
    }

    /// Sets the counts, which come from an RDB file.
    pub fn set_counts(&mut self, counts: ProducerCounts) {
        self.figures.counts = counts;
    }

    /// Sets the limits. If they change, all IDs are forgotten.
    pub fn set_limits(&mut self, limits: ProducerLimits) {
        self.has_own_limits = true;
        if limits != self.figures.limits {
            self.figures.limits = limits;
            self.name_bytes = 0;
            for (_, name) in std::mem::take(&mut self.by_age) {
                self.by_name.remove(&name);
            }
        }
    }

    /// A lower bound for the time when the next ID expires (Unix time in milliseconds). `None` if there are
    /// no IDs.
    pub fn soonest_expiry(&self) -> Option<i64> {
        self.by_age.first().map(|(oldest, _)| self.figures.limits.expiry_ms(*oldest))
    }

    /// Forgets about `count` expired IDs at most.
    pub fn expire(&mut self, now_ms: i64, count: usize) {
        let mut left = count;
        while left > 0 && self.soonest_expiry().is_some_and(|at_ms| at_ms < now_ms) {
            let Some((_, name)) = self.by_age.pop_first() else { return };
            left = left.saturating_sub(1 + self.expire_one(name, now_ms, left));
        }
    }

    /// Forgets the expired IDs of one producer. Must be called before the producer uses one of them again.
    pub fn expire_of(&mut self, producer: &[u8], now_ms: i64) {
        let limits = self.figures.limits;
        if let Some(mut known) = self.by_name.edit(producer, None) {
            while known.oldest().is_some_and(|oldest| limits.expiry_ms(oldest) < now_ms) {
                known.pop();
            }
        }
    }

    /// Forgets up to `count` expired IDs of a producer that was taken out of `by_age`. Then adds the producer
    /// there again, or forgets it if no ID is left. Returns the number of forgotten IDs.
    fn expire_one(&mut self, name: Box<[u8]>, now_ms: i64, count: usize) -> usize {
        let limits = self.figures.limits;
        let is_due = |producer: &Producer| producer.oldest().is_some_and(|id| limits.expiry_ms(id) < now_ms);
        let (mut expired, mut oldest) = (0, None);
        if let Some(mut producer) = self.by_name.edit(&name, None) {
            while expired < count && is_due(&producer) {
                producer.pop();
                expired += 1;
            }
            oldest = producer.oldest();
        }
        match oldest {
            Some(oldest) => _ = self.by_age.insert((oldest, name)),
            None => {
                self.name_bytes -= size_class(name.len());
                self.by_name.remove(&name);
            }
        }
        expired
    }

    /// Bytes allocated, by size class.
    pub fn memory_bytes(&self) -> usize {
        let by_age = map_bytes(self.by_age.len(), size_of::<(StreamId, Box<[u8]>)>());
        self.by_name.memory_bytes() + by_age + self.name_bytes
    }

    /// Frees up to `ids` IDs of a stream that is no longer needed. Returns true when the rest can be dropped
    /// at once.
    pub(super) fn dismantle(&mut self, ids: usize) -> bool {
        self.by_age.clear();
        self.by_name.is_empty() || self.by_name.dismantle(ids)
    }
}
