//! Notifications that name the hash fields or set members that a command has changed. Redis calls them subkey notifications.
//!
//! | letter | channel | message |
//! |---|---|---|
//! | `S` | `__subkeyspace@DB__:KEY` | event, a bar, fields |
//! | `T` | `__subkeyevent@DB__:EVENT` | the key with its length, a bar, fields |
//! | `I` | `__subkeyspaceitem@DB__:KEY`, a line feed, one field | event |
//! | `V` | `__subkeyspaceevent@DB__:EVENT`, a bar, the key | fields |
//!
//! Fields have their lengths, as in `1:a,3:age`. These channels need the class `h` or `s`, but neither `K` nor `E`.

use std::cell::LazyCell;

use seawall_data::keyspace::Key;

use super::notify::{Class, channel};
use crate::Engine;
use crate::clients::pubsub::Space;
use crate::feed::hooks;
use crate::host::events::on_key_event;
use crate::host::propagation;
use crate::host::unreplicated::Change;
use crate::triggers::firing;

/// The positions of `S`, `T`, `I` and `V` in [`KeyspaceEvents::LETTERS`](seawall_config::KeyspaceEvents::LETTERS).
const BY_KEY: u8 = 17;
const BY_EVENT: u8 = 18;
const BY_FIELD: u8 = 19;
const BY_EVENT_AND_KEY: u8 = 20;

impl Engine {
    /// Whether a client may get the names of changed fields.
    #[doc(hidden)]
    #[inline(always)]
    pub fn publishes_fields(&self, class: Class) -> bool {
        let events = self.config.notify_keyspace_events;
        events.is_set(class as u8)
            && (BY_KEY..=BY_EVENT_AND_KEY).any(|letter| events.is_set(letter))
            && self.pubsub.clients() > 0
    }

    /// [`Engine::key_event`] for a hash or a set. `fields` is called only if their names are needed.
    #[doc(hidden)]
    #[inline(always)]
    pub fn field_event<'f>(
        &mut self,
        db: usize,
        (class, event): (Class, &'static str),
        key: &Key<'_>,
        fields: impl FnOnce() -> Vec<&'f [u8]>,
    ) {
        if self.hosting.is_on() && !on_key_event(self, db, class, event, key.bytes) {
            return;
        }
        let fields = LazyCell::new(fields);
        if self.hosting.is_on() && matches!(event, "hexpire" | "hpersist" | "sexpire" | "spersist") {
            let timed_fields = || fields.iter().map(|field| field.to_vec()).collect();
            propagation::note(self, db, key.bytes, || {
                Some(Change { timed_fields: timed_fields(), ..Change::default() })
            });
        }
        if self.feed.is_used {
            let expired = if matches!(event, "hexpired" | "sexpired") { &fields[..] } else { &[] };
            hooks::on_event(self, (db, key.bytes), (class, event), expired);
        }
        firing::on_event(self, db, event, key);
        if self.config.notify_keyspace_events.is_set(class as u8) {
            self.publish_event(db, event, key.bytes);
            if self.publishes_fields(class) && !self.is_slot_hidden(key.slot) {
                self.publish_fields(db, event.as_bytes(), key.bytes, &fields);
            }
        }
    }

    #[cold]
    fn publish_fields(&mut self, db: usize, event: &[u8], key: &[u8], fields: &[&[u8]]) {
        let (events, list) = (self.config.notify_keyspace_events, with_lengths(fields));
        let joined = |first: &[u8], second: &[u8]| [first, second].join(&b'|');
        if events.is_set(BY_KEY) {
            self.publish(Space::Channels, &channel("__subkeyspace@", db, key), &joined(event, &list));
        }
        if events.is_set(BY_EVENT) {
            let message = joined(&with_lengths(&[key]), &list);
            self.publish(Space::Channels, &channel("__subkeyevent@", db, event), &message);
        }
        // With a line feed in the key, a subscriber could not tell where the field begins.
        if events.is_set(BY_FIELD) && !key.contains(&b'\n') {
            self.publish_each_field(channel("__subkeyspaceitem@", db, key), event, fields);
        }
        if events.is_set(BY_EVENT_AND_KEY) {
            self.publish(Space::Channels, &channel("__subkeyspaceevent@", db, &joined(event, key)), &list);
        }
    }

    fn publish_each_field(&mut self, mut channel: Vec<u8>, event: &[u8], fields: &[&[u8]]) {
        channel.push(b'\n');
        let start = channel.len();
        for field in fields {
            channel.truncate(start);
            channel.extend_from_slice(field);
            self.publish(Space::Channels, &channel, event);
        }
    }
}

fn with_lengths(names: &[&[u8]]) -> Vec<u8> {
    let mut list = Vec::new();
    for name in names {
        for part in [itoa::Buffer::new().format(name.len()).as_bytes(), b":", name, b","] {
            list.extend_from_slice(part);
        }
    }
    list.pop();
    list
}
