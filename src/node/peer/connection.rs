//! A connection to another server, with received bytes that have not been used yet.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use seawall_base::codec::Codec;
use seawall_base::protocol::client::{Decoder, Value, encode};
use seawall_runtime::{Address, Runtime, Stream};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

use super::decompressing::{Decompressing, is_compressed};
use crate::wire::Wire;

/// Minimum size of one read.
const READ_BYTES: usize = 64 * 1024;
/// Limit on the space reserved for bytes that are expected, because they may not come.
const ROOM_BYTES_MAX: usize = 4 << 20;
/// A larger buffer is freed when it is empty.
const KEPT_BYTES: usize = 1 << 20;
/// Maximum length of a line.
const LINE_BYTES_MAX: usize = 4096;
/// Limit on reports that the other server does not take. Further ones are dropped, since newer reports will
/// follow.
const UNSENT_BYTES_MAX: usize = 64 * 1024;

/// A socket with a buffer for received bytes, and one for reports that are not sent yet.
pub(crate) struct Connection<R: Runtime> {
    stream: Wire<R::Stream>,
    /// The limit on each wait for the other server.
    pub timeout: Duration,
    /// Minimum size of one read.
    read_bytes: usize,
    buffer: Vec<u8>,
    /// The unused bytes are `buffer[start..end]`.
    start: usize,
    end: usize,
    unsent: BytesMut,
    /// The strongest codec that this end has offered to a primary.
    pub offered_codec: Option<Codec>,
    input: Input,
}

/// How received bytes get into the buffer.
enum Input {
    Plain,
    /// The next byte is the first of a replication stream, which may be compressed.
    Unknown,
    Compressed(Box<Decompressing>),
}

impl<R: Runtime> Connection<R> {
    pub(super) fn new(stream: Wire<R::Stream>, timeout: Duration) -> Connection<R> {
        Connection {
            stream,
            timeout,
            read_bytes: READ_BYTES,
            buffer: Vec::new(),
            start: 0,
            end: 0,
            unsent: BytesMut::new(),
            offered_codec: None,
            input: Input::Plain,
        }
    }

    /// For one of many connections that get little.
    pub fn with_small_reads(self) -> Connection<R> {
        Connection { read_bytes: LINE_BYTES_MAX, ..self }
    }

    /// A connection that the other server has opened as a client. `input` has arrived already.
    pub fn accepted(stream: Wire<R::Stream>, input: Vec<u8>, timeout: Duration) -> Connection<R> {
        Connection { end: input.len(), buffer: input, ..Connection::new(stream, timeout) }
    }

    /// The socket, for a caller with buffers of its own. Unused bytes are dropped.
    pub fn into_wire(self) -> Wire<R::Stream> {
        self.stream
    }

    /// The address of the other server, and that of this end.
    pub fn addresses(&self) -> io::Result<(Address, Address)> {
        self.stream.addresses()
    }

    /// The file descriptor of its socket, for CLIENT LIST.
    pub fn descriptor(&self) -> i32 {
        self.stream.socket().map_or(-1, seawall_runtime::Stream::descriptor)
    }

    /// Whether a connection that was not used for a while is still open, and nothing has arrived on it.
    pub fn is_idle(&self) -> bool {
        self.bytes().is_empty()
            && self
                .stream
                .socket()
                .and_then(|socket| socket.try_read(&mut [0]))
                .is_err_and(|e| e.kind() == io::ErrorKind::WouldBlock)
    }

