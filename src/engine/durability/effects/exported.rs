//! The effects on hash slots that are being exported.
//!
//! They are those of the AOF, whatever `redis.set_repl` says: the target must get the data that this node has. There is
//! no MULTI, since no client sees the keys at the target before all changes have arrived.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_base::protocol::client::encode;
use seawall_base::{injected, tuned};

use super::subscribers::{Interest, Subscriber};

/// Writers wait while the unsent changes take more.
const BUFFER_BYTES_MAX: usize = 64 << 20;
/// A chunk ends with the command that brings it to this size.
const CHUNK_BYTES: usize = 128 << 10;
/// The target repeats the work of each command. So its time counts like bytes: 50 ms like the default lag of 1 MB.
const NANOS_PER_BYTE: u64 = 50;

pub(crate) fn exported_bytes_max() -> usize {
    tuned!(BUFFER_BYTES_MAX, 1024..=8192)
}

/// Whole commands.
#[derive(Default)]
struct Chunk {
    bytes: Vec<u8>,
    /// The time that they took here, in bytes.
    work_bytes: usize,
}

impl Chunk {
    fn is_open(&self) -> bool {
        self.bytes.len() + self.work_bytes < tuned!(CHUNK_BYTES, 1..=256)
    }
}

/// Takes a database and a command. If the target needs it, returns the first of the words that it gets.
pub(crate) type Filter = Box<dyn Fn(usize, &[&[u8]]) -> Result<Option<usize>, &'static str>>;

/// The changes that the target has not been sent.
pub(crate) struct ExportedChanges {
    filter: Filter,
    chunks: VecDeque<Chunk>,
    /// The chunks that were taken and are not acknowledged: where each ends among all changes, and its work.
    unacknowledged: VecDeque<(usize, usize)>,
    /// The running command has added to the last chunk.
    awaits_time: bool,
    /// The time of the changes that are not acknowledged, in bytes.
    pub work_bytes: usize,
    /// Including that of the others.
    pub total_work_bytes: usize,
    selected: Option<usize>,
    /// Only an injected bug reads it.
    has_first_of_batch: bool,
    pub buffered_bytes: usize,
    /// Including those that have been taken.
    pub total_bytes: usize,
    /// The target is about to be told that it has all changes.
    pub is_frozen: bool,
    /// Why the changes are incomplete.
    pub failure: Option<&'static str>,
}

impl ExportedChanges {
    pub fn new(filter: Filter) -> ExportedChanges {
        ExportedChanges {
            filter,
            chunks: VecDeque::new(),
            unacknowledged: VecDeque::new(),
            awaits_time: false,
            work_bytes: 0,
            total_work_bytes: 0,
            selected: None,
            has_first_of_batch: false,
            buffered_bytes: 0,
            total_bytes: 0,
            is_frozen: false,
            failure: None,
        }
    }

    pub fn push(&mut self, db: usize, words: &[&[u8]]) {
        let selected = self.selected.replace(db);
        if selected != Some(db) && !(selected.is_none() && injected!("no-select")) {
            self.encode(&[b"SELECT", itoa::Buffer::new().format(db).as_bytes()]);
        }
        self.encode(words);
    }

    fn encode(&mut self, words: &[&[u8]]) {
        let mut chunk = self.chunks.pop_back_if(|chunk| chunk.is_open()).unwrap_or_default();
        let before = chunk.bytes.len();
        encode(&mut chunk.bytes, words);
        self.buffered_bytes += chunk.bytes.len() - before;
        self.total_bytes += chunk.bytes.len() - before;
        self.chunks.back_mut().into_iter().for_each(|full| full.bytes.shrink_to_fit());
        self.chunks.push_back(chunk);
        self.awaits_time = true;
    }

    /// A command has ended after this time. It counts if the target gets an effect of it.
    pub fn on_command_end(&mut self, time: Duration) {
        let awaits_time = std::mem::take(&mut self.awaits_time);
        if let Some(chunk) = self.chunks.back_mut().filter(|_| awaits_time && !injected!("lag-ignores-time"))
        {
            let bytes = (time.as_nanos() as u64 / NANOS_PER_BYTE) as usize;
            chunk.work_bytes += bytes;
            (self.work_bytes, self.total_work_bytes) =
                (self.work_bytes + bytes, self.total_work_bytes + bytes);
        }
    }

    /// The oldest chunk. It is empty if there is none.
    pub fn take(&mut self) -> Vec<u8> {
        let Some(Chunk { bytes, work_bytes }) = self.chunks.pop_front() else { return Vec::new() };
        self.buffered_bytes -= bytes.len();
        self.unacknowledged.push_back((self.total_bytes - self.buffered_bytes, work_bytes));
        bytes
    }

    /// The target has applied all that was taken, apart from so many bytes.
    pub fn on_acknowledged(&mut self, lacking_bytes: usize) {
        let applied_bytes = (self.total_bytes - self.buffered_bytes).saturating_sub(lacking_bytes);
        while let Some((_, work_bytes)) = self.unacknowledged.pop_front_if(|(end, _)| *end <= applied_bytes) {
            self.work_bytes -= work_bytes;
        }
    }
}

impl Subscriber for ExportedChanges {
    fn interest(&self) -> Interest {
        Interest::Commands
    }

    /// Adds an effect if it concerns the slots.
    fn on_command(&mut self, db: usize, words: &[&[u8]], begins_batch: bool) {
        let verdict = self.failure.map_or_else(|| (self.filter)(db, words), Err);
        if begins_batch {
            self.has_first_of_batch = verdict != Ok(None);
        }
        match verdict {
            Ok(None) => {}
            Ok(_) if injected!("filter-by-first-key") && !self.has_first_of_batch => {}
            Ok(_) if self.is_frozen => self.failure = Some("A key has changed while its slot was frozen"),
            Ok(Some(first)) => self.push(db, &words[first..]),
            Err(reason) => self.failure = Some(reason),
        }
    }

    fn is_beyond_bound(&self) -> bool {
        self.buffered_bytes > exported_bytes_max()
    }
}

impl std::fmt::Debug for ExportedChanges {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ExportedChanges({} bytes)", self.buffered_bytes)
    }
}
