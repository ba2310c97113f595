//! The effects on hash slots that are being exported.
//!
//! They are those of the AOF, whatever `redis.set_repl` says: the target must get the data that this node has. There is
//! no MULTI, since no client sees the keys at the target before all changes have arrived.

use std::collections::VecDeque;

use seawall_base::protocol::client::encode;
use seawall_base::{injected, tuned};

/// A chunk ends with the command that brings it to this size.
const CHUNK_BYTES: usize = 128 << 10;

/// Takes a database and a command. If the target needs it, returns the first of the words that it gets.
pub(crate) type Filter = Box<dyn Fn(usize, &[&[u8]]) -> Result<Option<usize>, &'static str>>;

/// The changes that the target has not been sent.
pub(crate) struct ExportedChanges {
    filter: Filter,
    /// Each has whole commands.
    chunks: VecDeque<Vec<u8>>,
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
            selected: None,
            has_first_of_batch: false,
            buffered_bytes: 0,
            total_bytes: 0,
            is_frozen: false,
            failure: None,
        }
    }

    /// Adds an effect if it concerns the slots.
    pub(super) fn offer(&mut self, db: usize, words: &[&[u8]], begins_batch: bool) {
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

    pub fn push(&mut self, db: usize, words: &[&[u8]]) {
        let selected = self.selected.replace(db);
        if selected != Some(db) && !(selected.is_none() && injected!("no-select")) {
            self.encode(&[b"SELECT", itoa::Buffer::new().format(db).as_bytes()]);
        }
        self.encode(words);
    }

    fn encode(&mut self, words: &[&[u8]]) {
        let is_open = |chunk: &mut Vec<u8>| chunk.len() < tuned!(CHUNK_BYTES, 1..=256);
        let mut chunk = self.chunks.pop_back_if(is_open).unwrap_or_default();
        let before = chunk.len();
        encode(&mut chunk, words);
        self.buffered_bytes += chunk.len() - before;
        self.total_bytes += chunk.len() - before;
        if !is_open(&mut chunk) {
            chunk.shrink_to_fit();
        }
        self.chunks.push_back(chunk);
    }

    /// The oldest chunk. It is empty if there is none.
    pub fn take(&mut self) -> Vec<u8> {
        let chunk = self.chunks.pop_front().unwrap_or_default();
        self.buffered_bytes -= chunk.len();
        chunk
    }
}

impl std::fmt::Debug for ExportedChanges {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ExportedChanges({} bytes)", self.buffered_bytes)
    }
}
