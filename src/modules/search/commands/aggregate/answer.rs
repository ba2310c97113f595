//! Writes the reply of FT.AGGREGATE, FT.CURSOR READ or FT.HYBRID in slices.

use std::time::Duration;

use seawall_base::protocol::reply::{Mark, Reply, Version};
use seawall_base::time::Monotonic;
use seawall_engine::state::{Data, Rounds, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_aggregate::Progress;
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::row_writer::RowWriter;
use crate::aggregation::Aggregation;
use crate::catalog::Catalog;
use crate::commands::common::failure;
use crate::cursors::{Cursors, Reservation};
use crate::index::Index;

/// The clock does not move within a slice, and clients expect a time above zero.
const EXECUTION_TIME_MIN: Duration = Duration::from_micros(1);

/// What surrounds the rows.
#[derive(Debug)]
pub enum Shape {
    Plain,
    /// All cursors together may keep `budget_bytes`.
    Cursor {
        reservation: Reservation,
        budget_bytes: usize,
    },
    Hybrid {
        began: Monotonic,
    },
}

#[derive(Debug)]
pub struct Answer {
    /// `None` once a cursor has taken the aggregation.
    page: Option<Page>,
}

/// The rows of one reply.
#[derive(Debug)]
struct Page {
    aggregation: Aggregation,
    shape: Shape,
    writer: RowWriter,
    /// Where the reply begins. Its head is inserted at the end, when the total is known.
    head: Option<Mark>,
    rows: usize,
}

impl Answer {
    pub fn new(mut aggregation: Aggregation, shape: Shape, call: &Call<'_>) -> Result<Answer, Failure> {
        aggregation.feeds_mut().iter_mut().try_for_each(|feed| feed.rows.include_shards(call))?;
        Ok(Answer {
            page: Some(Page { aggregation, shape, writer: RowWriter::default(), head: None, rows: 0 }),
        })
    }

    pub fn has_cursor(&self) -> bool {
        matches!(self.page, Some(Page { shape: Shape::Cursor { .. }, .. }))
    }

    /// `None` once a cursor has taken it.
    pub fn aggregation(&mut self) -> Option<&mut Aggregation> {
        self.page.as_mut().map(|it| &mut it.aggregation)
    }

    /// Returns the cursor's ID.
    fn park(&mut self, cursors: &mut Cursors, now: Monotonic) -> Result<u64, Failure> {
        let bytes = cursors.memory_bytes() + self.held_bytes();
        match self
            .page
            .take_if(|it| matches!(it.shape, Shape::Cursor { budget_bytes, .. } if bytes <= budget_bytes))
        {
            Some(Page { aggregation, shape: Shape::Cursor { reservation, .. }, .. }) => {
                Ok(cursors.park(reservation, aggregation, now))
            }
            _ => Err(Failure::OVER_BUDGET),
        }
    }
}

impl StateRead for Answer {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        let Some(page) = &mut self.page else { return Ok(true) };
        let index = catalog.find_again(page.aggregation.handle()).map_err(failure)?;
        match (page.write(index, data, reply).map_err(failure)?, &page.shape) {
            (Progress::Pending, _) => return Ok(false),
            (Progress::Row, _) => reply.integer(self.park(&mut catalog.cursors, data.monotonic())? as i64),
            (Progress::End, Shape::Cursor { reservation, .. }) => {
                catalog.cursors.release(reservation);
                reply.integer(0);
            }
            (Progress::End, _) => {}
        }
        Ok(true)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.page.as_mut()?.aggregation.rows_mut().rounds()
    }

    fn held_bytes(&self) -> usize {
        self.page.as_ref().map_or(0, |page| page.aggregation.held_bytes())
    }

    fn dismantle(&mut self) -> bool {
        let Some(page) = &mut self.page else { return true };
        page.writer = RowWriter::default();
        page.aggregation.free_step(&mut Work::slice())
    }
}

impl Page {
    /// Writes a slice of all but the cursor's ID. [`Progress::Row`] says that the page is full, and more rows may follow.
    fn write(&mut self, index: &mut Index, data: Data<'_>, reply: &mut Reply<'_>) -> Result<Progress, Error> {
        self.aggregation.check_timeout(data)?;
        let head = self.head.take().unwrap_or_else(|| reply.deferred_array());
        let progress = self.write_rows(index, data, reply, &mut Work::slice())?;
        if progress == Progress::Pending {
            self.head = Some(head);
        } else {
            reply.close_with(head, |reply| self.write_head(reply));
            self.write_tail(data.monotonic(), reply);
        }
        Ok(progress)
    }

    fn write_rows(
        &mut self,
        index: &mut Index,
        data: Data<'_>,
        reply: &mut Reply<'_>,
        work: &mut Work,
    ) -> Result<Progress, Error> {
        while self.writer.write(reply, work) && !work.is_spent() {
            if matches!(&self.shape, Shape::Cursor { reservation, .. } if self.rows >= reservation.options.count)
            {
                return Ok(Progress::Row);
            }
            match self.aggregation.next(index, data, work)? {
                Progress::Row => self.begin_row(data.config().search().max_aggregate_results(), reply)?,
                other => return Ok(other),
            }
        }
        Ok(Progress::Pending)
    }

    fn begin_row(&mut self, rows_max: usize, reply: &mut Reply<'_>) -> Result<(), Error> {
        if self.rows >= rows_max {
            return Err(
                format!("The reply exceeds the maximum of {rows_max} rows: use LIMIT or WITHCURSOR").into()
            );
        }
        let is_wrapped = reply.version() == Version::Resp3 && !matches!(self.shape, Shape::Hybrid { .. });
        self.writer.begin(self.aggregation.fields(), is_wrapped, reply);
        self.rows += 1;
        Ok(())
    }

    fn write_head(&self, reply: &mut Reply<'_>) {
        let total = self.aggregation.total() as i64;
        if let Shape::Cursor { .. } = self.shape {
            reply.array(2);
        }
        if let Shape::Hybrid { .. } = self.shape {
            reply.map(4);
            reply.raw(format!("+total_results\r\n:{total}\r\n+results\r\n").as_bytes());
            reply.array(self.rows);
        } else if reply.version() == Version::Resp3 {
            reply.raw(format!("%5\r\n+attributes\r\n*0\r\n+total_results\r\n:{total}\r\n").as_bytes());
            reply.raw(b"+format\r\n+STRING\r\n+results\r\n");
            reply.array(self.rows);
        } else {
            reply.array(1 + self.rows);
            reply.integer(total);
        }
    }

    fn write_tail(&self, now: Monotonic, reply: &mut Reply<'_>) {
        if let Shape::Hybrid { began } = self.shape {
            self.write_warnings("warnings", reply);
            reply.simple("execution_time");
            reply.double((now - began).max(EXECUTION_TIME_MIN).as_micros() as f64 / 1000.0);
        } else if reply.version() == Version::Resp3 {
            self.write_warnings("warning", reply);
        }
    }

    fn write_warnings(&self, label: &str, reply: &mut Reply<'_>) {
        let warnings = self.aggregation.warnings();
        reply.simple(label);
        reply.array(warnings.len());
        warnings.iter().for_each(|it| reply.simple(it));
    }
}
