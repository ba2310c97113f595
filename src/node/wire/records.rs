//! Encrypts and decrypts a connection whose handshake is over.

use std::io::{self, BufRead, ErrorKind, Write};
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use seawall_runtime::Stream;
use tokio::io::ReadBuf;

/// The size of one read from the socket: the largest record. rustls itself would read 4 KB at a time.
const READ_BYTES: usize = 17 << 10;
/// At most this many bytes are encrypted before the socket has taken them: one record.
const WRITE_BYTES: usize = 16 << 10;

/// Writes to the socket without waiting.
type Send<'a> = &'a mut dyn FnMut(&[u8]) -> io::Result<usize>;

pub(super) struct Records {
    pub session: rustls::Connection,
    /// Decrypted bytes for which the reader had no space.
    surplus: Vec<u8>,
    /// Whether the last read from the socket has filled its space.
    pub was_read_full: bool,
    /// Whether the other end has said that it sends no more.
    has_ended: bool,
    /// The socket has not taken all of the last record. Its last byte has not been reported as written, so
    /// that the writer comes back.
    owes_byte: bool,
}

impl Records {
    pub fn new(session: rustls::Connection) -> Records {
        Records { session, surplus: Vec::new(), was_read_full: false, has_ended: false, owes_byte: false }
    }

    /// A socket that closes without an alert counts as the end too. Most clients do that, and a request that
    /// is cut off does not run.
    #[inline(never)]
    pub fn poll_read(
        &mut self,
        socket: &mut impl Stream,
        cx: &mut Context<'_>,
        out: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = out.filled().len();
        self.pass_surplus(out);
        self.pass_decrypted(out);
        while out.filled().len() == before && out.remaining() > 0 && !self.has_ended {
            let mut space = [MaybeUninit::uninit(); READ_BYTES];
            let mut received = ReadBuf::uninit(&mut space);
            ready!(Pin::new(&mut *socket).poll_read(cx, &mut received))?;
            self.has_ended = received.filled().is_empty();
            self.was_read_full = received.remaining() == 0;
            self.decrypt(received.filled(), out)?;
        }
        Poll::Ready(Ok(()))
    }

    fn decrypt(&mut self, mut received: &[u8], out: &mut ReadBuf<'_>) -> io::Result<()> {
        while !received.is_empty() && self.session.read_tls(&mut received)? > 0 {
            self.session.process_new_packets().map_err(super::failure)?;
            self.pass_decrypted(out);
        }
        Ok(())
    }

    fn pass_surplus(&mut self, out: &mut ReadBuf<'_>) {
        if !self.surplus.is_empty() {
            self.surplus = fill(out, &self.surplus).to_vec();
        }
    }

    fn pass_decrypted(&mut self, out: &mut ReadBuf<'_>) {
        let mut reader = self.session.reader();
        while !self.has_ended
            && let Ok(bytes) = reader.fill_buf()
        {
            let length = bytes.len();
            self.surplus.extend_from_slice(fill(out, bytes));
            self.has_ended = length == 0;
            reader.consume(length);
        }
    }

    #[inline(never)]
    pub fn poll_write(
        &mut self,
        socket: &mut impl Stream,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut send = |bytes: &[u8]| match Pin::new(&mut *socket).poll_write(cx, bytes) {
            Poll::Pending => Err(ErrorKind::WouldBlock.into()),
            Poll::Ready(sent) => sent,
        };
        match self.write(bytes, &mut send) {
            Err(e) if e.kind() == ErrorKind::WouldBlock => Poll::Pending,
            written => Poll::Ready(written),
        }
    }

    /// Writes until the socket takes no more, as a socket without TLS does.
    pub fn write(&mut self, bytes: &[u8], send: Send<'_>) -> io::Result<usize> {
        let mut taken = usize::from(self.owes_byte && !bytes.is_empty());
        while self.send(send)? {
            if taken == bytes.len() {
                self.owes_byte &= taken == 0;
                return Ok(taken);
            }
            let record = &bytes[taken..bytes.len().min(taken + WRITE_BYTES)];
            self.session.writer().write_all(record)?;
            taken += record.len();
        }
        self.owes_byte |= taken > 0;
        if taken > 1 { Ok(taken - 1) } else { Err(ErrorKind::WouldBlock.into()) }
    }

    /// Sends what has been encrypted. False if the socket does not take all of it.
    pub fn send(&mut self, send: Send<'_>) -> io::Result<bool> {
        while self.session.wants_write() {
            match self.session.write_tls(&mut Socket(send)) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Err(e) if e.kind() == ErrorKind::WouldBlock => return Ok(false),
                sent => sent?,
            };
        }
        Ok(true)
    }
}

/// Copies the bytes that fit, and returns the others.
fn fill<'a>(out: &mut ReadBuf<'_>, bytes: &'a [u8]) -> &'a [u8] {
    let (fitting, rest) = bytes.split_at(bytes.len().min(out.remaining()));
    out.put_slice(fitting);
    rest
}

struct Socket<'a>(Send<'a>);

impl Write for Socket<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
