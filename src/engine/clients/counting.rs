//! Counts reads and commands for a client and for the server at once.

use super::session::SessionHandle;
use crate::Engine;

impl Engine {
    /// Counts a read from a client. `kept_bytes` is the input that has not run.
    #[doc(hidden)]
    #[inline(always)]
    pub fn count_read(&mut self, client: SessionHandle, received: usize, kept_bytes: usize) {
        if received == 0 {
            return;
        }
        let session = &mut self.sessions[client];
        session.reads += 1;
        if kept_bytes >= received {
            session.counts.partial_reads += 1;
            self.stats.private.counts.partial_reads += 1;
        }
    }

    /// Counts a request that was refused or queued.
    #[inline]
    pub(crate) fn count_not_run(&mut self, client: SessionHandle) {
        self.sessions[client].counts.not_run += 1;
        self.stats.private.counts.not_run += 1;
    }

    /// Counts a command of a transaction, a script, the primary or the AOF.
    #[inline]
    pub(crate) fn count_indirect(&mut self, client: SessionHandle) {
        self.sessions[client].counts.indirect += 1;
        self.stats.private.counts.indirect += 1;
    }
}
