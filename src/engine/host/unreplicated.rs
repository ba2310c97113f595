//! The changes of keys that a module has made and not replicated, as far as the server can make up for them.
//!
//! A module need not write and replicate in one callback. A command may leave either to a thread, a reply callback or a
//! timer, and replicas that repeat the command do that work too. So a change counts as replicated if it may belong to
//! such a command, and it is *deferred* while that command may still come.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use seawall_base::time::Monotonic;

use crate::keys::event_class::Class;

/// A longer word of a replicated command is taken for a value. If it is a key, that is only propagated without need.
const KEY_BYTES_MAX: usize = 1024;

/// With commands that are always blocked, deferred changes would grow without end. Further ones are left to the module.
const DEFERRED_MAX: usize = 65_536;

/// A database and a key.
pub(super) type Place = (usize, Vec<u8>);

/// What has happened to one key.
#[derive(Clone, Default)]
pub(crate) struct Change {
    /// The key was created or deleted, or has got another type.
    pub is_replaced: bool,
    /// The first thing that happened was its creation.
    pub is_new: bool,
    /// It has got another value as a whole. RENAME and RESTORE report that after a creation, although the key existed.
    pub is_overwritten: bool,
    /// Its expiry was set or removed.
    pub has_new_expiry: bool,
    /// The fields or members whose expiry was set or removed.
    pub timed_fields: BTreeSet<Vec<u8>>,
}

impl Change {
    /// What a keyspace event stands for. `None` if it has only changed a value.
    pub fn of_event(class: Class, name: &str) -> Option<Change> {
        let replaced = Change { is_replaced: true, ..Change::default() };
        match (class, name) {
            (Class::New, _) => Some(Change { is_new: true, ..replaced }),
            (Class::Overwritten, _) => Some(Change { is_overwritten: true, ..Change::default() }),
            (Class::TypeChanged, _) | (Class::Generic, "del" | "rename_from" | "move_from") => Some(replaced),
            (Class::Generic, "expire" | "persist") => {
                Some(Change { has_new_expiry: true, ..Change::default() })
            }
            _ => None,
        }
    }

    /// Whether replicas may have the key from before this change.
    pub fn may_have_existed(&self) -> bool {
        !self.is_new || self.is_overwritten
    }

    fn add(&mut self, later: Change) {
        self.is_overwritten |= later.is_overwritten;
        self.is_replaced |= later.is_replaced;
        self.has_new_expiry |= later.has_new_expiry;
        self.timed_fields.extend(later.timed_fields);
    }
}

#[derive(Default)]
struct Changes(BTreeMap<Place, Change>);

impl Changes {
    fn add(&mut self, place: Place, change: Change) {
        match self.0.get_mut(&place) {
            Some(earlier) => earlier.add(change),
            None => _ = self.0.insert(place, change),
        }
    }
}

/// What the running code of a module has done.
#[derive(Default)]
pub(super) struct Callback {
    /// Replicas run this code too, since it or its cause has replicated a command of a module.
    pub is_repeated: bool,
    /// It is a write command that has blocked its client.
    pub has_blocked: bool,
    /// The times of the timers that it has started. No two timers have the same.
    pub timers: Vec<Monotonic>,
    /// The words of the built-in commands that it has replicated.
    named: BTreeSet<Place>,
    changes: Changes,
}

impl Callback {
    /// Its changes. Of those that it has replicated, only the expiry times remain.
    pub fn into_changes(self) -> impl Iterator<Item = (Place, Change)> {
        self.changes.0.into_iter().map(move |(place, change)| {
            let is_replaced = change.is_replaced && !self.is_repeated && !self.named.contains(&place);
            (place, Change { is_replaced, ..change })
        })
    }
}

/// The changes that have not been propagated yet.
#[derive(Default)]
pub(super) struct Unreplicated {
    pub running: Callback,
    deferred: Changes,
    /// The last of the timers for which deferred changes wait.
    pub awaited_timer: Option<Monotonic>,
    /// The timers that replicas start too.
    repeated_timers: BTreeSet<Monotonic>,
    /// The change of a key that is being renamed or moved.
    moving: Option<Change>,
}

impl Unreplicated {
    pub fn note(&mut self, db: usize, key: &[u8], change: Change) {
        self.running.changes.add((db, key.to_vec()), change);
    }

    /// Lets a change follow its key to another name or database. It must get each keyspace event before [`Self::note`] does.
    #[inline]
    pub fn follow(&mut self, db: usize, key: &[u8], event: &str) {
        if self.running.changes.0.is_empty() && self.deferred.0.is_empty() {
            return;
        }
        if matches!(event, "rename_from" | "move_from") {
            let place = (db, key.to_vec());
            self.moving = self.running.changes.0.get(&place).or(self.deferred.0.get(&place)).cloned();
        } else if let Some(change) = self.moving.take_if(|_| matches!(event, "rename_to" | "move_to")) {
            self.note(db, key, Change { is_new: false, ..change });
        }
    }

    /// Notes a command that the module has replicated. A module may do that before or after it makes the change.
    #[inline]
    pub fn on_replicated(&mut self, db: usize, words: &[&[u8]], is_of_module: bool) {
        self.running.is_repeated |= is_of_module;
        if is_of_module && self.deferred.0.is_empty() {
            return;
        }
        for key in words.iter().skip(1).filter(|word| word.len() <= KEY_BYTES_MAX) {
            let place = (db, key.to_vec());
            self.deferred.0.get_mut(&place).into_iter().for_each(|change| change.is_replaced = false);
            self.running.named.insert(place);
        }
    }

    /// Forgets a timer that fires or is stopped. True if replicas have started it too.
    pub fn take_timer(&mut self, at: Monotonic) -> bool {
        self.running.timers.retain(|started| *started != at);
        self.repeated_timers.remove(&at)
    }

    /// Must be called when the module's code has returned. `None` if that has changed nothing.
    #[inline]
    pub fn end_callback(&mut self) -> Option<Callback> {
        let running = &mut self.running;
        if running.changes.0.is_empty() && running.named.is_empty() && running.timers.is_empty() {
            (running.is_repeated, running.has_blocked) = (false, false);
            return None;
        }
        if running.is_repeated {
            self.repeated_timers.extend(&running.timers);
        }
        Some(take(running)).filter(|it| !it.changes.0.is_empty())
    }

    pub fn defer(&mut self, callback: Callback) {
        for (place, change) in callback.into_changes() {
            if self.deferred.0.len() < DEFERRED_MAX || self.deferred.0.contains_key(&place) {
                self.deferred.add(place, change);
            }
        }
    }

    pub fn has_deferred(&self) -> bool {
        !self.deferred.0.is_empty()
    }

    pub fn take_deferred(&mut self) -> BTreeMap<Place, Change> {
        take(&mut self.deferred.0)
    }
}
