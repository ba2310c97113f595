//! Takes the samples by which members compare their data, and tells the state machine what else it cannot see.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use seawall_base::time::{Now, UnixTime};
use seawall_base::tuned;
use seawall_data::keyspace::digest::{checksum_method, entry_checksum};
use seawall_data::keyspace::{EntryRef, Keyspace};
use seawall_ha::group::{Obstacle, Obstacles, Sample, SampledKey};
use siphasher::sip::SipHasher13;
use tracing::warn;

use super::state::{Walk, wall_less_monotonic_ms};
use crate::Engine;

/// A sample ends after this many buckets, keys or bytes of memory. Clients wait meanwhile.
const BUCKETS_MAX: usize = 1024;
const KEYS_MAX: usize = 256;
const BYTES_MAX: usize = 128 << 10;
/// The elements of a value with more memory are not compared.
const LARGE_BYTES: usize = 1 << 20;
/// Longer keys are only counted, so that a sample stays below the limit of a frame.
const NAME_BYTES_MAX: usize = 64 << 10;

#[doc(hidden)]
impl Engine {
    /// Call it before each turn of the state machine.
    pub fn observe_member(&mut self, now: Now) {
        let Some(state) = self.group.as_ref().filter(|state| state.group.wants_observation(now.mono)) else {
            return;
        };
        let script_max =
            Duration::from_millis(self.config.busy_reply_threshold_ms) + state.group.settings.timeout;
        let obstacles = Obstacles::default()
            .with(Obstacle::Memory, self.is_far_over_limit())
            .with(Obstacle::Script, self.long_run().is_some_and(|long| now.mono - long.since > script_max))
            .with(Obstacle::Stopping, self.shutdown.is_under_way());
        self.group.iter_mut().for_each(|state| {
            state.group.on_observed(obstacles, &self.config, self.accounts.digest, now.mono)
        });
    }

    /// A full cache is always a little over its limit.
    fn is_far_over_limit(&self) -> bool {
        let limit = self.config.maxmemory_bytes;
        limit != 0
            && (self.used_memory() - self.memory_not_evictable()) as u64 > limit.saturating_add(limit / 10)
            && (self.flex.is_none() || self.is_memory_full())
    }

    /// The time by the clocks of the group's majority, if the own is far ahead of them.
    pub(crate) fn time_of_majority(&self, now: Now) -> Now {
        let excess_ms =
            self.group.as_ref().and_then(|it| it.group.clock_excess_ms(wall_less_monotonic_ms(now)));
        Now { wall: UnixTime(now.wall.0.saturating_sub(excess_ms.unwrap_or(0).saturating_mul(1000))), ..now }
    }

    /// At the primary: sends the next sample, if one is due and the data are exactly those of the log.
    pub fn sample_data(&mut self, now: Now) {
        let state =
            self.group.as_ref().filter(|state| state.is_serving() && state.group.wants_sample(now.mono));
        let end = state.and_then(|state| state.group.raft()).map(|raft| raft.log().end());
        let Some(position) = end.filter(|_| self.effects.is_empty() && !self.is_script_suspended()) else {
            return;
        };
        let totals = self.totals();
        let Some(state) = &mut self.group else { return };
        let (keys, ends_walk) = state.walk.step(&self.keyspace);
        state.group.on_sampled(
            Sample { position, method: checksum_method(), totals, keys },
            ends_walk,
            now.mono,
        );
    }

    /// At a follower: answers a sample whose position the data have reached.
    pub(super) fn compare_data(&mut self) {
        let applied = self.replication.stream.offset();
        let state = self.group.as_ref().filter(|state| state.follows_log());
        if state.and_then(|state| state.group.sampled_offset()).is_none_or(|offset| offset > applied) {
            return;
        }
        let (totals, shows_keys) = (self.totals(), !self.config.hide_user_data_from_log);
        let Some(state) = &mut self.group else { return };
        state.group.compare(applied, |theirs| {
            let repeated = Vec::from_iter(theirs.keys.iter().map(|key| repeat(&self.keyspace, key)));
            let has_seen_all = repeated.iter().all(Option::is_some);
            let keys = repeated
                .into_iter()
                .zip(&theirs.keys)
                .map(|(own, theirs)| own.unwrap_or_else(|| theirs.clone()))
                .collect();
            let own =
                Some(Sample { totals, keys, ..*theirs }).filter(|_| theirs.method == checksum_method())?;
            if own != *theirs && state.logged_difference.replace(state.generation) != Some(state.generation) {
                warn!(
                    "At offset {applied} the primary has other data: {}.",
                    difference(&own, theirs, shows_keys)
                );
            }
            // A member does not vouch for values that it has not seen.
            Some(own).filter(|own| has_seen_all || own != theirs)
        });
    }

    fn totals(&self) -> u64 {
        let filled = self.keyspace.databases.iter().enumerate().filter(|(_, database)| !database.is_empty());
        let counts = filled.map(|(number, database)| checksum((number, database.len())));
        let libraries = self.scripts.libraries().iter().map(|(_, library)| checksum(&library.text));
        counts.chain(libraries).fold(0, u64::wrapping_add)
    }
}

fn checksum(what: impl Hash) -> u64 {
    let mut hasher = SipHasher13::new();
    what.hash(&mut hasher);
    hasher.finish()
}

impl Walk {
    /// The next keys, and whether they are the last.
    fn step(&mut self, keyspace: &Keyspace) -> (Vec<SampledKey>, bool) {
        let (mut keys, mut bytes, mut buckets) = (Vec::new(), 0, 0);
        while buckets < BUCKETS_MAX && keys.len() < tuned!(KEYS_MAX, 8..=32) && bytes < BYTES_MAX {
            self.cursor = keyspace.databases[self.db].scan(self.cursor, |entry| {
                bytes += entry.memory_bytes();
                keys.extend(
                    (entry.key().len() <= NAME_BYTES_MAX && !entry.is_cold())
                        .then(|| sampled(self.db, entry)),
                );
            });
            (self.db, buckets) =
                ((self.db + usize::from(self.cursor == 0)) % keyspace.databases.len(), buckets + 1);
            if (self.db, self.cursor) == (0, 0) {
                return (keys, true);
            }
        }
        (keys, false)
    }
}

fn sampled(db: usize, entry: EntryRef<'_>) -> SampledKey {
    let is_large = entry.memory_bytes() > tuned!(LARGE_BYTES, 512..=4096);
    SampledKey {
        db: db as u64,
        name: entry.key().to_vec().into(),
        is_large,
        checksum: entry_checksum(entry, is_large),
    }
}

/// The same key as it is here. `None` if it is cold.
fn repeat(keyspace: &Keyspace, theirs: &SampledKey) -> Option<SampledKey> {
    let db = usize::try_from(theirs.db).ok().filter(|db| *db < keyspace.databases.len());
    let entry = db.and_then(|db| keyspace.databases[db].get(&keyspace.hasher().key(&theirs.name)));
    let checksum =
        entry.map_or(Some(0), |it| (!it.is_cold()).then(|| entry_checksum(it, theirs.is_large)))?;
    Some(SampledKey { checksum, ..theirs.clone() })
}

fn difference(own: &Sample, theirs: &Sample, shows_keys: bool) -> String {
    match own.keys.iter().zip(&theirs.keys).find(|(own, theirs)| own != theirs) {
        Some((SampledKey { db, name, .. }, _)) if shows_keys => {
            format!("the key '{}' of database {db}", name[..name.len().min(128)].escape_ascii())
        }
        Some((key, _)) => format!("a key of database {}", key.db),
        None => "the number of keys, or the functions".to_owned(),
    }
}
