//! Measures which writes a replica or the disk has not confirmed yet.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_base::time::Monotonic;

/// With this many marks, each two become one.
const MARKS_MAX: usize = 128;

/// The writes in a stream that are not confirmed. Other bytes of the stream, such as PINGs, do not count.
#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// The positions at which writes end, and when they were first seen.
    marks: VecDeque<(u64, Monotonic)>,
    confirmed: u64,
    /// The number of changes of the data at the last sample.
    changes: u64,
}

/// A stream at one moment.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    pub changes: u64,
    pub written: u64,
    /// It may fall, when a replica disconnects. What was confirmed stays so.
    pub confirmed: u64,
}

impl Unconfirmed {
    /// Nothing that was written so far is of interest.
    pub fn reset(&mut self, Sample { changes, written, .. }: Sample) {
        self.marks.clear();
        (self.changes, self.confirmed) = (changes, written);
    }

    pub fn sample(&mut self, sample: Sample, now: Monotonic) {
        if sample.written < self.confirmed {
            return self.reset(sample);
        }
        if std::mem::replace(&mut self.changes, sample.changes) != sample.changes {
            self.mark(sample.written, now);
        }
        self.confirmed = self.confirmed.max(sample.confirmed).min(sample.written);
        self.marks.retain(|(end, _)| *end > self.confirmed);
    }

    /// Merged marks keep the earlier time, so an age is never too low.
    fn mark(&mut self, end: u64, now: Monotonic) {
        if self.marks.len() == MARKS_MAX {
            let pairs = self.marks.make_contiguous().as_chunks::<2>().0.iter();
            self.marks = pairs.map(|pair| (pair[1].0, pair[0].1)).collect();
        }
        self.marks.push_back((end, now));
    }

    /// The bytes that are not confirmed, and the age of the oldest write among them.
    pub fn at_risk(&self, sample: Sample, now: Monotonic) -> (u64, Duration) {
        let confirmed = self.confirmed.max(sample.confirmed);
        let oldest = self.marks.iter().find(|(end, _)| *end > confirmed).map(|(_, since)| now - *since);
        match oldest.or((sample.changes != self.changes).then_some(Duration::ZERO)) {
            Some(age) => (sample.written.saturating_sub(confirmed), age),
            None => (0, Duration::ZERO),
        }
    }
}
