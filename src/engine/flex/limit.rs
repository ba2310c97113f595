//! The limit of the file while `flex-max-storage` is 0.
//!
//! It is a guess from the free space at the start, and the data may come from a time or a machine with more. A primary
//! refuses or evicts what does not fit. A load and a replica cannot, so for them the limit follows the data while the disk
//! has room.

use seawall_data::flex::{Status, Store};
use seawall_data::keyspace::{Database, Policy};
use tracing::warn;

use super::state::{DefaultLimit, Flex};
use crate::Engine;
use crate::keys::eviction_policy::policy;

/// The limit in percent of the live records. They may fill 80 % of it, so this leaves room for a fifth more.
const GROWING_PERCENT: u64 = 150;
/// A cache would fill any such room, and so get a higher limit from each start.
const CACHE_PERCENT: u64 = 125;
const SPARE_SEGMENTS: u64 = 2;
/// The most that the file may take of its own space and the free space together.
const DISK_PERCENT: u64 = 95;

impl DefaultLimit {
    fn raise(&mut self, store: &Store, bytes: u64) {
        if !std::mem::replace(&mut self.is_raised, true) {
            warn!(
                "The data need more than the default flex-max-storage of {} bytes. It is raised for them while the disk has room, which leaves less for saves.",
                store.limit_bytes()
            );
        }
        self.bytes = bytes;
        store.set_limit(bytes);
    }
}

/// Returns whether the limit has grown. `free_bytes` gives the free space of the file's disk, and is seldom called.
pub fn raise_default_limit(engine: &mut Engine, free_bytes: impl FnOnce() -> Option<u64>) -> bool {
    let wanted = engine.flex.as_deref().and_then(|flex| wanted_bytes(engine, flex));
    let Some((wanted, flex)) = wanted.zip(engine.flex.as_deref_mut()) else { return false };
    let store = &flex.tiering.store;
    // The limit is a number of whole segments.
    let is_higher = |bytes: &u64| *bytes >= store.limit_bytes() + store.sizes.segment_bytes as u64;
    let on_disk =
        |wanted: u64| Some(wanted.min(free_bytes()?.saturating_add(store.file_bytes()) / 100 * DISK_PERCENT));
    let Some(bytes) = Some(wanted).filter(is_higher).and_then(on_disk).filter(is_higher) else {
        return false;
    };
    flex.default_limit.raise(store, bytes);
    true
}

fn wanted_bytes(engine: &Engine, Flex { tiering, default_limit, .. }: &Flex) -> Option<u64> {
    let takes_all = engine.persistence.loading().is_some() || engine.replication.is_replica();
    if !takes_all || !default_limit.is_in_force {
        return None;
    }
    let percent = match (tiering.status() == Status::Full, default_limit.is_raised) {
        (false, false) => return None,
        // Once raised, the limit keeps ahead of the data. A load that ended just below it would leave no room for writes.
        _ if !is_cache(engine) => GROWING_PERCENT,
        (true, _) if engine.flex_memory().is_tight() => CACHE_PERCENT,
        _ => return None,
    };
    Some(
        tiering.store.live_bytes() / 100 * percent
            + SPARE_SEGMENTS * tiering.store.sizes.segment_bytes as u64,
    )
}

/// Whether the policy may evict most keys, so that a full file refuses no write.
fn is_cache(engine: &Engine) -> bool {
    let keyspace = engine.following.incoming.as_ref().unwrap_or(&engine.keyspace);
    let count = |keys_of: fn(&Database) -> usize| keyspace.databases.iter().map(keys_of).sum::<usize>();
    match policy(engine.config.maxmemory_policy) {
        Policy::NoEviction => false,
        policy => !policy.is_volatile() || 2 * count(Database::volatile_len) > count(Database::len),
    }
}
