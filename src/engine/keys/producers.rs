//! Expiry of idempotent IDs in streams to which nothing is added any more.
//!
//! Each node does this by itself, replicas too. Only the primary checks these IDs, and its replication stream
//! contains the result.

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_data::keyspace::{DueFields, Entry, Stream};

use crate::Engine;

/// How many IDs of one stream a step removes at most.
const STEP_IDS_MAX: usize = 1000;

impl Engine {
    /// Removes expired IDs from one stream of a database. False if no stream had any.
    pub(crate) fn expire_producers_step(&mut self, db: usize, now: Now) -> bool {
        let (now_ms, hasher) = (now.wall.millis(), *self.keyspace.hasher());
        let database = &mut self.keyspace.databases[db];
        let name = match database.next_due_producers(now_ms) {
            DueFields::None => return false,
            DueFields::Stale => return true,
            DueFields::Of(name) => name,
        };
        if let Entry::Occupied(mut occupied) = database.entry(&hasher.key(&name)) {
            occupied.edit(|stream: &mut Stream| {
                stream.producers_mut().expire(now_ms, tuned!(STEP_IDS_MAX, 1..=3))
            });
        }
        true
    }
}
