//! Makes the samples by which members compare their data.
//!
//! A sample shows the data at one position of the log, but cold values take time. The primary reads them before it takes
//! the sample. A follower reads them afterwards, from records that cannot change.

use seawall_base::{sometimes, tuned};
use seawall_data::flex::{Extent, Store};
use seawall_data::keyspace::digest::entry_checksum;
use seawall_data::keyspace::tiering::Inspection;
use seawall_data::keyspace::{Database, EntryRef, Key, Keyspace};
use seawall_ha::group::{Sample, SampledKey};

/// A sample ends after this many buckets, keys or bytes of memory. Clients wait meanwhile.
const BUCKETS_MAX: usize = 1024;
const KEYS_MAX: usize = 256;
const BYTES_MAX: usize = 128 << 10;
/// A cold value counts as at least this size, which bounds the reads for a sample.
const COLD_BYTES_MIN: usize = BYTES_MAX / 16;
/// Larger cold values are not compared. Decoding them in each walk would delay clients.
const COLD_BYTES_MAX: usize = 32 << 10;
/// The elements of a value with more memory are not compared.
const LARGE_BYTES: usize = 1 << 20;
/// Longer keys are only counted, so that a sample stays below the limit of a frame.
const NAME_BYTES_MAX: usize = 64 << 10;

/// A place among all keys.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
struct Place {
    db: usize,
    cursor: u64,
}

impl Place {
    /// Visits the keys of one sample, and returns the place behind them. `visit` returns the size of a value.
    fn pass(mut self, keyspace: &Keyspace, mut visit: impl FnMut(usize, EntryRef<'_>) -> usize) -> Place {
        let (mut keys, mut bytes) = (0, 0);
        for _ in 0..BUCKETS_MAX {
            self.cursor = keyspace.databases[self.db].scan(self.cursor, |entry| {
                let is_named = entry.key().len() <= NAME_BYTES_MAX;
                bytes += if is_named { visit(self.db, entry) } else { entry.memory_bytes() };
                keys += usize::from(is_named);
            });
            self.db = (self.db + usize::from(self.cursor == 0)) % keyspace.databases.len();
            if self == Place::default() || keys >= tuned!(KEYS_MAX, 8..=32) || bytes >= BYTES_MAX {
                break;
            }
        }
        self
    }
}

/// `None` unless the value is cold, and small enough.
fn inspect(store: &Store, database: &Database, key: &Key<'_>) -> Option<Inspection> {
    Extent::of(database.get(key)?).filter(|it| it.bytes() <= COLD_BYTES_MAX)?;
    Inspection::begin(store, database, key)
}

fn counted_bytes(entry: EntryRef<'_>, cold: Option<&Inspection>) -> usize {
    match entry.is_cold() {
        true => cold.map_or(0, Inspection::bytes).max(COLD_BYTES_MIN),
        false => entry.plain_memory_bytes(),
    }
}

/// The primary's walk through its keys.
#[derive(Debug, Default)]
pub(super) struct Walk {
    place: Place,
    /// The cold values of the next sample.
    pub cold: Vec<Inspection>,
}

impl Walk {
    /// Begins to read the cold values of the next sample. True if all reads have ended.
    pub fn prepare(&mut self, keyspace: &Keyspace, store: &Store) -> bool {
        if self.cold.is_empty() {
            self.place.pass(keyspace, |db, entry| {
                let read = inspect(store, &keyspace.databases[db], &keyspace.hasher().key(entry.key()));
                let bytes = counted_bytes(entry, read.as_ref());
                self.cold.extend(read);
                bytes
            });
        }
        self.cold.iter().all(Inspection::has_ended)
    }

    /// The next keys, and whether they are the last. One that has become cold meanwhile is left to the next walk.
    pub fn step(&mut self, keyspace: &Keyspace) -> (Vec<SampledKey>, bool) {
        let (mut keys, cold) = (Vec::new(), std::mem::take(&mut self.cold));
        self.place = self.place.pass(keyspace, |db, entry| {
            let key = keyspace.hasher().key(entry.key());
            let read = cold.iter().find(|it| it.is_of(&keyspace.databases[db], &key));
            let whole = if entry.is_cold() { read.and_then(Inspection::entry) } else { Some(entry) };
            keys.extend(whole.map(|it| it.with_plain(|plain| sampled(db, plain))));
            counted_bytes(entry, read)
        });
        (keys, self.place == Place::default())
    }
}

fn sampled(db: usize, entry: EntryRef<'_>) -> SampledKey {
    let is_large =
        seawall_data::types::block_bytes(entry) > 0 || entry.memory_bytes() > tuned!(LARGE_BYTES, 512..=4096);
    SampledKey {
        db: db as u64,
        name: entry.key().to_vec().into(),
        is_large,
        checksum: entry_checksum(entry, is_large),
    }
}

/// A follower's sample of the keys that the primary has named.
#[derive(Debug)]
pub(super) struct Answer {
    /// The number of the comparison.
    pub number: u64,
    pub theirs: Sample,
    own: Sample,
    /// The values whose checksums are missing, each with the index of its key.
    pub cold: Vec<(usize, Inspection)>,
    /// Otherwise it has the primary's checksums for values that are too large to read.
    sees_all: bool,
}

impl Answer {
    pub fn begin(
        (number, theirs): (u64, Sample),
        totals: u64,
        keyspace: &Keyspace,
        store: Option<&Store>,
    ) -> Answer {
        let (mut own, mut cold, mut sees_all) = (Sample { totals, ..theirs.clone() }, Vec::new(), true);
        for (index, sampled) in own.keys.iter_mut().enumerate() {
            let db = usize::try_from(sampled.db).ok().filter(|db| *db < keyspace.databases.len());
            let (database, key) =
                (db.map(|db| &keyspace.databases[db]), keyspace.hasher().key(&sampled.name));
            match database.zip(database.and_then(|it| it.get(&key))) {
                Some((database, entry)) if entry.is_cold() => {
                    match store.and_then(|it| inspect(it, database, &key)) {
                        Some(read) => cold.push((index, read)),
                        None => sees_all = false,
                    }
                }
                found => {
                    let checksum = |plain: EntryRef<'_>| entry_checksum(plain, sampled.is_large);
                    sampled.checksum = found.map_or(0, |(_, it)| it.with_plain(checksum))
                }
            }
        }
        Answer { number, theirs, own, cold, sees_all }
    }

    pub fn is_ready(&self) -> bool {
        self.cold.iter().all(|(_, it)| it.has_ended())
    }

    /// `None` if it would vouch for a value that this member has not seen.
    pub fn take_own(&mut self) -> Option<Sample> {
        sometimes!("flex: members compare cold values", !self.cold.is_empty());
        for (index, read) in &self.cold {
            let sampled = &mut self.own.keys[*index];
            sampled.checksum = entry_checksum(read.entry()?, sampled.is_large);
        }
        Some(std::mem::take(&mut self.own)).filter(|own| self.sees_all || *own != self.theirs)
    }
}
