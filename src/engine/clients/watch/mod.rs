//! WATCH: whether keys have changed since a client began to watch them.
//!
//! A key changes when its value changes, and when the key is created or removed, also by expiry or eviction.
//! A key that had already expired when it was watched counts as missing. So its removal is not a change.

mod changes;

use std::collections::BTreeMap;

use super::session::{SessionHandle, Sessions};

/// The clients that watch each key.
#[derive(Debug, Default)]
pub(crate) struct Watchers {
    /// For each database, the watchers of each key, sorted by client. No list is empty.
    databases: Vec<BTreeMap<Box<[u8]>, Vec<Watcher>>>,
    /// The number of watched keys. `clients` is the number of clients that watch any.
    keys: usize,
    clients: usize,
}

#[derive(Debug)]
struct Watcher {
    client: SessionHandle,
    /// The key had expired when the client began to watch it, and has not been removed yet.
    expired: bool,
}

/// The numbers of watched keys and their clients, for INFO.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct WatchFigures {
    /// Keys that are watched.
    pub keys: usize,
    /// Clients that watch keys.
    pub clients: usize,
}

impl Watchers {
    /// Whether no key is watched.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.keys == 0
    }

    /// The client's entry among the watchers of a key.
    fn find(&self, (db, key): &(usize, Box<[u8]>), client: SessionHandle) -> Option<&Watcher> {
        let watchers = self.databases.get(*db)?.get(key)?;
        let at = watchers.binary_search_by_key(&client, |watcher| watcher.client).ok()?;
        Some(&watchers[at])
    }

    /// Adds a client that does not watch this key yet.
    fn add(&mut self, (db, key): &(usize, Box<[u8]>), watcher: Watcher) {
        if self.databases.len() <= *db {
            self.databases.resize_with(db + 1, BTreeMap::new);
        }
        let watchers = self.databases[*db].entry(key.clone()).or_insert_with(|| {
            self.keys += 1;
            Vec::new()
        });
        let at = watchers.partition_point(|other| other.client < watcher.client);
        watchers.insert(at, watcher);
    }

    fn remove(&mut self, (db, key): &(usize, Box<[u8]>), client: SessionHandle) {
        let Some(watchers) = self.databases[*db].get_mut(key) else { return };
        if let Ok(at) = watchers.binary_search_by_key(&client, |watcher| watcher.client) {
            watchers.remove(at);
        }
        if watchers.is_empty() {
            self.databases[*db].remove(key);
            self.keys -= 1;
        }
    }

    fn expired(&self, place: &(usize, Box<[u8]>), client: SessionHandle) -> bool {
        self.find(place, client).is_some_and(|watcher| watcher.expired)
    }

    /// Marks the clients that watch a changed key, and adds them to `found`. The caller has to end their
    /// other watches. `is_there`: the key exists now.
    fn touch(
        &mut self,
        (db, key): (usize, &[u8]),
        is_there: bool,
        sessions: &mut Sessions,
        found: &mut Vec<SessionHandle>,
    ) {
        let watchers = self.databases.get_mut(db).and_then(|database| database.get_mut(key));
        for watcher in watchers.into_iter().flatten() {
            if watcher.expired && !is_there {
                // For this client the key was missing before. If a region or a replica has only hidden it, a write from
                // elsewhere can change it without removing it first.
                watcher.expired = false;
            } else {
                sessions[watcher.client].watch.changed = true;
                found.push(watcher.client);
            }
        }
    }

    /// The watched keys of a database.
    fn keys_of(&self, db: usize) -> Vec<Box<[u8]>> {
        self.databases.get(db).into_iter().flat_map(|database| database.keys().cloned()).collect()
    }
}
