//! A snapshot that is being sent to replicas, with the position of each replica in it.
//!
//! A snapshot is made in pieces while it is sent. Each piece is kept until the slowest replica has it, and
//! the task that makes them pauses while more than [`WINDOW_BYTES`] are kept. A snapshot that was written to
//! a file is read from there.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use seawall_base::{sometimes, tuned};
use seawall_engine::session::SessionHandle;
use seawall_ha::replication::{Needs, Parts};
use seawall_runtime::{File, Runtime};

/// Limit on the bytes that are kept for the slowest replica.
pub(super) const WINDOW_BYTES: u64 = 4 << 20;
/// The pieces that another thread gets at once. Their room in the window comes free only when it has sent all.
const SHARED_PIECES_MAX: usize = 16;
/// Size of one read from a file.
const READ_BYTES: usize = 64 * 1024;

/// All snapshots that are being sent.
pub(crate) struct Syncs<R: Runtime> {
    /// Whether a task is making snapshots.
    pub is_making: bool,
    /// The snapshot that each replica gets.
    pub of: BTreeMap<SessionHandle, Rc<RefCell<Transfer<R>>>>,
    /// The last snapshot that was made in a file. Further replicas may join it.
    pub last_file: Option<Rc<RefCell<Transfer<R>>>>,
    /// What a snapshot without a file needed from its readers beyond the version in its header. It is kept
    /// while the data still needs it.
    pub exceeded: Option<Needs>,
}

impl<R: Runtime> Default for Syncs<R> {
    fn default() -> Self {
        Syncs { is_making: false, of: BTreeMap::new(), last_file: None, exceeded: None }
    }
}

impl<R: Runtime> Syncs<R> {
    /// Ends the transfer to a replica.
    pub fn leave(&mut self, client: SessionHandle) {
        let Some(transfer) = self.of.remove(&client) else { return };
        let is_last = {
            let mut transfer = transfer.borrow_mut();
            transfer.takers.remove(&client);
            transfer.let_go();
            transfer.takers.is_empty()
        };
        if is_last {
            self.last_file.take_if(|last| Rc::ptr_eq(last, &transfer));
        }
    }
}

/// Where a snapshot's bytes come from.
enum Source<R: Runtime> {
    /// The bytes from position `start` to `end`, in pieces.
    Pieces {
        start: u64,
        end: u64,
        pieces: VecDeque<Bytes>,
    },
    /// A file that is not complete yet.
    Unfinished,
    File {
        file: R::File,
        length: u64,
    },
}

/// A snapshot that is being sent to one or more replicas.
pub(crate) struct Transfer<R: Runtime> {
    /// The offset of the snapshot in the replication stream.
    pub offset: u64,
    /// What the snapshot contains.
    pub parts: Parts,
    source: Source<R>,
    /// Number of bytes that each replica has got.
    takers: BTreeMap<SessionHandle, u64>,
    /// Whether all pieces are made.
    is_whole: bool,
    /// Whether the snapshot could not be made. Its replicas must be disconnected.
    pub has_failed: bool,
    /// Wakes the task that makes the snapshot.
    maker: Option<Waker>,
}

impl<R: Runtime> Transfer<R> {
    /// Starts a snapshot, which is sent in pieces if `is_streamed` is set, and otherwise written to a file
    /// first.
    pub fn new(offset: u64, parts: Parts, is_streamed: bool, takers: &[SessionHandle]) -> Self {
        let source = match is_streamed {
            true => Source::Pieces { start: 0, end: 0, pieces: VecDeque::new() },
            false => Source::Unfinished,
        };
        let takers = takers.iter().map(|client| (*client, 0)).collect();
        Transfer { offset, parts, source, takers, is_whole: false, has_failed: false, maker: None }
    }

    /// Whether it comes from a file, so that its length is announced.
    pub fn is_file(&self) -> bool {
        !matches!(self.source, Source::Pieces { .. })
    }

    /// Whether it comes from a file that is not complete yet.
    pub fn is_unfinished_file(&self) -> bool {
        matches!(self.source, Source::Unfinished)
    }

    /// The replicas that get this snapshot.
    pub fn takers(&self) -> Vec<SessionHandle> {
        self.takers.keys().copied().collect()
    }

    /// Adds a replica, which gets the snapshot from its beginning. Only possible with a file.
    pub fn join(&mut self, client: SessionHandle) {
        debug_assert!(self.is_file(), "the first pieces of a streamed snapshot may be gone");
        self.takers.insert(client, 0);
    }

