//! What an import keeps from one call to the next.

use seawall_ha::cluster::SlotSet;
use seawall_ha::replication::Batches;

use super::state::Peer;
use crate::roles::migration::Decoding;
use crate::roles::replication::following::Writer;

/// The target's side of a job.
#[derive(Debug)]
pub struct Importer {
    pub(super) slots: SlotSet,
    pub(super) source: Writer,
    pub(super) db: usize,
    /// Bytes that have not been applied. `batches` has read some of them.
    pub(super) pending: Vec<u8>,
    pub(super) batches: Batches,
    pub(super) decoding: Decoding,
    pub(super) has_more: bool,
}

impl Importer {
    /// The slots must be empty and hidden.
    pub fn new(slots: SlotSet, source: Peer) -> Importer {
        let (pending, batches, decoding) = Default::default();
        Importer { slots, source: writer_of(source), db: 0, pending, batches, decoding, has_more: false }
    }

    /// For a Redis whose `redis_version` is known. What some commands of JSON do depends on it.
    pub fn from_redis(slots: SlotSet, version: &str) -> Importer {
        Importer { source: Writer::parse(version), ..Importer::new(slots, Peer::Redis) }
    }

    /// The slots of the job.
    pub fn slots(&self) -> &SlotSet {
        &self.slots
    }

    /// Selects a database that exists.
    pub fn select(&mut self, db: usize) {
        self.db = db;
    }

    /// Whether the last call has stopped before the end of its input.
    pub fn has_more(&self) -> bool {
        self.has_more
    }

    /// The bytes that have come and are not applied.
    pub fn pending_bytes(&self) -> usize {
        self.pending.len()
    }
}

fn writer_of(source: Peer) -> Writer {
    match source {
        Peer::Seawall => Writer::Seawall,
        Peer::Valkey => Writer::Valkey,
        // It is 8.4 or later. With this version a command is refused if those before and after it disagree.
        Peer::Redis => Writer::Redis([8, 7, 0]),
    }
}
