//! The replication ID and offset after a restart. An RDB file has them in AUX fields, and an AOF in a line
//! after its last command. RDB files and AOF bases in RDB format also name the data's origin.

use seawall_base::sometimes;
use seawall_ha::replication::{Backlog, ReplicationId, Upstream};

use super::Said;
use crate::Engine;
use crate::durability::persistence::Position;

/// Ends the last line of an AOF whose data may differ from the replication stream. The next process then
/// continues as after a broken link, and writes no places either.
const INEXACT: &str = "inexact";

impl Engine {
    /// Notes a field about the replication stream from a file that is loaded.
    pub fn note_loaded_position(&mut self, name: &[u8], value: &[u8]) {
        let number = || std::str::from_utf8(value).ok().and_then(|text| text.parse::<i64>().ok());
        let said = &mut self.following.said;
        match name {
            b"repl-stream-db" => said.db = number().and_then(|db| usize::try_from(db).ok()),
            b"repl-id" => said.id = ReplicationId::parse(value),
            b"repl-offset" => said.offset = number().and_then(|offset| u64::try_from(offset).ok()),
            _ => {}
        }
        if let Said { id: Some(id), offset: Some(offset), db, .. } = self.following.said {
            let known = db.unwrap_or(0) < self.keyspace.databases.len();
            self.following.loaded = known.then_some(Position { id, offset, db: db.unwrap_or(0) });
        }
    }

    /// Notes a field about the data's origin from a file or snapshot that is loaded.
    pub fn note_loaded_origin(&mut self, name: &[u8], value: &[u8]) {
        let replication = &mut self.replication;
        match name {
            b"repl-origin" => self.following.said.origin = ReplicationId::parse(value),
            _ => {
                if let Some(upstream) = &mut replication.upstream {
                    upstream.is_followed |= upstream.place().as_bytes() == value;
                }
            }
        }
        // A snapshot that is loaded beside the data does not change the data's origin yet.
        if self.following.incoming.is_none() {
            replication.origin = self.following.said.origin;
        }
    }

    /// Called when the node has loaded an RDB file at its start. A file without keys may be older than all
    /// writes, so this node then counts as the origin of its data.
    pub fn end_dump_load(&mut self) {
        self.replication.has_loaded = !self.keyspace.is_empty();
        if self.keyspace.is_empty() {
            self.replication.origin = Some(self.replication.stream.id());
        }
    }

    /// The primary from which this data comes, as in `replicaof`.
    pub fn followed_primary(&self) -> Option<String> {
        self.replication.upstream.as_ref().filter(|upstream| upstream.is_followed).map(Upstream::place)
    }

    /// Notes the position in the replication stream that the last line of an AOF contains.
    pub fn note_loaded_place(&mut self, words: &[u8]) {
        let mut words = words.split(|byte| *byte == b' ');
        for name in [&b"repl-id"[..], b"repl-offset", b"repl-stream-db"] {
            self.note_loaded_position(name, words.next().unwrap_or_default());
        }
        self.following.said.is_from_aof = true;
        if words.next() == Some(INEXACT.as_bytes()) {
            self.lose_exactness();
        }
    }

    /// The position for the last line of this node's AOF. `None` if no partial resync could continue from it.
    pub fn place_words(&self) -> Option<String> {
        let follows_unknown =
            self.replication.upstream.as_ref().is_some_and(|upstream| !upstream.has_position);
        let Position { id, offset, db } = self.position().filter(|_| !follows_unknown)?;
        let words = format!("{id} {offset} {db}");
        Some(if self.is_exact() { words } else { format!("{words} {INEXACT}") })
    }

    /// Forgets the position that a loaded file contained, since data was added to it.
    pub fn forget_loaded_position(&mut self) {
        self.following.loaded = None;
        self.following.said = Said::default();
    }

    /// Takes over the position that the files loaded at the start contained, if there was one.
    pub fn adopt_loaded_position(&mut self) {
        self.accept_edits();
        self.following.writers.on_start();
        let Some(loaded @ Position { id, offset, db }) = self.following.loaded.take() else { return };
        let may_return = self.following.said.is_from_aof && !self.config.group.is_enabled();
        let new = self.new_replication_id();
        let replication = &mut self.replication;
        match &mut replication.upstream {
            Some(upstream) => {
                replication.stream.follow(id, offset);
                upstream.has_position = true;
                upstream.db = db;
                sometimes!("replica: has its offset after a restart");
                replication.backlog = Some(Backlog::new(offset));
            }
            None => {
                replication.stream.resume_under(new, id, offset);
                replication.exactness.loaded = may_return.then_some(loaded);
                sometimes!("primary: has its offset after a restart");
                self.open_backlog();
            }
        }
        self.following.last_write = Some((self.changes, offset));
    }

    /// Whether expired keys are kept while data is loaded. The replication stream still contains them until
    /// its DEL, a trigger or the feed has to hear of them, and another region may have extended their TTL.
    pub fn keeps_expired(&self) -> bool {
        self.replication.is_replica()
            || self.following.loaded.is_some()
            || !self.triggers.is_empty()
            || self.feed.is_on(&self.config.feed)
            || self.regions.is_some()
    }
}
