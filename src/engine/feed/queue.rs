//! The events of the open batch, which become entries when it ends.
//!
//! The engine reports most changes twice: as a write, and with a keyspace event. Some commands have no event. So a write
//! is queued as [`CHANGED`], and any event of the same key in the batch takes its place.

use std::collections::BTreeSet;
use std::ops::Range;

use super::entry::CHANGED;

/// After a large batch, the queue is shrunk to this many events, and 64 bytes for each.
const KEPT_EVENTS: usize = 1024;

/// What an event is about.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    Key(&'a [u8]),
    /// A key, and its expired field or member.
    Field(&'a [u8], &'a [u8]),
    /// The whole database.
    Database,
    /// The whole database, and the one with which it was swapped.
    Databases(usize),
}

#[derive(Debug)]
enum Stored {
    Key(Range<usize>),
    Field(Range<usize>, Range<usize>),
    Database,
    Databases(usize),
}

#[derive(Debug)]
struct Event {
    name: &'static str,
    db: usize,
    subject: Stored,
}

#[derive(Debug, Default)]
pub(super) struct Queue {
    events: Vec<Event>,
    /// The keys and fields of all events.
    bytes: Vec<u8>,
}

impl Queue {
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub fn memory_bytes(&self) -> usize {
        self.events.len() * size_of::<Event>() + self.bytes.len()
    }

    pub fn push(&mut self, db: usize, name: &'static str, subject: Subject<'_>) {
        // A write and its event are mostly reported one after the other, in either order.
        if let (Subject::Key(key), Some(last)) = (subject, self.events.last())
            && (name == CHANGED || last.name == CHANGED)
            && self.key_of(last) == Some((db, key))
        {
            if let Some(last) = self.events.last_mut().filter(|it| it.name == CHANGED) {
                last.name = name;
            }
            return;
        }
        let subject = match subject {
            Subject::Key(key) => Stored::Key(self.keep(key)),
            Subject::Field(key, field) => Stored::Field(self.keep_key(db, key), self.keep(field)),
            Subject::Database => Stored::Database,
            Subject::Databases(other) => Stored::Databases(other),
        };
        self.events.push(Event { name, db, subject });
    }

    fn keep(&mut self, text: &[u8]) -> Range<usize> {
        self.bytes.extend_from_slice(text);
        self.bytes.len() - text.len()..self.bytes.len()
    }

    /// The fields that expire together share one copy of their key.
    fn keep_key(&mut self, db: usize, key: &[u8]) -> Range<usize> {
        match self.events.last() {
            Some(last @ Event { subject: Stored::Field(at, _), .. })
                if self.key_of(last) == Some((db, key)) =>
            {
                at.clone()
            }
            _ => self.keep(key),
        }
    }

    fn key_of(&self, event: &Event) -> Option<(usize, &[u8])> {
        match &event.subject {
            Stored::Key(key) | Stored::Field(key, _) => Some((event.db, &self.bytes[key.clone()])),
            Stored::Database | Stored::Databases(_) => None,
        }
    }

    /// Shows the events in their order, each with its database and name, and then forgets them.
    pub fn drain(&mut self, mut each: impl FnMut(usize, &'static str, Subject<'_>)) {
        let named = self.keys_with_events();
        for event in &self.events {
            if event.name != CHANGED || self.key_of(event).is_some_and(|key| !named.contains(&key)) {
                each(event.db, event.name, self.subject_of(event));
            }
        }
        self.clear();
    }

    /// The keys that have a keyspace event. They are only collected if a write without one is left.
    fn keys_with_events(&self) -> BTreeSet<(usize, &[u8])> {
        if self.events.iter().all(|event| event.name != CHANGED) {
            return BTreeSet::new();
        }
        self.events.iter().filter(|event| event.name != CHANGED).filter_map(|it| self.key_of(it)).collect()
    }

    fn subject_of(&self, event: &Event) -> Subject<'_> {
        match &event.subject {
            Stored::Key(key) => Subject::Key(&self.bytes[key.clone()]),
            Stored::Field(key, field) => Subject::Field(&self.bytes[key.clone()], &self.bytes[field.clone()]),
            Stored::Database => Subject::Database,
            Stored::Databases(other) => Subject::Databases(*other),
        }
    }

    pub fn clear(&mut self) {
        self.events.clear();
        self.bytes.clear();
        self.events.shrink_to(KEPT_EVENTS);
        self.bytes.shrink_to(KEPT_EVENTS * 64);
    }
}
