//! A replica's connection whose system calls and encryption an I/O thread does. The engine's thread only
//! copies into a buffer.
//!
//! The engine's thread counts bytes as sent once it has copied them from the backlog. So a shutdown asks a
//! [`RelayGauge`] whether the I/O thread has written them.

use std::cell::Cell;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{
    AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, ReadBuf, copy, duplex, split,
};
use tokio::sync::{oneshot, watch};

use crate::node::wire::{DetachedWire, Wire};
use crate::runtime::Runtime;

const BUFFER_BYTES: usize = 256 << 10;
/// How long a closed connection may take to send what is in the buffer.
const LINGER: Duration = Duration::from_secs(1);

/// The end that the engine's thread has.
pub(in crate::node) enum Outlet<R: Runtime> {
    Direct(Wire<R::Stream>),
    Relayed { pipe: DuplexStream, given_bytes: Rc<Cell<usize>>, _is_open: oneshot::Sender<()> },
}

/// The end that an I/O thread has.
pub(in crate::node) struct Relay {
    wire: DetachedWire,
    pipe: DuplexStream,
    sent_bytes: watch::Sender<usize>,
    closed: oneshot::Receiver<()>,
}

/// Tells the engine's thread whether a relay holds bytes that would be lost with the process.
pub(in crate::node) struct RelayGauge {
    given_bytes: Rc<Cell<usize>>,
    sent_bytes: watch::Receiver<usize>,
}

impl RelayGauge {
    pub fn has_ended(&self) -> bool {
        self.sent_bytes.has_changed().is_err()
    }

    pub fn is_empty(&self) -> bool {
        self.has_ended() || *self.sent_bytes.borrow() == self.given_bytes.get()
    }
}

impl<R: Runtime> Outlet<R> {
    /// Gives up the socket for good. `None` if that has happened already.
    pub fn relay(&mut self) -> Option<(Relay, RelayGauge)> {
        let Outlet::Direct(wire) = self else { return None };
        let wire = wire.detach::<R>();
        let sent_bytes = watch::Sender::new(0);
        let gauge = RelayGauge { given_bytes: Rc::default(), sent_bytes: sent_bytes.subscribe() };
        let (pipe, far) = duplex(BUFFER_BYTES);
        let (_is_open, closed) = oneshot::channel();
        *self = Outlet::Relayed { pipe, given_bytes: gauge.given_bytes.clone(), _is_open };
        Some((Relay { wire, pipe: far, sent_bytes, closed }, gauge))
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
            Outlet::Relayed { pipe, given_bytes, .. } => {
                let written = ready!(Pin::new(pipe).poll_write(cx, bytes))?;
                given_bytes.update(|total| total.wrapping_add(written));
                Poll::Ready(Ok(written))
            }
        }
    }
}

impl Relay {
    /// Ends when the replica does, or when the outlet has been dropped and its bytes are sent. After an
    /// error, the outlet sees the end of the stream.
    pub(super) async fn run<R: Runtime>(self) {
        let (from_replica, to_replica) = split(self.wire.attach::<R>());
        let (from_outlet, to_outlet) = split(self.pipe);
        let linger = async {
            let _ = self.closed.await;
            R::sleep(LINGER).await;
        };
        tokio::select! {
            biased;
            _ = send::<R>(from_outlet, to_replica, &self.sent_bytes) => {}
            _ = receive(from_replica, to_outlet) => {}
            () = linger => {}
        }
    }
}

async fn send<R: Runtime>(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    sent_bytes: &watch::Sender<usize>,
) -> io::Result<()> {
    let mut buffer = Vec::with_capacity(BUFFER_BYTES);
    while from.read_buf(&mut buffer).await? > 0 {
        R::be_preempted().await;
        to.write_all(&buffer).await?;
        sent_bytes.send_modify(|total| *total = total.wrapping_add(buffer.len()));
        buffer.clear();
    }
    Ok(())
}

/// An acknowledgement that finds the outlet dropped must not end the sending of what is left.
async fn receive(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<u64> {
    match copy(&mut from, &mut to).await {
        Err(e) if e.kind() == io::ErrorKind::BrokenPipe => copy(&mut from, &mut tokio::io::sink()).await,
        ended => ended,
    }
}
