//! A pass of active defragmentation over a database. No content changes, so the ledger is not told.

use super::Database;
use crate::types::{Movable, Moves, Reallocations};

/// How far a pass has come. It is valid for any database, whatever has changed. A pass may then miss some keys.
#[derive(Debug, Default)]
pub struct DefragCursor {
    slot: usize,
    bucket: usize,
    /// Large values of the last bucket.
    unfinished: Vec<Unfinished>,
}

#[derive(Debug)]
struct Unfinished {
    key: Vec<u8>,
    hash: u64,
    /// Where the walk through the value has ended.
    path: Vec<u128>,
}

impl Database {
    /// Moves one bucket of keys, or a part of a large value. Returns the number of keys, or `None` at the end of the database.
    #[doc(hidden)]
    pub fn defrag_step(&mut self, cursor: &mut DefragCursor, counts: &mut Reallocations) -> Option<u64> {
        let table = self.tables.get_mut(cursor.slot)?;
        if let Some(mut value) = cursor.unfinished.pop() {
            let object = table.object_to_defrag(value.hash, &value.key);
            if object.is_some_and(|it| !it.defrag(&mut Moves::new(&mut value.path, counts))) {
                cursor.unfinished.push(value);
            }
            return Some(0);
        }
        self.find_bucket(cursor)?;
        Some(self.defrag_bucket(cursor, counts))
    }

    /// Moves those keys of one bucket whose slabs are to be freed. False at the end of the database.
    #[doc(hidden)]
    pub fn compact_step(&mut self, cursor: &mut DefragCursor) -> bool {
        let Some(()) = self.find_bucket(cursor) else { return false };
        self.tables[cursor.slot].compact(cursor.bucket);
        cursor.bucket += 1;
        true
    }

    /// Goes on to the next slot if the cursor is at the end of one.
    fn find_bucket(&self, cursor: &mut DefragCursor) -> Option<()> {
        if cursor.bucket >= self.tables.get(cursor.slot)?.buckets() {
            (cursor.slot, cursor.bucket) = (self.next_slot_with_keys(cursor.slot + 1)?, 0);
        }
        Some(())
    }

    fn defrag_bucket(&mut self, cursor: &mut DefragCursor, counts: &mut Reallocations) -> u64 {
        let mut keys = 0;
        self.tables[cursor.slot].defrag(cursor.bucket, counts, |key, object, counts| {
            keys += 1;
            let mut path = Vec::new();
            if object.is_some_and(|it| !it.defrag(&mut Moves::new(&mut path, counts))) {
                cursor.unfinished.push(Unfinished { key: key.to_vec(), hash: self.hash_key.hash(key), path });
            }
        });
        cursor.bucket += 1;
        keys
    }
}
