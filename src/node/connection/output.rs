//! Replies that cannot be sent yet: because the socket does not take them, or because they wait at the gate
//! (`node/gate/`).

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use seawall_base::protocol::reply::Gap;
use seawall_config::OutputLimit;
use seawall_runtime::Monotonic;
use tokio::io::AsyncWrite;

use super::chunk::Chunk;
use crate::gate::{Gate, GateQueue};

/// Maximum size of a chunk, unless its bytes arrived together.
const CHUNK_BYTES: usize = 64 * 1024;
/// Maximum number of bytes written in one turn. A client on a fast network takes a large reply as fast as it
/// is written, and others would wait.
const WRITTEN_BYTES_MAX: usize = 1024 * 1024;
/// Maximum number of chunks in one system call.
const CHUNKS_TOGETHER_MAX: usize = 128;
/// Capacity of the first chunk for replies that a client does not read.
const FIRST_CHUNK_BYTES: usize = 1024;

/// Unsent replies of one connection.
#[derive(Debug, Default)]
pub(super) struct Output {
    /// The first chunk. The socket has taken its first `sent` bytes.
    pending: Chunk,
    sent: usize,
    /// The following chunks, and the sums of their lengths and memory. None of them is empty. Adding more
    /// copies none of them.
    behind: VecDeque<Chunk>,
    behind_bytes: usize,
    behind_memory: usize,
    /// Whether `pending` is one of the node's shared buffers. It is returned if the socket takes all of it at
    /// once.
    lent: bool,
    /// The ends of the ranges that wait at the gate, counted in bytes since the client connected.
    ends: GateQueue<u64>,
    /// Bytes before this one may be sent, counted in the same way as `ends`.
    passed: u64,
    /// The last position for which a wake-up was requested.
    awaited: u64,
    /// The time since when the soft limit has been exceeded.
    over_since: Option<Monotonic>,
    /// Number of bytes sent since the client connected.
    pub sent_bytes: u64,
    /// Whether the last write ended only to let other tasks run, although the socket would take more.
    is_cut_short: bool,
}

impl Output {
    /// Number of unsent bytes.
    pub fn unsent(&self) -> usize {
        self.pending.len() - self.sent + self.behind_bytes
    }

