//! Compaction rules. A rule stands in its source, and keeps the state of the *open* bucket: that of the newest sample.
//! It touches no other key, and only says how the destination has to change.
//!
//! What a rule does depends only on what is saved, so a replica goes on alike after a snapshot.

use std::ops::Range;

use seawall_data::dump::Reader;
use seawall_data::types::module::Fields;
use seawall_data::types::size_class;

use super::source::{HIDDEN_CHUNKS_MAX, Source};
use crate::aggregate::{Accumulator, Aggregator, Grid};
use crate::sample::{Sample, TIME_MAX};

/// The first version of the encoding that knows NaN.
pub const VERSION_NAN: u16 = 9;
/// In files, the start of the open bucket if there is none.
const NO_BUCKET: u64 = u64::MAX;

/// A change of a destination.
#[derive(Clone, Debug)]
pub enum Change {
    /// The open bucket has ended.
    Close(Sample),
    /// An earlier bucket has another value now.
    Revise(Sample),
    /// A bucket beside the changed one has another value. It is not added, since it may be older than the rule.
    Correct(Sample),
    Remove(Range<u64>),
}

impl Change {
    /// The first time that it affects.
    pub fn time(&self) -> u64 {
        match self {
            Change::Close(sample) | Change::Revise(sample) | Change::Correct(sample) => sample.time,
            Change::Remove(times) => times.start,
        }
    }
}

/// A sample that is not later than the last, with the value that the duplicate policy has chosen.
#[derive(Clone, Copy)]
pub struct Upsert {
    pub sample: Sample,
    /// The value that it replaces.
    pub old: Option<f64>,
    /// [`Source::complete_since`] before the sample is stored, which can split a chunk.
    pub complete_since: u64,
}

/// What reading the source up to its newest sample gives. With it, that sample is replaced in constant time.
#[derive(Clone, Debug)]
struct Checkpoint {
    open: Accumulator,
    /// The start and the state of the bucket whose line of `twa` leads to the newest sample.
    previous: Option<(u64, Accumulator)>,
}

/// A rule that aggregates a series into another.
#[derive(Clone, Debug)]
pub struct Rule {
    pub destination: Box<[u8]>,
    pub grid: Grid,
    /// The start of the open bucket.
    open: Option<u64>,
    accumulator: Accumulator,
    /// A cache, from the first time that the newest sample is replaced until the bucket ends.
    checkpoint: Option<Box<Checkpoint>>,
}

impl Rule {
    pub fn new(destination: &[u8], aggregator: Aggregator, grid: Grid) -> Rule {
        let accumulator = Accumulator::new(aggregator);
        Rule { destination: destination.into(), grid, open: None, accumulator, checkpoint: None }
    }

    pub fn aggregator(&self) -> Aggregator {
        self.accumulator.aggregator()
    }

    fn is_twa(&self) -> bool {
        self.aggregator() == Aggregator::Twa
    }

    /// What it has allocated.
    pub fn memory_bytes(&self) -> usize {
        size_class(self.destination.len())
            + self.checkpoint.as_ref().map_or(0, |_| size_class(size_of::<Checkpoint>()))
    }

    /// The time from which it needs samples, given that of the last hidden one.
    pub fn needs_since(&self, source: Source<'_>, hidden: u64) -> u64 {
        let start = self.grid.bucket(hidden).start;
        match self.is_twa().then(|| source.samples.chunk_before(start)).flatten() {
            Some(chunk) if chunk.has_nan() => self.grid.bucket(chunk.first().time).start,
            Some(chunk) => chunk.first().time,
            None => start,
        }
    }

    /// The work of computing the bucket of a time again, in decoded samples.
    pub fn revision_units(&self, source: Source<'_>, time: u64) -> usize {
        let bucket = self.grid.bucket(time);
        match self.is_twa() {
            true => 4 * source.samples.read_units(source.around(self.grid, &bucket)),
            false => 2 * source.samples.read_units(bucket),
        }
    }

    /// The work of [`Rule::on_upsert`], in decoded samples.
    pub fn upsert_units(&self, source: Source<'_>, time: u64) -> usize {
        match source.samples.newest().last() {
            last if last.time == time && self.checkpoint.is_some() => 0,
            _ if self.lacks_samples(source.complete_since(), Sample { time, value: 0.0 }) => {
                HIDDEN_CHUNKS_MAX
            }
            _ => self.revision_units(source, time),
        }
    }

