//! Keeps the states of modules, so that they cost one test of a flag while they are empty.

use std::cell::Cell;

use seawall_base::time::Monotonic;

use super::contract::{Change, ModuleState, Records, Status};
use super::databases::Databases;
use super::serial::Serial;

/// Makes an empty state.
pub(crate) type NewState = fn() -> Box<dyn ModuleState>;

/// The state in force, and those that come or go.
pub(crate) struct States {
    live: Databases,
    /// That of data which are loaded beside the present ones.
    incoming: Option<Databases>,
    /// Those that are being freed.
    retired: Vec<Databases>,
    /// The database whose state the present request uses.
    pub chosen_db: usize,
    /// False only if all are empty.
    pub is_active: bool,
    /// Of all together. `None` if one may have changed.
    status: Cell<Option<Status>>,
    /// There may be new work for the background.
    pub wants_turn: bool,
    /// The client that is being served has added work.
    pub was_written: bool,
    /// How often the state was replaced.
    pub generation: u64,
    /// What the snapshot under way has not written yet.
    pub unsaved: Option<Box<dyn Records>>,
    /// Unix milliseconds and the monotonic time, for the next step.
    pub time: (i64, Monotonic),
}

impl States {
    pub fn new(live: Databases) -> States {
        States {
            live,
            chosen_db: 0,
            incoming: None,
            retired: Vec::new(),
            is_active: false,
            status: Cell::new(None),
            wants_turn: false,
            was_written: false,
            generation: 0,
            unsaved: None,
            time: (0, Monotonic::default()),
        }
    }

    fn note_use(&mut self) {
        (self.is_active, self.wants_turn) = (true, true);
        self.status.set(None);
    }

    pub fn live(&self) -> &Databases {
        &self.live
    }

    pub fn live_mut(&mut self) -> &mut Databases {
        self.note_use();
        &mut self.live
    }

    /// A serial needs no step, so an empty state stays inactive.
    pub(super) fn set_serial(&mut self, serial: Serial) {
        self.live.serial = serial;
    }

    pub fn typed<S: ModuleState + Default>(&mut self, db: usize) -> &mut S {
        self.live_mut().get_or_add(db)
    }

    /// The states into which data are loaded.
    pub fn loading_mut(&mut self) -> &mut Databases {
        self.note_use();
        self.incoming.as_mut().unwrap_or(&mut self.live)
    }

    pub fn needs_value(&self, key: &[u8]) -> bool {
        self.is_active && self.incoming.iter().chain([&self.live]).any(|state| state.needs_value(key))
    }

    /// Returns whether the state is concerned.
    pub fn tell(&mut self, db: usize, change: Change<'_>) -> bool {
        let is_concerned = self.is_active && self.live.tell(db, change);
        if is_concerned {
            self.note_use();
        }
        is_concerned
    }

    pub fn tell_all(&mut self, change: Change<'_>) {
        if self.is_active && self.live.on_change(change) {
            self.note_use();
        }
    }

    /// Tells the states into which data are loaded.
    #[inline]
    pub fn tell_loading(&mut self, db: usize, change: Change<'_>) {
        if self.is_active {
            self.loading_mut().tell(db, change);
        }
    }

    #[inline]
    pub fn status(&self) -> Status {
        if self.is_active { self.status.get().unwrap_or_else(|| self.count()) } else { Status::default() }
    }

    #[inline(never)]
    fn count(&self) -> Status {
        let bytes = |state: &Databases| state.status().map_or(0, |status| status.memory_bytes);
        let retired_bytes: usize = self.retired.iter().map(bytes).sum();
        let mut status = self.live.status().unwrap_or_default();
        status.memory_bytes += retired_bytes + self.incoming.as_ref().map_or(0, bytes);
        status.garbage_bytes += retired_bytes;
        status.has_work |= !self.retired.is_empty();
        self.status.set(Some(status));
        status
    }

    /// Puts other states in force.
    pub fn replace(&mut self, states: Databases) {
        let old = std::mem::replace(&mut self.live, states);
        self.generation += 1;
        self.retire(Some(old));
    }

    /// Begins a load beside the data with the states of an engine that is about to be dropped.
    pub fn take_incoming_from(&mut self, other: &mut States) {
        let old = self.incoming.replace(std::mem::take(&mut other.live));
        self.retire(old);
    }

    /// Begins or gives up a load beside the data.
    pub fn set_incoming(&mut self, states: Option<Databases>) {
        let old = std::mem::replace(&mut self.incoming, states);
        self.retire(old);
    }

    /// Completes a load beside the data.
    pub fn adopt_incoming(&mut self) {
        if let Some(states) = self.incoming.take() {
            self.replace(states);
        }
    }

    fn retire(&mut self, state: Option<Databases>) {
        self.retired.extend(state.filter(|state| state.status().is_some()));
        self.note_use();
        self.rest_if_empty();
    }

    /// Frees a slice of the retired states. True while more is left.
    pub fn free_step(&mut self) -> bool {
        self.status.set(None);
        self.retired.pop_if(|state| state.dismantle());
        !self.retired.is_empty()
    }

    pub fn rest_if_empty(&mut self) {
        self.live.forget_empty();
        let mut in_use = self.incoming.iter().chain([&self.live]);
        self.is_active = !self.retired.is_empty() || in_use.any(|state| state.status().is_some());
        self.wants_turn &= self.is_active;
    }
}