    /// Memory held, in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.behind_memory + if self.lent { 0 } else { self.pending.memory_bytes() }
    }

    /// Holds replies in a shared buffer, to be sent soon. There must be no unsent replies.
    pub fn hold(&mut self, replies: Vec<u8>) {
        debug_assert!(self.pending.is_empty(), "replies are held behind nothing");
        self.pending = Chunk::Own(replies);
        self.lent = true;
    }

    /// Returns the shared buffer if one was held and all of it has been sent.
    pub fn give_back(&mut self) -> Option<Vec<u8>> {
        let sent = std::mem::take(&mut self.lent) && self.pending.is_empty();
        sent.then(|| std::mem::take(&mut self.pending).into_own())
    }

    /// Adds replies after the unsent ones.
    pub fn push(&mut self, bytes: Vec<u8>) {
        if bytes.len() >= CHUNK_BYTES || !bytes.is_empty() && self.pending.is_empty() {
            self.push_chunk(Chunk::Own(bytes));
        } else {
            self.extend(&bytes);
        }
    }

    /// Adds replies after the unsent ones. Each gap says where a shared string belongs that was not copied
    /// into `replies`.
    pub fn push_with_gaps(&mut self, replies: &[u8], gaps: Vec<Gap>) {
        let mut from = 0;
        for Gap { at, string, part } in gaps {
            self.extend(&replies[from..at]);
            self.push_chunk(Chunk::Shared(string, part));
            from = at;
        }
        self.extend(&replies[from..]);
    }

    /// Adds a copy of these bytes after the unsent ones.
    fn extend(&mut self, mut bytes: &[u8]) {
        self.lent = false;
        if self.pending.is_empty() {
            let mut own = std::mem::take(&mut self.pending).into_own();
            own.extend_from_slice(bytes);
            self.pending = Chunk::Own(own);
            return;
        }
        while !bytes.is_empty() {
            let later = self.behind.back_mut().unwrap_or(&mut self.pending).fill(bytes);
            self.behind_bytes += if self.behind.is_empty() { 0 } else { bytes.len() - later.len() };
            bytes = later;
            if !bytes.is_empty() {
                let room = self.unsent().clamp(FIRST_CHUNK_BYTES, CHUNK_BYTES);
                self.push_behind(Chunk::Own(Vec::with_capacity(room)));
            }
        }
    }

    fn push_chunk(&mut self, chunk: Chunk) {
        self.lent = false;
        if self.pending.is_empty() {
            self.pending = chunk;
        } else {
            self.push_behind(chunk);
        }
    }

    fn push_behind(&mut self, mut chunk: Chunk) {
        if !chunk.is_empty() {
            // The chunk before it is complete too.
            if let Some(last) = self.behind.back_mut() {
                self.behind_memory -= last.memory_bytes();
                last.shrink();
                self.behind_memory += last.memory_bytes();
            }
            chunk.shrink();
        }
        self.behind_bytes += chunk.len();
        self.behind_memory += chunk.memory_bytes();
        self.behind.push_back(chunk);
    }

    /// Continues with the next chunk after the first one is sent. Returns false if there is none.
    fn next_chunk(&mut self) -> bool {
        let Some(next) = self.behind.pop_front() else { return false };
        self.behind_bytes -= next.len();
        self.behind_memory -= next.memory_bytes();
        self.pending = next;
        self.sent = 0;
        self.lent = false;
        true
    }

    /// Returns the unsent bytes, for a connection that becomes a replica's.
    pub fn into_unsent(self) -> Vec<u8> {
        let mut unsent = self.pending[self.sent..].to_vec();
        self.behind.iter().for_each(|chunk| unsent.extend_from_slice(chunk));
        unsent
    }

    /// Whether the last [`Output::poll_flush`] ended although the socket would take more. Then it must be
    /// called again.
    pub fn is_cut_short(&self) -> bool {
        self.is_cut_short
    }

    /// Drops the unsent replies.
    pub fn clear(&mut self) {
        self.pending = Chunk::default();
        self.behind = VecDeque::new();
        self.behind_bytes = 0;
        self.behind_memory = 0;
        self.lent = false;
        self.sent = 0;
        self.ends.clear();
        self.passed = self.sent_bytes;
    }

    /// The position for which the first unsent bytes wait. `None` if they need not wait, or if a
    /// wake-up for it was requested already.
    pub fn newly_awaited(&mut self) -> Option<u64> {
        let position = self.ends.awaited()?;
        (std::mem::replace(&mut self.awaited, position) != position).then_some(position)
    }

    /// Marks new unsent bytes with the position for which they wait. Returns how many of the unsent bytes may
    /// be sent.
    pub fn pass(&mut self, gate: Gate) -> usize {
        let end = self.sent_bytes + self.unsent() as u64;
        if gate.is_open() {
            self.ends.clear();
            self.passed = end;
        } else {
            let marked = self.ends.last().copied().unwrap_or(self.passed.max(self.sent_bytes));
            if marked < end && gate.has_position() {
                self.ends.push(gate.position, end);
            }
            while let Some(passed) = self.ends.pop_passed(gate.open_to) {
                self.passed = passed;
            }
        }
        self.passed.saturating_sub(self.sent_bytes) as usize
    }

    /// The bytes that have passed the gate, unless there is so much output that a system call of its own hardly counts.
    #[inline]
    pub fn passed_if_small(&self) -> Option<&[u8]> {
        let passed = self.passed.saturating_sub(self.sent_bytes) as usize;
        self.pending[self.sent..].get(..passed).filter(|_| self.unsent() <= CHUNK_BYTES)
    }

    /// So many of these were written. [`Output::poll_flush`] must follow.
    #[inline]
    pub fn skip(&mut self, bytes: usize) {
        self.sent += bytes;
        self.sent_bytes += bytes as u64;
    }

    /// Sends replies. If nothing is unsent before them, they are not copied first. Keeps what the socket does
    /// not take, or what must wait at the gate. Returns how many bytes were sent.
    pub fn send<S: AsyncWrite + Unpin>(
        &mut self,
        stream: &mut S,
        replies: &mut Vec<u8>,
        gate: Gate,
        cx: &mut Context<'_>,
    ) -> io::Result<usize> {
        // Earlier replies must leave first.
        let may_leave = self.unsent() == 0 && gate.is_open();
        let sent =
            if may_leave { write(stream, &replies[..replies.len().min(WRITTEN_BYTES_MAX)], cx)? } else { 0 };
        self.sent_bytes += sent as u64;
        if self.pending.is_empty() && replies.len() - sent >= CHUNK_BYTES {
            // A large rest keeps its buffer instead of being copied.
            self.pending = Chunk::Own(std::mem::take(replies));
            self.sent = sent;
        } else if sent == 0 && replies.len() > 4 * WRITTEN_BYTES_MAX {
            self.push(std::mem::take(replies));
        } else {
            self.extend(&replies[sent..]);
        }
        Ok(sent)
    }

    /// Sends earlier replies that need not wait at the gate. Ready when everything is sent. Returns how many
    /// bytes were sent.
    pub fn poll_flush<S: AsyncWrite + Unpin>(
        &mut self,
        stream: &mut S,
        gate: Gate,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        self.is_cut_short = false;
        if self.pending.is_empty() {
            return Poll::Ready(Ok(0));
        }
        let (passed, before) = (self.pass(gate), self.sent_bytes);
        let may_leave = passed.min(WRITTEN_BYTES_MAX) as u64;
        loop {
            if !self.behind.is_empty() && stream.is_write_vectored() {
                self.write_together(stream, (may_leave - (self.sent_bytes - before)) as usize, cx)?;
            }
            let left = may_leave - (self.sent_bytes - before);
            let end = self.pending.len().min(self.sent + left as usize);
            let taken = write(stream, &self.pending[self.sent..end], cx)?;
            self.sent += taken;
            self.sent_bytes += taken as u64;
            if self.sent < self.pending.len() {
                self.is_cut_short = taken as u64 == left && may_leave < passed as u64;
                self.lent = false;
                return Poll::Pending;
            }
            if !self.next_chunk() {
                break;
            }
        }
        self.over_since = None;
        if self.lent {
            let mut replies = std::mem::take(&mut self.pending).into_own();
            replies.clear();
            self.pending = Chunk::Own(replies);
            self.sent = 0;
        } else {
            self.clear();
        }
        Poll::Ready(Ok((self.sent_bytes - before) as usize))
    }

    /// Offers the socket several chunks in one system call, since each shared string has two. Afterwards the first
    /// chunk may be sent completely, but only if no bytes of the next one are.
    fn write_together<S: AsyncWrite + Unpin>(
        &mut self,
        stream: &mut S,
        bytes_max: usize,
        cx: &mut Context<'_>,
    ) -> io::Result<()> {
        let (mut slices, mut count, mut left) = ([IoSlice::new(&[]); CHUNKS_TOGETHER_MAX], 0, bytes_max);
        let chunks = std::iter::once(&self.pending[self.sent..]).chain(self.behind.iter().map(|it| &**it));
        for chunk in chunks.take(CHUNKS_TOGETHER_MAX) {
            if left == 0 {
                break;
            }
            slices[count] = IoSlice::new(&chunk[..chunk.len().min(left)]);
            (count, left) = (count + 1, left.saturating_sub(chunk.len()));
        }
        if count > 1
            && let Poll::Ready(written) = Pin::new(stream).poll_write_vectored(cx, &slices[..count])
        {
            self.skip_across_chunks(written?);
        }
        Ok(())
    }

    fn skip_across_chunks(&mut self, mut bytes: usize) {
        while bytes > self.pending.len() - self.sent {
            let rest = self.pending.len() - self.sent;
            self.skip(rest);
            bytes -= rest;
            assert!(self.next_chunk(), "a socket takes no more than it was offered");
        }
        self.skip(bytes);
    }

    /// `client-output-buffer-limit`: whether the client must be disconnected, because too much is unsent, or
    /// for too long.
    pub fn is_over(&mut self, limit: &OutputLimit, now: Monotonic) -> bool {
        let unsent = self.unsent() as u64;
        if limit.soft_bytes == 0 || unsent <= limit.soft_bytes {
            self.over_since = None;
            return limit.hard_bytes != 0 && unsent > limit.hard_bytes;
        }
        let since = *self.over_since.get_or_insert(now);
        let too_long = (now - since).as_secs() >= limit.soft_seconds && now > since;
        too_long || limit.hard_bytes != 0 && unsent > limit.hard_bytes
    }
}

