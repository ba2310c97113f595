//! Messages for clients whose connections are lent to I/O threads. Each stands once in the bulletin, however
//! many get it. A session has a range of the bulletin, which comes before its outbox.

use std::ops::Range;

use crate::Engine;
use crate::clients::session::SessionHandle;

/// Beyond this, a client's messages go to its outbox.
const SHARE_BYTES_MAX: usize = 64 << 10;

impl Engine {
    /// Sends a message through the bulletin, if that is possible. `at` is where it stands there, once it does.
    #[inline]
    pub(super) fn post(&mut self, client: SessionHandle, message: &[u8], at: &mut Option<usize>) -> bool {
        let Some(share) =
            self.longer_share(client, at.unwrap_or(self.io_threads.bulletin.len()), message.len())
        else {
            return false;
        };
        if at.replace(share.end - message.len()).is_none() {
            self.io_threads.bulletin.extend_from_slice(message);
        }
        if share.len() == message.len() {
            self.wake(client);
        }
        self.sessions[client].share = Some(share);
        true
    }

    /// A client's range with a further message. `None` if that would break the order of its messages, or a limit.
    #[inline]
    fn longer_share(&self, client: SessionHandle, at: usize, length: usize) -> Option<Range<usize>> {
        let session = &self.sessions[client];
        let share = session.share.as_ref().filter(|share| Range::is_empty(share) || share.end == at)?;
        let (bytes, limit) =
            (share.len() + length, self.config.client_output_buffer_limits.of(session.class()).hard_bytes);
        let fits = bytes <= SHARE_BYTES_MAX && (limit == 0 || bytes as u64 <= limit);
        (fits && session.outbox.is_empty() && session.closing.is_none())
            .then(|| at - share.len()..at + length)
    }

    /// Lets a client's messages go through the bulletin.
    #[inline]
    pub fn open_share(&mut self, client: SessionHandle) {
        self.sessions[client].share = Some(0..0);
    }

    /// Puts all its messages into its outbox, now and from now on.
    #[inline]
    pub fn close_share(&mut self, client: SessionHandle) {
        let session = &mut self.sessions[client];
        if let Some(share) = session.share.take().filter(|share| !share.is_empty()) {
            session.outbox = [&self.io_threads.bulletin[share], &session.outbox].concat();
        }
    }

    /// Moves all that waits for a client into the bulletin, and returns where it stands. The node must do this, or close
    /// the share, for every woken client before it takes the bulletin.
    pub fn take_share(&mut self, client: SessionHandle) -> [Range<usize>; 2] {
        let (session, start) = (&mut self.sessions[client], self.io_threads.bulletin.len());
        self.io_threads.bulletin.extend_from_slice(&std::mem::take(&mut session.outbox));
        let ranges = [session.share.replace(0..0).unwrap_or_default(), start..self.io_threads.bulletin.len()];
        self.sessions.note_transfer(client);
        self.count_lent_traffic(client, 0, ranges[0].len() + ranges[1].len());
        ranges
    }
}
