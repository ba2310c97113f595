//! What a member knows about its log without reading a file: its epochs, its memberships, and its last entries.
//!
//! ```text
//!      base           cached            synced     end
//! ──────┼───────────────┼─────────────────┼─────────┤
//!  RDB  │◄──────── in the AOF's increments ──────►  │
//!  file │               │◄───────── in memory ─────►│
//! ```

use std::collections::VecDeque;

use seawall_base::tuned;

use super::entry::{Base, Entry, Epoch, Note, Position};
use super::membership::Membership;

/// Entries that are on disk stay in memory up to this size. Older ones are read again when they are needed.
const CACHE_BYTES: u64 = 4 << 20;
/// What an entry takes in memory beside its bytes.
const ENTRY_BYTES: u64 = 128;

/// A note with its place. The first one stands for all that is no longer known.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Mark {
    start: u64,
    end: u64,
    note: Note,
}

/// A member's log. The default is that of a member that has none yet.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Log {
    marks: Vec<Mark>,
    /// The last entries, each with the offset at which it begins.
    cache: VecDeque<(u64, Entry)>,
    base: u64,
    synced: u64,
    end: u64,
}

/// Reading.
impl Log {
    /// Whether there is a log at all.
    pub fn exists(&self) -> bool {
        !self.marks.is_empty()
    }

    /// Where the files begin. All before is committed.
    pub fn base(&self) -> u64 {
        self.base
    }

    /// The offset up to which it is on disk.
    pub fn synced(&self) -> u64 {
        self.synced
    }

    /// Where it ends.
    pub fn end(&self) -> Position {
        Position { epoch: self.marks.last().map_or(0, |mark| mark.note.epoch), offset: self.end }
    }

    /// The position at an offset. `None` if that is beyond the end, or too old to be known.
    pub fn position(&self, offset: u64) -> Option<Position> {
        let first = self.marks.first().filter(|first| (first.end..=self.end).contains(&offset))?;
        let mark = self.marks.iter().rfind(|mark| mark.start < offset).unwrap_or(first);
        Some(Position { epoch: mark.note.epoch, offset })
    }

    /// Whether a log that ends there is known to be a prefix of this one.
    pub fn contains(&self, position: Position) -> bool {
        self.position(position.offset) == Some(position)
    }

    /// The end of the last epoch that is not later than this one, if that is still known.
    pub fn end_of_epoch(&self, epoch: Epoch) -> Option<Position> {
        let later = self.marks.iter().find(|mark| mark.note.epoch > epoch);
        let end = self.position(later.map_or(self.end, |mark| mark.start))?;
        (end.epoch <= epoch).then_some(end)
    }

    /// The members that the last note names, committed or not (§4.1).
    pub fn membership(&self) -> Membership {
        self.marks.last().map(|mark| mark.note.membership.clone()).unwrap_or_default()
    }

    /// The members at an offset.
    pub fn membership_at(&self, offset: u64) -> Membership {
        let mark = self.marks.iter().rfind(|mark| mark.end <= offset);
        mark.map(|mark| mark.note.membership.clone()).unwrap_or_default()
    }

    /// Where the last note ends.
    pub fn last_note_end(&self) -> u64 {
        self.marks.last().map_or(0, |mark| mark.end)
    }

    /// The entries from an offset to the end. `None` if they are not all in memory.
    pub fn cached(&self, from: u64) -> Option<impl Iterator<Item = Entry>> {
        let first = self.cache.partition_point(|(start, entry)| start + entry.length() <= from);
        let entries =
            self.cache.range(first..).map(move |(start, entry)| entry.after(from.saturating_sub(*start)));
        (from >= self.cache_start()).then_some(entries)
    }

    /// What the entries in memory take.
    pub fn memory_bytes(&self) -> u64 {
        self.end - self.cache_start() + ENTRY_BYTES * self.cache.len() as u64
    }

    fn cache_start(&self) -> u64 {
        self.cache.front().map_or(self.end, |(start, _)| *start)
    }
}

/// Changing.
impl Log {
    /// A log without entries after this base.
    pub fn new(Base { position: Position { epoch, offset }, membership }: Base) -> Log {
        let marks = vec![Mark { start: offset, end: offset, note: Note { epoch, membership } }];
        Log { marks, cache: VecDeque::new(), base: offset, synced: offset, end: offset }
    }

    /// Adds an entry that a start has found on disk.
    pub fn add_stored(&mut self, length: u64, note: Option<Note>) {
        debug_assert!(self.cache.is_empty(), "the cache would have a gap");
        self.extend(length, note);
        self.synced = self.end;
    }

    pub(super) fn append(&mut self, entry: Entry) {
        let start = self.end;
        self.extend(entry.length(), entry.note.clone());
        self.cache.push_back((start, entry));
    }

    fn extend(&mut self, length: u64, note: Option<Note>) {
        debug_assert!(self.exists() && length > 0, "an entry has bytes, and follows a base");
        debug_assert!(note.as_ref().is_none_or(|note| note.epoch >= self.end().epoch), "epochs never fall");
        let (start, end) = (self.end, self.end + length);
        self.marks.extend(note.map(|note| Mark { start, end, note }));
        self.end = end;
    }

    pub(super) fn note_synced(&mut self, offset: u64) {
        debug_assert!(offset <= self.end, "more is on disk than was written");
        self.synced = self.synced.max(offset);
        while self.memory_bytes() > tuned!(CACHE_BYTES, 0..=2048)
            && self.cache.pop_front_if(|(start, entry)| *start + entry.length() <= self.synced).is_some()
        {
        }
    }

    /// Drops all after an offset. The membership from before is in force again (§4.1).
    pub(super) fn truncate(&mut self, offset: u64) {
        debug_assert!((self.base..self.end).contains(&offset), "only entries after the base can be dropped");
        self.marks.retain(|mark| mark.end <= offset);
        self.cache.retain(|(start, _)| *start < offset);
        if let Some((start, entry)) = self.cache.back_mut() {
            entry.bytes.truncate((offset - *start) as usize);
        }
        (self.end, self.synced) = (offset, self.synced.min(offset));
    }

    /// A snapshot has replaced the files up to an offset.
    pub(super) fn note_compacted(&mut self, offset: u64) {
        self.base = offset;
        let known_from = offset.min(self.cache_start());
        let needless = self.marks.iter().filter(|mark| mark.end <= known_from).count().saturating_sub(1);
        self.marks.drain(..needless);
    }
}
