//! A queue of future events, ordered by time. Events of the same time happen in the order in which they were
//! scheduled.

use std::collections::BTreeMap;

use crate::clock::Nanos;

/// Identifies a scheduled event, so that it can be cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key(Nanos, u64);

/// A queue of future events.
#[derive(Debug)]
pub struct Queue<E> {
    events: BTreeMap<Key, E>,
    sequence: u64,
}

impl<E> Default for Queue<E> {
    fn default() -> Self {
        Queue { events: BTreeMap::new(), sequence: 0 }
    }
}

impl<E> Queue<E> {
    /// Schedules an event for true time `at`.
    pub fn schedule(&mut self, at: Nanos, event: E) -> Key {
        self.sequence += 1;
        let key = Key(at, self.sequence);
        self.events.insert(key, event);
        key
    }

    /// Cancels an event. Does nothing if it has already happened.
    pub fn cancel(&mut self, key: Key) {
        self.events.remove(&key);
    }

    /// When the next event is due.
    pub fn next_at(&self) -> Option<Nanos> {
        self.events.first_key_value().map(|(key, _)| key.0)
    }

    /// Removes and returns the next event, if it is due at `now`.
    pub fn pop_due(&mut self, now: Nanos) -> Option<E> {
        if self.next_at()? > now {
            return None;
        }
        self.events.pop_first().map(|(_, event)| event)
    }

    /// Removes all events.
    pub fn clear(&mut self) {
        self.events.clear();
    }
}
