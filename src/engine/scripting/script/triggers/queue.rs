//! The events of the open batch. Their keys share one buffer, so a small write allocates nothing.

use std::ops::Range;

use seawall_base::protocol::request::OwnedRequest;
use seawall_data::keyspace::{Key, ObjectRef, Value};

use crate::scripting::lua::OldForm;

/// After a large batch, the buffers are freed.
const KEPT_BYTES_MAX: usize = 64 << 10;

/// What has expired: a string, the names and values of a hash in turn, or the names of some fields or members.
#[derive(Debug)]
pub(crate) struct OldValue {
    pub form: OldForm,
    pub words: OwnedRequest,
}

impl OldValue {
    /// `None` for other types. Fields that had expired before `expiry_ms` are left out.
    pub(super) fn of(value: Value<'_>, expiry_ms: i64) -> Option<Box<OldValue>> {
        let (mut form, mut words) = (OldForm::String, OwnedRequest::default());
        match value {
            Value::Int(number) => words.push(itoa::Buffer::new().format(number).as_bytes()),
            Value::Bytes(bytes) => words.push(bytes),
            Value::Object(ObjectRef::Hash(hash)) => {
                form = OldForm::Hash;
                hash.each(expiry_ms, |it| {
                    [it.name, it.value]
                        .iter()
                        .for_each(|item| words.push(item.text(&mut itoa::Buffer::new())))
                });
            }
            Value::Object(_) => return None,
        }
        Some(Box::new(OldValue { form, words }))
    }
}

#[derive(Debug)]
pub(super) struct Event {
    pub db: usize,
    pub name: &'static str,
    pub slot: u16,
    pub old: Option<Box<OldValue>>,
    key: Range<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Queue {
    events: Vec<Event>,
    keys: Vec<u8>,
}

impl Queue {
    pub fn push(&mut self, db: usize, name: &'static str, key: &Key<'_>, old: Option<Box<OldValue>>) {
        let start = self.keys.len();
        self.keys.extend_from_slice(key.bytes);
        self.events.push(Event { db, name, slot: key.slot, old, key: start..self.keys.len() });
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// The events from this index on, each with its key.
    pub fn iter_from(&self, first: usize) -> impl Iterator<Item = (&Event, &[u8])> {
        self.events[first..].iter().map(|event| (event, &self.keys[event.key.clone()]))
    }

    /// Old values are left out: the keyspace has become smaller by as much.
    pub fn bytes(&self) -> usize {
        size_of_val(&self.events[..]) + self.keys.len()
    }

    pub fn clear(&mut self) {
        if self.bytes() > KEPT_BYTES_MAX {
            *self = Queue::default();
        }
        self.events.clear();
        self.keys.clear();
    }
}
