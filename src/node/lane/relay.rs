//! A replica's connection whose system calls and encryption a lane does. The engine's thread only copies into a buffer.

use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf, copy_bidirectional_with_sizes, duplex};
use tokio::sync::oneshot;

use crate::node::wire::{DetachedWire, Wire};
use crate::runtime::Runtime;

const BUFFER_BYTES: usize = 256 << 10;
/// A replica sends only acknowledgements.
const RECEIVED_BYTES: usize = 1 << 10;
/// How long a closed connection may take to send what is in the buffer.
const LINGER: Duration = Duration::from_secs(1);

/// The end that the engine's thread has.
pub(in crate::node) enum Outlet<R: Runtime> {
    Direct(Wire<R::Stream>),
    Relayed { pipe: DuplexStream, _is_open: oneshot::Sender<()> },
}

/// The end that a lane has.
pub(in crate::node) struct Relay {
    wire: DetachedWire,
    pipe: DuplexStream,
    closed: oneshot::Receiver<()>,
}

impl<R: Runtime> Outlet<R> {
    /// Gives up the socket for good. `None` if that has happened already.
    pub fn relay(&mut self) -> Option<Relay> {
        let Outlet::Direct(wire) = self else { return None };
        let (wire, (pipe, far), (_is_open, closed)) =
            (wire.detach::<R>(), duplex(BUFFER_BYTES), oneshot::channel());
        *self = Outlet::Relayed { pipe, _is_open };
        Some(Relay { wire, pipe: far, closed })
    }

    pub fn poll_read(&mut self, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self {
            Outlet::Direct(wire) => Pin::new(wire).poll_read(cx, buffer),
            Outlet::Relayed { pipe, .. } => Pin::new(pipe).poll_read(cx, buffer),
        }
    }

    pub fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self {
            Outlet::Direct(wire) => Pin::new(wire).poll_write(cx, bytes),
            Outlet::Relayed { pipe, .. } => Pin::new(pipe).poll_write(cx, bytes),
        }
    }
}

impl Relay {
    /// After an error, the other end sees the end of the stream.
    pub(super) async fn run<R: Runtime>(self) {
        let Relay { wire, mut pipe, closed } = self;
        let mut wire = wire.attach::<R>();
        let mut copying =
            pin!(copy_bidirectional_with_sizes(&mut pipe, &mut wire, BUFFER_BYTES, RECEIVED_BYTES));
        let mut lingering = pin!(async {
            let _ = closed.await;
            R::sleep(LINGER).await;
        });
        let either = |cx: &mut Context<'_>| match copying.as_mut().poll(cx) {
            Poll::Pending => lingering.as_mut().poll(cx),
            Poll::Ready(_) => Poll::Ready(()),
        };
        std::future::poll_fn(either).await;
    }
}
