//! Which server has written the commands that are applied. Some JSON commands mean other things in other versions.
//!
//! An RDB file names its writer. That holds for the AOF whose base it is, or for the replication stream after it, as long
//! as the stream keeps its ID: each restart and each failover changes that. A replica passes the stream on unchanged, so
//! its own RDB files name the stream's writer in a further field.

mod kind;

pub use kind::Writer;

use seawall_ha::replication::ReplicationId;

use crate::Engine;

#[derive(Default)]
pub(crate) struct Writers {
    /// Of the files that are being loaded.
    pub file: Writer,
    /// What they have in [`Writer::AUX`].
    named: Option<(ReplicationId, Writer)>,
    stream: Option<(ReplicationId, Writer)>,
    /// The commands in these files whose effect was in doubt.
    pub doubts: usize,
}

impl Writers {
    pub fn on_load(&mut self) {
        *self = Writers { stream: self.stream, ..Writers::default() };
    }

    pub fn on_full_sync(&mut self, id: ReplicationId) {
        self.stream = Some((id, self.named.map_or(self.file, |(_, writer)| writer)));
    }

    pub fn on_start(&mut self) {
        self.stream = self.named;
    }
}

#[doc(hidden)]
impl Engine {
    /// Learns what an AUX field tells of writers.
    pub fn note_loaded_writer(&mut self, name: &[u8], value: &[u8]) {
        let (writers, text) = (&mut self.following.writers, std::str::from_utf8(value).unwrap_or_default());
        match name {
            b"redis-ver" => writers.file = Writer::parse(text),
            b"valkey-ver" => writers.file = Writer::Valkey,
            // Only Seawall writes these, after a version of Redis.
            b"repl-origin" | b"repl-followed" | b"repl-start" => writers.file = Writer::Seawall,
            _ if name == Writer::AUX.as_bytes() => {
                let (id, writer) = text.split_once(' ').unwrap_or_default();
                writers.named = ReplicationId::parse(id.as_bytes()).map(|id| (id, Writer::parse(writer)));
                writers.file = Writer::Seawall;
            }
            _ => {}
        }
    }

    /// Notes that an AOF's base of commands has checksums, which only Seawall writes.
    pub fn note_own_base(&mut self) {
        self.following.writers.file = Writer::Seawall;
    }

    /// The value of [`Writer::AUX`], if a file needs it. Without it a replica takes this node for the writer.
    pub fn stream_writer_field(&self) -> Option<String> {
        let id = self.replication.stream.id();
        match self.stream_writer() {
            Writer::Seawall => None,
            Writer::Unknown => Some(format!("{id} unknown")),
            Writer::Valkey => Some(format!("{id} valkey")),
            Writer::Redis([major, minor, patch]) => Some(format!("{id} {major}.{minor}.{patch}")),
        }
    }

    pub(crate) fn stream_writer(&self) -> Writer {
        match self.following.writers.stream {
            _ if !self.replication.is_replica() || self.group.is_some() && !self.follows_outsider() => {
                Writer::Seawall
            }
            Some((id, writer)) if id == self.replication.stream.id() => writer,
            _ => Writer::Unknown,
        }
    }
}
