//! Writes rows as an array, in slices.

use std::task::{Poll, ready};

use seawall_base::protocol::reply::{Mark, Reply};
use seawall_base::work::Work;

use super::slices::Writer;
use super::values;
use crate::read::{Input, Query, Rows, vec_bytes};

/// The work of writing a value.
const VALUE_UNITS: usize = 16;

/// The least size of a reply with this many rows of this many values.
pub fn least_bytes(rows: usize, width: usize) -> usize {
    rows.saturating_mul(b"*2\r\n:0\r\n".len() + width * b"+0\r\n".len())
}

/// An array with an array for each row: its timestamp and its values.
#[derive(Debug)]
pub struct Table<R: ?Sized = dyn Rows> {
    pub rows: Box<R>,
    rows_max: usize,
    /// The values of a row are an array of their own.
    nests_values: bool,
    length: Option<Mark>,
    is_complete: bool,
    written_rows: usize,
    values: Vec<f64>,
    written_values: usize,
}

impl Table {
    pub fn of_series(input: Input, query: &Query) -> Table {
        Table::new(input.rows(query), query.rows_max, false)
    }
}

impl<R: Rows + ?Sized> Table<R> {
    pub fn new(rows: Box<R>, rows_max: usize, nests_values: bool) -> Table<R> {
        let (length, values) = Default::default();
        Table {
            rows,
            rows_max,
            nests_values,
            length,
            is_complete: false,
            written_rows: 0,
            values,
            written_values: 0,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.written_rows == 0
    }

    fn write_rows(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        ready!(self.write_values(work, reply));
        while self.written_rows < self.rows_max {
            ready!(work.check());
            let Some(time) = ready!(self.rows.next(work, &mut self.values)) else { break };
            self.begin_row(time, reply);
            work.spend(1);
            ready!(self.write_values(work, reply));
        }
        Poll::Ready(())
    }

    fn begin_row(&mut self, time: u64, reply: &mut Reply<'_>) {
        reply.array(if self.nests_values { 2 } else { 1 + self.values.len() });
        reply.integer(time as i64);
        if self.nests_values {
            reply.array(self.values.len());
        }
        self.written_rows += 1;
    }

    /// A row of TS.NRANGE can have millions of values.
    #[inline]
    fn write_values(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        while let Some(value) = self.values.get(self.written_values) {
            ready!(work.check());
            values::write(reply, *value);
            self.written_values += 1;
            work.spend(VALUE_UNITS);
        }
        self.values.clear();
        self.written_values = 0;
        Poll::Ready(())
    }
}

impl<R: Rows + ?Sized + 'static> Writer for Table<R> {
    fn write(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        if !self.is_complete {
            self.length.get_or_insert_with(|| reply.deferred_array());
            ready!(self.write_rows(work, reply));
            self.length.take().into_iter().for_each(|mark| reply.close(mark, self.written_rows));
            self.is_complete = true;
        }
        self.dismantle(work)
    }

    fn held_bytes(&self) -> usize {
        self.rows.held_bytes() + vec_bytes(&self.values)
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        self.rows.dismantle(work)
    }
}