    /// The snapshot's length; `None` until it is known.
    pub fn length(&self) -> Option<u64> {
        match &self.source {
            Source::Pieces { end, .. } => self.is_whole.then_some(*end),
            Source::Unfinished => None,
            Source::File { length, .. } => Some(*length),
        }
    }

    /// Adds a piece.
    pub fn push(&mut self, bytes: Vec<u8>) {
        if let Source::Pieces { end, pieces, .. } = &mut self.source
            && !bytes.is_empty()
        {
            *end += bytes.len() as u64;
            pieces.push_back(bytes.into());
        }
    }

    /// Adds the last piece and the end mark.
    pub fn end_with(&mut self, bytes: Vec<u8>, mark: Vec<u8>) {
        self.push(bytes);
        self.push(mark);
        self.is_whole = true;
    }

    /// Sets the complete file.
    pub fn end_in_file(&mut self, file: R::File, length: u64) {
        self.source = Source::File { file, length };
        self.is_whole = true;
    }

    /// Number of bytes that a replica has got.
    pub fn taken(&self, client: SessionHandle) -> u64 {
        self.takers.get(&client).copied().unwrap_or(0)
    }

    /// Whether a replica has got the whole snapshot.
    pub fn is_done(&self, client: SessionHandle) -> bool {
        self.length() == Some(self.taken(client))
    }

    /// The next bytes for a replica; empty if they are not made yet. `buffer` is used for reading from a
    /// file.
    pub fn next<'a>(&'a self, client: SessionHandle, buffer: &'a mut Vec<u8>) -> io::Result<&'a [u8]> {
        let from = self.taken(client);
        match &self.source {
            Source::Unfinished => Ok(&[]),
            Source::Pieces { .. } => {
                Ok(self.pieces_for(client).next().map_or(&[], |(piece, sent)| &piece[sent..]))
            }
            Source::File { file, length } => {
                buffer.resize(tuned!(READ_BYTES, 100..=4096).min((length - from) as usize), 0);
                let read = file.read_at(buffer, from)?;
                if read == 0 && from < *length {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
                Ok(&buffer[..read])
            }
        }
    }

    /// The pieces that a replica lacks, each with the number of its bytes that it has.
    fn pieces_for(&self, client: SessionHandle) -> impl Iterator<Item = (&Bytes, usize)> {
        let (mut skip, pieces) = match &self.source {
            Source::Pieces { start, pieces, .. } => ((self.taken(client) - start) as usize, Some(pieces)),
            _ => (0, None),
        };
        pieces.into_iter().flatten().filter_map(move |piece| {
            let sent = skip.min(piece.len());
            skip -= sent;
            (sent < piece.len()).then_some((piece, sent))
        })
    }

    /// The next pieces for another thread to send. The end mark is not among them: the replica answers it at once, so the
    /// node must know by then that it was sent.
    pub fn share_next(&self, client: SessionHandle) -> Vec<Bytes> {
        let mut pieces = Vec::from_iter(self.pieces_for(client).map(|(piece, sent)| piece.slice(sent..)));
        pieces.pop_if(|_| self.is_whole);
        pieces.truncate(SHARED_PIECES_MAX);
        pieces
    }

    /// Records that a replica has got this number of further bytes.
    pub fn took(&mut self, client: SessionHandle, bytes: u64) {
        if let Some(taken) = self.takers.get_mut(&client) {
            *taken += bytes;
        }
        debug_assert!(
            self.length().is_none_or(|length| self.taken(client) <= length),
            "`is_done` would miss the end"
        );
        self.let_go();
    }

    /// Frees the pieces that all replicas have got, and wakes the task that makes more.
    fn let_go(&mut self) {
        let Source::Pieces { start, pieces, .. } = &mut self.source else { return };
        let needed = self.takers.values().min().copied().unwrap_or(u64::MAX);
        while let Some(piece) = pieces.pop_front_if(|piece| *start + piece.len() as u64 <= needed) {
            *start += piece.len() as u64;
        }
        if let Some(maker) = self.maker.take() {
            maker.wake();
        }
    }

    /// Ready when another piece may be made, or if no replica is left. `takes_turns` waits until all is sent.
    pub fn poll_room(&mut self, takes_turns: bool, cx: &mut Context<'_>) -> Poll<()> {
        let kept = match &self.source {
            Source::Pieces { start, end, .. } => end - start,
            _ => 0,
        };
        if kept == 0 || !takes_turns && kept < tuned!(WINDOW_BYTES, 1..=8192) || self.takers.is_empty() {
            return Poll::Ready(());
        }
        sometimes!("primary: snapshot waits for the slowest replica");
        self.maker = Some(cx.waker().clone());
        Poll::Pending
    }
}
