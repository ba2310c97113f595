//! The versions by which the shards of a cluster agree on indexes, aliases and dictionaries.
//!
//! Each edit gives its item a higher version, and the highest wins. A dropped item keeps its version for a while, so
//! that a shard which has missed the drop does not bring it back. Outside a cluster all versions are zero.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::Monotonic;

use crate::wire::{Reader, Writer};

/// For how long a dropped item is remembered: 30 days.
const REMEMBERED_MS: u64 = 30 * 86_400_000;
/// Clients flush a cluster shard by shard. For this long a flushed shard does not take its items back from the others.
const FLUSH_DURATION: Duration = Duration::from_secs(2);
const ENTRY_BYTES: usize = 96;

/// What has a version. Synonyms are part of their index. Indexes come first, since an alias needs its index.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Item {
    Index(Vec<u8>),
    Dictionary(Vec<u8>),
    Alias(Vec<u8>),
}

impl Item {
    pub fn name(&self) -> &[u8] {
        let (Item::Index(name) | Item::Dictionary(name) | Item::Alias(name)) = self;
        name
    }

    pub fn write(&self, out: &mut Writer) {
        out.number(match self {
            Item::Index(_) => 0,
            Item::Dictionary(_) => 1,
            Item::Alias(_) => 2,
        });
        out.bytes(self.name());
    }

    pub fn read(input: &mut Reader<'_>) -> Option<Item> {
        let kind = *[Item::Index, Item::Dictionary, Item::Alias].get(input.count::<usize>()?)?;
        input.owned().map(kind)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct Version {
    /// Unix time, but above all that its node had seen.
    time_ms: u64,
    random: u64,
}

impl Version {
    /// It loses against every edit that follows this version.
    pub fn successor(self) -> Version {
        Version { random: self.random.saturating_add(1), ..self }
    }

    pub fn write(self, out: &mut Writer) {
        out.number(self.time_ms);
        out.number(self.random);
    }

    pub fn read(input: &mut Reader<'_>) -> Option<Version> {
        Some(Version { time_ms: input.number()?, random: input.number()? })
    }
}

#[derive(Default, Debug)]
pub struct Versions {
    /// Of all items that exist, and of those that are remembered.
    all: BTreeMap<Item, Version>,
    bytes: usize,
    highest: Version,
    /// The highest version at a recent flush, and until when it counts as recent.
    flush: Option<(Version, Option<Monotonic>)>,
}

impl Versions {
    pub fn get(&self, item: &Item) -> Option<Version> {
        self.all.get(item).copied()
    }

    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&Item, Version)> {
        self.all.iter().map(|(item, version)| (item, *version))
    }

    /// The version for a new edit.
    pub fn next(&self, now_ms: i64, random: u64) -> Version {
        Version {
            time_ms: self.highest.time_ms.saturating_add(1).max(now_ms.max(0) as u64),
            random: random / 2,
        }
    }

    pub fn set(&mut self, item: Item, version: Version) {
        let bytes = ENTRY_BYTES + item.name().len();
        self.highest = self.highest.max(version);
        if self.all.insert(item, version).is_none() {
            self.bytes += bytes;
        }
    }

    pub fn forget(&mut self, item: &Item) {
        self.bytes -= self.all.remove(item).map_or(0, |_| ENTRY_BYTES + item.name().len());
    }

    pub(super) fn on_added(&mut self, item: Item) {
        let version = self.get(&item).unwrap_or_default();
        self.set(item, version);
    }

    pub(super) fn on_removed(&mut self, item: &Item) {
        if self.get(item) == Some(Version::default()) {
            self.forget(item);
        }
    }

    /// For an item that has gone with another. All shards that remove it come to the same version.
    pub(super) fn advance(&mut self, item: &Item) {
        if let Some(version) = self.all.get_mut(item) {
            *version = version.successor();
        }
    }

    pub(super) fn clear(&mut self) {
        (self.all, self.bytes) = Default::default();
    }

    pub fn on_flush_of_shard(&mut self) {
        self.flush = Some((self.highest, None));
    }

    /// Whether another shard's version of an item replaces ours.
    pub fn is_newer(&self, item: &Item, version: Version) -> bool {
        Some(version) > self.get(item).or(self.flush.map(|it| it.0))
    }

    /// Whether an item that was dropped at this version can be forgotten.
    pub fn is_old(&self, version: Version) -> bool {
        version.time_ms > 0 && self.highest.time_ms.saturating_sub(version.time_ms) > REMEMBERED_MS
    }

    pub fn on_time(&mut self, now: Monotonic) {
        self.flush.take_if(|(_, until)| *until.get_or_insert(now + FLUSH_DURATION) <= now);
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty() && self.flush.is_none()
    }

    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }
}
