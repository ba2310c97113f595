//! What this node writes into the replication stream, and the position that it has reached.

use seawall_ha::replication::{Backlog, ReplicationId};

use crate::Engine;
use crate::clients::session::SessionHandle;
use crate::durability::effects::{Audience, Piece, Reader};
use crate::durability::persistence::Position;

impl Engine {
    /// A new random replication ID.
    pub fn new_replication_id(&mut self) -> ReplicationId {
        ReplicationId::from_random([self.random(), self.random(), self.random()])
    }

    /// Passes complete batches of effects on: to `to_log` for the AOF, and to the backlog for replicas.
    pub fn hand_over(&mut self, to_log: impl FnMut(Piece<'_>)) {
        let replication = &mut self.replication;
        self.effects.drain(to_log, |piece| match piece {
            Piece::Bytes(bytes) => replication.advance(bytes),
            Piece::Buffer(bytes) => replication.advance(&bytes),
            Piece::Blocks(blocks) => replication.advance_by_blocks(blocks),
        });
        if !self.replication.is_replica() && !self.effects.is_within_batch() {
            self.following.note_offset(self.changes, self.replication.stream.offset());
        }
        self.trim_backlog();
    }

    /// The offset after everything that has been done, including what has not been handed over yet.
    pub fn replication_offset(&self) -> u64 {
        let pending =
            if self.effects.readers().replicas { self.effects.pending_bytes(Reader::Replicas) } else { 0 };
        self.replication.stream.offset() + pending as u64
    }

    /// Notes the positions that a client's WAIT and WAITAOF have to wait for: after it has written, or was told that a write of its is
    /// there already.
    #[inline]
    pub fn note_write(&mut self, client: SessionHandle) {
        let readers = self.effects.readers();
        if readers.replicas {
            self.sessions[client].last_write.offset = self.replication_offset();
        }
        if readers.log {
            let position = self.aof.policy.accepted() + self.effects.pending_bytes(Reader::Log) as u64;
            self.sessions[client].last_write.aof = position;
        }
    }

    /// The data's position in the replication stream. `None` if it is unknown, or in the middle of an atomic
    /// batch.
    pub fn position(&self) -> Option<Position> {
        let replication = &self.replication;
        let (is_known, db) = match &replication.upstream {
            Some(upstream) => (upstream.has_position, upstream.db),
            None => (replication.backlog.is_some(), self.effects.selected().unwrap_or(0)),
        };
        if !is_known || self.effects.is_within_batch() {
            return None;
        }
        Some(Position { id: replication.stream.id(), offset: self.replication_offset(), db })
    }

    /// Updates the readers of effects: the AOF, and the backlog of a primary. All effects must have been
    /// handed over.
    pub fn update_readers(&mut self) {
        let replication = &self.replication;
        let replicas = replication.backlog.is_some() && !replication.is_replica();
        let readers = Audience { log: self.aof.policy.collects() && !self.has_group_log(), replicas };
        if readers != self.effects.readers() {
            self.effects.set_readers(readers);
        }
    }

    /// Starts the backlog, if there is none. From here on the stream is kept for replicas.
    pub fn open_backlog(&mut self) {
        if self.replication.backlog.is_none() {
            self.replication.backlog = Some(Backlog::new(self.replication.stream.offset()));
            self.update_readers();
        }
    }
}
