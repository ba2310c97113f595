//! What becomes of a command that has met a limit of the budget.

use super::queues::Need;
use crate::clients::session::{Closing, SessionHandle};
use crate::{Call, Engine, Failure};

/// A command that does not know what it needs runs again when this many times its last room are free.
const NEED_FACTOR: usize = 4;

/// Smaller outboxes are counted when their connections take them.
const COUNTED_BYTES_MIN: usize = 256 << 10;

/// What a transaction keeps free for the next reply, since errors and the replies of most writes cannot be left out.
const NEXT_REPLY_BYTES: usize = 64 << 10;

impl Engine {
    /// Makes room for the next reply of a large transaction. False if its client is closed, and gets none.
    #[cold]
    pub(crate) fn keeps_replies(&mut self, client: SessionHandle, out: &mut Vec<u8>) -> bool {
        let more =
            out.len().min(self.sessions.room.reply_max(false).saturating_sub(out.len())).max(out.len() / 8);
        if out.capacity() - out.len() < NEXT_REPLY_BYTES && out.try_reserve_exact(more).is_err() {
            self.close_over_limit(client, out.len());
        }
        self.sessions[client].closing != Some(Closing::Now)
    }

    /// Counts the messages for a client, and closes it if all unsent output endangers the process.
    #[inline]
    pub(crate) fn count_outbox(&mut self, client: SessionHandle) {
        let session = &self.sessions[client];
        if session.outbox.len() + session.held().unsent >= COUNTED_BYTES_MIN {
            self.count_large_outbox(client);
        }
    }

    #[cold]
    fn count_large_outbox(&mut self, client: SessionHandle) {
        self.sessions.recount(client);
        if self.sessions.room.is_exceeded() && self.sessions[client].closing.is_none() {
            self.close_over_limit(client, self.sessions[client].held().unsent);
            self.sessions.recount(client);
        }
    }
}

impl Call<'_> {
    /// Whether this command can be postponed.
    pub(crate) fn may_be_postponed(&self) -> bool {
        self.engine.table.row(self.command).is_repeatable
            && !self.is_nested()
            && !self.is_applying()
            && !self.is_retried()
    }

    /// Has the request run again when its need is met. Its reply so far is dropped.
    pub(crate) fn postpone(&mut self, need: Need) {
        let until = self.engine.join_queue(self.client, need, self.now.mono);
        let flow = self.engine.hold_back(self.client, false, until, self.now);
        self.then(flow);
    }

    /// Decides about a command that needs more bytes than it had. Its reply begins at `start`.
    #[cold]
    pub(crate) fn settle_excess(&mut self, start: usize, has_changed: bool) -> Result<(), Failure> {
        let (written, missing) = (self.reply.position() - start, self.reply.missing_bytes());
        let (had, wanted) =
            (written.saturating_add(self.reply.room_bytes()), written.saturating_add(missing));
        let whole = self.engine.whole_budget_bytes();
        self.reply.lift_limit();
        self.reply.rewind(start);
        drop(self.reply.take_gaps());
        if !self.is_nested() {
            self.reply.out().shrink_to(2 * start);
        }
        if !has_changed && self.may_be_postponed() && had < whole && wanted <= whole {
            self.postpone(Need::Bytes(wanted.max(had * NEED_FACTOR).min(whole)));
            return Ok(());
        }
        if has_changed && missing > 0 {
            // An error would say that nothing has changed.
            tracing::warn!("The reply to a write exceeds what 'request-max-memory' allows. The write stays.");
            self.engine.close_over_limit(self.client, wanted);
        }
        Err(Failure::OVER_BUDGET)
    }
}
