//! The samples of a range that pass the filters, forwards or backwards.
//!
//! A chunk can only be decoded forwards. To go backwards, a first pass notes the position of each block of samples.
//! A chunk can have millions of samples, so that pass and the way to the first sample are done in slices too.

use std::ops::Range;
use std::rc::Rc;
use std::task::{Poll, ready};

use seawall_base::tuned;
use seawall_base::work::Work;

use super::query::{Query, SampleFilter, View};
use super::rows::{Rows, dismantle_samples, vec_bytes};
use crate::sample::Sample;
use crate::store::{Chunk, Position, Samples};

const BLOCK_SAMPLES: u32 = 128;
/// The work of finding a chunk, or a timestamp of FILTER_BY_TS.
const SEARCH_UNITS: usize = 10;

/// A reader of samples.
#[derive(Debug)]
pub struct Cursor {
    samples: Samples,
    open: Option<Sample>,
    filter: SampleFilter,
    is_reverse: bool,
    /// What is left of the range.
    times: Range<u64>,
    chunk: Option<Rc<Chunk>>,
    at: Position,
    /// Backwards: the first pass through the chunk is not complete.
    is_finding_blocks: bool,
    /// Backwards: where the blocks of the chunk begin that are left.
    blocks: Vec<Position>,
    /// Backwards: what is left of the current block.
    block: Vec<Sample>,
}

impl Cursor {
    pub fn new(view: &View, query: &Query, times: Range<u64>, is_reverse: bool) -> Cursor {
        Cursor {
            samples: view.samples.clone(),
            open: view.open,
            filter: query.filter.clone(),
            is_reverse,
            times: times.start.max(view.oldest)..times.end,
            chunk: None,
            at: Position::START,
            is_finding_blocks: false,
            blocks: Vec::new(),
            block: Vec::new(),
        }
    }

    pub fn buffer_bytes(&self) -> usize {
        vec_bytes(&self.blocks) + vec_bytes(&self.block)
    }

    #[inline]
    pub fn next_sample(&mut self, work: &mut Work) -> Poll<Option<Sample>> {
        loop {
            ready!(work.check());
            work.spend(1);
            if self.filter.times.is_some() {
                self.skip_to_listed();
                work.spend(SEARCH_UNITS);
            }
            let sample = ready!(if self.is_reverse { self.backward(work) } else { self.forward(work) });
            if sample.is_none_or(|sample| self.passes(sample)) {
                return Poll::Ready(sample);
            }
        }
    }

    /// The next sample that is not NaN.
    pub fn next_number(&mut self, work: &mut Work) -> Poll<Option<Sample>> {
        loop {
            let sample = ready!(self.next_sample(work));
            if sample.is_none_or(|sample| !sample.value.is_nan()) {
                return Poll::Ready(sample);
            }
        }
    }

    /// Leaves out all samples up to the far edge of a range.
    pub fn skip_past(&mut self, passed: &Range<u64>) {
        if self.is_reverse {
            self.times.end = self.times.end.min(passed.start);
        } else {
            self.times.start = self.times.start.max(passed.end);
        }
        let times = &self.times;
        if self.chunk.take_if(|it| it.last().time < times.start || it.first().time >= times.end).is_some() {
            self.blocks.clear();
            self.block.clear();
            self.is_finding_blocks = false;
        }
    }

    fn skip_to_listed(&mut self) {
        let listed = self.filter.times.as_deref().unwrap_or_default();
        let edge = if self.is_reverse {
            listed[..listed.partition_point(|time| *time < self.times.end)].last().map_or(0, |time| time + 1)
        } else {
            listed.get(listed.partition_point(|time| *time < self.times.start)).copied().unwrap_or(u64::MAX)
        };
        self.skip_past(&(edge..edge));
    }

    #[inline]
    fn passes(&self, sample: Sample) -> bool {
        self.filter.values.is_none_or(|(least, greatest)| (least..=greatest).contains(&sample.value))
            && self.filter.times.as_ref().is_none_or(|listed| listed.binary_search(&sample.time).is_ok())
    }

    #[inline]
    fn forward(&mut self, work: &mut Work) -> Poll<Option<Sample>> {
        while !self.times.is_empty() {
            match self.chunk.as_ref().and_then(|chunk| chunk.read(&mut self.at)) {
                Some(sample) if sample.time < self.times.start => {
                    work.spend(1);
                    ready!(work.check());
                }
                Some(sample) => {
                    self.times.start = sample.time + 1;
                    return Poll::Ready((sample.time < self.times.end).then_some(sample));
                }
                None if self.enter_chunk(work) => {}
                None => {
                    let open = self.take_open();
                    self.times.start = self.times.end;
                    return Poll::Ready(open);
                }
            }
        }
        Poll::Ready(None)
    }

    /// False if no chunk reaches into the range.
    fn enter_chunk(&mut self, work: &mut Work) -> bool {
        let chunk = match self.is_reverse {
            true => self.samples.chunk_before(self.times.end).filter(|it| it.last().time >= self.times.start),
            false => self.samples.chunks_since(self.times.start).next(),
        };
        (self.chunk, self.at) = (chunk.cloned(), Position::START);
        work.spend(SEARCH_UNITS);
        self.chunk.is_some()
    }

    fn take_open(&mut self) -> Option<Sample> {
        self.open.take().filter(|open| self.times.contains(&open.time))
    }

    fn backward(&mut self, work: &mut Work) -> Poll<Option<Sample>> {
        while !self.times.is_empty() {
            match self.take_open().or_else(|| self.block.pop()) {
                Some(sample) if sample.time >= self.times.end => {}
                Some(sample) => {
                    self.times.end = sample.time;
                    return Poll::Ready((sample.time >= self.times.start).then_some(sample));
                }
                None if self.is_finding_blocks => ready!(self.find_blocks(work)),
                None if !self.blocks.is_empty() => ready!(self.read_block(work)),
                None if self.enter_chunk(work) => self.is_finding_blocks = true,
                None => break,
            }
        }
        Poll::Ready(None)
    }

    fn read_block(&mut self, work: &mut Work) -> Poll<()> {
        if let Some((chunk, at)) = self.chunk.as_ref().zip(self.blocks.pop()) {
            self.block.extend(chunk.after(at).take(block_samples()));
        }
        work.spend_step(self.block.len());
        work.check()
    }

    fn find_blocks(&mut self, work: &mut Work) -> Poll<()> {
        let (mut before, block_samples) = (self.at, block_samples());
        while self
            .chunk
            .as_ref()
            .and_then(|it| it.read(&mut self.at))
            .is_some_and(|it| it.time < self.times.end)
        {
            if before.samples as usize == self.blocks.len() * block_samples {
                self.blocks.push(before);
            }
            before = self.at;
            work.spend(1);
            ready!(work.check());
        }
        self.is_finding_blocks = false;
        Poll::Ready(())
    }
}

fn block_samples() -> usize {
    tuned!(BLOCK_SAMPLES, 1..=4) as usize
}

impl Rows for Cursor {
    fn next(&mut self, work: &mut Work, values: &mut Vec<f64>) -> Poll<Option<u64>> {
        let sample = ready!(self.next_sample(work));
        values.extend(sample.map(|sample| sample.value));
        Poll::Ready(sample.map(|sample| sample.time))
    }

    fn held_bytes(&self) -> usize {
        size_of::<Cursor>() + self.buffer_bytes()
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        dismantle_samples(&mut self.samples, work)
    }
}
