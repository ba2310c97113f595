//! The state of an aggregator within one bucket. A rule saves it in the fields of RedisTimeSeries.

use std::ops::Range;

use seawall_data::dump::Reader;
use seawall_data::types::module::Fields;

use super::aggregator::Aggregator::{self, *};
use super::area::Area;
use super::moments::Moments;
use crate::sample::{Sample, canonical};

/// An aggregator, and what it has seen of a bucket.
#[derive(Clone, Debug)]
pub struct Accumulator {
    aggregator: Aggregator,
    has_samples: bool,
    is_reverse: bool,
    state: State,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Extremes {
        max: f64,
        min: f64,
    },
    Single(f64),
    /// After an overflow `sum` is the mean.
    Mean {
        sum: f64,
        count: f64,
        has_overflowed: bool,
    },
    Moments(Moments),
    Area(Area),
}

impl Accumulator {
    /// An accumulator for values whose times do not matter.
    pub fn new(aggregator: Aggregator) -> Accumulator {
        Accumulator::of_bucket(aggregator, &(0..0), false, None)
    }

    /// `neighbour` is the sample that came before the first of the bucket, in the order in which samples come.
    pub fn of_bucket(
        aggregator: Aggregator,
        bucket: &Range<u64>,
        is_reverse: bool,
        neighbour: Option<Sample>,
    ) -> Accumulator {
        let state = match aggregator {
            Min | Max | Aggregator::Range => State::Extremes { max: f64::MIN, min: f64::MAX },
            Sum | Count | CountNan | CountAll | First | Last => State::Single(0.0),
            Avg => State::Mean { sum: 0.0, count: 0.0, has_overflowed: false },
            StdP | StdS | VarP | VarS => State::Moments(Moments::EMPTY),
            Twa => State::Area(Area::new(bucket, is_reverse, neighbour)),
        };
        Accumulator { aggregator, has_samples: false, is_reverse, state }
    }

    pub fn aggregator(&self) -> Aggregator {
        self.aggregator
    }

    pub fn has_samples(&self) -> bool {
        self.has_samples
    }

    /// Adds a sample, unless the aggregator skips its value.
    #[inline]
    pub fn add(&mut self, sample: Sample) {
        let value = sample.value;
        if !self.aggregator.accepts(value) {
            return;
        }
        let is_first = !std::mem::replace(&mut self.has_samples, true);
        match &mut self.state {
            State::Extremes { max, min } => {
                *max = if is_first || value > *max { value } else { *max };
                *min = if is_first || value < *min { value } else { *min };
            }
            State::Single(single) => match self.aggregator {
                Sum => *single += value,
                First | Last if is_first || (self.aggregator == First) == self.is_reverse => *single = value,
                First | Last => {}
                _ => *single += 1.0,
            },
            State::Mean { sum, count, has_overflowed } => add_to_mean(sum, count, has_overflowed, value),
            State::Moments(moments) => moments.add(value),
            State::Area(area) => area.add(sample),
        }
    }

    /// The state after a sample has come late, or has replaced the value `old`. `None` if that cannot be told without
    /// the other samples.
    pub fn amended(&self, old: Option<f64>, sample: Sample) -> Option<Accumulator> {
        let mut amended = Some(self.clone()).filter(|it| !it.aggregator.needs_times())?;
        if let Some(old) = old.filter(|old| self.aggregator.accepts(*old)) {
            amended.withdraw(old, sample.value)?;
        }
        amended.add(sample);
        Some(amended)
    }

    /// Takes a value out that `new` is about to replace.
    fn withdraw(&mut self, old: f64, new: f64) -> Option<()> {
        match &mut self.state {
            State::Extremes { max, min } => {
                let knows_max = self.aggregator == Min || old < *max || new >= old;
                let knows_min = self.aggregator == Max || old > *min || new <= old;
                return (knows_max && knows_min).then_some(());
            }
            State::Single(count) if self.aggregator.is_count() => {
                *count -= 1.0;
                self.has_samples = *count > 0.0;
            }
            State::Single(sum) if sum.is_finite() => *sum -= old,
            State::Mean { sum, count, has_overflowed: false } => (*sum, *count) = (*sum - old, *count - 1.0),
            _ => return None,
        }
        Some(())
    }

    /// Restores what files lack, given the numbers of the bucket.
    pub fn recover<I: Iterator<Item = f64>>(&mut self, numbers: impl Fn() -> I) {
        if let State::Moments(moments) = &mut self.state {
            moments.recover(numbers);
        }
    }

    /// Ends the bucket, given the sample that comes after it. Returns the neighbour for the next bucket.
    pub fn close(&mut self, next: Option<Sample>) -> Option<Sample> {
        let (State::Area(area), true) = (&mut self.state, self.has_samples) else { return None };
        if let Some(next) = next.filter(|next| !next.value.is_nan()) {
            area.close(next);
        }
        Some(area.previous())
    }

    /// The result. `None` if no sample has counted.
    pub fn value(&self) -> Option<f64> {
        self.has_samples.then(|| match self.state {
            State::Extremes { max, .. } if self.aggregator == Max => max,
            State::Extremes { min, .. } if self.aggregator == Min => min,
            State::Extremes { max, min } => max - min,
            State::Single(value) | State::Mean { sum: value, has_overflowed: true, .. } => value,
            State::Mean { sum, count, .. } => sum / count,
            State::Moments(moments) => moments.spread(self.aggregator),
            State::Area(area) => area.mean(),
        })
    }

    pub fn save(&self, out: &mut Fields<'_>) {
        let mut doubles = |values: &[f64]| values.iter().for_each(|value| out.double(canonical(*value)));
        match self.state {
            State::Extremes { max, min } => doubles(&[max, min]),
            State::Single(value) => doubles(&[value]),
            State::Mean { sum, count, .. } => doubles(&[sum, count]),
            State::Moments(Moments { sum, squares, .. }) => doubles(&[sum, squares]),
            State::Area(area) => area.save(out),
        }
        match self.state {
            State::Single(_) if self.aggregator == First => out.unsigned(u64::from(!self.has_samples)),
            State::Mean { has_overflowed, .. } => out.unsigned(u64::from(has_overflowed)),
            State::Moments(Moments { count, .. }) => out.unsigned(count),
            _ => {}
        }
    }

    pub fn load(aggregator: Aggregator, has_samples: bool, from: &mut Reader<'_>) -> Option<Accumulator> {
        let empty = Accumulator::new(aggregator);
        let state = match empty.state {
            State::Extremes { .. } => State::Extremes { max: from.double()?, min: from.double()? },
            State::Single(_) => State::Single(from.double()?),
            State::Mean { .. } => State::Mean {
                sum: from.double()?,
                count: from.double()?,
                has_overflowed: from.unsigned()? != 0,
            },
            State::Moments(_) => State::Moments(Moments {
                sum: from.double()?,
                squares: from.double()?,
                count: from.unsigned()?,
                deviations: None,
            }),
            State::Area(_) => State::Area(Area::load(from)?),
        };
        let is_empty = aggregator == First && from.unsigned()? != 0;
        Some(Accumulator { has_samples: has_samples && !is_empty, state, ..empty })
    }
}

fn add_to_mean(sum: &mut f64, count: &mut f64, has_overflowed: &mut bool, value: f64) {
    *count += 1.0;
    if *has_overflowed {
        *sum = *sum * ((*count - 1.0) / *count) + value / *count;
    } else if (*sum + value).is_infinite() {
        (*sum, *has_overflowed) = (*sum / *count + value / *count, true);
    } else {
        *sum += value;
    }
}
