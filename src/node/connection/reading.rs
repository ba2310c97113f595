//! Reads requests from the socket. An incomplete one is kept, and a large argument gets a buffer of its own.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use seawall_base::protocol::request::LargeArgument;
use seawall_base::tuned;
use seawall_engine::secrets::may_have_password;
use seawall_engine::session::Closing;
use seawall_engine::{Engine, address_text};
use seawall_ha::replication::Blocks;
use seawall_runtime::Runtime;
use tokio::io::{AsyncRead, AsyncReadExt, ReadBuf};
use tracing::warn;

use super::{Connection, Progress, Yielding};
use crate::scratch::{READ_BYTES, Scratch};

/// The least space that is reserved for the rest of an incomplete request. Beyond this it is at most what has
/// arrived already. So a length that a client only announces costs no memory.
const ROOM_BYTES_MIN: usize = 16 * 1024;
/// The most space that is reserved for the rest of an incomplete request.
pub(super) const ROOM_BYTES_MAX: usize = 1024 * 1024;

/// A connection keeps its turn to read the rest of a request, until so much of the request waits in `input`.
const TURN_BYTES_MAX: usize = 64 * 1024;

/// Larger arguments are copied for the AOF and the replicas while they arrive.
const COPIED_BYTES_MIN: usize = 1024 * 1024;

/// The limit on input that waits, before a client has authenticated.
const UNAUTHENTICATED_BYTES_MAX: u64 = 1024 * 1024;

/// Length of refused input that the log shows.
const SHOWN_BYTES: usize = 64;

