//! A pass of active defragmentation over a database. No content changes, so the ledger is not told.

use super::Database;
use crate::types::Reallocations;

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
    /// The next bucket of the value's own table.
    bucket: usize,
}

impl Database {
    /// Moves one bucket of keys, or of a large value. Returns the number of keys, or `None` at the end of the database.
    #[doc(hidden)]
    pub fn defrag_step(&mut self, cursor: &mut DefragCursor, counts: &mut Reallocations) -> Option<u64> {
        let table = self.tables.get_mut(cursor.slot)?;
        if let Some(value) = cursor.unfinished.pop() {
            let next =
                table.object_to_defrag(value.hash, &value.key).and_then(|it| it.defrag(value.bucket, counts));
            cursor.unfinished.extend(next.map(|bucket| Unfinished { bucket, ..value }));
            return Some(0);
        }
        if cursor.bucket >= table.buckets() {
            (cursor.slot, cursor.bucket) = (self.next_slot_with_keys(cursor.slot + 1)?, 0);
        }
        Some(self.defrag_bucket(cursor, counts))
    }

    fn defrag_bucket(&mut self, cursor: &mut DefragCursor, counts: &mut Reallocations) -> u64 {
        let mut keys = 0;
        self.tables[cursor.slot].defrag(cursor.bucket, counts, |key, object, counts| {
            keys += 1;
            if let Some(bucket) = object.and_then(|object| object.defrag(0, counts)) {
                cursor.unfinished.push(Unfinished {
                    key: key.to_vec(),
                    hash: self.hash_key.hash(key),
                    bucket,
                });
            }
        });
        cursor.bucket += 1;
        keys
    }
}
