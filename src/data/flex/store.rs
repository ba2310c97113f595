//! The state of the file that databases, snapshots and the work in the background share.

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::disk::{Operation, Outcome};
use seawall_base::sometimes;

use super::appending::Appender;
use super::blocks::table::BlockTable;
use super::extent::{Extent, FILE_BYTES_MAX, Owner};
use super::orders::{Order, Orders, is_out_of_space};
use super::record::Record;
use super::segments::{Hold, Segments};
use super::sizes::Sizes;
use super::space::Space;
use super::value;
use crate::dump::Limits;
use crate::types::{BlockRules, NewValue, OwnedEntry};

/// How often a record is read before it counts as lost.
pub(super) const ATTEMPTS: usize = 3;
/// While the whole node waits for the disk, no tick comes. A wait of this length stands for one.
const BLOCKING_TICK: Duration = Duration::from_millis(100);
/// Blocks that no key has may take this part of the file, out of what is kept free for compaction.
const KEYLESS_DIVISOR: u64 = 10;

/// The node's way to use the file for a request that cannot wait.
pub trait BlockingDisk {
    /// Reads while the whole node waits.
    fn read(&self, extent: Extent) -> Outcome;
    /// Begins these operations, and lets the whole node wait until any has ended, for at most this time. Returns those
    /// that have ended. Reads for clients may be left out.
    fn exchange(&self, operations: Vec<(u64, Operation)>, longest: Duration) -> Vec<(u64, Outcome)>;
    /// Whether a test is looking at the data. Its reads are not counted.
    fn is_inspected(&self) -> bool;
    /// Ends the process, since a value is lost. If this returns, nothing may leave the node any more.
    fn give_up(&self, extent: Extent, error: &io::Error);
}

/// Whether values can be spilled.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Status {
    /// They can.
    #[default]
    Ok,
    /// The file has reached its limit, or the disk has no space.
    Full,
    /// A write has failed, or does not end.
    Failing,
}

/// What one database has, or all.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Counts {
    /// Keys whose values are only in the file.
    pub cold_keys: usize,
    /// The memory of all hot values that can be spilled. The sum of all databases also has the hot blocks.
    pub spillable_bytes: usize,
    /// The number of those that have no record.
    pub candidates: usize,
    /// The number of the others.
    pub backed: usize,
    /// The memory of those whose record is being written.
    pub spilling_bytes: usize,
    /// The memory of those whose record is in the file.
    pub fetched_bytes: usize,
    /// The lengths of the blocks that keys have.
    pub block_bytes: usize,
}

/// What has happened since the start.
#[derive(Clone, Copy, Default, Debug)]
pub struct Counters {
    /// Values that were fetched.
    pub reads: u64,
    /// Those for which the whole node has waited.
    pub blocking_reads: u64,
    /// The records of spills.
    pub spilled_bytes: u64,
    /// The records that compaction has copied.
    pub compacted_bytes: u64,
    /// Operations that have failed, and reads with wrong bytes.
    pub errors: u64,
}

/// A record that stays in the file for as long as this exists, and the key that it is or was for.
#[derive(Clone)]
pub(crate) struct Held {
    pub extent: Extent,
    pub owner: Owner,
    pub hold: Hold,
}

/// A record that cannot be read.
pub(crate) struct Loss {
    pub record: Held,
    pub error: io::Error,
    pub is_of_snapshot: bool,
}

/// The file of cold values.
pub struct Store {
    /// The sizes of its parts.
    pub sizes: Sizes,
    /// With which values are decoded.
    pub limits: RefCell<Limits>,
    /// What has happened since the start.
    pub counters: RefCell<Counters>,
    /// For reads that cannot wait.
    pub disk: Box<dyn BlockingDisk>,
    pub(crate) counts: RefCell<Counts>,
    pub(crate) segments: RefCell<Segments>,
    pub(crate) losses: RefCell<Vec<Loss>>,
    /// For how long drained segments have only been held.
    pub(crate) held_for: Cell<Duration>,
    /// The records of values that were fetched and then changed, since the engine has last taken this count. A replay of
    /// those changes fetches and spills as much again.
    pub changed_bytes: Cell<u64>,
    /// The memory of the list or stream that is being loaded. Its handles of blocks can take most of `maxmemory`.
    pub loading_bytes: Cell<usize>,
    pub(super) space: RefCell<Space>,
    orders: RefCell<Orders>,
    pub(super) blocks: RefCell<BlockTable>,
    pub(crate) block_appender: RefCell<Appender>,
    pub(super) block_rules: OnceCell<BlockRules>,
}