impl<R: Runtime> Connection<R> {
    /// Reads once and runs the complete requests.
    pub(super) fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Progress>> {
        let shared = self.shared.clone();
        let mut scratch = shared.scratch.borrow_mut();
        if self.large.is_some() {
            return self.poll_read_large(&mut scratch, cx);
        }
        if !self.input.is_empty() {
            return self.poll_read_more(&mut scratch, cx);
        }
        let Scratch { input, .. } = &mut *scratch;
        let mut buffer = ReadBuf::new(input);
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer))?;
        let length = buffer.filled().len();
        if length == 0 {
            return Poll::Ready(Ok(self.end_of_input()));
        }
        let whole = std::mem::take(&mut scratch.input);
        let progress = self.run_read(&whole[..length], &mut scratch, cx);
        scratch.input = whole;
        Poll::Ready(progress)
    }

    /// Runs the complete requests of one read, which begins with one, and keeps the rest.
    #[inline]
    pub(super) fn run_read(
        &mut self,
        read: &[u8],
        scratch: &mut Scratch,
        cx: &mut Context<'_>,
    ) -> io::Result<Progress> {
        self.received_bytes += read.len() as u64;
        let (consumed, progress) = self.run(read, scratch);
        self.input.extend_from_slice(&read[consumed..]);
        self.begin_large();
        if self.stream.was_read_full(read.len(), READ_BYTES) {
            self.yield_after_full_read(read.len());
        }
        self.after_run(scratch, read.len(), &progress, cx)?;
        Ok(progress)
    }

    /// Reads the next part of an incomplete request.
    fn poll_read_more(&mut self, scratch: &mut Scratch, cx: &mut Context<'_>) -> Poll<io::Result<Progress>> {
        let room = self.parser.needs().min(self.input.len()).clamp(ROOM_BYTES_MIN, ROOM_BYTES_MAX);
        let length = ready!(read_into(&mut self.stream, &mut self.input, room, cx))?;
        if length == 0 {
            return Poll::Ready(Ok(self.end_of_input()));
        }
        self.received_bytes += length as u64;
        let input_bytes = self.input.len();
        let is_full = self.stream.was_read_full(length, room) || input_bytes == self.input.capacity();
        let progress = self.run_kept(scratch);
        if is_full {
            self.yield_after_full_read(input_bytes);
        }
        self.after_run(scratch, length, &progress, cx)?;
        Poll::Ready(Ok(progress))
    }

    /// If the input ends within a large argument, the argument gets a separate buffer.
    pub(super) fn begin_large(&mut self) {
        self.large = if self.link.is_some() { None } else { self.parser.take_large(&mut self.input) };
        if let Some(large) = &self.large
            && large.length() >= tuned!(COPIED_BYTES_MIN, 32..=128)
        {
            self.copy = self.shared.engine.borrow().begin_copy();
            self.copy_large();
        }
    }

    /// Copies the newly arrived part of the large argument.
    fn copy_large(&mut self) {
        if let (Some(large), Some(copy)) = (&self.large, &mut self.copy) {
            copy.extend(&large.come()[copy.len()..]);
        }
    }

    /// Reads more of a large argument. When it is complete, its request runs like any other.
    fn poll_read_large(&mut self, scratch: &mut Scratch, cx: &mut Context<'_>) -> Poll<io::Result<Progress>> {
        let Some(large) = &mut self.large else { return Poll::Ready(Ok(Progress::Done)) };
        let (room, free_bytes) = (large.missing().min(ROOM_BYTES_MAX), large.free_bytes());
        large.buffer();
        if large.free_bytes() > free_bytes {
            return Poll::Ready(self.count_reservation(scratch, cx));
        }
        let length = ready!(read_into(&mut self.stream, large.buffer(), room, cx))?;
        if length == 0 {
            return Poll::Ready(Ok(self.end_of_input()));
        }
        self.received_bytes += length as u64;
        self.yielding = Yielding::ToAll;
        self.plain_turns = 0;
        self.copy_large();
        let Some(large) = &self.large else { return Poll::Ready(Ok(Progress::Done)) };
        let is_whole = large.missing() == 0;
        let mut progress = Progress::Done;
        if !self.refuses_argument()
            && is_whole
            && let Some(whole) = self.large.take()
        {
            self.input = self.parser.put_back(whole);
            progress = self.run_kept(scratch);
        }
        self.after_run(scratch, length, &progress, cx)?;
        Poll::Ready(Ok(progress))
    }

    /// Counts the memory that was just reserved for a large argument, and refuses the argument if that is too much.
    /// This cannot wait for the next bytes, since clients that send no more would use up the memory unnoticed.
    fn count_reservation(&mut self, scratch: &mut Scratch, cx: &mut Context<'_>) -> io::Result<Progress> {
        self.note_traffic(0, 0);
        self.refuses_argument();
        self.after_run(scratch, 0, &Progress::Done, cx)?;
        Ok(Progress::Done)
    }

    /// Ends the turn if a request among these bytes has run. Otherwise the connection reads on, since beside slow
    /// commands each further turn would make its request wait for all of them again.
    fn yield_after_full_read(&mut self, input_bytes: usize) {
        let kept_bytes = self.input.len() + self.large.as_ref().map_or(0, LargeArgument::bytes);
        self.yield_if(kept_bytes < input_bytes || self.input.len() >= TURN_BYTES_MAX);
    }

    /// Lets other tasks run first if much has arrived, since there may be more.
    pub(super) fn yield_if(&mut self, much: bool) {
        if much {
            self.yielding = Yielding::ToAll;
        }
    }

    /// The client sends nothing more, but still gets the replies to its requests.
    fn end_of_input(&mut self) -> Progress {
        self.ending = true;
        Progress::Done
    }

    /// Refuses a large argument if it is too long together with queued commands. As in Redis, it may be
    /// complete by then.
    fn refuses_argument(&mut self) -> bool {
        let mut engine = self.shared.engine.borrow_mut();
        let bytes = self.large.as_ref().map_or(0, LargeArgument::bytes);
        let is_refused = self.is_too_long(&engine, bytes);
        if is_refused {
            self.refuse_long_input(&mut engine, bytes, b"");
            // The connection may end only after the others have had a turn. If many were refused and kept their
            // reservations until then, they would use up the memory together.
            (self.large, self.copy) = (None, None);
        }
        is_refused
    }

    /// Whether unusable input of this length exceeds the limit, together with queued commands.
    pub(super) fn is_too_long(&self, engine: &Engine, bytes: usize) -> bool {
        let queued = engine.sessions[self.client].transaction.as_ref().map_or(0, |t| t.argument_bytes());
        (bytes + queued) as u64 > self.input_bytes_max(engine)
            || self.endangers_process(engine, bytes + queued)
    }

    /// Whether this client has much input, and all clients together have too much.
    #[inline]
    pub(super) fn endangers_process(&self, engine: &Engine, bytes: usize) -> bool {
        bytes > ROOM_BYTES_MAX
            && engine.has_too_much_input(self.copy.as_ref().map_or(0, Blocks::memory_bytes))
    }

    pub(super) fn input_bytes_max(&self, engine: &Engine) -> u64 {
        match engine.must_authenticate(&engine.sessions[self.client]) {
            true => UNAUTHENTICATED_BYTES_MAX,
            false => engine.config.client_query_buffer_limit_bytes,
        }
    }

    pub(super) fn refuse_long_input(&self, engine: &mut Engine, bytes: usize, input: &[u8]) {
        engine.stats.client_query_buffer_limit_disconnections += 1;
        let (is_hidden, session) = (engine.config.hide_user_data_from_log, &mut engine.sessions[self.client]);
        session.closing = Some(Closing::Now);
        let start = &input[..input.len().min(SHOWN_BYTES)];
        let shown = if is_hidden || may_have_password(start) { b"(redacted)" } else { start };
        warn!(
            "Closing client that reached max query buffer length: id={} addr={} name={} qbuf={} (qbuf initial bytes: \"{}\")",
            session.id,
            address_text(&session.peer),
            if is_hidden { b"(redacted)" } else { &session.name[..] }.escape_ascii(),
            bytes,
            shown.escape_ascii()
        );
    }
}

/// Reads once and appends to a buffer, at most `room` bytes. Returns their number; 0 at the end of the
/// stream.
fn read_into<S: AsyncRead + Unpin>(
    stream: &mut S,
    buffer: &mut Vec<u8>,
    room: usize,
    cx: &mut Context<'_>,
) -> Poll<io::Result<usize>> {
    if buffer.len() == buffer.capacity() {
        buffer.try_reserve(room)?;
    }
    let mut limited = stream.take(room as u64);
    std::pin::pin!(limited.read_buf(buffer)).poll(cx)
}
