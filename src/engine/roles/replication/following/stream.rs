//! Applies the replication stream of the primary.

use seawall_base::time::Now;

use crate::activity::Activity;
use crate::changes::batch::{self, Origin};
use crate::clients::session::{ClientRole, Session, SessionHandle};
use crate::{Engine, Source};

impl Engine {
    /// Begins to apply the stream, with this session.
    pub fn begin_stream(&mut self, client: SessionHandle) {
        let forgets = self.replication.faults.forgets_select;
        let db = self.replication.upstream.as_ref().map_or(0, |upstream| upstream.db);
        let session: &mut Session = &mut self.sessions[client];
        session.role = ClientRole::Primary;
        session.db = if forgets { 0 } else { db };
    }

    /// Whether the stream has to wait: because a script is suspended, because of a pause, or for this node's
    /// own replicas.
    pub fn holds_stream(&self, now: Now) -> bool {
        !self.may_run(Activity::ApplyingStream, now.mono)
    }

    /// Begins an atomic batch of the stream. Its commands are then passed to [`Engine::apply`].
    #[inline]
    pub fn begin_batch(&mut self, now: Now) {
        self.note_replay(Some(now.wall.millis()));
        self.note_own_edits();
        batch::begin(self, Origin::Primary);
    }

    /// Ends an atomic batch of the stream.
    #[inline]
    pub fn end_batch(&mut self, now: Now) {
        batch::end(self, &now);
        self.accept_edits();
        self.note_replay(None);
        self.serve_waiting(now);
    }

    /// Notes that an atomic batch was applied only in part. The data matches no offset of the replication
    /// stream any more, so the next resync is a full one.
    pub fn lose_place(&mut self) {
        if let Some(upstream) = &mut self.replication.upstream {
            upstream.has_position = false;
            upstream.is_torn = true;
        }
    }

    /// Adds complete batches that have been applied to this node's stream.
    pub fn note_applied(&mut self, client: SessionHandle, bytes: &[u8]) {
        self.replication.advance(bytes);
        let db = self.sessions[client].db;
        if let Some(upstream) = &mut self.replication.upstream {
            upstream.db = db;
        }
        self.following.note_offset(self.changes, self.replication.stream.offset());
        self.trim_backlog();
    }

    /// An offset after which the stream has had only PINGs and messages.
    pub(super) fn offset_of_last_write(&self) -> u64 {
        let last = self.following.last_write.filter(|(changes, _)| *changes == self.changes);
        last.map_or(self.replication.stream.offset(), |(_, offset)| offset)
    }

    /// Shows MULTI or EXEC of the stream to MONITOR. Neither runs as a command.
    #[doc(hidden)]
    #[inline]
    pub fn show_applied(&mut self, client: SessionHandle, word: &[u8], now: Now) {
        if self.monitors > 0 {
            self.feed_monitors(client, &[word], Source::Client, now);
        }
    }
}