impl Store {
    /// An empty file that may not grow yet.
    pub fn new(sizes: Sizes, limits: Limits, disk: Box<dyn BlockingDisk>) -> Store {
        let (counters, counts, losses, held_for, changed_bytes, space, orders) = Default::default();
        let (limits, segments) = (limits.into(), Segments::new(sizes).into());
        Store {
            sizes,
            limits,
            counters,
            disk,
            counts,
            segments,
            losses,
            held_for,
            changed_bytes,
            loading_bytes: Cell::new(0),
            space,
            orders,
            blocks: RefCell::default(),
            block_appender: RefCell::default(),
            block_rules: OnceCell::new(),
        }
    }

    /// The sum of all databases.
    pub fn counts(&self) -> Counts {
        *self.counts.borrow()
    }

    /// A file that is larger shrinks only as values are removed.
    pub fn set_limit(&self, bytes: u64) {
        // A segment that is being released may lie beyond the limit.
        self.space.borrow_mut().limit = self.sizes.segment_of(bytes.min(FILE_BYTES_MAX - 1));
    }

    /// Lets the file take segments beyond its limit, for work that cannot wait until some come free. The live records keep
    /// their limit, so compaction gives the space back.
    pub fn allow_excess(&self, is_allowed: bool) {
        self.space.borrow_mut().may_exceed_limit = is_allowed;
    }

    /// The most space that the file may take.
    pub fn limit_bytes(&self) -> u64 {
        self.sizes.start_of(self.space.borrow().limit)
    }

    /// The space that the file takes.
    pub fn file_bytes(&self) -> u64 {
        self.sizes.start_of(self.space.borrow().allocated())
    }

    /// The records that keys refer to. A block counts for each value that has it, as it would after a load.
    pub fn live_bytes(&self) -> u64 {
        self.segments.borrow().live_bytes + self.blocks.borrow().shared_bytes
    }

    /// By how much these may grow. In a fuller file compaction would write too much.
    pub fn room_bytes(&self) -> u64 {
        let excused_bytes = self.keyless_block_bytes().min(self.limit_bytes() / KEYLESS_DIVISOR);
        (self.limit_bytes() / 5 * 4 + excused_bytes).saturating_sub(self.live_bytes())
    }

    /// The blocks that only a snapshot, a load or garbage has. No eviction frees them.
    fn keyless_block_bytes(&self) -> u64 {
        self.blocks.borrow().length_bytes.saturating_sub(self.counts().block_bytes) as u64
    }

    /// Whether such blocks take room that keys could use.
    pub fn has_many_keyless_blocks(&self) -> bool {
        self.keyless_block_bytes() > self.limit_bytes() / KEYLESS_DIVISOR
    }

    /// Whether the file is larger than its limit.
    pub(crate) fn is_too_large(&self) -> bool {
        self.space.borrow().is_above_limit()
    }

    /// The memory of the reads and writes under way.
    pub fn buffer_bytes(&self) -> usize {
        self.orders.borrow().buffer_bytes()
    }

    /// Whether the file can get another segment.
    pub(crate) fn can_grow(&self) -> bool {
        self.space.borrow().may_grow() && self.orders.borrow().trouble.is_none()
    }

    pub(crate) fn free_segments(&self) -> usize {
        self.space.borrow().ready.len()
    }

    /// Whether the next segment can only come from compaction.
    pub(crate) fn is_short(&self) -> bool {
        self.space.borrow().is_short() && !self.can_grow()
    }

    /// The status by what the disk has answered, and whether it takes no writes at all.
    pub(crate) fn trouble(&self) -> Option<(Status, bool)> {
        let status = |is_full| if is_full { Status::Full } else { Status::Failing };
        self.orders.borrow().trouble.as_ref().map(|it| (status(it.is_full), it.is_of_write))
    }

    /// The error of a write or an allocation that has not succeeded yet.
    pub fn error(&self) -> Option<String> {
        self.orders.borrow().trouble.as_ref().map(|it| it.text.clone())
    }
}

/// Operations.
impl Store {
    pub(super) fn order(&self, operation: Operation, hold: &Hold) -> Rc<Order> {
        self.orders.borrow_mut().give(operation, Some(hold.clone()))
    }

    /// Whether [`Store::take_operations`] has any.
    pub fn has_operations(&self) -> bool {
        !self.orders.borrow().unsent.is_empty()
    }

