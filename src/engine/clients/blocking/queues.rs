//! The queues of blocked clients: one for each key, in the order in which clients came.
//!
//! A key with blocked clients becomes ready when it changes. Ready keys are listed once each, in the order in
//! which they became ready.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::time::Monotonic;

use crate::clients::session::SessionHandle;
use crate::clients::wait::Blocked;

/// A key, with the index of its database.
pub(super) type Place = (usize, Box<[u8]>);

/// The queues of all keys, and the clients that wait for acknowledgements.
#[derive(Debug, Default)]
pub struct Queues {
    /// The queues for each database. No queue is empty.
    databases: Vec<BTreeMap<Box<[u8]>, Queue>>,
    /// The number of queues.
    keys: usize,
    /// The number of blocked clients. `limited` counts those with a timeout.
    clients: usize,
    limited: usize,
    ready: Vec<Place>,
    /// Keys that become ready at a certain time.
    later: Vec<(Monotonic, Place)>,
    /// Clients that wait for acknowledgements (WAIT, WAITAOF), by ticket.
    copies: BTreeMap<u64, SessionHandle>,
    /// Acknowledgements or syncs have come since those clients were last checked.
    copied: bool,
    last_ticket: u64,
    /// Clients that are to be tried again at a certain time.
    retries: BTreeSet<(Monotonic, SessionHandle)>,
}

#[derive(Debug, Default)]
struct Queue {
    /// The clients by ticket.
    clients: BTreeMap<u64, SessionHandle>,
    /// How many of them also want to be tried when the key is removed.
    wanting_loss: usize,
    /// The key is among the ready ones.
    ready: bool,
    /// If it is ready for only some clients, their tickets.
    chosen: Option<BTreeSet<u64>>,
}

impl Queue {
    /// Makes it ready for all its clients. True if it has to be listed.
    fn make_ready(&mut self) -> bool {
        self.chosen = None;
        !std::mem::replace(&mut self.ready, true)
    }
}

/// The numbers of blocked clients and their keys, for INFO.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct WaitFigures {
    /// Clients that are blocked.
    pub clients: usize,
    /// Blocked clients with a timeout.
    pub clients_with_timeout: usize,
    /// Keys with blocked clients.
    pub keys: usize,
    /// Keys with blocked clients that also want to be tried when the key is removed.
    pub keys_on_loss: usize,
}

