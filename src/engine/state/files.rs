//! A module's state in snapshots.

use seawall_base::time::Now;
use seawall_data::dump::module::ModuleAux;
use seawall_data::persistence::aof::BaseForm;

use super::contract::{NOTE_AUX, Record};
use crate::Engine;

#[doc(hidden)]
impl Engine {
    /// The next record of the state or the change feed for the save under way. All come before the keys.
    pub fn next_state_record(&mut self, form: BaseForm) -> Option<Record> {
        let record = self.states.unsaved.as_mut().and_then(|unsaved| unsaved.next_record(form));
        self.states.unsaved.take_if(|_| record.is_none());
        record.or_else(|| self.feed.next_saved_note().map(Record::Note))
    }

    /// Loads an AUX field of an RDB file. False if it is none of the state.
    pub fn load_state_aux(&mut self, name: &[u8], value: &[u8], now: Now) -> bool {
        if name == NOTE_AUX.as_bytes() {
            let (state, data) = self.state_at(true, now);
            return state.apply_note(value, data);
        }
        let Some(aux) = (name == ModuleAux::NAME).then(|| ModuleAux::parse(value)).flatten() else {
            return false;
        };
        let (state, data) = self.state_at(true, now);
        state.load_aux(aux, data);
        true
    }
}
