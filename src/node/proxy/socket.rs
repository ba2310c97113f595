//! Sends a client of the proxy its output.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use seawall_ha::proxy::ByteQueue;
use seawall_runtime::Runtime;
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::state::{Handle, Proxy};
use crate::wire::Wire;

/// To close a socket with unread input would reset the connection, and could destroy the last replies. So it is read for
/// this time.
const LINGER: Duration = Duration::from_millis(200);

/// The client's socket, and the output that it has not taken.
pub(super) struct Socket<R: Runtime> {
    pub wire: Wire<R::Stream>,
    pub output: ByteQueue,
    /// Nothing more is sent.
    pub has_failed: bool,
}

impl<R: Runtime> Socket<R> {
    #[inline]
    pub fn flush(&mut self, cx: &mut Context<'_>) {
        while !self.output.is_empty() && !self.has_failed {
            match Pin::new(&mut self.wire).poll_write(cx, &self.output) {
                Poll::Ready(Ok(written)) => self.output.advance(written),
                Poll::Ready(Err(_)) => self.has_failed = true,
                Poll::Pending => return,
            }
        }
        if self.has_failed {
            self.output = ByteQueue::default();
        }
    }

    /// Sends the rest of the output to a client that goes on reading.
    pub async fn close(&mut self, proxy: &Proxy<R>, handle: &Handle) -> io::Result<()> {
        while !self.output.is_empty() && !self.has_failed && !handle.is_evicted.get() {
            let written = R::timeout(proxy.timeout, self.wire.write(&self.output)).await??;
            self.output.advance(written);
        }
        if proxy.shared.proxy.is_stopping() && !self.has_failed {
            self.wire.shutdown().await?;
            let mut unread = [0; 1024];
            R::timeout(LINGER, async {
                while self.wire.read(&mut unread).await.is_ok_and(|length| length > 0) {}
            })
            .await?;
        }
        Ok(())
    }
}
