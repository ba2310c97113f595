//! Counts the hashes and sets of a database in which a field or member has a TTL (`subexpiry` in INFO).
//!
//! While there is none, writes do not look at the values that they change. So the count learns of an edit that
//! makes the first one only from `Database::note_fields`, which has to follow such an edit anyway.

use crate::types::{EntryRef, Kind, NewValue, Object, Value};

/// The number of hashes and sets with such TTLs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct TimedHashes(pub usize);

impl TimedHashes {
    #[inline(always)]
    pub fn on_store(&mut self, value: &NewValue<'_>) {
        match value {
            NewValue::Object(Object::Hash(hash)) => self.0 += usize::from(hash.has_timed_fields()),
            NewValue::Object(Object::Set(set)) => self.0 += usize::from(set.has_timed_fields()),
            _ => {}
        }
    }

    /// Must be called before an entry loses its value.
    #[inline(always)]
    pub fn on_loss(&mut self, entry: EntryRef<'_>) {
        if self.0 != 0 && entry.is_object() && is_timed(entry) {
            self.0 -= 1;
        }
    }

    /// Runs an edit, and counts what it has made of the value.
    #[inline(always)]
    pub fn edit<K: Kind, R>(&mut self, value: &mut K, edit: impl FnOnce(&mut K) -> R) -> R {
        let was_timed = (self.0 != 0).then(|| value.has_timed_fields());
        let result = edit(value);
        if let Some(was_timed) = was_timed {
            self.0 = self.0 + usize::from(value.has_timed_fields()) - usize::from(was_timed);
        }
        result
    }

    /// Counts an entry if it is the first such value.
    pub fn note_first(&mut self, entry: EntryRef<'_>) {
        if self.0 == 0 && is_timed(entry) {
            self.0 = 1;
        }
    }
}

#[cold]
fn is_timed(entry: EntryRef<'_>) -> bool {
    matches!(entry.plain_value(), Some(Value::Object(object)) if object.soonest().is_some())
}
