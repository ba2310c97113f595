//! Reads the records of a segment in order, live or not.
//!
//! What cannot be read is left out. If a key still needs it, the read of that key decides what happens.

use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

use seawall_base::disk::Operation;
use seawall_base::injected;

use super::extent::Extent;
use super::orders::Order;
use super::record::{Record, padding_bytes};
use super::segments::Hold;
use super::store::Store;

const CHUNKS_AHEAD: usize = 2;

pub(crate) enum Scanned<'a> {
    Record(Extent, Record<'a>),
    /// The disk has not answered.
    Waiting,
    End,
}

pub(crate) struct Scanning {
    pub hold: Hold,
    /// Whether anything was left out.
    pub has_failed: bool,
    unread: VecDeque<Range<u64>>,
    reading: VecDeque<(u64, Rc<Order>)>,
    chunk: Vec<u8>,
    chunk_offset: u64,
    position: usize,
}

impl Scanning {
    pub fn begin(store: &Store, hold: Hold) -> Scanning {
        let unread = store.segments.borrow().chunks(hold.segment).collect();
        let (reading, chunk) = Default::default();
        Scanning { hold, has_failed: false, unread, reading, chunk, chunk_offset: 0, position: 0 }
    }

    pub fn next(&mut self, store: &Store) -> Scanned<'_> {
        loop {
            if let Some((extent, range)) = self.next_in_chunk(store) {
                return Scanned::Record(extent, Record { bytes: &self.chunk[range] });
            }
            let has_chunk = self.take_chunk(store);
            self.read_ahead(store);
            if !has_chunk {
                return if self.reading.is_empty() { Scanned::End } else { Scanned::Waiting };
            }
        }
    }

    fn next_in_chunk(&mut self, store: &Store) -> Option<(Extent, Range<usize>)> {
        let start = self.position + padding_bytes(&self.chunk[self.position..]);
        let (rest, offset) = (&self.chunk[start..], self.chunk_offset + start as u64);
        let record = match injected!("flex-snapshot-skips-checksum") {
            true => Record::unchecked(rest),
            false => Record::open(rest, offset, self.hold.number),
        };
        let extent = record.map(|record| record.extent(offset));
        if extent.is_none() && !rest.is_empty() {
            self.fail(store);
        }
        self.position = extent.map_or(self.chunk.len(), |extent| start + extent.bytes());
        Some((extent?, start..self.position))
    }

    fn take_chunk(&mut self, store: &Store) -> bool {
        let Some((offset, outcome)) = self.reading.front().and_then(|it| Some((it.0, it.1.take()?))) else {
            return false;
        };
        self.reading.pop_front();
        self.chunk = outcome.inspect_err(|_| self.fail(store)).unwrap_or_default();
        (self.chunk_offset, self.position) = (offset, 0);
        true
    }

    fn read_ahead(&mut self, store: &Store) {
        while let Some(Range { start, end }) = self.unread.pop_front_if(|_| self.reading.len() < CHUNKS_AHEAD)
        {
            let read = Operation::Read { offset: start, length: (end - start) as usize, is_urgent: false };
            self.reading.push_back((start, store.order(read, &self.hold)));
        }
    }

    fn fail(&mut self, store: &Store) {
        store.counters.borrow_mut().errors += 1;
        self.has_failed = true;
    }
}