    /// The open bucket, as LATEST shows it.
    pub fn latest(&self) -> Option<Sample> {
        let value = self.accumulator.value().or(self.aggregator().starts_at_zero().then_some(0.0));
        Some(Sample { time: self.open?, value: value? })
    }

    /// The source has a new newest sample.
    pub fn on_append(&mut self, sample: Sample) -> Option<Change> {
        let (bucket, mut closed) = (self.grid.bucket(sample.time), None);
        if self.open.is_none_or(|start| start < bucket.start) {
            let neighbour = self.accumulator.close(Some(sample)).filter(|_| self.open.is_some());
            closed = self.open.zip(self.accumulator.value()).map(|(time, value)| Sample { time, value });
            self.accumulator = Accumulator::of_bucket(self.aggregator(), &bucket, false, neighbour);
            (self.open, self.checkpoint) = (Some(bucket.start), None);
        } else if let Some(checkpoint) = &mut self.checkpoint {
            **checkpoint = Checkpoint { open: self.accumulator.clone(), previous: None };
        }
        self.accumulator.add(sample);
        closed.map(Change::Close)
    }

    /// The source has got a late sample, or another value for a time.
    pub fn on_upsert(&mut self, source: Source<'_>, upsert: Upsert) -> Vec<Change> {
        let (time, bucket) = (upsert.sample.time, self.grid.bucket(upsert.sample.time));
        if self.lacks_samples(upsert.complete_since, upsert.sample) {
            if let Some(amended) = self.amended(source, upsert) {
                self.accumulator = amended;
            }
            self.checkpoint = None;
            return Vec::new();
        }
        if time == source.samples.newest().last().time {
            return Vec::from_iter(self.replace_newest(source, upsert.sample));
        }
        let mut changes = self.correct_neighbours(source, &(time..time + 1));
        match source.is_open(&bucket) {
            true => self.reopen(source),
            false => changes.push(self.revised(source, bucket)),
        }
        changes
    }

    /// Whether the bucket of a late sample cannot be computed again.
    pub fn lacks_samples(&self, complete_since: u64, sample: Sample) -> bool {
        let has_enough = self.aggregator().needs_whole_bucket()
            || self.aggregator() == Aggregator::Last && !sample.value.is_nan();
        !has_enough && self.grid.bucket(sample.time).start < complete_since
    }

    /// The state after a late sample whose bucket [lacks samples](Rule::lacks_samples). `None` if it cannot be counted.
    pub fn amended(&self, source: Source<'_>, Upsert { sample, old, .. }: Upsert) -> Option<Accumulator> {
        let counts = old.into_iter().chain([sample.value]).any(|value| self.aggregator().accepts(value));
        if !counts || self.aggregator() == Aggregator::First && !source.samples.first()?.value.is_nan() {
            return Some(self.accumulator.clone());
        }
        self.accumulator
            .amended(old, sample)
            .filter(|_| self.open == Some(self.grid.bucket(sample.time).start))
    }

    fn replace_newest(&mut self, source: Source<'_>, sample: Sample) -> Option<Change> {
        let checkpoint =
            self.checkpoint.take().unwrap_or_else(|| Box::new(self.checkpoint_before(source, sample.time)));
        (self.open, self.accumulator) = (Some(self.grid.bucket(sample.time).start), checkpoint.open.clone());
        self.accumulator.add(sample);
        let (time, mut previous) = self.checkpoint.insert(checkpoint).previous.clone()?;
        previous.close(Some(sample));
        Some(Change::Correct(Sample { time, value: previous.value()? }))
    }

    fn checkpoint_before(&self, source: Source<'_>, time: u64) -> Checkpoint {
        let previous = self.is_twa().then(|| source.bucket_leading_to(self.grid, time)).flatten();
        Checkpoint {
            open: self.computed(source, &self.grid.bucket(time), time),
            previous: previous.map(|bucket| (bucket.start, self.computed(source, &bucket, bucket.end))),
        }
    }

    /// The source has dropped hidden samples that the checkpoint may have counted.
    pub fn on_truncate(&mut self) {
        self.checkpoint = None;
    }

    /// The line of `twa` crosses the edges of buckets, so a change of these times can reach one more on each side.
    fn correct_neighbours(&mut self, source: Source<'_>, times: &Range<u64>) -> Vec<Change> {
        let mut changes = Vec::new();
        if !self.is_twa() {
            return changes;
        }
        self.checkpoint = None;
        let before = source.bucket_leading_to(self.grid, times.start);
        for bucket in before.into_iter().chain(source.bucket_coming_from(self.grid, times.end - 1)) {
            if !source.is_open(&bucket) {
                changes.extend(self.closed(source, &bucket).map(Change::Correct));
            } else if self.open.is_some() {
                self.reopen(source);
            }
        }
        changes
    }

