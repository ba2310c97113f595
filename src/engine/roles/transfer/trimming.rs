//! Removes all keys of slots, in a time that does not depend on their number.

use seawall_base::{sometimes, tuned};
use seawall_data::keyspace::Trimmed;
use seawall_ha::cluster::SlotSet;

use crate::Engine;
use crate::changes::KeyChange;
use crate::changes::batch::in_own_batch;
use crate::changes::listeners::announce;

/// The buckets of trimmed tables that a step takes out of a database's indexes.
const STEP_BUCKETS: usize = 128;

/// What some slots have in all databases.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SlotsSize {
    /// Including expired keys that have not been removed.
    pub keys: usize,
    /// The memory of keys, values and tables.
    pub bytes: usize,
}

#[doc(hidden)]
impl Engine {
    /// The keys and bytes of slots.
    pub fn size_of_slots(&self, slots: &SlotSet) -> SlotsSize {
        let mut size = SlotsSize::default();
        for database in self.keyspace.databases.iter().filter(|database| !database.is_empty()) {
            for slot in slots.iter().filter(|slot| database.slot_len(*slot) > 0) {
                size.keys += database.slot_len(slot);
                size.bytes += database.slot_memory_bytes(slot) + database.slot_cold_bytes(slot);
            }
        }
        size
    }

    /// [`Engine::detach_slots`], which is propagated as one TRIMSLOTS if there were keys.
    pub fn trim_slots(&mut self, slots: &SlotSet) {
        let changes = self.changes;
        self.detach_slots(slots);
        if self.changes != changes {
            let bounds =
                slots.ranges().flat_map(|range| [range.start().to_string(), range.end().to_string()]);
            let head = ["TRIMSLOTS".into(), "RANGES".into(), slots.ranges().count().to_string()];
            let words: Vec<String> = head.into_iter().chain(bounds).collect();
            in_own_batch(self, |engine| {
                engine.effects.push(0, &words.iter().map(String::as_bytes).collect::<Vec<_>>())
            });
        }
    }

    /// Removes the keys of slots without propagating that. They are freed in steps, and the slots can be filled at once.
    pub fn detach_slots(&mut self, slots: &SlotSet) {
        self.fail_export_of(slots);
        let changes = self.changes;
        for db in 0..self.keyspace.databases.len() {
            match self.keyspace.hasher().is_cluster() {
                true => self.detach_tables(db, slots),
                // A server outside a cluster may follow a node, or load its AOF. It has one table for all slots.
                false => {
                    self.keys_in_slots(db, slots).iter().for_each(|key| _ = self.remove_departed(db, key))
                }
            }
        }
        if self.changes != changes {
            sometimes!("transfer: keys are trimmed");
            sometimes!("transfer: keys are trimmed during a save", self.persistence.is_saving());
            self.invalidate_slots(slots);
            self.release_trimmed();
        }
    }

    fn detach_tables(&mut self, db: usize, slots: &SlotSet) {
        let database = &mut self.keyspace.databases[db];
        let keys = database.len();
        let trimmed: Vec<Trimmed> =
            slots.iter().take_while(|_| keys > 0).filter_map(|slot| database.trim_slot(slot)).collect();
        if trimmed.is_empty() {
            return;
        }
        self.changes += (keys - database.len()) as u64;
        announce(self, KeyChange::Trimmed { db, tables: &trimmed });
        self.transfer.trimmed_bytes += trimmed.iter().map(Trimmed::memory_bytes).sum::<usize>();
        self.transfer.trimmed.extend(trimmed);
    }

    /// Makes garbage of the trimmed tables that nothing reads any more.
    fn release_trimmed(&mut self) {
        for trimmed in Vec::from_iter(self.transfer.trimmed.extract_if(.., |it| !it.is_shared())) {
            self.transfer.trimmed_bytes -= trimmed.memory_bytes();
            self.discard_later(trimmed.into_cleared());
        }
    }

    /// A step of the work that trims have left. True if more can be done now.
    pub(crate) fn clean_trimmed(&mut self) -> bool {
        if self.transfer.trimmed.is_empty() {
            return false;
        }
        let databases = &mut self.keyspace.databases;
        let has_more =
            (0..tuned!(STEP_BUCKETS, 1..=2)).all(|_| databases.iter_mut().any(|it| it.forget_trimmed()));
        self.release_trimmed();
        has_more
    }
}
