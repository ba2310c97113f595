//! The events of the open batch, which become entries when it ends.
//!
//! The engine reports most changes twice: as a write, and with a keyspace event. Some commands have no event. So a write
//! is queued as [`CHANGED`], and an event of that key which the same command reports later takes its place. The event of
//! another command must not, since the rules may leave that event out.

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
    /// The number of the command that has reported it.
    command: u64,
    /// It is an expiry or an eviction, whose write is reported after the event and has not been yet.
    awaits_write: bool,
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

    pub fn push(&mut self, (db, command): (usize, u64), name: &'static str, subject: Subject<'_>) {
        if let Subject::Key(key) = subject
            && self.merges_with_last((db, command), name, key)
        {
            return;
        }
        let subject = match subject {
            Subject::Key(key) => Stored::Key(self.keep(key)),
            Subject::Field(key, field) => Stored::Field(self.keep_key(db, key), self.keep(field)),
            Subject::Database => Stored::Database,
            Subject::Databases(other) => Stored::Databases(other),
        };
        self.events.push(Event {
            name,
            db,
            subject,
            command,
            awaits_write: matches!(name, "expired" | "evicted"),
        });
    }

    /// A write and its event are mostly reported one after the other. True if the last event now stands for both.
    fn merges_with_last(&mut self, (db, command): (usize, u64), name: &'static str, key: &[u8]) -> bool {
        let is_related =
            self.events.last().is_some_and(|it| it.command == command && self.key_of(it) == Some((db, key)));
        match self.events.last_mut().filter(|_| is_related) {
            Some(last) if last.name == CHANGED => last.name = name,
            Some(last) if last.awaits_write && name == CHANGED => last.awaits_write = false,
            _ => return false,
        }
        true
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
        let replaced = self.replaced_writes();
        for (_, event) in self.events.iter().enumerate().filter(|(at, _)| !replaced.contains(at)) {
            each(event.db, event.name, self.subject_of(event));
        }
        self.clear();
    }

    /// The positions of the writes whose event has not come directly after them, as with RENAME.
    fn replaced_writes(&self) -> BTreeSet<usize> {
        let (mut replaced, mut later) = (BTreeSet::new(), BTreeSet::new());
        let first = self.events.iter().position(|event| event.name == CHANGED).unwrap_or(self.events.len());
        for (at, event) in self.events.iter().enumerate().skip(first).rev() {
            if event.name != CHANGED {
                later.insert((event.command, self.key_of(event)));
            } else if later.contains(&(event.command, self.key_of(event))) {
                replaced.insert(at);
            }
        }
        replaced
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
