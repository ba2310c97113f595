//! Aggregations that wait for FT.CURSOR READ. They belong to this node, and are neither saved nor replicated.

use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use crate::aggregation::Aggregation;
use crate::index::Handle;

pub const NOT_FOUND: &str = "Cursor not found";
/// Clients keep an ID in 32 bits, or in a double.
const ID_MAX: u64 = i32::MAX as u64;
const DROP_UNITS: usize = 1000;

/// The options of WITHCURSOR.
#[derive(Clone, Copy, Debug)]
pub struct CursorOptions {
    /// The rows of one read.
    pub count: usize,
    pub max_idle: Duration,
}

/// Held by the request that reads a cursor. If it is dropped before [`Cursors::park`], the cursor ends.
#[derive(Debug)]
pub struct Reservation {
    id: Rc<u64>,
    pub options: CursorOptions,
}

#[derive(Debug)]
struct Parked {
    aggregation: Aggregation,
    bytes: usize,
    options: CursorOptions,
    expiry: Monotonic,
}

#[derive(Debug)]
struct Cursor {
    index: Handle,
    /// `None` during a read.
    parked: Option<Box<Parked>>,
    reader: Weak<u64>,
}

impl Cursor {
    fn has_ended(&self, now: Monotonic) -> bool {
        self.parked.as_ref().map_or(self.reader.strong_count() == 0, |parked| parked.expiry < now)
    }
}

#[derive(Default, Debug)]
pub struct Cursors {
    open: BTreeMap<u64, Cursor>,
    /// What is still to be freed.
    closed: Vec<Parked>,
    bytes: usize,
}

impl Cursors {
    /// Opens a cursor, unless the index has `limit` of them.
    pub fn reserve(
        &mut self,
        index: &Handle,
        options: CursorOptions,
        limit: usize,
        random: u64,
    ) -> Result<Reservation, Error> {
        if self.count_of(index) >= limit {
            return Err(format!("Too many cursors allocated for index: the limit is {limit}").into());
        }
        let mut id = random % ID_MAX + 1;
        while self.open.contains_key(&id) {
            id = id % ID_MAX + 1;
        }
        let id = Rc::new(id);
        self.open.insert(*id, Cursor { index: index.clone(), parked: None, reader: Rc::downgrade(&id) });
        Ok(Reservation { id, options })
    }

    /// Keeps the aggregation for the next read, and returns the cursor's ID. If the cursor was closed meanwhile, that read
    /// gets an error.
    pub fn park(&mut self, reservation: Reservation, aggregation: Aggregation, now: Monotonic) -> u64 {
        let Reservation { id, options } = reservation;
        let parked =
            Parked { bytes: aggregation.held_bytes(), aggregation, options, expiry: now + options.max_idle };
        self.bytes += parked.bytes;
        match self.open.get_mut(&id).filter(|it| it.reader.ptr_eq(&Rc::downgrade(&id))) {
            Some(cursor) => cursor.parked = Some(Box::new(parked)),
            None => self.closed.push(parked),
        }
        *id
    }

    /// The index of a cursor that has not ended.
    pub fn index_of(&self, id: u64, now: Monotonic) -> Option<&Handle> {
        self.open.get(&id).filter(|it| !it.has_ended(now)).map(|it| &it.index)
    }

    /// Begins a read.
    pub fn resume(&mut self, id: u64) -> Result<(Aggregation, Reservation), Error> {
        let cursor = self.open.get_mut(&id).ok_or(NOT_FOUND)?;
        let (parked, id) =
            (cursor.parked.take().ok_or("Cursor is being read by another client")?, Rc::new(id));
        cursor.reader = Rc::downgrade(&id);
        self.bytes -= parked.bytes;
        Ok((parked.aggregation, Reservation { id, options: parked.options }))
    }

    /// Ends a cursor that has given its last row.
    pub fn release(&mut self, reservation: &Reservation) {
        self.close(*reservation.id);
    }

    pub fn close(&mut self, id: u64) {
        self.closed.extend(self.open.remove(&id).and_then(|it| it.parked).map(|it| *it));
    }

    pub fn close_all(&mut self, index: &Handle) {
        self.close_if(|it| it.index == *index);
    }

    pub fn clear(&mut self) {
        self.close_if(|_| true);
    }

    /// Closes those that have been idle for too long, or whose read has failed.
    pub fn expire(&mut self, now: Monotonic) {
        self.close_if(|it| it.has_ended(now));
    }

    fn close_if(&mut self, ends: impl Fn(&Cursor) -> bool) {
        self.closed
            .extend(self.open.extract_if(.., |_, it| ends(it)).filter_map(|(_, it)| Some(*it.parked?)));
    }

    pub fn has_garbage(&self) -> bool {
        !self.closed.is_empty()
    }

    /// Frees a part of the closed cursors.
    pub fn free_step(&mut self, work: &mut Work) {
        while let Some(freed) = self.closed.pop_if(|it| it.aggregation.free_step(work)) {
            self.bytes -= freed.bytes;
            work.spend(DROP_UNITS);
            if work.is_spent() {
                return;
            }
        }
    }

    pub fn len(&self) -> usize {
        self.open.len()
    }

    pub fn idle_count(&self) -> usize {
        self.open.values().filter(|it| it.parked.is_some()).count()
    }

    pub fn count_of(&self, index: &Handle) -> usize {
        self.open.values().filter(|it| it.index == *index).count()
    }

    /// Without cursors that are being read, which count for their requests.
    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }
}
