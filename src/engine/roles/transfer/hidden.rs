//! Slots whose keys are here but belong to another shard: during an import, and after a handoff.
//!
//! No client sees such keys or hears of them. They neither expire nor are evicted. Snapshots and the count of memory
//! include them.

use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::SlotSet;

use super::state::hidden;
use crate::Engine;
use crate::changes::KeyChange;
use crate::changes::listeners::announce;

impl Engine {
    /// The slots whose keys clients must not see. `None` if no slots are moving.
    pub fn hidden_slots(&self) -> Option<SlotSet> {
        hidden!(self).slots()
    }
}

#[doc(hidden)]
impl Engine {
    /// Replaces the slots that are hidden beside those of [`Engine::imports`].
    pub fn set_hidden_slots(&mut self, slots: SlotSet) {
        self.transfer.hidden = slots;
    }

    /// Whether clients must not see the keys of a slot.
    pub fn is_slot_hidden(&self, slot: u16) -> bool {
        hidden!(self).contains(slot)
    }

    pub(crate) fn is_key_hidden(&self, key: &[u8]) -> bool {
        hidden!(self).is_any() && self.is_slot_hidden(hash_slot(key))
    }

    /// Tells the clients that watch or track keys of slots that this node will not hear of their changes.
    pub fn invalidate_slots(&mut self, slots: &SlotSet) {
        announce(self, KeyChange::SlotsLeft(slots));
    }
}
