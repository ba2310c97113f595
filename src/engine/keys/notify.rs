//! Announces changes of keys to the listeners, and publishes keyspace notifications.
//!
//! Handlers report changes with [`Call::changed`](crate::Call::changed) and
//! [`Call::event`](crate::Call::event). An event is a message to the channel of its key,
//! `__keyspace@DB__:KEY`, and to that of its name, `__keyevent@DB__:NAME`, if `notify-keyspace-events`
//! selects them. These messages are not replicated, since replicas publish their own.

use std::io::Write;

use seawall_base::time::Now;
use seawall_data::keyspace::{Cleared, Key};

use crate::Engine;
use crate::changes::KeyChange;
use crate::changes::listeners::{announce, hear_writes};
use crate::clients::pubsub::Space;
use crate::clients::session::SessionHandle;
use crate::triggers::firing;

/// The class of an event in `notify-keyspace-events`. The numbers are the positions of the classes' letters
/// in [`KeyspaceEvents::LETTERS`](seawall_config::KeyspaceEvents::LETTERS).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Class {
    /// `g`: DEL, EXPIRE, RENAME, ...
    Generic = 0,
    /// `$`: string commands.
    String = 1,
    /// `l`: list commands.
    List = 2,
    /// `s`: set commands.
    Set = 3,
    /// `h`: hash commands.
    Hash = 4,
    /// `z`: sorted set commands.
    SortedSet = 5,
    /// `x`: keys that have expired.
    Expired = 6,
    /// `e`: keys that were evicted.
    Evicted = 7,
    /// `t`: stream commands.
    Stream = 8,
    /// `d`: commands of modules.
    Module = 9,
    /// `n`: keys that were created.
    New = 10,
    /// `m`: lookups of keys that do not exist.
    KeyMiss = 11,
    /// `o`: keys whose value was replaced as a whole.
    Overwritten = 14,
    /// `c`: keys whose value was replaced by one of another type.
    TypeChanged = 15,
    /// `a`: array commands.
    Array = 16,
}

impl Class {
    /// `new`, `overwritten` and `type_changed` only accompany another event. An expiry is queued while its key still exists.
    #[inline(always)]
    fn fires_triggers(self) -> bool {
        !matches!(
            self,
            Class::Expired
                | Class::Evicted
                | Class::New
                | Class::KeyMiss
                | Class::Overwritten
                | Class::TypeChanged
        )
    }
}

impl Engine {
    /// Must be called after a key was changed, created or removed. `by` is the client whose command did it,
    /// or `None` if the key expired or was evicted.
    #[inline(always)]
    pub fn key_changed(&mut self, db: usize, key: &Key<'_>, by: Option<SessionHandle>) {
        if hear_writes(self) {
            self.announce_write(db, *key, by);
        }
    }

    #[inline(never)]
    fn announce_write(&mut self, db: usize, key: Key<'_>, by: Option<SessionHandle>) {
        announce(self, KeyChange::Written { db, key: &key, by });
    }

    /// Empties a database. Returns its number of keys and its contents, or `None` if it was empty.
    pub fn clear_database(&mut self, db: usize, now: Now) -> Option<(usize, Cleared)> {
        let keys = self.keyspace.databases[db].len();
        announce(self, KeyChange::Flushing { db, has_keys: keys > 0, now });
        self.changes += keys as u64;
        (keys > 0).then(|| (keys, self.keyspace.databases[db].clear()))
    }

    /// Swaps two databases (SWAPDB).
    pub fn swap_databases(&mut self, a: usize, b: usize, now: Now) {
        announce(self, KeyChange::Swapping { a, b, now });
        self.keyspace.swap(a, b);
        self.changes += 1;
    }

    /// Publishes a keyspace notification, if its class is enabled, and queues the event for triggers.
    #[inline(always)]
    pub fn key_event(&mut self, db: usize, class: Class, event: &'static str, key: &Key<'_>) {
        if class.fires_triggers() {
            firing::on_event(self, db, event, key);
        }
        if self.config.notify_keyspace_events.has(class as u8) {
            self.publish_event(db, event, key.bytes);
        }
    }

    #[cold]
    pub(crate) fn publish_event(&mut self, db: usize, event: &'static str, key: &[u8]) {
        if self.is_key_hidden(key) {
            return;
        }
        let events = self.config.notify_keyspace_events;
        if events.by_key() {
            self.publish(Space::Channels, &channel("__keyspace@", db, key), event.as_bytes());
        }
        if events.by_event() {
            self.publish(Space::Channels, &channel("__keyevent@", db, event.as_bytes()), key);
        }
    }
}

pub(super) fn channel(start: &str, db: usize, end: &[u8]) -> Vec<u8> {
    let mut channel = Vec::with_capacity(start.len() + end.len() + 8);
    // Writing to memory cannot fail.
    let _ = write!(channel, "{start}{db}__:");
    channel.extend_from_slice(end);
    channel
}

#[cfg(test)]
mod tests {
    use super::Class;
    use seawall_config::KeyspaceEvents;

    #[test]
    fn classes_are_at_the_places_of_their_letters() {
        use Class::*;
        let classes = [
            (Generic, b'g'),
            (String, b'$'),
            (List, b'l'),
            (Set, b's'),
            (Hash, b'h'),
            (SortedSet, b'z'),
            (Expired, b'x'),
            (Evicted, b'e'),
            (Stream, b't'),
            (Module, b'd'),
            (Array, b'a'),
            (New, b'n'),
            (KeyMiss, b'm'),
            (Overwritten, b'o'),
            (TypeChanged, b'c'),
        ];
        for (class, letter) in classes {
            assert_eq!(KeyspaceEvents::LETTERS[class as usize], letter, "{class:?}");
            let selected = KeyspaceEvents::from_letters(&[letter, b'K']).unwrap();
            assert!(classes.iter().all(|(other, _)| selected.has(*other as u8) == (*other == class)));
        }
    }
}
