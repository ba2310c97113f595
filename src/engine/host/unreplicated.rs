//! The changes of keys that a module has made and not replicated, as far as the server can make up for them.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use crate::keys::event_class::Class;

/// A longer word of a replicated command is taken for a value. If it is a key, that is only propagated without need.
const KEY_BYTES_MAX: usize = 1024;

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

/// The changes that have not been propagated yet.
#[derive(Default)]
pub(super) struct Unreplicated {
    /// Those of the code that is running.
    recent: Changes,
    /// That code has replicated a command of a module. Replicas run it, and create and delete the same keys.
    has_replicated_own_command: bool,
    /// The words of the other commands that it has replicated.
    named: BTreeSet<Place>,
    /// The changes of keys that a blocked write command names. Its module may still replicate that command.
    deferred: Changes,
    /// The change of a key that is being renamed or moved.
    moving: Option<Change>,
    /// A blocked write command has ended, so some of `deferred` may be due.
    pub has_ended_writer: bool,
}

impl Unreplicated {
    pub fn note(&mut self, db: usize, key: &[u8], change: Change) {
        self.recent.add((db, key.to_vec()), change);
    }

    /// Lets a change follow its key to another name or database. It must get each keyspace event before [`Self::note`] does.
    #[inline]
    pub fn follow(&mut self, db: usize, key: &[u8], event: &str) {
        if self.recent.0.is_empty() && self.deferred.0.is_empty() {
            return;
        }
        if matches!(event, "rename_from" | "move_from") {
            let place = (db, key.to_vec());
            self.moving = self.recent.0.get(&place).or(self.deferred.0.get(&place)).cloned();
        } else if let Some(change) = self.moving.take_if(|_| matches!(event, "rename_to" | "move_to")) {
            self.note(db, key, Change { is_new: false, ..change });
        }
    }

    /// Notes a command that the module has replicated. A module may do that before or after it makes the change.
    #[inline]
    pub fn on_replicated(&mut self, db: usize, words: &[&[u8]], is_of_module: bool) {
        self.has_replicated_own_command |= is_of_module;
        if !is_of_module {
            let keys = words.iter().skip(1).filter(|word| word.len() <= KEY_BYTES_MAX);
            self.named.extend(keys.map(|key| (db, key.to_vec())));
        }
        for ((of, key), change) in &mut self.deferred.0 {
            change.is_replaced &= !(*of == db && words.contains(&key.as_slice()));
        }
    }

    /// Notes that a blocked write command with these keys has ended.
    pub fn on_writer_end(&mut self, keys: &[Place]) {
        self.has_ended_writer |= keys.iter().any(|place| self.deferred.0.contains_key(place));
    }

    /// Must be called when the module's code has returned. Returns its changes, without what it has replicated itself.
    #[inline]
    pub fn take_recent(&mut self) -> Option<Vec<(Place, Change)>> {
        let has_replicated_own_command = take(&mut self.has_replicated_own_command);
        if self.recent.0.is_empty() && self.named.is_empty() {
            return None;
        }
        let (mut recent, named) = (Vec::from_iter(take(&mut self.recent.0)), take(&mut self.named));
        for (place, change) in &mut recent {
            change.is_replaced &= !has_replicated_own_command && !named.contains(place);
        }
        Some(recent)
    }

    pub fn take_deferred(&mut self) -> Vec<(Place, Change)> {
        self.has_ended_writer = false;
        Vec::from_iter(take(&mut self.deferred.0))
    }

    pub fn defer(&mut self, place: Place, change: Change) {
        self.deferred.add(place, change);
    }
}
