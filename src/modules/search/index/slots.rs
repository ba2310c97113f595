//! Finds the keys of hash slots that were hidden, shown again or trimmed. The engine reports no change for each of them.

use std::collections::BTreeSet;

use seawall_data::keyspace::{EntryRef, Trimmed, hash_slot};
use seawall_engine::state::Data;
use seawall_search_query::work::Work;

const BUCKET_UNITS: usize = 40;

#[derive(Debug, Default)]
pub struct MovedSlots {
    /// Slots of which a key was hidden when it was indexed.
    with_hidden: BTreeSet<u16>,
    /// Slots that have no document when the scans have ended.
    without_documents: BTreeSet<u16>,
    /// Each with its cursor.
    scans: Vec<(Keys, u64)>,
}

#[derive(Debug)]
enum Keys {
    OfSlot(u16),
    Trimmed(Trimmed),
}

impl Keys {
    fn scan(&self, cursor: u64, data: Data<'_>, each: impl FnMut(EntryRef<'_>)) -> u64 {
        match self {
            Keys::OfSlot(slot) => data.scan_slot(*slot, cursor, each),
            Keys::Trimmed(table) => table.scan(cursor, each),
        }
    }
}

impl MovedSlots {
    pub fn has_scans(&self) -> bool {
        !self.scans.is_empty()
    }

    /// Whether [`MovedSlots::compare`] may find anything.
    pub fn may_differ(&self, data: Data<'_>) -> bool {
        data.hides_keys() || !self.with_hidden.is_empty() || !self.without_documents.is_empty()
    }

    pub fn on_indexed(&mut self, key: &[u8], is_hidden: bool) {
        if is_hidden {
            self.with_hidden.insert(hash_slot(key));
        } else if !self.without_documents.is_empty() {
            self.without_documents.remove(&hash_slot(key));
        }
    }

    pub fn on_trim(&mut self, tables: &[Trimmed]) {
        self.scans.extend(tables.iter().map(|table| (Keys::Trimmed(table.clone()), 0)));
    }

    /// Begins a scan for each slot that is hidden or shown since its keys were indexed.
    pub fn compare(&mut self, data: Data<'_>) {
        if !self.may_differ(data) {
            return;
        }
        let hidden = BTreeSet::from_iter(data.hidden_slots());
        let shown = self.with_hidden.extract_if(.., |slot| !hidden.contains(slot));
        let changed = shown.chain(hidden.difference(&self.without_documents).copied());
        self.scans.extend(changed.map(|slot| (Keys::OfSlot(slot), 0)));
        self.without_documents = hidden;
    }

    /// Shows a bucket of the present scan, by default its next. Returns the cursor behind it.
    pub fn peek(&self, cursor: Option<u64>, data: Data<'_>, each: impl FnMut(EntryRef<'_>)) -> u64 {
        self.scans.last().map_or(0, |(keys, next)| keys.scan(cursor.unwrap_or(*next), data, each))
    }

    /// Passes on the keys of one bucket. False if there is no scan.
    pub fn step(&mut self, data: Data<'_>, work: &mut Work, mut each: impl FnMut(&[u8])) -> bool {
        let Some((keys, cursor)) = self.scans.last_mut() else { return false };
        work.spend(BUCKET_UNITS);
        *cursor = keys.scan(*cursor, data, |entry| each(entry.key()));
        self.scans.pop_if(|(_, cursor)| *cursor == 0);
        true
    }
}
