//! Announces changes of keys to the listeners, and publishes keyspace notifications.
//!
//! Handlers report changes with [`Call::changed`](crate::Call::changed) and
//! [`Call::event`](crate::Call::event). An event is a message to the channel of its key,
//! `__keyspace@DB__:KEY`, and to that of its name, `__keyevent@DB__:NAME`, if `notify-keyspace-events`
//! selects them. These messages are not replicated, since replicas publish their own.

use std::io::Write;

use seawall_base::time::Now;
use seawall_data::dump::Format;
use seawall_data::keyspace::{Cleared, Key};

pub use super::event_class::Class;
#[doc(hidden)]
pub use super::event_class::NewerClass;
use crate::changes::KeyChange;
use crate::changes::listeners::{announce, hear_writes};
use crate::clients::pubsub::Space;
use crate::clients::session::SessionHandle;
use crate::feed::hooks;
use crate::host::contract::Event;
use crate::host::events::on_key_event;
use crate::roles::regions::aside::delete_aside;
use crate::triggers::firing;
use crate::{Call, Engine};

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
        self.hosting.notify(Event::Swapped(a, b));
        self.changes += 1;
    }

    /// Publishes a keyspace notification, if its class is enabled, and queues the event for triggers and the feed.
    #[inline(always)]
    pub fn key_event(&mut self, db: usize, class: Class, event: &'static str, key: &Key<'_>) {
        self.key_event_unless_published(db, (class, event), key, false);
    }

    /// [`Engine::key_event`] for an event that subscribers may have got already.
    #[inline(always)]
    pub(crate) fn key_event_unless_published(
        &mut self,
        db: usize,
        (class, event): (Class, &'static str),
        key: &Key<'_>,
        is_published: bool,
    ) {
        if class != Class::KeyMiss {
            delete_aside(self, db, key);
        }
        if self.hosting.is_on() && !on_key_event(self, db, class, event, key.bytes) {
            return;
        }
        hooks::on_event(self, (db, key.bytes), (class, event), &[]);
        if class.fires_triggers() {
            firing::on_event(self, db, event, key);
        }
        if self.config.notify_keyspace_events.has(class as u8) && !is_published {
            self.publish_event(db, event, key.bytes);
        }
    }

    #[cold]
    pub(crate) fn publish_event(&mut self, db: usize, event: &str, key: &[u8]) {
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

impl Call<'_> {
    /// [`Call::changed`] for an event of a class that [`Class`] lacks. It does what [`Engine::key_event`] does for a write.
    #[doc(hidden)]
    pub fn changed_newer(&mut self, class: NewerClass, event: &'static str, key: &Key<'_>) {
        self.changed_quietly(key);
        let (engine, db) = (&mut *self.engine, self.db);
        let format = if class == NewerClass::Bitmap { Format::Bitmap } else { Format::PathHash };
        engine.replication.serving.newer_keys.note(format, key.bytes);
        delete_aside(engine, db, key);
        if engine.hosting.is_on() && !on_key_event(engine, db, Class::Module, event, key.bytes) {
            return;
        }
        hooks::on_event(engine, (db, key.bytes), (Class::Module, event), &[]);
        firing::on_event(engine, db, event, key);
        if engine.config.notify_keyspace_events.has(class as u8) {
            engine.publish_event(db, event, key.bytes);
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