    /// The source has lost samples. `newest` is the time of its last sample before that.
    pub fn on_remove(&mut self, source: Source<'_>, times: &Range<u64>, newest: u64) -> Vec<Change> {
        let (open, mut changes) = (self.grid.bucket(newest), self.correct_neighbours(source, times));
        if times.start < open.start {
            let (first, last) =
                (self.grid.bucket(times.start), self.grid.bucket(times.end.min(open.start) - 1));
            changes.push(self.revised(source, first.clone()));
            if first != last {
                changes.extend([Change::Remove(first.end..last.start), self.revised(source, last)]);
            }
        }
        if times.end > open.start {
            self.reopen(source);
            changes
                .extend(self.open.filter(|start| *start < open.start).map(|it| Change::Remove(it..it + 1)));
        }
        changes
    }

    /// Computes the bucket of the newest sample again, and makes it the open one.
    fn reopen(&mut self, source: Source<'_>) {
        let bucket = source.samples.last().map(|last| self.grid.bucket(last.time));
        self.open = bucket.as_ref().map(|bucket| bucket.start);
        let bucket = bucket.unwrap_or_default();
        (self.accumulator, self.checkpoint) = (self.computed(source, &bucket, bucket.end), None);
    }

    fn revised(&self, source: Source<'_>, bucket: Range<u64>) -> Change {
        self.closed(source, &bucket).map_or(Change::Remove(bucket.start..bucket.start + 1), Change::Revise)
    }

    /// The destination's sample for a bucket that has ended.
    fn closed(&self, source: Source<'_>, bucket: &Range<u64>) -> Option<Sample> {
        let mut accumulator = self.computed(source, bucket, bucket.end);
        if self.is_twa() {
            accumulator.close(source.first_since(bucket.end));
        }
        Some(Sample { time: bucket.start, value: accumulator.value()? })
    }

    /// The state after the samples of a bucket before the time `end`, hidden ones included.
    fn computed(&self, source: Source<'_>, bucket: &Range<u64>, end: u64) -> Accumulator {
        let neighbour = self.is_twa().then(|| source.neighbour(self.grid, bucket)).flatten();
        let mut accumulator = Accumulator::of_bucket(self.aggregator(), bucket, false, neighbour);
        source.samples.within(bucket.start..end).for_each(|sample| accumulator.add(sample));
        accumulator
    }

    /// Whether versions before [`VERSION_NAN`] cannot hold it.
    pub fn needs_nan(&self) -> bool {
        matches!(self.aggregator(), Aggregator::CountNan | Aggregator::CountAll)
            || self.open.is_some() != self.accumulator.has_samples()
    }

    pub fn save(&self, version: u16, out: &mut Fields<'_>) {
        out.string(&self.destination);
        let Grid { duration_ms, align_ms } = self.grid;
        for number in [duration_ms, align_ms, self.aggregator() as u64, self.open.unwrap_or(NO_BUCKET)] {
            out.unsigned(number);
        }
        if version >= VERSION_NAN {
            out.unsigned(self.accumulator.has_samples().into());
        }
        self.accumulator.save(out);
    }

    pub fn load(version: u16, from: &mut Reader<'_>) -> Option<Rule> {
        let destination = from.string()?.into();
        let grid = Grid { duration_ms: from.unsigned()?, align_ms: from.unsigned()? };
        let aggregator = Aggregator::of_number(from.unsigned()?)?;
        let open = Some(from.unsigned()?).filter(|start| *start != NO_BUCKET);
        let has_samples = if version >= VERSION_NAN { from.unsigned()? != 0 } else { open.is_some() };
        let accumulator = Accumulator::load(aggregator, has_samples, from)?;
        let is_valid =
            grid.duration_ms > 0 && grid.duration_ms.max(grid.align_ms).max(open.unwrap_or(0)) <= TIME_MAX;
        is_valid.then_some(Rule { destination, grid, open, accumulator, checkpoint: None })
    }

    /// Completes a loaded rule, when the samples have been loaded too.
    pub fn recover(&mut self, source: Source<'_>) {
        let bucket = self.open.map(|start| self.grid.bucket(start)).unwrap_or_default();
        self.accumulator.recover(|| source.numbers(bucket.clone()).map(|sample| sample.value));
    }
}
