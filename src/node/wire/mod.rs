//! A connection's bytes, with or without TLS.
//!
//! TLS stands above `Runtime`, so it runs in the simulator too. A write counts as complete only when the
//! socket has its whole record. So no caller flushes, and output limits see what is unsent. rustls allocates
//! once for each record.
//!
//! | file | what it does |
//! |---|---|
//! | `records` | encrypts and decrypts once the handshake is over |
//! | `handshake` | the handshake, whose computations run outside the event loop |
//! | `handshake_queue` | the limits on handshakes that others begin |
//! | `secured` | a node's certificates, and when they are read again |

mod handshake;
mod handshake_queue;
mod records;
mod secured;

use std::io::{self, ErrorKind, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

pub(super) use secured::{Dialler, Secured, Service};

use records::Records;
use seawall_runtime::{Address, Detached, Runtime, Stream};

/// A socket, and the state of TLS if that is used.
///
/// Nothing needs to be flushed: a write is complete only when the socket has all of it. After an incomplete
/// write, the next one must begin with the bytes that were left.
pub(super) struct Wire<S: Stream> {
    /// `None` while it is with another thread, or if it could not be moved.
    socket: Option<S>,
    tls: Option<Box<Records>>,
}

/// An error of TLS, with a text for the log.
fn failure(error: rustls::Error) -> io::Error {
    io::Error::other(seawall_tls::explain(&error))
}

/// A [`Wire`] on its way to another thread.
pub(super) struct DetachedWire {
    socket: Option<Detached>,
    tls: Option<Box<Records>>,
}

impl DetachedWire {
    pub fn attach<R: Runtime>(self) -> Wire<R::Stream> {
        Wire { socket: self.socket.and_then(|socket| R::attach(socket).ok()), tls: self.tls }
    }
}

impl<S: Stream> Wire<S> {
    pub fn plain(socket: S) -> Wire<S> {
        Wire { socket: Some(socket), tls: None }
    }

    fn encrypted(socket: S, session: rustls::Connection) -> Wire<S> {
        Wire { socket: Some(socket), tls: Some(Box::new(Records::new(session))) }
    }

    /// Without the closing alert, OpenSSL reports an error instead of the end of the stream.
    fn say_goodbye(&mut self) {
        if let Wire { socket: Some(socket), tls: Some(tls) } = self {
            tls.session.send_close_notify();
            let _ = tls.send(&mut |bytes| socket.try_write(bytes));
        }
    }

    /// For options.
    pub fn socket(&self) -> io::Result<&S> {
        Ok(self.socket.as_ref().ok_or(ErrorKind::NotConnected)?)
    }

    /// The address of the other end, and that of this one.
    pub fn addresses(&self) -> io::Result<(Address, Address)> {
        Ok((self.socket()?.peer_address()?, self.socket()?.local_address()?))
    }

    /// Takes the connection out of this thread. What is left fails at every use.
    pub fn detach<R: Runtime<Stream = S>>(&mut self) -> DetachedWire {
        DetachedWire {
            socket: self.socket.take().and_then(|socket| R::detach(socket).ok()),
            tls: self.tls.take(),
        }
    }

    pub fn is_encrypted(&self) -> bool {
        self.tls.is_some()
    }

    /// Whether more may wait in the socket after a read that has returned `length` of at most `room` bytes. With TLS, a
    /// full read of small records returns only a part of that.
    #[inline]
    pub fn was_read_full(&self, length: usize, room: usize) -> bool {
        length == room || self.tls.as_ref().is_some_and(|tls| tls.was_read_full)
    }

    /// The verified certificate of the other end.
    pub fn certificate(&self) -> Option<&[u8]> {
        Some(self.tls.as_ref()?.session.peer_certificates()?.first()?)
    }

    /// Writes as many bytes as the socket takes without waiting.
    pub fn try_write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let socket = self.socket.as_ref().ok_or(ErrorKind::NotConnected)?;
        match &mut self.tls {
            None => socket.try_write(bytes),
            Some(tls) => tls.write(bytes, &mut |bytes| socket.try_write(bytes)),
        }
    }
}

impl<S: Stream> AsyncRead for Wire<S> {
    #[inline]
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Wire { socket: None, .. } => Poll::Ready(Err(ErrorKind::NotConnected.into())),
            Wire { socket: Some(socket), tls: None } => Pin::new(socket).poll_read(cx, buffer),
            Wire { socket: Some(socket), tls: Some(tls) } => tls.poll_read(socket, cx, buffer),
        }
    }
}

impl<S: Stream> AsyncWrite for Wire<S> {
    #[inline]
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Wire { socket: None, .. } => Poll::Ready(Err(ErrorKind::NotConnected.into())),
            Wire { socket: Some(socket), tls: None } => Pin::new(socket).poll_write(cx, bytes),
            Wire { socket: Some(socket), tls: Some(tls) } => tls.poll_write(socket, cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Wire { socket: Some(socket), tls: None } => Pin::new(socket).poll_write_vectored(cx, slices),
            wire => {
                Pin::new(wire).poll_write(cx, slices.iter().find(|it| !it.is_empty()).map_or(&[], |it| it))
            }
        }
    }

    fn is_write_vectored(&self) -> bool {
        self.tls.is_none() && self.socket.as_ref().is_some_and(AsyncWrite::is_write_vectored)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.say_goodbye();
        Pin::new(self.socket.as_mut().ok_or(ErrorKind::NotConnected)?).poll_shutdown(cx)
    }
}

impl<S: Stream> Drop for Wire<S> {
    fn drop(&mut self) {
        self.say_goodbye();
    }
}
