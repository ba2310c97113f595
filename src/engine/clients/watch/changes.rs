//! Clients that watch keys, and changes of those keys.

use seawall_base::time::Now;
use seawall_data::keyspace::{Database, Key};

use super::{WatchFigures, Watcher};
use crate::Engine;
use crate::clients::session::SessionHandle;

impl Engine {
    /// The numbers for INFO.
    pub fn watch_figures(&self) -> WatchFigures {
        WatchFigures { keys: self.watchers.keys, clients: self.watchers.clients }
    }

    /// Lets a client watch a key of its selected database. If another watched key has changed already, there
    /// is nothing to do, since EXEC will fail.
    pub fn watch(&mut self, client: SessionHandle, key: &[u8], now: Now) {
        let session = &self.sessions[client];
        let place = (session.db, Box::from(key));
        if session.watch.changed || self.watchers.find(&place, client).is_some() {
            return;
        }
        let expired = self.is_expired(place.0, key, now);
        self.watchers.add(&place, Watcher { client, expired });
        let watch = &mut self.sessions[client].watch;
        self.watchers.clients += usize::from(watch.keys.is_empty());
        watch.key_bytes += place.1.len();
        watch.keys.push(place);
    }

    /// Ends all watches of a client.
    pub fn unwatch(&mut self, client: SessionHandle) {
        self.sessions[client].watch.changed = false;
        self.release_watch(client);
    }

    fn release_watch(&mut self, client: SessionHandle) {
        let watch = &mut self.sessions[client].watch;
        watch.key_bytes = 0;
        let keys = std::mem::take(&mut watch.keys);
        self.watchers.clients -= usize::from(!keys.is_empty());
        for place in &keys {
            self.watchers.remove(place, client);
        }
    }

    /// Whether a key that the client watches has changed or expired, or has come back because the clock was set back.
    pub(crate) fn is_watch_broken(&self, client: SessionHandle, now: Now) -> bool {
        let watch = &self.sessions[client].watch;
        let has_changed = |place @ (db, key): &(usize, Box<[u8]>)| {
            self.watchers.expired(place, client) != self.is_expired(*db, key, now) && self.holds(*db, key)
        };
        watch.changed || watch.keys.iter().any(has_changed)
    }

    pub(crate) fn is_expired(&self, db: usize, key: &[u8], now: Now) -> bool {
        let key = self.keyspace.hasher().key(key);
        let expiry = self.keyspace.databases[db].get(&key).and_then(|entry| entry.expiry());
        expiry.is_some_and(|expiry_ms| expiry_ms < now.wall.millis())
    }

    /// Handles the change of a key.
    #[cold]
    pub(crate) fn touch_watched(&mut self, db: usize, key: &Key<'_>) {
        let is_there = self.keyspace.databases[db].get(key).is_some();
        let mut found = Vec::new();
        self.watchers.touch((db, key.bytes), is_there, &mut self.sessions, &mut found);
        found.into_iter().for_each(|client| self.release_watch(client));
    }

    /// Called before the content of a database is replaced by that of database `by`, or by nothing. All
    /// watched keys in either count as changed, unless they are missing or expired both before and after.
    pub(crate) fn touch_watched_database(&mut self, db: usize, by: Option<usize>, now: Now) {
        let mut found = Vec::new();
        for key in self.watchers.keys_of(db) {
            let was_there = self.holds(db, &key);
            let will_be = by.is_some_and(|by| self.holds(by, &key));
            let will_be_expired = by.is_some_and(|by| self.is_expired(by, &key, now));
            if !was_there && !will_be {
                continue;
            }
            let watchers = self.watchers.databases[db].get_mut(&key);
            for watcher in watchers.into_iter().flatten() {
                let was_absent = watcher.expired || !was_there;
                if was_absent && (will_be_expired || !will_be) {
                    watcher.expired = will_be;
                } else {
                    self.sessions[watcher.client].watch.changed = true;
                    found.push(watcher.client);
                }
            }
        }
        found.into_iter().for_each(|client| self.release_watch(client));
    }

    /// Lets EXEC fail for the clients that watch one of these keys, whether or not it exists.
    pub(crate) fn break_watches(&mut self, is_meant: impl Fn(&[u8]) -> bool) {
        let watched = self.watchers.databases.iter().flatten().filter(|(key, _)| is_meant(key));
        for client in Vec::from_iter(watched.flat_map(|(_, watchers)| watchers).map(|it| it.client)) {
            self.sessions[client].watch.changed = true;
            self.release_watch(client);
        }
    }

    pub(crate) fn holds(&self, db: usize, key: &[u8]) -> bool {
        let database: &Database = &self.keyspace.databases[db];
        database.get(&self.keyspace.hasher().key(key)).is_some()
    }
}