    /// Received bytes that have not been used yet.
    #[inline]
    pub fn bytes(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    /// Marks the first bytes as used.
    pub fn pass(&mut self, bytes: usize) {
        self.start += bytes;
        if self.start == self.end {
            self.start = 0;
            self.end = 0;
            if self.buffer.len() > KEPT_BYTES {
                self.buffer = Vec::new();
            }
        }
    }

    /// Reads what is available. `needs` is how many bytes are known to be missing. Returns how many were
    /// read; the end of the stream is an error.
    pub fn poll_fill(&mut self, needs: usize, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        self.make_room(needs);
        let room = &mut self.buffer[self.end..];
        let (received_bytes, length) = match &mut self.input {
            Input::Compressed(input) => ready!(input.poll_read(&mut self.stream, room, cx))?,
            _ => ready!(read(&mut self.stream, room, cx)).map(|length| (length, length))?,
        };
        self.end += length;
        self.choose_input();
        Poll::Ready(Ok(received_bytes))
    }

    /// Notes that the unused bytes and all further ones are the replication stream. They are decompressed if the primary has
    /// accepted a codec, which only their beginning tells.
    pub fn begin_stream(&mut self) {
        if self.offered_codec.is_some() {
            self.input = Input::Unknown;
            self.choose_input();
        }
    }

    #[inline]
    fn choose_input(&mut self) {
        let (Input::Unknown, Some(first)) = (&self.input, self.bytes().first()) else { return };
        self.input = if is_compressed(*first) {
            let input = Decompressing::new(self.bytes());
            self.pass(self.bytes().len());
            Input::Compressed(Box::new(input))
        } else {
            Input::Plain
        };
    }

    /// Moves the unused bytes to the front and reserves space after them. They are at most an incomplete
    /// atomic batch or everything received, so this rarely copies much.
    fn make_room(&mut self, needs: usize) {
        if self.start > 0 {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= self.start;
            self.start = 0;
        }
        let wanted = self.end + needs.clamp(self.read_bytes, ROOM_BYTES_MAX);
        if self.buffer.len() < wanted {
            let doubled = if self.end >= READ_BYTES { 2 * self.end } else { 0 };
            self.buffer.resize(wanted.max(doubled.min(wanted + ROOM_BYTES_MAX)), 0);
        }
    }

    /// Waits for more bytes. Returns how many were read.
    pub async fn fill(&mut self) -> io::Result<usize> {
        R::timeout(self.timeout, std::future::poll_fn(|cx| self.poll_fill(0, cx))).await?
    }

    /// Waits for the next line and returns it without its end.
    pub async fn line(&mut self) -> io::Result<Vec<u8>> {
        loop {
            let bytes = self.bytes();
            if let Some(end) = memchr::memchr(b'\n', bytes) {
                let line = bytes[..end].strip_suffix(b"\r").unwrap_or(&bytes[..end]).to_vec();
                self.pass(end + 1);
                return Ok(line);
            }
            if bytes.len() > LINE_BYTES_MAX {
                return Err(io::Error::new(io::ErrorKind::InvalidData, "a line that is too long"));
            }
            self.fill().await?;
        }
    }

    /// Sends all bytes, and waits until the socket has taken them.
    pub async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        R::timeout(self.timeout, self.stream.write_all(bytes)).await?
    }

    /// Sends as many bytes as the socket takes, and returns their number.
    pub fn poll_send(&mut self, bytes: &[u8], cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    /// Sends a request, and waits for a reply of one line.
    pub async fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> io::Result<Vec<u8>> {
        let mut request = Vec::new();
        encode(&mut request, words);
        self.send(&request).await?;
        self.line().await
    }

    /// Sends a request, and waits for a reply of any kind. It fails if more than about `bytes_max` arrive.
    pub async fn request<A: AsRef<[u8]>>(&mut self, words: &[A], bytes_max: usize) -> io::Result<Value> {
        let (mut bytes, mut decoder, mut received) = (Vec::new(), Decoder::default(), 0);
        encode(&mut bytes, words);
        self.send(&bytes).await?;
        while received <= bytes_max {
            received += self.bytes().len();
            decoder.feed(self.bytes());
            self.pass(self.bytes().len());
            match decoder.next().map_err(|why| io::Error::other(why.to_string()))? {
                Some(value) => return Ok(value),
                None => _ = self.fill().await?,
            }
        }
        Err(io::Error::other("the reply is too long"))
    }

    /// Sends a report without waiting. What the socket does not take is sent with a later report.
    pub fn report(&mut self, bytes: &[u8]) {
        if self.unsent.len() < UNSENT_BYTES_MAX {
            self.unsent.extend_from_slice(bytes);
        }
        // An error will appear on the next read too.
        if let Ok(sent) = self.stream.try_write(&self.unsent) {
            self.unsent.advance(sent);
        }
    }
}

/// Reads what is available. Returns the number of bytes; the end of the stream is an error.
pub(super) fn read(
    stream: &mut Wire<impl Stream>,
    buffer: &mut [u8],
    cx: &mut Context<'_>,
) -> Poll<io::Result<usize>> {
    let mut buffer = ReadBuf::new(buffer);
    ready!(Pin::new(stream).poll_read(cx, &mut buffer))?;
    Poll::Ready(match buffer.filled().len() {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        length => Ok(length),
    })
}
