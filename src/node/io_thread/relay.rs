//! A replica's connection whose system calls and encryption an I/O thread does. The engine's thread only
//! copies into a buffer.
//!
//! The engine's thread counts bytes as sent once it has copied them from the backlog. So a shutdown asks a
//! [`RelayGauge`] whether the I/O thread has written them.
//!
//! To get the socket back, the engine's thread ends its direction of the pipe. The I/O thread writes what is
//! left, passes on what it has read, returns the socket, and then ends the other direction.

use std::cell::Cell;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use bytes::BytesMut;
use seawall_runtime::Runtime;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, ReadBuf, duplex, split};
use tokio::sync::{oneshot, watch};

use crate::wire::{DetachedWire, Wire};

const BUFFER_BYTES: usize = 256 << 10;
const READ_BYTES: usize = 4 << 10;
/// How long a closed connection may take to send what is in the buffer.
const LINGER: Duration = Duration::from_secs(1);

/// The end that the engine's thread has.
pub(crate) enum Outlet<R: Runtime> {
    Direct(Wire<R::Stream>),
    Relayed { pipe: DuplexStream, state: Rc<OutletState>, returned: oneshot::Receiver<DetachedWire> },
}

/// What an outlet shares with its gauge.
#[derive(Default)]
pub(crate) struct OutletState {
    thread: usize,
    given_bytes: Cell<usize>,
    is_recalled: Cell<bool>,
}

/// The end that an I/O thread has.
pub(crate) struct Relay {
    wire: DetachedWire,
    pipe: DuplexStream,
    sent_bytes: watch::Sender<usize>,
    back: oneshot::Sender<DetachedWire>,
}

/// Tells the engine's thread whether a relay holds bytes that would be lost with the process.
pub(crate) struct RelayGauge {
    outlet: Rc<OutletState>,
    sent_bytes: watch::Receiver<usize>,
}

impl RelayGauge {
    pub fn thread(&self) -> usize {
        self.outlet.thread
    }

    pub fn has_ended(&self) -> bool {
        self.sent_bytes.has_changed().is_err()
    }

    /// While its socket is on the way back, further bytes wait in the backlog.
    pub fn is_empty(&self) -> bool {
        let OutletState { given_bytes, is_recalled, .. } = &*self.outlet;
        self.has_ended() || !is_recalled.get() && *self.sent_bytes.borrow() == given_bytes.get()
    }
}

impl<R: Runtime> Outlet<R> {
    /// Gives the socket up for an I/O thread. `None` if that has happened already.
    pub fn relay(&mut self, thread: usize) -> Option<(Relay, RelayGauge)> {
        let Outlet::Direct(wire) = self else { return None };
        let wire = wire.detach::<R>();
        let (state, sent_bytes) =
            (Rc::new(OutletState { thread, ..Default::default() }), watch::Sender::new(0));
        let gauge = RelayGauge { outlet: state.clone(), sent_bytes: sent_bytes.subscribe() };
        let (pipe, far) = duplex(BUFFER_BYTES);
        let (back, returned) = oneshot::channel();
        *self = Outlet::Relayed { pipe, state, returned };
        Some((Relay { wire, pipe: far, sent_bytes, back }, gauge))
    }

    /// The I/O thread that has the socket.
    pub fn thread(&self) -> Option<usize> {
        let Outlet::Relayed { state, .. } = self else { return None };
        Some(state.thread)
    }

    /// Asks for the socket. Nothing can be written until [`Outlet::poll_read`] has found it.
    pub fn recall(&mut self) {
        if let Outlet::Relayed { pipe, state, .. } = self {
            state.is_recalled.set(true);
            // A pipe in memory does this at once, and cannot fail.
            let _ = Pin::new(pipe).poll_shutdown(&mut Context::from_waker(Waker::noop()));
        }
    }

    pub fn poll_read(&mut self, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let (pipe, returned) = match self {
            Outlet::Direct(wire) => return Pin::new(wire).poll_read(cx, buffer),
            Outlet::Relayed { pipe, returned, .. } => (pipe, returned),
        };
        let before = buffer.filled().len();
        ready!(Pin::new(pipe).poll_read(cx, buffer))?;
        if buffer.filled().len() == before
            && let Ok(wire) = returned.try_recv()
        {
            *self = Outlet::Direct(wire.attach::<R>());
            return self.poll_read(cx, buffer);
        }
        Poll::Ready(Ok(()))
    }

    pub fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self {
            Outlet::Direct(wire) => Pin::new(wire).poll_write(cx, bytes),
            Outlet::Relayed { state, .. } if state.is_recalled.get() => Poll::Pending,
            Outlet::Relayed { pipe, state, .. } => {
                let written = ready!(Pin::new(pipe).poll_write(cx, bytes))?;
                state.given_bytes.update(|total| total.wrapping_add(written));
                Poll::Ready(Ok(written))
            }
        }
    }
}

impl Relay {
    /// Ends when the replica does, or when the outlet has been dropped or recalled and its bytes are sent.
    /// After an error, the outlet sees the end of the stream.
    pub(super) async fn run<R: Runtime>(mut self) {
        let (mut wire, mut received) = (self.wire.attach::<R>(), BytesMut::new());
        let (from_replica, to_replica) = split(&mut wire);
        let (from_outlet, to_outlet) = split(&mut self.pipe);
        let linger = async {
            self.back.closed().await;
            R::sleep(LINGER).await;
        };
        let is_all_sent = tokio::select! {
            biased;
            sent = send::<R>(from_outlet, to_replica, &self.sent_bytes) => sent.is_ok(),
            _ = receive(from_replica, to_outlet, &mut received) => false,
            () = linger => false,
        };
        if is_all_sent && !self.back.is_closed() && self.pipe.write_all(&received).await.is_ok() {
            // If the outlet has been dropped meanwhile, this closes the socket.
            let _ = self.back.send(wire.detach::<R>());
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

/// If it is cancelled, `received` has what the outlet has not got.
async fn receive(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    received: &mut BytesMut,
) -> io::Result<()> {
    loop {
        received.reserve(READ_BYTES);
        if from.read_buf(received).await? == 0 {
            return Ok(());
        }
        // An acknowledgement that finds the outlet dropped must not end the sending of what is left.
        let _ = to.write_all_buf(received).await;
        received.clear();
    }
}
