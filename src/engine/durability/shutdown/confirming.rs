//! Writes at a primary that is to shut down, and still serves while it asks its sentinels for a failover.
//!
//! Redis accepts no write after the signal, so its replicas may stop at any later moment. To be as safe, the reply to
//! such a write waits until all replicas have it, or one takes over with it. If neither happens, no reply is sent.

use super::Confirmed;
use crate::Engine;
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::table::CommandId;

impl Engine {
    /// From now on, replies to writes wait for the replicas.
    pub(super) fn begin_confirming(&mut self) {
        let (offset, replicas) = (self.replication_offset(), self.online_replicas().count());
        self.shutdown.confirmed = Some(Confirmed { offset, written: offset, replicas: Some(replicas) });
    }

    /// Notes a command that has run. A write that changes nothing waits for the earlier ones: it may be the retry of one.
    #[inline(always)]
    pub(crate) fn note_for_confirming(&mut self, client: SessionHandle, id: CommandId, has_changed: bool) {
        if self.shutdown.confirmed.is_some() {
            self.await_earlier_writes(client, id, has_changed);
        }
    }

    #[cold]
    fn await_earlier_writes(&mut self, client: SessionHandle, id: CommandId, has_changed: bool) {
        let (row, offset) = (self.table.row(id), self.replication_offset());
        let Some(confirmed) = &mut self.shutdown.confirmed else { return };
        if has_changed {
            confirmed.written = offset;
        } else if row.has(Flag::Write) || row.has(Flag::RunsScript) {
            let own = &mut self.sessions[client].last_write.offset;
            *own = confirmed.written.max(*own);
        }
    }

    /// Whether a replica has left since replies began to wait.
    pub(super) fn has_replica_left(&self) -> bool {
        self.shutdown.confirmed.is_some_and(|confirmed| confirmed.replicas.is_none())
    }

    /// Whether a client's output has to wait, because the shutdown could lose its last write.
    #[doc(hidden)]
    #[inline]
    pub fn has_unconfirmed_write(&self, client: Option<SessionHandle>) -> bool {
        let Some(confirmed) = &self.shutdown.confirmed else { return false };
        let session = client.and_then(|client| self.sessions.get(client));
        session.is_some_and(|session| session.last_write.offset > confirmed.offset)
    }

    /// Lets the replies to those writes leave that the replicas have acknowledged.
    pub(super) fn confirm_writes(&mut self) {
        let Some(confirmed) = self.shutdown.confirmed else { return };
        let replicas = confirmed.replicas.filter(|before| self.online_replicas().count() >= *before);
        self.shutdown.confirmed = Some(Confirmed { replicas, ..confirmed });
        let acked = self.online_replicas().map(|replica| replica.acked()).min();
        if let Some(acked) = acked.filter(|_| replicas.is_some()) {
            self.confirm_up_to(acked);
        }
    }

    /// Lets the replies to writes up to this offset leave.
    pub(crate) fn confirm_up_to(&mut self, offset: u64) {
        let Some(confirmed) = self.shutdown.confirmed.filter(|it| it.offset < offset) else { return };
        let waiting: Vec<_> = self.unconfirmed_writers().collect();
        waiting.into_iter().for_each(|client| self.wake(client));
        self.shutdown.confirmed = Some(Confirmed { offset, ..confirmed });
    }

    /// The node goes on serving, so all replies may leave.
    pub(super) fn end_confirming(&mut self) {
        self.confirm_up_to(u64::MAX);
        self.shutdown.confirmed = None;
    }

    pub(super) fn unconfirmed_writers(&self) -> impl Iterator<Item = SessionHandle> {
        self.sessions
            .iter()
            .map(|(client, _)| client)
            .filter(|client| self.has_unconfirmed_write(Some(*client)))
    }
}
