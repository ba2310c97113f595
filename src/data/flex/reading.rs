//! Reads, checks and decodes one record in the background.

use std::io;
use std::rc::Rc;

use seawall_base::disk::Operation;
use seawall_base::{injected, sometimes};

use super::orders::Order;
use super::record::Record;
use super::store::{ATTEMPTS, Held, Loss, Store, checked, malformed};
use super::value::{Decoder, needs_slices};
use crate::types::OwnedEntry;

/// Who needs the value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reader {
    Request,
    Snapshot,
}

pub(crate) enum Progress {
    /// The disk has not answered.
    Waiting,
    /// A slice of work was done.
    Working,
    /// The key and its value.
    Done(OwnedEntry),
    /// The store has the loss in its list.
    Lost,
}

pub(crate) struct Reading {
    pub record: Held,
    reader: Reader,
    order: Rc<Order>,
    attempts: usize,
    decoding: Option<Box<(Vec<u8>, Decoder)>>,
}

fn order(store: &Store, Held { extent, hold, .. }: &Held, reader: Reader) -> Rc<Order> {
    let is_urgent = reader == Reader::Request;
    store.order(Operation::Read { offset: extent.offset(), length: extent.bytes(), is_urgent }, hold)
}

impl Reading {
    pub fn begin(store: &Store, record: Held, reader: Reader) -> Reading {
        Reading { order: order(store, &record, reader), record, reader, attempts: 1, decoding: None }
    }

    /// It must not be called again after the end.
    pub fn step(&mut self, store: &Store) -> Progress {
        let progress = match self.decoding.take() {
            Some(decoding) => self.decode_slice(store, decoding),
            None => self.order.take().map_or(Ok(Progress::Waiting), |outcome| self.on_read(store, outcome?)),
        };
        progress.unwrap_or_else(|error| self.on_error(store, error))
    }

    fn on_read(&mut self, store: &Store, bytes: Vec<u8>) -> io::Result<Progress> {
        let record = match self.reader == Reader::Snapshot && injected!("flex-snapshot-skips-checksum") {
            true => Record::unchecked(&bytes).ok_or_else(malformed)?,
            false => checked(&bytes, self.record.extent, &self.record.hold)?,
        };
        if !needs_slices(self.record.extent) {
            return store.decode(record).map(Progress::Done);
        }
        sometimes!("flex: value is decoded in slices");
        self.decoding = Some(Box::new((bytes, Decoder::default())));
        Ok(Progress::Working)
    }

    fn decode_slice(&mut self, store: &Store, mut decoding: Box<(Vec<u8>, Decoder)>) -> io::Result<Progress> {
        let (record, limits) = (Record { bytes: &decoding.0 }, store.limits.borrow());
        if decoding.1.step(record, &limits) {
            return decoding.1.end(record, &limits).map(Progress::Done).ok_or_else(malformed);
        }
        self.decoding = Some(decoding);
        Ok(Progress::Working)
    }

    fn on_error(&mut self, store: &Store, error: io::Error) -> Progress {
        store.counters.borrow_mut().errors += 1;
        if self.attempts < ATTEMPTS {
            sometimes!("flex: read is repeated");
            (self.order, self.attempts) = (order(store, &self.record, self.reader), self.attempts + 1);
            return Progress::Waiting;
        }
        let is_of_snapshot = self.reader == Reader::Snapshot;
        store.losses.borrow_mut().push(Loss { record: self.record.clone(), error, is_of_snapshot });
        Progress::Lost
    }
}
