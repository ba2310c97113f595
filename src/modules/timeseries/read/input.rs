//! Where the rows of a series come from: its samples, or another shard.

use std::task::Poll;

use seawall_base::work::Work;

use super::buckets::Buckets;
use super::cursor::Cursor;
use super::query::{Query, View};
use super::rows::{Rows, dismantle_samples, vec_bytes};
use crate::sample::Sample;

/// A series of which nothing has been read yet.
#[derive(Debug)]
pub enum Input {
    Local(View),
    Received(Box<Received>),
}

impl Input {
    pub fn rows(self, query: &Query) -> Box<dyn Rows> {
        match (self, &query.aggregation) {
            (Input::Local(view), Some(aggregation)) => Box::new(Buckets::new(&view, query, aggregation)),
            (Input::Local(view), None) => {
                Box::new(Cursor::new(&view, query, query.times.clone(), query.is_reverse))
            }
            (Input::Received(rows), _) => rows,
        }
    }

    /// What TS.MGET shows.
    pub fn newest(&self) -> Option<Sample> {
        match self {
            Input::Local(view) => view.open.or(view.samples.last()),
            Input::Received(rows) => {
                Some(Sample { time: *rows.times.first()?, value: *rows.values.first()? })
            }
        }
    }

    pub fn held_bytes(&self) -> usize {
        if let Input::Received(rows) = self { rows.held_bytes() } else { 0 }
    }

    pub fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        if let Input::Local(view) = self {
            dismantle_samples(&mut view.samples, work)
        } else {
            Poll::Ready(())
        }
    }
}

/// Rows that a shard has computed. All have the same number of values.
#[derive(Debug, Default)]
pub struct Received {
    times: Vec<u64>,
    values: Vec<f64>,
    width: usize,
    read: usize,
}

impl Received {
    /// `None` if a value is missing, or the row is not as wide as the others.
    pub fn push(&mut self, time: u64, mut values: impl ExactSizeIterator<Item = Option<f64>>) -> Option<()> {
        self.width = Some(values.len()).filter(|width| self.times.is_empty() || *width == self.width)?;
        self.times.push(time);
        values.try_for_each(|value| value.map(|value| self.values.push(value)))
    }
}

impl Rows for Received {
    fn next(&mut self, _: &mut Work, values: &mut Vec<f64>) -> Poll<Option<u64>> {
        let time = self.times.get(self.read).copied();
        values.extend(self.values.iter().skip(self.read * self.width).take(self.width));
        self.read += 1;
        Poll::Ready(time)
    }

    fn held_bytes(&self) -> usize {
        size_of::<Received>() + vec_bytes(&self.times) + vec_bytes(&self.values)
    }

    fn dismantle(&mut self, _: &mut Work) -> Poll<()> {
        Poll::Ready(())
    }
}