/// Writes until the socket takes no more. Returns how many bytes it took.
fn write<S: AsyncWrite + Unpin>(stream: &mut S, bytes: &[u8], cx: &mut Context<'_>) -> io::Result<usize> {
    let mut sent = 0;
    while sent < bytes.len() {
        match Pin::new(&mut *stream).poll_write(cx, &bytes[sent..]) {
            Poll::Ready(written) => sent += written?,
            Poll::Pending => break,
        }
    }
    Ok(sent)
}

#[cfg(test)]
mod tests {
    use std::ops::Range;
    use std::sync::Arc;

    use super::*;

    const LIMIT: OutputLimit = OutputLimit { hard_bytes: 100, soft_bytes: 10, soft_seconds: 5 };

    /// Whether a client is over the limit at each of these times, given in seconds with the number of unsent
    /// bytes.
    fn over(limit: OutputLimit, unsent: &[(u64, usize)]) -> Vec<bool> {
        let mut output = Output::default();
        let at = |seconds: u64| Monotonic(seconds * 1_000_000_000 + 1);
        let step = |(seconds, bytes): &(u64, usize)| {
            output.clear();
            output.push(vec![b'x'; *bytes]);
            output.is_over(&limit, at(*seconds))
        };
        unsent.iter().map(step).collect()
    }