    /// Whether no operation is under way.
    pub fn is_idle(&self) -> bool {
        self.orders.borrow().is_idle()
    }

    /// The operations to begin, each with its ID.
    pub fn take_operations(&self) -> Vec<(u64, Operation)> {
        std::mem::take(&mut self.orders.borrow_mut().unsent)
    }

    /// An operation has ended.
    pub fn on_outcome(&self, id: u64, outcome: Outcome) {
        // A full disk is sound, and the status reports it.
        let is_full = outcome.as_ref().is_err_and(is_out_of_space);
        if self.orders.borrow_mut().on_outcome(id, outcome) {
            sometimes!("flex: write or allocation fails");
            self.counters.borrow_mut().errors += u64::from(!is_full);
        }
    }

    /// Lets the whole node wait for a spill or a compaction to advance. False if none is under way.
    pub(crate) fn wait_blocking(&self) -> bool {
        if !self.orders.borrow().has_background() {
            return false;
        }
        sometimes!("flex: blocking spill");
        let ended = self.disk.exchange(self.take_operations(), BLOCKING_TICK);
        if ended.is_empty() {
            self.tick(BLOCKING_TICK);
        }
        ended.into_iter().for_each(|(id, outcome)| self.on_outcome(id, outcome));
        true
    }

    pub(crate) fn tick(&self, passed: Duration) {
        self.orders.borrow_mut().tick(passed);
        let is_held = self.segments.borrow().has_drained();
        self.held_for.update(|time| if is_held { time + passed } else { Duration::ZERO });
    }

    /// A snapshot was given up. Its segments come free only in a later step, for which writers should wait.
    #[doc(hidden)]
    pub fn expect_held_segments(&self) {
        self.held_for.take();
    }

    /// Frees segments, and lets the file grow or shrink.
    pub(crate) fn tend_space(&self) {
        let (free, mut space) = (self.segments.borrow_mut().take_free(), self.space.borrow_mut());
        if !free.is_empty() {
            sometimes!("flex: segment is freed");
            self.held_for.take();
        }
        space.ready.extend(free);
        space.advance(&mut self.orders.borrow_mut(), self.sizes);
    }
}

/// Records.
impl Store {
    pub(crate) fn hold(&self, extent: Extent, owner: Owner) -> Held {
        Held { extent, owner, hold: self.segments.borrow().hold(extent) }
    }

    /// Reads a live record while the whole node waits.
    pub(crate) fn read_blocking(&self, extent: Extent) -> OwnedEntry {
        let read = self.read_or_give_up(extent, || self.try_blocking(extent));
        read.unwrap_or_else(|| OwnedEntry::create(b"", NewValue::Int(0)))
    }

    pub(super) fn read_or_give_up<T>(&self, extent: Extent, read: impl Fn() -> io::Result<T>) -> Option<T> {
        let last = (1..ATTEMPTS).fold(read(), |last, _| last.or_else(|_| read()));
        last.inspect_err(|error| self.disk.give_up(extent, error)).ok()
    }

    pub(crate) fn try_blocking(&self, extent: Extent) -> io::Result<OwnedEntry> {
        let hold = self.segments.borrow().hold(extent);
        let read = self.disk.read(extent).and_then(|bytes| self.decode(checked(&bytes, extent, &hold)?));
        sometimes!("flex: blocking read", !self.disk.is_inspected());
        self.count_blocking(read)
    }

    pub(super) fn count_blocking<T>(&self, read: io::Result<T>) -> io::Result<T> {
        if !self.disk.is_inspected() {
            let mut counters = self.counters.borrow_mut();
            (counters.reads, counters.blocking_reads) = (counters.reads + 1, counters.blocking_reads + 1);
            counters.errors += u64::from(read.is_err());
        }
        read
    }

    pub(crate) fn decode(&self, record: Record<'_>) -> io::Result<OwnedEntry> {
        value::decode(record, &self.limits.borrow()).ok_or_else(malformed)
    }
}

pub(super) fn checked<'a>(bytes: &'a [u8], extent: Extent, hold: &Hold) -> io::Result<Record<'a>> {
    let record = Record::open(bytes, extent.offset(), hold.number);
    debug_assert!(
        record.is_none_or(|it| it.extent(extent.offset()) == extent),
        "an earlier record passes the checksum"
    );
    record.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "wrong checksum"))
}

pub(super) fn malformed() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "malformed value")
}
