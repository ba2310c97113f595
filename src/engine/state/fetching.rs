//! Fetches and pins the cold values that a module's state needs.

use seawall_base::sometimes;
use seawall_data::keyspace::Key;
use seawall_data::keyspace::tiering::WaiterId;

use crate::Engine;
use crate::flex::STATE_WAITER;

/// Pins the changed keys that the state has not read yet. It never waits.
const CHANGES_WAITER: WaiterId = STATE_WAITER - 1;

impl Engine {
    /// Fetches the batch of the last step, if it has asked for one, in place of the waiter's earlier batch.
    pub(crate) fn fetch_wanted(&mut self, waiter: WaiterId) {
        let Some(flex) = self.flex.as_mut().filter(|it| !it.wanted.keys.borrow().is_empty()) else { return };
        sometimes!("flex: search waits for values");
        flex.tiering.waiters.remove(waiter);
        for (db, name) in flex.wanted.keys.take() {
            flex.tiering.fetch(waiter, &self.keyspace.databases[db], &self.keyspace.hasher().key(&name));
        }
    }

    pub(crate) fn unpin(&mut self, waiter: WaiterId) {
        self.flex.iter_mut().for_each(|flex| _ = flex.tiering.waiters.remove(waiter));
    }

    /// A value whose TTL has changed keeps its record, so it could become cold without a spill.
    pub(crate) fn pin_changed(&mut self, db: usize, key: &Key<'_>) {
        let database = &self.keyspace.databases[db];
        self.flex.iter_mut().for_each(|flex| flex.tiering.waiters.pin(CHANGES_WAITER, database, key.hash));
    }

    pub(super) fn unpin_changed(&mut self) {
        if self.flex.is_some() && !self.is_state_behind() {
            self.unpin(CHANGES_WAITER);
        }
    }

    /// Whether the state reads a key's value after each change.
    #[inline(never)]
    pub(crate) fn state_follows(&self, db: usize, key: &Key<'_>) -> bool {
        self.states
            .live()
            .of_database(db)
            .any(|state| self.keyspace.databases[db].get(key).is_some_and(|it| state.follows(it)))
    }

    /// Whether the state's own work waits for cold values.
    #[doc(hidden)]
    pub fn state_waits_for_disk(&self) -> bool {
        self.flex.as_ref().is_some_and(|flex| flex.tiering.waiters.is_waiting(STATE_WAITER))
    }
}

/// True if the last batch of the state has not fitted into memory. It would not fit the next time either, so one step
/// has to read its values one by one, while the node waits.
pub(super) fn end_cancelled_wait(engine: &mut Engine) -> bool {
    let is_cancelled =
        engine.flex.as_ref().is_some_and(|flex| flex.tiering.waiters.is_cancelled(STATE_WAITER));
    if is_cancelled {
        sometimes!("flex: search goes value by value");
        engine.unpin(STATE_WAITER);
    }
    is_cancelled
}
