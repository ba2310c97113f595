//! Point-in-time iteration over a database while writes continue. Snapshots are made with it, without a fork.
//!
//! A walk visits the entries in the order of (hash slot, reversed hash). Entries before its position are
//! *passed*. Before an entry that is not passed changes for the first time, the iteration copies it, and the
//! entry is marked. A new entry ahead of the walk is marked at once. The walk shows entries without a mark,
//! and clears marks as it passes. Together with the copies, this shows exactly the entries of the moment when
//! the iteration began, each once.
//!
//! A large list, set, sorted set, hash or stream is not copied. It is [frozen](Frozen) when it is about to
//! change or when the walk reaches it, which takes no time. The value is then shown part by part, and saves
//! by itself the parts that change meanwhile. Frozen values are shown one after the other, before anything
//! else.
//!
//! So the work of a step is bounded, and so is the extra work of a write: it copies at most `WHOLE_BYTES_MAX`
//! bytes, or the part that it changes. Two things are still copied whole: long strings, and consumer groups
//! with their pending entries.
//!
//! The phases are `Walking`, then `Copies` (the walk is over, copies remain to be shown), then `Freeing`, and
//! then the iteration is done. After an abort, the phase is `Clearing` until all marks are cleared. Only then
//! may the next iteration begin.
//!
//! If the database is cleared during a walk, the iteration takes over the old tables (`detached`). Later
//! changes to the database no longer concern it. It frees the tables when it has shown them. In the same way it
//! keeps the table of a hash slot that is trimmed ahead of the walk.
//!
//! A cold entry becomes an ordinary copy when its record has been read, so only hot entries are shown. The blocks of a list or
//! stream are read one by one as they are shown. A compressed entry is copied as it is, and decompressed when it is shown.

use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use seawall_base::{injected, tuned};

use super::blessed::Blessed;
use super::cleared::Cleared;
use super::cold_copies::ColdCopies;
use super::tier::Tier;
use super::trimmed::Trimmed;
use crate::flex::Extent;
use crate::flex::reading::Progress;
use crate::types::{EntryRef, Frozen, Head, OwnedEntry, Part, Table, block_bytes, size_class};

/// How many copies, or elements of a frozen value, a step may show for each bucket that it may visit.
const COPIES_PER_BUCKET: usize = 8;
/// Entries that take more bytes are frozen and shown in parts. Smaller ones are copied and shown whole.
pub(super) const WHOLE_BYTES_MAX: usize = 16 << 10;

/// A step ends after this many bytes of small entries. It still finishes the bucket in which it reaches the
/// limit.
const STEP_BYTES: usize = 64 << 10;

fn step_bytes() -> usize {
    tuned!(STEP_BYTES, 1..=512)
}

