//! The state of fetches, spills and compaction, and what follows from it.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::time::Monotonic;

use super::recency::{FetchedBefore, Recency};
use super::waiters::{Wait, Waiters};
use crate::flex::appending::Appender;
use crate::flex::extent::Owner;
use crate::flex::reading::Reading;
use crate::flex::scanning::Scanning;
use crate::flex::segments::Generation;
use crate::flex::store::Held;
use crate::flex::value::Encoder;
use crate::flex::{Extent, Status, Store};
use crate::types::Object;

/// The estimated memory of an element in each list.
const CANDIDATE_BYTES: usize = 20;
const BACKED_BYTES: usize = 56;
const QUEUED_BYTES: usize = 120;
/// Segments that are held for longer, as by a slow snapshot, are no reason for writers to wait.
const HELD_MAX: Duration = Duration::from_secs(5);

/// The memory of the node, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Memory {
    /// What is in use.
    pub used: usize,
    /// Above this, values are spilled.
    pub threshold: usize,
    /// `maxmemory`
    pub limit: usize,
    /// The values of a request may take the memory up to here. It is at least the limit.
    pub ceiling: usize,
}

impl Memory {
    /// Whether writers have to wait. The rest of the limit is for reads and buffers.
    pub fn is_tight(self) -> bool {
        self.used > self.tight_bytes()
    }

    /// Above this, writers have to wait.
    pub fn tight_bytes(self) -> usize {
        self.limit - self.limit / 32
    }

    /// Writers do not wait for spills of less, or each write would wait for one to the disk.
    pub fn helpful_bytes_min(limit: usize) -> usize {
        limit / 64
    }

    /// The memory that hot values keep even if keys and buffers are above the threshold. Without it, a value in constant use
    /// would be written and read all the time.
    pub(super) fn hot_bytes_min(self, spillable_bytes: usize) -> usize {
        let left = (self.tight_bytes().saturating_add(spillable_bytes)).saturating_sub(self.used);
        (left / 2).max(Memory::helpful_bytes_min(self.limit)).min(self.threshold / 8)
    }

    /// The most for the reads under way.
    pub fn read_bytes_max(self) -> usize {
        self.limit / 64
    }

    /// The most for values that were fetched once.
    pub fn fetched_bytes_max(self) -> usize {
        self.limit / 20
    }
}

/// A hot value whose record is in the file, unless it has changed since.
#[derive(Clone, Copy)]
pub(super) struct Fetched {
    pub owner: Owner,
    pub extent: Extent,
    pub bytes: usize,
}

#[derive(Default)]
pub(super) struct Fetches {
    /// In the order of the requests, so that none starves, and few have only some of their values.
    pub queued: VecDeque<Held>,
    /// Those that have found no room, in the same order. They go first when there is some.
    pub delayed: VecDeque<Held>,
    pub running: Vec<(Reading, Monotonic)>,
    pub running_bytes: usize,
    pub waits: BTreeMap<Extent, Vec<Rc<Wait>>>,
    /// Something was queued since the last step.
    pub has_news: bool,
    /// The oldest first.
    pub fetched: VecDeque<Fetched>,
    pub fetched_bytes: usize,
    pub before: FetchedBefore,
}

#[derive(Default)]
pub(super) struct Spills {
    /// The next candidate: the number of a database, and a hash.
    pub next: (usize, u64),
    pub visits: usize,
    /// The memory that the present batch still has to free.
    pub owed_bytes: usize,
    /// Less than a batch is spilled too.
    pub is_due: bool,
    /// The candidates in a row that had to stay hot.
    pub passed_over: usize,
    /// All candidates had to stay hot in the last step.
    pub has_found_none: bool,
    pub encoder: Encoder,
    /// The key whose record is in the encoder, and the memory of its value.
    pub current: Option<(Owner, usize)>,
    /// That record has found no room, or a block if there is no such record.
    pub is_blocked: bool,
}

pub(super) struct Compaction {
    pub scanning: Scanning,
    pub is_read: bool,
    /// Its copies that are not written yet.
    pub unwritten: usize,
    /// The dead bytes that it has passed, less the spills meanwhile. So the file does not grow while it is sparse.
    pub credit_bytes: isize,
}

/// Moves values between memory and the file.
pub struct Tiering {
    /// The file.
    pub store: Rc<Store>,
    /// Who waits for values.
    pub waiters: Waiters,
    /// Values that have become cold and are too large to be freed at once. The caller takes them.
    #[allow(clippy::vec_box, reason = "they come and go in their boxes")]
    pub discarded: Vec<Box<Object>>,
    /// How long the latest reads took. The caller takes them.
    pub read_times: Vec<Duration>,
    pub(super) fetches: Fetches,
    pub(super) spills: Spills,
    pub(super) recency: Recency,
    pub(super) appender: Appender,
    pub(super) compaction: Option<Compaction>,
    /// Segments that compaction could not empty, each with the time since then.
    pub(super) unfinished: Vec<(Generation, Duration)>,
}

