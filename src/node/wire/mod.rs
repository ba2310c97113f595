//! A connection's bytes, with or without TLS.
//!
//! | file | what it does |
//! |---|---|
//! | `records` | encrypts and decrypts once the handshake is over |
//! | `handshake` | the handshake, whose computations run outside the event loop |
//! | `lobby` | the limits on handshakes that others begin |
//! | `secured` | a node's certificates, and when they are read again |

mod handshake;
mod lobby;
mod records;
mod secured;

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

pub(super) use secured::{Dialler, Secured, Service};

use crate::runtime::Stream;
use records::Records;

/// A socket, and the state of TLS if that is used.
///
/// Nothing needs to be flushed: a write is complete only when the socket has all of it. After an incomplete write, the
/// next one must begin with the bytes that were left.
pub(super) struct Wire<S: Stream> {
    /// For addresses and options.
    pub socket: S,
    tls: Option<Box<Records>>,
}

impl<S: Stream> Wire<S> {
    pub fn plain(socket: S) -> Wire<S> {
        Wire { socket, tls: None }
    }

    fn encrypted(socket: S, session: rustls::Connection) -> Wire<S> {
        Wire { socket, tls: Some(Box::new(Records::new(session))) }
    }

    pub fn is_encrypted(&self) -> bool {
        self.tls.is_some()
    }

    /// The verified certificate of the other end.
    pub fn certificate(&self) -> Option<&[u8]> {
        Some(self.tls.as_ref()?.session.peer_certificates()?.first()?)
    }

    /// Writes as many bytes as the socket takes without waiting.
    pub fn try_write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.tls {
            None => self.socket.try_write(bytes),
            Some(tls) => tls.write(bytes, &mut |bytes| self.socket.try_write(bytes)),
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
            Wire { socket, tls: None } => Pin::new(socket).poll_read(cx, buffer),
            Wire { socket, tls: Some(tls) } => tls.poll_read(socket, cx, buffer),
        }
    }
}

impl<S: Stream> AsyncWrite for Wire<S> {
    #[inline]
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Wire { socket, tls: None } => Pin::new(socket).poll_write(cx, bytes),
            Wire { socket, tls: Some(tls) } => tls.poll_write(socket, cx, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

/// Without the closing alert, OpenSSL reports an error instead of the end of the stream.
impl<S: Stream> Drop for Wire<S> {
    fn drop(&mut self) {
        if let Some(tls) = &mut self.tls {
            tls.session.send_close_notify();
            let _ = tls.send(&mut |bytes| self.socket.try_write(bytes));
        }
    }
}