impl Queues {
    /// Whether no client is blocked on a key.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.keys == 0
    }

    /// Whether there are ready keys, or new acknowledgements.
    #[inline]
    pub fn is_any_ready(&self) -> bool {
        !self.ready.is_empty() || self.copied
    }

    /// Whether there are ready keys.
    pub fn is_any_key_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// Notes that acknowledgements or syncs have come.
    #[inline]
    pub fn note_copies(&mut self) {
        self.copied = !self.copies.is_empty();
    }

    /// The clients whose WAIT or WAITAOF may be fulfilled now.
    pub fn take_copied(&mut self) -> Vec<SessionHandle> {
        match std::mem::take(&mut self.copied) {
            true => self.copies.values().copied().collect(),
            false => Vec::new(),
        }
    }

    /// A ticket greater than all before. It is a client's place in its queues.
    pub fn new_ticket(&mut self) -> u64 {
        self.last_ticket += 1;
        self.last_ticket
    }

    /// Adds a client to the queues of its keys.
    pub fn enter(&mut self, client: SessionHandle, blocked: &Blocked) {
        if blocked.goal.is_some() {
            self.copies.insert(blocked.ticket, client);
        }
        if self.databases.len() <= blocked.db {
            self.databases.resize_with(blocked.db + 1, BTreeMap::new);
        }
        let database = &mut self.databases[blocked.db];
        for key in &blocked.keys {
            let queue = database.entry(key.as_slice().into()).or_insert_with(|| {
                self.keys += 1;
                Queue::default()
            });
            queue.clients.insert(blocked.ticket, client);
            queue.wanting_loss += usize::from(blocked.wants_loss);
        }
        self.clients += 1;
        self.limited += usize::from(blocked.deadline.is_some());
    }

    /// Removes a client from its queues.
    pub fn leave(&mut self, client: SessionHandle, blocked: &Blocked) {
        self.copies.remove(&blocked.ticket);
        self.cancel_retry(client, blocked.retry);
        for key in &blocked.keys {
            // A blocked client is in the queue of each of its keys, so the queue exists.
            let Some(queue) = self.databases[blocked.db].get_mut(key.as_slice()) else { continue };
            queue.clients.remove(&blocked.ticket);
            queue.wanting_loss -= usize::from(blocked.wants_loss);
            if queue.clients.is_empty() {
                self.databases[blocked.db].remove(key.as_slice());
                self.keys -= 1;
            }
        }
        self.clients -= 1;
        self.limited -= usize::from(blocked.deadline.is_some());
    }

    /// Sets when a blocked client is to be tried again. This replaces an earlier time.
    pub fn retry_at(&mut self, at: Monotonic, client: SessionHandle, blocked: &mut Blocked) {
        self.cancel_retry(client, blocked.retry.replace(at));
        self.retries.insert((at, client));
    }

    fn cancel_retry(&mut self, client: SessionHandle, at: Option<Monotonic>) {
        if let Some(at) = at {
            self.retries.remove(&(at, client));
        }
    }

    /// Takes a client whose time to be tried again has come.
    pub fn take_retry(&mut self, now: Monotonic) -> Option<SessionHandle> {
        self.retries.first().filter(|(at, _)| *at <= now)?;
        self.retries.pop_first().map(|(_, client)| client)
    }

    /// Marks a key as ready, since it has changed.
    pub fn touch(&mut self, db: usize, key: &[u8]) {
        let queue = self.databases.get_mut(db).and_then(|database| database.get_mut(key));
        if queue.is_some_and(Queue::make_ready) {
            self.ready.push((db, key.into()));
        }
    }

    /// Marks a key as ready for those of its clients that the change concerns.
    pub fn touch_some(&mut self, db: usize, key: &[u8], mut concerns: impl FnMut(SessionHandle) -> bool) {
        let Some(queue) = self.databases.get_mut(db).and_then(|database| database.get_mut(key)) else {
            return;
        };
        let tickets =
            queue.clients.iter().filter(|(_, client)| concerns(**client)).map(|(ticket, _)| *ticket);
        let mut tickets = BTreeSet::from_iter(tickets);
        if queue.ready {
            queue.chosen.iter_mut().for_each(|chosen| chosen.append(&mut tickets));
        } else if !tickets.is_empty() {
            (queue.ready, queue.chosen) = (true, Some(tickets));
            self.ready.push((db, key.into()));
        }
    }

    /// Marks a key as ready at a time, unless it has an earlier one.
    pub fn touch_at(&mut self, at: Monotonic, db: usize, key: &[u8]) {
        if !self.later.iter().any(|(_, place)| (place.0, &*place.1) == (db, key)) {
            self.later.push((at, (db, key.into())));
        }
    }

    /// Marks the keys as ready whose time from [`Queues::touch_at`] has come.
    pub fn touch_due(&mut self, now: Monotonic) {
        let due = Vec::from_iter(self.later.extract_if(.., |(at, _)| *at <= now));
        due.into_iter().for_each(|(_, (db, key))| self.touch(db, &key));
    }

    /// Marks all keys of a database as ready.
    pub fn touch_all(&mut self, db: usize) {
        let Some(database) = self.databases.get_mut(db) else { return };
        for (key, queue) in database {
            if queue.make_ready() {
                self.ready.push((db, key.clone()));
            }
        }
    }

    /// Takes the ready keys, each with the tickets of its clients if it is ready only for some. Further changes make them
    /// ready again.
    pub fn take_ready(&mut self) -> Vec<(Place, Option<BTreeSet<u64>>)> {
        let with_chosen = |place: Place| {
            let queue = self.databases[place.0].get_mut(&place.1);
            let chosen = queue.and_then(|queue| {
                queue.ready = false;
                queue.chosen.take()
            });
            (place, chosen)
        };
        self.ready.drain(..).map(with_chosen).collect()
    }

    /// The ticket of the last client in a key's queue.
    pub fn last(&self, (db, key): &Place) -> Option<u64> {
        self.databases[*db].get(key)?.clients.last_key_value().map(|(ticket, _)| *ticket)
    }

    /// The first client in a key's queue whose ticket is at least `from`.
    pub fn next(&self, (db, key): &Place, from: u64) -> Option<(u64, SessionHandle)> {
        let queue = self.databases[*db].get(key)?;
        queue.clients.range(from..).next().map(|(ticket, client)| (*ticket, *client))
    }

    /// Whether a client in a key's queue wants to be tried when the key is removed.
    pub fn is_loss_wanted(&self, (db, key): &Place) -> bool {
        self.databases[*db].get(key).is_some_and(|queue| queue.wanting_loss > 0)
    }

    /// The numbers for INFO.
    pub fn figures(&self) -> WaitFigures {
        let queues = self.databases.iter().flat_map(|database| database.values());
        WaitFigures {
            clients: self.clients,
            clients_with_timeout: self.limited,
            keys: self.keys,
            keys_on_loss: queues.filter(|queue| queue.wanting_loss > 0).count(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::blocking::Goal;
    use crate::clients::session::{Sessions, User};
    use seawall_base::address::Address;
    use seawall_base::protocol::request::OwnedRequest;
    use seawall_base::time::{Now, UnixTime};
    use seawall_ha::replication::Copies;

    #[test]
    fn a_client_is_tried_again_once_and_only_while_it_waits() {
        let now = Now { mono: Monotonic(0), wall: UnixTime(0) };
        let address = Address::Unix("client".into());
        let client = Sessions::default().open(address.clone(), address, Some(User::Default), now);
        let mut queues = Queues::default();
        let goal = Goal { replicas: 1, copies: Copies::Received, local: false };
        let mut blocked = Blocked::for_copies(goal, OwnedRequest::default(), 0, 1, None);
        queues.enter(client, &blocked);
        queues.retry_at(Monotonic(5), client, &mut blocked);
        queues.retry_at(Monotonic(6), client, &mut blocked);
        assert_eq!(queues.retries.len(), 1);
        queues.leave(client, &blocked);
        assert_eq!(queues.retries.len(), 0);
    }
}
