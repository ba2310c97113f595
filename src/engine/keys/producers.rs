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
    /// Removes expired IDs from one stream of each database.
    pub(crate) fn expire_producers_step(&mut self, now: Now) {
        let (now_ms, hasher) = (now.wall.millis(), *self.keyspace.hasher());
        for database in &mut self.keyspace.databases {
            let DueFields::Of(name) = database.next_due_producers(now_ms) else { continue };
            let key = hasher.key(&name);
            if let Entry::Occupied(mut occupied) = database.entry(&key) {
                occupied.edit(|stream: &mut Stream| {
                    stream.producers_mut().expire(now_ms, tuned!(STEP_IDS_MAX, 1..=3))
                });
            }
        }
    }
}
