//! The aggregators and their names.

use seawall_config::modules::AGGREGATORS;

/// What is computed from the samples of a bucket. The numbers are those of RDB files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Aggregator {
    Min = 1,
    Max,
    Sum,
    Avg,
    Count,
    First,
    Last,
    Range,
    StdP,
    StdS,
    VarP,
    VarS,
    Twa,
    CountNan,
    CountAll,
}

use Aggregator::*;

const ALL: [Aggregator; AGGREGATORS.len()] =
    [Min, Max, Sum, Avg, Count, First, Last, Range, StdP, StdS, VarP, VarS, Twa, CountNan, CountAll];

impl Aggregator {
    pub fn named(word: &[u8]) -> Option<Aggregator> {
        ALL.into_iter().find(|it| it.name().as_bytes().eq_ignore_ascii_case(word))
    }

    pub fn of_number(number: u64) -> Option<Aggregator> {
        ALL.into_iter().find(|it| *it as u64 == number)
    }

    /// The name in lower case.
    pub fn name(self) -> &'static str {
        AGGREGATORS[self as usize - 1]
    }

    /// Whether a sample with this value counts.
    pub fn accepts(self, value: f64) -> bool {
        match self {
            CountAll => true,
            CountNan => value.is_nan(),
            _ => !value.is_nan(),
        }
    }

    pub fn is_count(self) -> bool {
        matches!(self, Count | CountNan | CountAll)
    }

    /// Whether the result for no samples is 0.
    pub fn starts_at_zero(self) -> bool {
        self.is_count() || self == Sum
    }

    /// Whether a rule's saved state is not enough to go on, so that it needs all samples of its bucket.
    pub fn needs_whole_bucket(self) -> bool {
        matches!(self, StdP | StdS | VarP | VarS | Twa)
    }

    /// Whether the result depends on the times of the samples.
    pub fn needs_times(self) -> bool {
        matches!(self, First | Last | Twa)
    }
}
