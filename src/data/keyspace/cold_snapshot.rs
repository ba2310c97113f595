//! The steps of a snapshot at a node with cold values.
//!
//! The walk alone is correct, but needs a read for each cold key. So a save first reads the segments in order, and treats
//! each key whose record it meets as if it were about to change: it is copied and marked. No value becomes hot.

use std::collections::VecDeque;
use std::rc::Rc;

use seawall_base::{sometimes, tuned};

use super::database::Database;
use super::database_list::Databases;
use super::key::Hasher;
use super::snapshot::{Shown, Snapshot};
use crate::flex::Store;
use crate::flex::blocks::block_owner;
use crate::flex::scanning::{Scanned, Scanning};
use crate::flex::segments::Generation;
use crate::flex::value::needs_slices;

/// To read this many bytes in order costs as much as a single read.
const BYTES_PER_READ: usize = 16 << 10;
/// So many copies of cold entries may wait for their segments to be read.
const WAITING_MAX: usize = 64 << 10;
/// What a step reads for each bucket that it may walk.
const BUCKET_BYTES: usize = 4 << 10;

pub(super) struct ColdSnapshot {
    store: Rc<Store>,
    unread: VecDeque<Generation>,
    scanning: Option<Scanning>,
    /// The last step could do nothing.
    pub waits: bool,
}

impl ColdSnapshot {
    pub fn new(store: Rc<Store>) -> ColdSnapshot {
        ColdSnapshot { store, unread: VecDeque::new(), scanning: None, waits: false }
    }

    pub fn read_in_order(&mut self) {
        let records = (self.store.sizes.segment_bytes / tuned!(BYTES_PER_READ, 16..=4096)).max(1);
        self.unread = self.store.segments.borrow().with_records(records).into();
    }

    pub fn is_reading_in_order(&self) -> bool {
        self.scanning.is_some() || !self.unread.is_empty()
    }

    /// Does what goes before the walk. False if the walk has its turn.
    pub fn step(
        &mut self,
        (databases, hasher): (&mut Databases, &Hasher),
        buckets: usize,
        sink: &mut impl FnMut(usize, Shown<'_>),
    ) -> bool {
        if databases.iter().all(|database| database.snapshot_label().is_none()) {
            *self = ColdSnapshot::new(self.store.clone());
        }
        let has_worked = snapshots(databases).any(|it| it.has_copies())
            || self.read((databases, hasher), buckets * BUCKET_BYTES);
        // The copies of all databases are shown as they come, since they could outgrow the memory.
        if let Some(snapshot) = snapshots(databases).find(|it| it.has_copies()) {
            let label = snapshot.label();
            snapshot.show_copies(buckets, &mut |shown| sink(label, shown));
        }
        self.waits = !has_worked
            && (self.is_reading_in_order() || snapshots(databases).any(|it| it.waits_for_reads()));
        has_worked || self.waits
    }

    /// Makes copies of records that have been read. False if there was none.
    fn read(&mut self, (databases, hasher): (&mut Databases, &Hasher), bytes: usize) -> bool {
        let may_wait = self.is_reading_in_order() && !self.store.is_short();
        let left = if may_wait { tuned!(WAITING_MAX, 0..=4) } else { 0 };
        let has_read = snapshots(databases).any(|it| it.read_cold_copies(left, bytes));
        self.scan((databases, hasher), bytes) || has_read
    }

    fn scan(&mut self, (databases, hasher): (&mut Databases, &Hasher), bytes_max: usize) -> bool {
        let (store, mut bytes) = (&*self.store, 0);
        let Some(scanning) = &mut self.scanning else { return self.begin_next_segment() };
        while bytes < bytes_max {
            let (extent, record) = match scanning.next(store) {
                Scanned::Record(extent, record) => (extent, record),
                Scanned::Waiting => return bytes > 0,
                Scanned::End => return self.scanning.take().is_some(),
            };
            bytes += extent.bytes();
            let is_wanted = !needs_slices(extent) && block_owner(record).is_none();
            if let Some(number) = databases.number_of(record.database()).filter(|_| is_wanted) {
                let taken = databases[number]
                    .offer_record(&hasher.key(record.key()), extent, || store.decode(record).ok());
                sometimes!("flex: snapshot reads a segment in order", taken.is_some());
            }
        }
        true
    }

    fn begin_next_segment(&mut self) -> bool {
        let Some(generation) = self.unread.pop_front() else { return false };
        let hold = self.store.segments.borrow().hold_again(generation);
        self.scanning = hold.map(|hold| Scanning::begin(&self.store, hold));
        true
    }
}

fn snapshots(databases: &mut Databases) -> impl Iterator<Item = &mut Snapshot> {
    databases.iter_mut().filter_map(Database::snapshot_mut).filter(|snapshot| snapshot.is_live())
}
