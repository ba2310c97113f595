//! What saves and loads do with the keys as a whole.

use std::hash::{Hash, Hasher};

use seawall_base::time::Now;
use seawall_data::keyspace::{Database, Keyspace};
use siphasher::sip::SipHasher13;

use crate::Engine;
use crate::durability::persistence::SaveHead;

/// Lets each database remember this moment, and notes its sizes.
pub(super) fn begin_save(keyspace: &mut Keyspace, is_compressed: bool, head: &mut SaveHead) {
    for (number, database) in keyspace.databases.iter_mut().enumerate() {
        head.databases.push((database.len(), database.volatile_len()));
        // The last save was stepped to its end, so no database still has one.
        let has_begun = database.is_empty() || database.snapshot_begin(number);
        debug_assert!(has_begun, "one save at a time");
        database.set_snapshot_compression(is_compressed);
    }
    keyspace.read_in_order();
}

/// Empties all databases. Their memory is freed in slices.
pub(super) fn clear(engine: &mut Engine, now: Now) {
    for db in 0..engine.keyspace.databases.len() {
        if let Some((_, cleared)) = engine.clear_database(db, now) {
            engine.discard_later(cleared);
        }
    }
}

/// Moves loaded keys into the empty databases. These stay in place, since a snapshot under way may still read them.
pub(super) fn adopt(keyspace: &mut Keyspace, loaded: Vec<Database>) {
    for (database, loaded) in keyspace.databases.iter_mut().zip(loaded) {
        debug_assert!(
            database.is_empty(),
            "`clear` precedes `adopt`, or the old keys would be freed at once"
        );
        database.take_over(loaded);
    }
}

/// Frees keys that were loaded beside the data, in slices.
pub(super) fn give_up(engine: &mut Engine) {
    let Some(incoming) = engine.following.incoming.take() else { return };
    for mut database in incoming.databases {
        let cleared = database.clear();
        engine.discard_later(cleared);
    }
}

/// A checksum of the numbers of keys. The values are compared by samples.
pub(super) fn checksum(keyspace: &Keyspace) -> u64 {
    let filled = keyspace.databases.iter().enumerate().filter(|(_, database)| !database.is_empty());
    filled.map(|(number, database)| checksum_of((number, database.len()))).fold(0, u64::wrapping_add)
}

/// A hash that is the same in every process.
pub(super) fn checksum_of(what: impl Hash) -> u64 {
    let mut hasher = SipHasher13::new();
    what.hash(&mut hasher);
    hasher.finish()
}
