//! A client whose long read is under way. Its earlier replies are sent, since the read may wait for their memory.

use std::convert::Infallible;
use std::future::poll_fn;
use std::task::{Context, Poll};
use std::time::Duration;

use seawall_engine::session::Closing;
use seawall_runtime::Runtime;

use super::Connection;

/// A client may close only its own direction, as `nc` does, and still wait for the reply. That looks like a client
/// that has gone. So the read goes on for this time.
const GRACE: Duration = Duration::from_millis(500);
/// Further requests stay in the socket, so that a long pipeline slows its client down.
const KEPT_BYTES_MAX: usize = 64 << 10;

impl<R: Runtime> Connection<R> {
    /// Runs beside the read, and ends it when the client has gone. The requests behind it still run, as in Redis.
    pub async fn attend_read(&mut self) -> Infallible {
        poll_fn(|cx| self.poll_input_end(cx)).await;
        let end = R::now() + GRACE;
        poll_fn(|cx| {
            if self.send_earlier(cx).is_err() || R::now() >= end {
                self.shared.engine.borrow_mut().abandon_read(self.client);
            }
            Poll::Pending
        })
        .await
    }

    fn poll_input_end(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        // A client may take its replies only when it has sent all its requests.
        let is_waiting = || self.shared.engine.borrow().is_read_waiting(self.client);
        let may_read = (self.input.len() < KEPT_BYTES_MAX || is_waiting()) && self.large.is_none();
        let has_ended = self.send_earlier(cx).is_err() || may_read && self.poll_gone(cx).is_ready();
        self.unparsed = !self.input.is_empty();
        if has_ended { Poll::Ready(()) } else { Poll::Pending }
    }

    fn send_earlier(&mut self, cx: &mut Context<'_>) -> std::io::Result<()> {
        if self.closing() == Some(Closing::Now) {
            return Ok(());
        }
        self.shared.served.set(Some(self.client));
        if let Poll::Ready(result) = self.poll_flush(cx) { result } else { Ok(()) }
    }
}