    #[test]
    fn the_soft_limit_may_be_passed_for_a_while() {
        assert_eq!(over(LIMIT, &[(0, 11), (4, 50), (5, 11), (6, 11)]), [false, false, true, true]);
        // The limit itself is not exceeded.
        assert_eq!(over(LIMIT, &[(0, 10), (10, 10), (20, 11)]), [false, false, false]);
    }

    #[test]
    fn who_falls_below_the_soft_limit_begins_anew() {
        assert_eq!(
            over(LIMIT, &[(0, 11), (4, 10), (5, 11), (9, 11), (10, 11)]),
            [false, false, false, false, true]
        );
    }

    #[test]
    fn the_hard_limit_holds_at_once() {
        assert_eq!(over(LIMIT, &[(0, 100), (1, 101)]), [false, true]);
        assert_eq!(
            over(OutputLimit { soft_bytes: 0, ..LIMIT }, &[(0, 100), (99, 100), (99, 101)]),
            [false, false, true]
        );
        assert_eq!(over(OutputLimit::default(), &[(0, 1 << 20), (99, 1 << 20)]), [false, false]);
    }

    #[test]
    fn unsent_bytes_take_about_their_own_size_and_stay_in_order() {
        let (mut output, mut all) = (Output::default(), Vec::new());
        for i in 0..20_000_usize {
            let bytes = vec![i as u8; if i % 1000 == 0 { 100_000 } else { i % 300 }];
            all.extend_from_slice(&bytes);
            output.push(bytes);
            let room = output.memory_bytes() - output.unsent();
            assert!(room <= 1024 + all.len().min(CHUNK_BYTES) * 2, "{room} bytes more than {}", all.len());
        }
        assert_eq!(output.unsent(), all.len());
        assert!(output.into_unsent() == all);
    }

    #[test]
    fn what_is_missing_in_replies_comes_in_its_place() {
        let string = Arc::new((0..300_000_u32).map(|i| (i >> 8) as u8).collect::<Vec<u8>>());
        let gap = |at, part: Range<usize>| Gap { at, string: string.clone(), part };
        let mut output = Output::default();
        output.push(b"before".to_vec());
        output.push_with_gaps(b"ab", vec![gap(1, 0..300_000), gap(1, 256..512), gap(2, 0..0)]);
        output.push(b"behind".to_vec());
        let expected = [b"beforea", &string[..], &string[256..512], b"bbehind"].concat();
        assert_eq!(output.unsent(), expected.len());
        assert!(output.into_unsent() == expected);
        assert_eq!(Arc::strong_count(&string), 1);
    }

    #[test]
    fn a_client_that_takes_all_begins_anew() {
        let mut output = Output::default();
        output.push(vec![b'x'; 11]);
        assert!(!output.is_over(&LIMIT, Monotonic(1)));
        output.clear();
        assert!(!output.is_over(&LIMIT, Monotonic(4_000_000_000)));
        output.push(vec![b'x'; 11]);
        assert!(!output.is_over(&LIMIT, Monotonic(6_000_000_000)));
    }

    /// Adds `more` bytes. Returns how many may be sent when the gate has these positions.
    fn passed(output: &mut Output, more: usize, position: u64, open_to: u64) -> usize {
        output.push(vec![b'x'; more]);
        output.pass(Gate { position, open_to })
    }

    #[test]
    fn each_stretch_waits_for_what_was_done_before_it() {
        let mut output = Output::default();
        assert_eq!(passed(&mut output, 10, 100, 50), 0);
        assert_eq!(output.newly_awaited(), Some(100));
        assert_eq!(output.newly_awaited(), None, "one wake-up is enough");
        // More is written and answered meanwhile. The first range does not wait for that.
        assert_eq!(passed(&mut output, 5, 200, 99), 0);
        assert_eq!(passed(&mut output, 0, 300, 100), 10);
        assert_eq!(output.newly_awaited(), Some(200));
        assert_eq!(passed(&mut output, 0, 300, 199), 10);
        assert_eq!(passed(&mut output, 0, 300, 200), 15);
        assert_eq!(output.newly_awaited(), None);
    }

    #[test]
    fn a_log_that_is_up_to_date_holds_nothing_back() {
        let mut output = Output::default();
        assert_eq!(passed(&mut output, 10, 100, 100), 10);
        // Bytes that could be sent before still can, though the socket has not taken them.
        assert_eq!(passed(&mut output, 5, 200, 100), 10);
        output.clear();
        assert_eq!(passed(&mut output, 5, 300, 100), 0, "what is dropped leaves no room for others");
    }
}
