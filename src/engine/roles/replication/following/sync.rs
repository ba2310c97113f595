//! A full resync: a snapshot from the primary replaces the data.
//!
//! From the moment at which the old data is dropped until the snapshot is complete, the node has no valid
//! replication ID and offset.

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_data::keyspace::Keyspace;
use seawall_ha::replication::{Backlog, ReplicationId, Start};

use crate::changes::KeyChange;
use crate::changes::listeners::announce;
use crate::host::contract::Stage;
use crate::host::events;
use crate::stored::{self, Incoming};
use crate::{Engine, Failure};

/// What happens to the old data while a snapshot is loaded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Instead {
    /// The old data is dropped first.
    OfAll,
    /// It is kept in case the transfer fails, but not served, since it belongs to another stream.
    Hidden,
    /// It is kept and served: it is an earlier state of the same stream.
    Shown,
}

/// What the first bytes of a snapshot tell about its data.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Glimpse {
    /// The snapshot contains no keys.
    pub is_empty: bool,
    /// The data's origin, if the snapshot names it ([`crate::roles::replication::Replication::origin`]).
    pub origin: Option<ReplicationId>,
    /// How the primary has started, if the snapshot tells.
    pub start: Option<Start>,
}

impl Engine {
    /// Begins to load a snapshot of this size. The old data is dropped now, or kept until the snapshot is
    /// complete.
    pub fn begin_full_sync(&mut self, total_bytes: u64, instead: Instead, now: Now) {
        self.forget_loaded_position();
        self.forget_incoming_shard_state();
        self.following.is_loading_snapshot = true;
        if instead != Instead::OfAll {
            self.following.serves_meanwhile = instead == Instead::Shown;
            sometimes!("replica: serves old data while it loads", instead == Instead::Shown);
            stored::begin_beside(self);
        } else {
            self.forget_all(now);
        }
        self.begin_load(total_bytes, now);
    }

    /// Whether a full resync has begun to load its snapshot, and has neither ended nor been given up.
    #[doc(hidden)]
    pub fn is_loading_from_primary(&self) -> bool {
        self.following.is_loading_snapshot
    }

    /// Whether the old data is served while a snapshot is loaded (`async_loading` in INFO).
    pub fn is_async_loading(&self) -> bool {
        self.following.incoming.is_some() && self.following.serves_meanwhile
    }

    /// Drops all data, and the replication ID and offset that belong to it.
    pub fn forget_all(&mut self, now: Now) {
        events::announce_flush(self, Stage::Begun, None, false);
        self.note_unlogged_change();
        stored::clear(self, now);
        events::announce_flush(self, Stage::Ended, None, false);
        self.replace_shard_state();
        self.tracked_keys_flushed();
        self.forget_position();
    }

    fn forget_position(&mut self) {
        let id = self.new_replication_id();
        self.drop_replicas();
        let replication = &mut self.replication;
        replication.serving.forget_lost();
        replication.stream.forget(id);
        replication.origin = Some(id);
        replication.has_loaded = true;
        replication.backlog = None;
        if let Some(upstream) = &mut replication.upstream {
            upstream.has_position = false;
        }
        self.following.own_expiries.clear();
        self.update_readers();
    }

    /// Completes a full resync. `place` is the replication ID and offset of the snapshot, if the primary
    /// named them. A snapshot that was loaded beside the old data replaces it now, together with these
    /// libraries.
    pub fn end_full_sync(
        &mut self,
        place: Option<(ReplicationId, u64)>,
        libraries: &[Vec<u8>],
        now: Now,
    ) -> Result<(), Failure> {
        if let Some(keyspace) = self.following.incoming.take() {
            self.forget_all(now);
            stored::adopt(
                self,
                Incoming {
                    databases: keyspace.databases.into_iter().collect(),
                    libraries: libraries.to_vec(),
                },
            )?;
        }
        let replication = &mut self.replication;
        if let Some((id, offset)) = place {
            // A forkless snapshot of Valkey has the writes since its announcement too, and names its offset again at its end.
            let super::Following { is_valkey, said, .. } = &self.following;
            let at_end = said.offset.filter(|_| *is_valkey && said.id == Some(id));
            replication.stream.follow(id, offset.max(at_end.unwrap_or(0)));
        }
        replication.backlog = Some(Backlog::new(replication.stream.offset()));
        replication.origin = self.following.said.origin;
        self.following.writers.on_full_sync(replication.stream.id());
        if let Some(upstream) = &mut replication.upstream {
            upstream.is_followed = true;
            upstream.has_position = place.is_some();
            upstream.is_torn = false;
            // After a snapshot a primary sends a SELECT. But a primary that is a replica itself only forwards
            // the stream that it gets.
            upstream.db = self.following.said.db.unwrap_or(0);
            upstream.refused = None;
            upstream.refused_since = None;
        }
        if let Some(cluster) = &mut self.cluster {
            // The primary names the slots that are still open after the snapshot.
            cluster.open.clear();
        }
        self.changes += self.persistence.loaded.keys;
        self.regain_exactness();
        self.end_sync_load();
        self.forget_loaded_position();
        self.update_readers();
        (0..self.keyspace.databases.len()).for_each(|db| announce(self, KeyChange::Resynced { db, now }));
        self.serve_waiting(now);
        Ok(())
    }

    /// Gives up a full resync. What was loaded is dropped. Old data that was kept stays.
    pub fn fail_full_sync(&mut self, now: Now) {
        let was_beside = self.is_loading_beside();
        stored::give_up(self);
        self.hosting.end_load(Stage::Failed);
        if was_beside {
            sometimes!("replica: keeps old data after a failed load");
            self.forget_incoming_shard_state();
            self.imports.fail_snapshot();
        } else {
            self.forget_all(now);
            self.imports = Default::default();
        }
        self.end_sync_load();
        self.forget_loaded_position();
    }

    /// The memory of a snapshot that is loaded beside the data, in bytes.
    pub fn incoming_bytes(&self) -> usize {
        self.following.incoming.as_ref().map_or(0, Keyspace::memory_bytes)
    }
}
