//! The entries of a snapshot whose values have to be read from the file.
//!
//! A record never changes. So the copy of such an entry is its expiry, its access clock and a hold on its record.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use seawall_base::{injected, sometimes, tuned};

use crate::flex::extent::Owner;
use crate::flex::reading::{Progress, Reader, Reading};
use crate::flex::segments::Hold;
use crate::flex::store::Held;
use crate::flex::{Extent, Store};
use crate::types::{EntryRef, OwnedEntry};

/// The limits of the reads under way.
const READS_MAX: usize = 128;
const READ_BLOCKS_MAX: usize = 4;
/// The estimated memory of a copy that waits.
const COPY_BYTES: usize = 100;

/// What an entry has beside its key and its value.
#[derive(Clone, Copy)]
pub(super) struct Attributes {
    expiry: Option<i64>,
    clock: u32,
}

impl Attributes {
    pub fn of(entry: EntryRef<'_>) -> Attributes {
        Attributes { expiry: entry.expiry(), clock: entry.clock() }
    }

    pub fn give_to(self, entry: OwnedEntry) -> OwnedEntry {
        entry.entry().set_clock(self.clock);
        entry.with_expiry(self.expiry)
    }
}

pub(super) struct ColdCopies {
    store: Rc<Store>,
    database: u32,
    waiting: BTreeMap<Extent, (Held, Attributes)>,
    reading: VecDeque<(Reading, Attributes)>,
    reading_bytes: usize,
    /// The segments for tables that have left the database, and the latest generation when they were taken.
    kept: (BTreeMap<usize, Hold>, u64),
    /// A record cannot be read, so the snapshot must never end. Its walk goes on, to find all such records at once.
    pub has_loss: bool,
}

impl ColdCopies {
    pub fn new(store: Rc<Store>, database: u32) -> ColdCopies {
        let (waiting, reading, kept) = Default::default();
        ColdCopies { store, database, waiting, reading, reading_bytes: 0, kept, has_loss: false }
    }

    pub fn add(&mut self, mut record: Held, entry: EntryRef<'_>) {
        if injected!("flex-copy-without-hold") {
            record.hold = Rc::new(*record.hold);
        }
        self.waiting.insert(record.extent, (record, Attributes::of(entry)));
    }

    /// Adds a cold entry that the walk has found.
    pub fn add_walked(&mut self, slot: u16, hash: u64, extent: Extent, entry: EntryRef<'_>) {
        self.add(self.store.hold(extent, Owner { database: self.database, slot, hash }), entry);
    }

    /// Takes a copy whose record the caller has read.
    pub fn take(&mut self, extent: Extent) -> Option<Attributes> {
        self.waiting.remove(&extent).map(|(_, attributes)| attributes)
    }

    pub fn has(&self, extent: Extent) -> bool {
        self.waiting.contains_key(&extent)
    }

    /// Call it before the snapshot takes a table over, whose records then no longer count as live.
    pub fn keep_all_segments(&mut self) {
        let segments = self.store.segments.borrow();
        if std::mem::replace(&mut self.kept.1, segments.generations) != segments.generations {
            sometimes!("flex: snapshot keeps the segments of removed tables");
            self.kept.0.extend(segments.hold_all().into_iter().map(|hold| (hold.segment, hold)));
        }
    }

    pub fn is_empty(&self) -> bool {
        !self.is_behind() && self.reading.is_empty()
    }

    /// Whether the walk has to wait.
    pub fn is_behind(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub fn memory_bytes(&self) -> usize {
        self.waiting.len() * COPY_BYTES
    }

    /// Begins reads while more than `left` copies wait. Those at the end of the file go first.
    pub fn read_more(&mut self, left: usize) {
        while self.waiting.len() > left
            && self.reading.len() < tuned!(READS_MAX, 1..=4)
            && self.reading_bytes < READ_BLOCKS_MAX * self.store.sizes.block_bytes()
            && let Some((extent, (record, attributes))) = self.waiting.pop_last()
        {
            sometimes!("flex: snapshot reads a single record");
            self.reading_bytes += extent.bytes();
            self.reading.push_back((Reading::begin(&self.store, record, Reader::Snapshot), attributes));
        }
    }

    /// Continues the oldest read.
    pub fn step(&mut self) -> Progress {
        let Some((reading, attributes)) = self.reading.front_mut() else { return Progress::Waiting };
        let end = match reading.step(&self.store) {
            Progress::Done(entry) => Progress::Done(attributes.give_to(entry)),
            Progress::Lost => Progress::Lost,
            unfinished => return unfinished,
        };
        self.has_loss |= matches!(end, Progress::Lost);
        self.reading_bytes -= reading.record.extent.bytes();
        self.reading.pop_front();
        end
    }
}
