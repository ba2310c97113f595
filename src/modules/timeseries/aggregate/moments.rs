//! Variance and standard deviation.
//!
//! RedisTimeSeries computes them from the sum and the sum of squares, and files have only these. That loses all digits
//! if the values are large and close together. So Welford's method runs beside it. The result of the sums is used
//! while both agree, which keeps ordinary replies equal to the last bit.

use super::aggregator::Aggregator::{self, StdP, StdS, VarS};

/// The relative difference up to which two variances agree.
const TOLERANCE: f64 = 1e-12;

/// What is known of some numbers.
#[derive(Clone, Copy, Debug)]
pub struct Moments {
    pub sum: f64,
    pub squares: f64,
    pub count: u64,
    /// `None` if the sums were loaded, and some of their numbers are gone.
    pub deviations: Option<Deviations>,
}

/// The state of Welford's method. It works on the differences from the first number.
#[derive(Clone, Copy, Debug)]
pub struct Deviations {
    first: f64,
    mean: f64,
    squares: f64,
}

impl Moments {
    pub const EMPTY: Moments = Moments { sum: 0.0, squares: 0.0, count: 0, deviations: None };

    #[inline]
    pub fn add(&mut self, value: f64) {
        (self.sum, self.squares) = (self.sum + value, self.squares + value * value);
        self.count = self.count.saturating_add(1);
        if self.count == 1 {
            self.deviations = Some(Deviations { first: value, mean: 0.0, squares: 0.0 });
        } else if let Some(Deviations { first, mean, squares }) = &mut self.deviations {
            let distance = value - *first - *mean;
            *mean += distance / self.count as f64;
            *squares += distance * (value - *first - *mean);
        }
    }

    /// Restores what files lack, given numbers that end with those that were added.
    pub fn recover<I: Iterator<Item = f64>>(&mut self, numbers: impl Fn() -> I) {
        let Some(earlier) = numbers().count().checked_sub(self.count as usize) else { return };
        let mut again = Moments::EMPTY;
        numbers().skip(earlier).for_each(|value| again.add(value));
        self.deviations = again.deviations;
    }

    pub fn spread(&self, aggregator: Aggregator) -> f64 {
        let is_of_sample = matches!(aggregator, StdS | VarS);
        let of_sums = self.variance_of_sums(is_of_sample);
        let divisor = self.count.saturating_sub(is_of_sample.into()).max(1) as f64;
        let variance = match self.deviations.map(|it| it.squares / divisor) {
            Some(precise) if (of_sums - precise).abs() <= precise * TOLERANCE => of_sums,
            Some(precise) if precise >= 0.0 => precise,
            _ => of_sums,
        };
        if matches!(aggregator, StdP | StdS) { libm::sqrt(variance) } else { variance }
    }

    /// The order of the operations gives the very bits of RedisTimeSeries.
    fn variance_of_sums(&self, is_of_sample: bool) -> f64 {
        let (sum, count) = (self.sum, self.count as f64);
        let mean = sum / count;
        let of_population = (self.squares - 2.0 * sum * sum / count + mean * mean * count) / count;
        let variance = match is_of_sample {
            true if self.count == 1 => 0.0,
            true => of_population * count / (count - 1.0),
            false => of_population,
        };
        // Rounding can take the variance of equal values below 0.
        if variance < 0.0 { 0.0 } else { variance }
    }
}