/// What a point-in-time iteration passes to its caller.
#[derive(Clone, Copy)]
pub enum Shown<'a> {
    /// A whole entry.
    Whole(EntryRef<'a>),
    /// An entry whose value comes in parts. Its head says how many parts follow. Nothing else comes between
    /// them.
    Begin(Begun<'a>),
    /// One part of the value that the last [`Shown::Begin`] announced.
    Part(Part<'a>),
}

/// The beginning of an entry whose value comes in parts.
#[derive(Clone, Copy)]
pub struct Begun<'a> {
    /// The key.
    pub key: &'a [u8],
    /// When it expires: Unix time in milliseconds.
    pub expiry: Option<i64>,
    /// The access clock.
    pub clock: u32,
    /// The type of the value, and how many parts follow.
    pub head: Head,
}

/// An entry with a frozen value.
struct FrozenEntry {
    key: Box<[u8]>,
    expiry: Option<i64>,
    clock: u32,
    value: Frozen,
    begun: bool,
    has_blocks: bool,
}

impl FrozenEntry {
    /// Freezes the value of an entry; `None` if the entry is small enough to be shown whole.
    fn of(entry: EntryRef<'_>, whole_bytes_max: usize) -> Option<FrozenEntry> {
        let has_blocks = block_bytes(entry) > 0;
        if entry.memory_bytes() + block_bytes(entry) <= whole_bytes_max || entry.is_compressed() {
            return None;
        }
        // MIGRATE may have frozen it already. A value with blocks is cheap to copy, and too large to be shown whole.
        let of_copy = || has_blocks.then(|| Frozen::of_entry(entry.to_owned().entry()))?;
        let value = Frozen::of_entry(entry).or_else(of_copy)?;
        let (key, expiry, clock) = (entry.key().into(), entry.expiry(), entry.clock());
        Some(FrozenEntry { key, expiry, clock, value, begun: false, has_blocks })
    }

    /// Shows about `elements` elements, or frees them when all have been shown. Returns true when nothing is
    /// left to do.
    fn step(&mut self, elements: usize, sink: &mut impl FnMut(Shown<'_>)) -> bool {
        if !self.begun {
            self.begun = true;
            let (expiry, clock, head) = (self.expiry, self.clock, self.value.head());
            sink(Shown::Begin(Begun { key: &self.key, expiry, clock, head }));
        }
        self.value.show(elements, |part| sink(Shown::Part(part))) && self.value.free(elements)
    }

    fn memory_bytes(&self) -> usize {
        size_class(self.key.len()) + self.value.held_bytes()
    }
}

/// The state of an iteration after a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SnapshotStep {
    /// There is more to show.
    More,
    /// There is nothing more to show, but old tables or marks remain to be cleared. Continue stepping.
    Cleaning,
    /// The iteration is over, and the next one may begin.
    Done,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Walking,
    Copies,
    Clearing,
    Freeing,
}

/// A point-in-time iteration under way.
pub(super) struct Snapshot {
    label: usize,
    phase: Phase,
    /// The walk's position: first the index of the table, then the reversed hash within it.
    slot: usize,
    position: u64,
    /// Copies of old entries, in the order in which the entries were changed.
    copies: VecDeque<OwnedEntry>,
    copies_bytes: usize,
    /// Large values, in the order in which they were frozen.
    frozen: VecDeque<FrozenEntry>,
    whole_bytes_max: usize,
    /// Whether the long strings of modules' values are shown compressed.
    pub(super) compresses: bool,
    /// The tables of the database, if it was cleared during the walk.
    detached: Option<Vec<Table>>,
    /// What is left of the detached tables after everything has been shown.
    freeing: Cleared,
    /// For each hash slot, whether it is shown. `None` for all.
    pub(super) only: Option<Rc<[bool]>>,
    /// The walk takes these tables in place of the database's.
    trimmed: BTreeMap<usize, Trimmed>,
    /// Present if values may be cold, until nothing more is shown.
    pub(super) cold: Option<Box<ColdCopies>>,
    /// The keys that were blessed when the iteration began.
    pub(super) blessed: Blessed,
}

impl Snapshot {
    /// Begins an iteration. Entries that take more than `whole_bytes_max` bytes are shown in parts.
    pub(super) fn new(
        label: usize,
        whole_bytes_max: usize,
        cold: Option<Box<ColdCopies>>,
        blessed: Blessed,
    ) -> Self {
        Self {
            cold,
            blessed,
            label,
            phase: Phase::Walking,
            slot: 0,
            position: 0,
            copies: VecDeque::new(),
            copies_bytes: 0,
            frozen: VecDeque::new(),
            whole_bytes_max,
            compresses: false,
            detached: None,
            freeing: Cleared::default(),
            only: None,
            trimmed: BTreeMap::new(),
        }
    }

    /// The label that the caller gave it.
    pub(super) fn label(&self) -> usize {
        self.label
    }

    /// Whether it still has something to show.
    pub(super) fn is_live(&self) -> bool {
        matches!(self.phase, Phase::Walking | Phase::Copies)
    }

    /// Whether some parts of the first frozen value have been shown, but not all.
    pub(super) fn is_within_value(&self) -> bool {
        self.is_live() && self.frozen.front().is_some_and(|first| first.begun && !first.value.is_shown())
    }

    /// Bytes of copies that wait to be shown, of what frozen values have saved, and of detached tables.
    pub(super) fn memory_bytes(&self) -> usize {
        let detached =
            self.detached.as_ref().map_or(0, |tables| tables.iter().map(Table::memory_bytes).sum());
        let frozen: usize = self.frozen.iter().map(FrozenEntry::memory_bytes).sum();
        let rows = size_class(self.copies.capacity() * size_of::<OwnedEntry>())
            + size_class(self.frozen.capacity() * size_of::<FrozenEntry>());
        let cold = self.cold.as_deref().map_or(0, ColdCopies::memory_bytes);
        self.copies_bytes + cold + frozen + rows + detached + self.freeing.memory_bytes()
    }

    /// Whether the walk through the database's own tables has not reached this place yet.
    pub(super) fn is_ahead(&self, slot: u16, hash: u64) -> bool {
        self.phase == Phase::Walking
            && self.detached.is_none()
            && (usize::from(slot), hash.reverse_bits()) >= (self.slot, self.position)
            && self.only.as_ref().is_none_or(|slots| slots[usize::from(slot)])
            && !self.trimmed.contains_key(&slot.into())
    }

    pub(super) fn copies_bytes(&self) -> usize {
        self.copies_bytes
    }

    /// Keeps the table of a trimmed hash slot, if the walk still needs it.
    pub(super) fn on_trim(&mut self, trimmed: &Trimmed) {
        if self.is_ahead(trimmed.slot, u64::MAX) && !injected!("trim-forgets-snapshot") {
            self.cold.iter_mut().for_each(|cold| cold.keep_all_segments());
            self.trimmed.insert(trimmed.slot.into(), trimmed.clone());
        }
    }

    /// Copies or freezes an entry that is about to change, if the walk has not passed it. Returns true if it
    /// did. The caller must then mark the entry.
    pub(super) fn before_change(
        &mut self,
        slot: u16,
        hash: u64,
        entry: EntryRef<'_>,
        tier: Option<&Tier>,
    ) -> bool {
        if entry.is_marked() || !self.is_ahead(slot, hash) {
            return false;
        }
        if let Some((cold, record)) =
            self.cold.as_mut().zip(tier.and_then(|it| it.record_of(slot, hash, entry)))
        {
            cold.add(record, entry);
        } else if let Some(frozen) = FrozenEntry::of(entry, self.whole_bytes_max) {
            self.frozen.push_back(frozen);
        } else {
            self.push_copy(entry.to_owned());
        }
        true
    }

    fn push_copy(&mut self, copy: OwnedEntry) {
        self.copies_bytes += copy.entry().memory_bytes();
        self.copies.push_back(copy);
    }

    /// Takes over the tables of a database that is being cleared, if the walk still needs them. Otherwise
    /// returns them.
    pub(super) fn on_clear(&mut self, tables: Vec<Table>) -> Option<Vec<Table>> {
        if self.detached.is_some() {
            return Some(tables);
        }
        match self.phase {
            Phase::Walking => {
                self.cold.iter_mut().for_each(|cold| cold.keep_all_segments());
                self.detached = Some(tables);
                None
            }
            Phase::Clearing => {
                // The marks that had to be cleared are in these tables, and go with them.
                self.phase = Phase::Freeing;
                Some(tables)
            }
            Phase::Copies | Phase::Freeing => Some(tables),
        }
    }

    /// Stops showing anything. Copies that wait are still dropped in slices, not all at once.
    pub(super) fn abort(&mut self) {
        self.cold = None;
        // The file may need the room of their old blocks now, and a walk to the end would read them all.
        for frozen in self.frozen.iter_mut().filter(|it| it.has_blocks) {
            frozen.value.skip_rest();
            while !frozen.step(usize::from(u16::MAX), &mut |_| ()) {}
        }
        self.frozen.retain(|it| !it.has_blocks);
        self.phase = match self.phase {
            Phase::Walking if self.detached.is_none() => Phase::Clearing,
            Phase::Clearing => Phase::Clearing,
            _ => Phase::Freeing,
        };
    }

    /// Continues for up to `buckets` buckets.
    pub(super) fn step(
        &mut self,
        tables: &[Table],
        buckets: usize,
        mut sink: impl FnMut(Shown<'_>),
    ) -> SnapshotStep {
        let has_frozen = !self.frozen.is_empty();
        self.show_copies(buckets, &mut sink);
        if has_frozen {
            self.end_if_shown();
            return self.state();
        }

        match self.phase {
            Phase::Walking => self.walk(tables, buckets, &mut sink),
            Phase::Copies => self.end_if_shown(),
            Phase::Clearing => self.walk(tables, buckets, &mut |_| ()),
            Phase::Freeing => self.free(buckets),
        }
        self.state()
    }

    /// Shows some of the frozen values, or else of the copies.
    pub(super) fn show_copies(&mut self, buckets: usize, sink: &mut impl FnMut(Shown<'_>)) {
        let elements = buckets.saturating_mul(COPIES_PER_BUCKET);
        if self.frozen.is_empty() {
            self.take_copies(elements, sink)
        } else {
            self.show_frozen(elements, sink)
        }
    }

    fn state(&self) -> SnapshotStep {
        let rest = self.detached.is_some()
            || !self.freeing.is_freed()
            || !self.copies.is_empty()
            || !self.frozen.is_empty();
        match self.phase {
            Phase::Walking | Phase::Copies => SnapshotStep::More,
            Phase::Freeing if !rest => SnapshotStep::Done,
            Phase::Clearing | Phase::Freeing => SnapshotStep::Cleaning,
        }
    }

    /// Continues with the first frozen value. After an abort, the value is still walked to its end, but
    /// nothing is shown. Otherwise it would keep recording changes for a walk that never ends.
    fn show_frozen(&mut self, elements: usize, sink: &mut impl FnMut(Shown<'_>)) {
        let live = self.is_live();
        let Some(first) = self.frozen.front_mut() else { return };
        if self.compresses && live && !first.begun {
            first.value.compress();
        }
        let over = first.step(elements, &mut |shown| {
            if live {
                sink(shown);
            }
        });
        if over {
            self.frozen.pop_front();
        }
    }

    /// Shows copies, oldest first. After an abort it only drops them.
    fn take_copies(&mut self, count: usize, sink: &mut impl FnMut(Shown<'_>)) {
        let (live, mut bytes) = (self.is_live(), 0);
        for _ in 0..count {
            let Some(copy) = self.copies.pop_front() else { return };
            self.copies_bytes -= copy.entry().memory_bytes();
            if live {
                copy.entry().with_plain(|entry| sink(Shown::Whole(entry)));
            }
            bytes += copy.entry().plain_memory_bytes();
            if bytes >= step_bytes() {
                return;
            }
        }
    }

    fn walk(&mut self, tables: &[Table], buckets: usize, sink: &mut impl FnMut(Shown<'_>)) {
        let (frozen, showing, max) = (&mut self.frozen, self.phase == Phase::Walking, self.whole_bytes_max);
        let bytes = Cell::new(0);
        let mut each = |entry: EntryRef<'_>| match showing.then(|| FrozenEntry::of(entry, max)).flatten() {
            Some(entry) => {
                frozen.push_back(entry);
                bytes.set(step_bytes());
            }
            None => {
                bytes.set(bytes.get() + entry.memory_bytes());
                sink(Shown::Whole(entry));
            }
        };
        let tables = self.detached.as_deref().unwrap_or(tables);
        let table_of = |slot| self.trimmed.get(&slot).map(|it| &*it.table).or(tables.get(slot));
        let is_left_out = |slot| self.only.as_ref().is_some_and(|slots| slots.get(slot) == Some(&false));
        for _ in 0..buckets {
            while is_left_out(self.slot) || table_of(self.slot).is_some_and(Table::is_empty) {
                (self.slot, self.position) = (self.slot + 1, 0);
            }
            let Some(table) = table_of(self.slot) else { break };
            let each = |entry: EntryRef<'_>| match self
                .cold
                .as_mut()
                .and_then(|it| Some((it, Extent::of(entry)?)))
            {
                Some((cold, extent)) => {
                    cold.add_walked(self.slot as u16, table.hash_of(entry.key()), extent, entry)
                }
                None if showing => entry.with_plain(&mut each),
                None => each(entry),
            };
            match table.sweep(self.position, each) {
                Some(next) => self.position = next,
                None => (self.slot, self.position) = (self.slot + 1, 0),
            }
            if bytes.get() >= step_bytes() {
                break;
            }
        }
        if self.slot >= tables.len() {
            self.on_walk_over();
        }
    }

    fn on_walk_over(&mut self) {
        let walking = self.phase == Phase::Walking;
        self.phase = if walking { Phase::Copies } else { Phase::Freeing };
        self.end_if_shown();
    }

    fn end_if_shown(&mut self) {
        if self.phase == Phase::Copies && !self.has_copies() && !self.waits_for_reads() {
            (self.phase, self.cold) = (Phase::Freeing, None);
        }
    }

    fn free(&mut self, buckets: usize) {
        if let Some(tables) = self.detached.take() {
            self.freeing = Cleared::new(tables);
        }
        self.freeing.free_step(buckets);
    }
}

/// Values that come from the file.
impl Snapshot {
    pub(super) fn has_copies(&self) -> bool {
        !self.copies.is_empty() || !self.frozen.is_empty()
    }

    pub(super) fn add_copy(&mut self, copy: OwnedEntry) {
        match FrozenEntry::of(copy.entry(), self.whole_bytes_max) {
            Some(frozen) => self.frozen.push_back(frozen),
            None => self.push_copy(copy),
        }
    }

    /// Whether all that it lacks cannot be read.
    pub(super) fn has_failed(&self) -> bool {
        self.phase == Phase::Copies && self.cold.as_ref().is_some_and(|cold| cold.has_loss && cold.is_empty())
    }

    pub(super) fn waits_for_reads(&self) -> bool {
        self.cold.as_ref().is_some_and(|cold| {
            if self.phase == Phase::Walking { cold.is_behind() } else { !cold.is_empty() || cold.has_loss }
        })
    }

    /// Makes copies of about so many bytes from reads that have ended, and begins others while more than `left` records
    /// wait. False if none has ended.
    pub(super) fn read_cold_copies(&mut self, left: usize, bytes: usize) -> bool {
        while let Some(cold) =
            self.cold.as_mut().filter(|_| self.copies_bytes < bytes && self.frozen.is_empty())
        {
            cold.read_more(left);
            match cold.step() {
                Progress::Done(copy) => self.add_copy(copy),
                Progress::Working | Progress::Lost => return true,
                Progress::Waiting => break,
            }
        }
        self.has_copies()
    }
}
