//! What the handlers of a module with a state may use.

use seawall_base::protocol::reply::Reply;

use super::contract::ModuleState;
use super::data::Data;
use super::databases::Databases;
use super::one_module::note_of_database;
use super::serial::Serial;
use crate::{Call, Engine};

impl Databases {
    /// Those that are in force.
    pub fn of(engine: &Engine) -> &Databases {
        engine.states.live()
    }
}

#[doc(hidden)]
impl Engine {
    /// The last serial that the data have got, or 0.
    pub fn data_serial(&self) -> u64 {
        self.states.live().serial.0
    }
}

#[doc(hidden)]
impl<'a> Call<'a> {
    /// Chooses the database whose state and keys the other methods use. The choice outlasts the request.
    pub fn choose_state(&mut self, db: usize) {
        self.engine.states.chosen_db = db;
    }

    /// The states of all databases.
    pub fn states(&self) -> &Databases {
        self.engine.states.live()
    }

    /// The module's state, with the data and the reply.
    pub fn state<S: ModuleState + Default>(&mut self) -> (&mut S, Data<'_>, &mut Reply<'a>) {
        self.engine.states.time = (self.stamp_ms(), self.now.mono);
        let borrowed = self.engine.borrow_for_step(false, false);
        let db = borrowed.states.chosen_db;
        (borrowed.states.typed(db), borrowed.data.of_database(db), &mut self.reply)
    }

    /// A slice of work on the state, which may ask for cold values. Unless it is the last, [`Call::run_again`] must follow.
    pub fn step_state<S: ModuleState + Default, T>(&mut self, step: impl FnOnce(&mut S, Data<'_>) -> T) -> T {
        self.engine.states.time = (self.stamp_ms(), self.now.mono);
        let may_wait = !self.is_nested() && !self.is_applying();
        let borrowed = self.engine.borrow_for_step(false, may_wait);
        let db = borrowed.states.chosen_db;
        let result = step(borrowed.states.typed(db), borrowed.data.of_database(db));
        self.engine.fetch_wanted(self.client.index());
        result
    }

    /// Whether the command comes from the source of a slot migration. It is applied, and yet this node is a primary.
    pub fn is_imported(&self) -> bool {
        self.engine.transfer.is_importing
    }

    /// Reports that the command has changed the state. It is propagated like one that has changed a key.
    pub fn state_changed(&mut self) {
        self.engine.changes += 1;
    }

    /// Propagates a note. Whether the request is propagated stays as it is.
    pub fn propagate_note(&mut self, note: &[u8]) {
        self.engine.propagate_note(&note_of_database(self.engine.states.chosen_db, note.to_vec()));
    }

    /// Gives the data a serial, in the atomic batch of this command.
    pub fn set_data_serial(&mut self, serial: u64) {
        self.engine.states.set_serial(Serial(serial));
        self.engine.propagate_note(&Serial(serial).note());
    }

    /// Deletes a key of the chosen database, and propagates a DEL instead of the request. False if there is no such key.
    pub fn delete_key(&mut self, name: &[u8]) -> bool {
        let is_deleted = self.engine.delete_for_state(self.engine.states.chosen_db, name, Some(self.client));
        self.is_propagated |= is_deleted;
        is_deleted
    }
}
