//! What a database does for BLESS, which protects keys from eviction.
//!
//! A blessing belongs to the name of a key. It stays when the value is overwritten, and goes when the key is removed.

use super::Database;
use crate::keyspace::blessed::Blessed;
use crate::keyspace::key::Key;

#[doc(hidden)]
impl Database {
    #[inline]
    fn blessed(&self) -> Option<&Blessed> {
        self.ledger.as_ref().map(|ledger| &ledger.blessed)
    }

    /// The number of blessed keys.
    #[inline]
    pub fn blessed_len(&self) -> usize {
        self.blessed().map_or(0, Blessed::len)
    }

    /// The bytes that the names of the blessed keys take.
    pub fn blessed_bytes(&self) -> usize {
        self.blessed().map_or(0, Blessed::memory_bytes)
    }

    /// Whether a key is protected from eviction.
    #[inline]
    pub fn is_blessed(&self, key: &[u8]) -> bool {
        self.blessed().is_some_and(|blessed| blessed.contains(key))
    }

    /// Protects a key from eviction, or ends that. Returns false if it was so already, or if the key does not exist.
    pub fn set_blessed(&mut self, key: &Key<'_>, is_blessed: bool) -> bool {
        match is_blessed {
            true => self.get(key).is_some() && self.ledger.get_or_insert_default().blessed.insert(key.bytes),
            false => self.ledger.as_mut().is_some_and(|ledger| ledger.blessed.remove(key.bytes)),
        }
    }

    /// Calls `each` for about `count` blessed keys from a cursor on, and returns the next cursor. A walk begins and ends
    /// with 0, and shows each key once that is blessed throughout.
    pub fn scan_blessed(&self, cursor: u64, count: usize, mut each: impl FnMut(&[u8])) -> u64 {
        let mut last = cursor;
        for (shown, (position, key)) in self.blessed().into_iter().flat_map(|it| it.from(cursor)).enumerate()
        {
            // A cursor cannot point between two names with the same position.
            if shown >= count && *position != last {
                return *position;
            }
            last = *position;
            each(key);
        }
        0
    }

    /// The label of the iteration under way, and the keys that were blessed when it began, if there were any.
    pub(in crate::keyspace) fn snapshot_blessed(&self) -> Option<(usize, Blessed)> {
        let snapshot = self.snapshot().filter(|snapshot| !snapshot.blessed.is_empty())?;
        Some((snapshot.label(), snapshot.blessed.clone()))
    }
}