impl Tiering {
    /// The keyspace has to be attached to the same store.
    pub fn new(store: Rc<Store>) -> Tiering {
        let (waiters, discarded, read_times, fetches, spills, recency, appender, unfinished) =
            Default::default();
        Tiering {
            store,
            waiters,
            discarded,
            read_times,
            fetches,
            spills,
            recency,
            appender,
            compaction: None,
            unfinished,
        }
    }

    /// Follows `maxmemory`.
    pub fn resize(&mut self, memory_bytes: usize) {
        self.recency.resize(memory_bytes);
    }

    /// A request uses the key with this hash.
    #[inline]
    pub fn note_use(&mut self, hash: u64) {
        self.recency.note(hash);
    }

    /// The memory of lists, buffers and blocks.
    pub fn memory_bytes(&self) -> usize {
        let counts = self.store.counts.borrow();
        counts.candidates * CANDIDATE_BYTES
            + self.recency.memory_bytes()
            + self.working_bytes()
            + self.store.block_memory_bytes()
    }

    fn working_bytes(&self) -> usize {
        self.store.buffer_bytes()
            + self.appender.memory_bytes()
            + self.store.block_buffer_bytes()
            + self.spills.encoder.record.len()
            + self.store.counts.borrow().backed * BACKED_BYTES
            + self.fetches.fetched.len() * size_of::<Fetched>()
            + (self.fetches.queued.len() + self.fetches.delayed.len()) * QUEUED_BYTES
    }

    /// The memory that comes back without another write. No key is evicted for it.
    pub fn transient_bytes(&self) -> usize {
        self.working_bytes() + self.store.counts.borrow().fetched_bytes
    }

    /// The memory that spills can still free.
    pub fn unwritten_bytes(&self) -> usize {
        let counts = self.store.counts.borrow();
        match counts.candidates {
            0 => counts.spilling_bytes + self.store.unspilled_block_bytes(),
            _ => counts.spillable_bytes.saturating_sub(counts.fetched_bytes),
        }
    }

    /// Whether values can be spilled now, or after work that is under way.
    pub fn status(&self) -> Status {
        match self.store.trouble() {
            Some((status, true)) => status,
            _ if self.store.room_bytes() == 0 && self.store.counts().spilling_bytes == 0 => Status::Full,
            _ if !self.spills.is_blocked || self.expects_segment() => Status::Ok,
            trouble => trouble.map_or(Status::Full, |(status, _)| status),
        }
    }

    /// Whether a spill has found no room, and segments without live records would give it if nobody held them.
    pub fn waits_for_held_segments(&self) -> bool {
        self.spills.is_blocked && self.store.segments.borrow().has_drained()
    }

    /// Whether the file lacks room that no eviction gives: blocks without a key have it, or segments that are only held.
    /// Whole values that wait for such segments can be evicted from memory, but a block only with its list or stream.
    pub fn is_full_without_keys(&self) -> bool {
        let blocks_wait = || self.waits_for_held_segments() && self.store.unspilled_block_bytes() > 0;
        (self.store.has_many_keyless_blocks() || blocks_wait()) && self.status() == Status::Full
    }

    fn expects_segment(&self) -> bool {
        let (store, segments) = (&self.store, self.store.segments.borrow());
        !store.is_short()
            || self.compaction.is_some()
            || segments.has_compactable() && store.free_segments() > 0
            || segments.has_drained() && store.held_for.get() < HELD_MAX
    }
}

/// The work of a step. Each record counts as some bytes more than it has.
pub(super) struct Slice(usize);

impl Slice {
    const BYTES: usize = 512 << 10;
    const RECORD_BYTES: usize = 1 << 10;
    /// An object takes so many times as long as a string of its size.
    const OBJECT_FACTOR: usize = 4;

    pub fn new() -> Slice {
        Slice(seawall_base::tuned!(Slice::BYTES, 1..=8192))
    }

    pub fn spend(&mut self, extent: Option<Extent>) {
        let bytes = extent.map_or(0, |it| it.bytes() * if it.is_object() { Slice::OBJECT_FACTOR } else { 1 });
        self.0 = self.0.saturating_sub(Slice::RECORD_BYTES + bytes);
    }

    pub fn end(&mut self) {
        self.0 = 0;
    }

    pub fn is_over(&self) -> bool {
        self.0 == 0
    }
}
