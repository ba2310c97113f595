//! Quantiles, ranks and means from centroids.
//!
//! A centroid stands at the middle of its weight, and values are interpolated between neighbours. One of weight 1 is an
//! exact value, and covers its whole unit. The order of the operations is Redis's, since the last digits depend on it.

use seawall_base::work::Work;

use super::points::{Point, between};

/// The weight before each block of this many centroids is kept, so an estimate adds up only one block or two.
const BLOCK_CENTROIDS: usize = 64;
const CENTROID_UNITS: usize = 1;

/// The merged points of a digest. Weights are whole numbers below 2^53, so their sums are exact in any order.
#[derive(Default, Debug)]
pub struct Centroids {
    all: Vec<Point>,
    before_blocks: Vec<f64>,
    weight: f64,
}

impl Centroids {
    pub fn extend(&mut self, centroids: impl IntoIterator<Item = Point>) {
        let start = self.all.len();
        self.all.extend(centroids);
        for (at, centroid) in (start..).zip(&self.all[start..]) {
            self.before_blocks.extend(at.is_multiple_of(BLOCK_CENTROIDS).then_some(self.weight));
            self.weight += centroid.weight;
        }
    }

    pub fn fitted(mut self) -> Centroids {
        self.all.shrink_to_fit();
        self
    }

    pub fn all(&self) -> &[Point] {
        &self.all
    }

    pub fn estimates(&self, min: f64, max: f64) -> Estimates<'_> {
        Estimates { centroids: &self.all, before_blocks: &self.before_blocks, weight: self.weight, min, max }
    }
}

/// How far a trimmed mean has come.
#[derive(Default, Debug)]
pub struct TrimmedSum {
    centroids: usize,
    before: f64,
    sum: f64,
    count: f64,
}

/// The merged points of a digest that is not empty.
#[derive(Clone, Copy, Debug)]
pub struct Estimates<'a> {
    centroids: &'a [Point],
    before_blocks: &'a [f64],
    weight: f64,
    min: f64,
    max: f64,
}

/// The stretch of ranks between two neighbouring centroids in which values are interpolated.
struct Gap {
    left: Point,
    right: Point,
    start: f64,
    end: f64,
}

impl Gap {
    /// `before` is the weight of the centroids before `left`.
    fn new(before: f64, left: Point, right: Point) -> Gap {
        let half = |point: Point| if point.weight == 1.0 { 0.0 } else { point.weight / 2.0 };
        let border = before + left.weight;
        Gap { left, right, start: border - half(left), end: border + half(right) }
    }

    fn value_at(&self, rank: f64) -> f64 {
        let (low, high) = (self.left.mean, self.right.mean);
        if rank < self.start || rank >= self.end {
            return if rank < self.start { low } else { high };
        }
        let (behind, ahead) = (rank - self.start, self.end - rank);
        let value = (low * ahead + high * behind) / (ahead + behind);
        if value.is_finite() {
            value.min(high).max(low)
        } else {
            between(low, high, behind / (ahead + behind))
        }
    }

    fn rank_of(&self, value: f64) -> f64 {
        let (low, high, ranks) = (self.left.mean, self.right.mean, self.end - self.start);
        let passed = ranks * (value - low) / (high - low);
        let without_overflow = || ranks * ((value / 2.0 - low / 2.0) / (high / 2.0 - low / 2.0));
        self.start + if passed.is_finite() && (high - low).is_finite() { passed } else { without_overflow() }
    }
}

impl Estimates<'_> {
    /// The weight of the centroids before a position.
    fn weight_before(&self, at: usize) -> f64 {
        let block = at.saturating_sub(1) / BLOCK_CENTROIDS;
        self.centroids[block * BLOCK_CENTROIDS..at]
            .iter()
            .fold(self.before_blocks[block], |sum, it| sum + it.weight)
    }

    /// The gaps without most of those that end before a rank.
    fn gaps_from(&self, rank: f64) -> impl Iterator<Item = Gap> {
        let block = self.before_blocks.partition_point(|before| *before <= rank).saturating_sub(1);
        let first = (block * BLOCK_CENTROIDS).saturating_sub(1);
        self.centroids[first..].windows(2).scan(self.weight_before(first), |before, pair| {
            let gap = Gap::new(*before, pair[0], pair[1]);
            *before += pair[0].weight;
            Some(gap)
        })
    }

    /// The value below which this share of all values lies.
    pub fn quantile(&self, share: f64) -> f64 {
        let rank = share * self.weight;
        if rank < 1.0 || rank > self.weight - 1.0 {
            return if rank < 1.0 { self.min } else { self.max };
        }
        let reaches = |gap: &Gap| rank < gap.end + if gap.right.weight == 1.0 { 0.5 } else { 0.0 };
        self.gaps_from(rank).find(reaches).map_or(self.max, |gap| gap.value_at(rank))
    }

    /// The share of the values below this one, plus half of those that equal it.
    pub fn share_below(&self, value: f64) -> f64 {
        if value < self.min || value > self.max {
            return if value < self.min { 0.0 } else { 1.0 };
        }
        let (below, rest) = self.centroids.split_at(self.centroids.partition_point(|it| it.mean < value));
        let equal = &rest[..rest.partition_point(|it| it.mean == value)];
        let rank = match (below, rest) {
            ([_, ..], [] | [_]) if rest.len() == equal.len() => return 1.0 - 0.5 / self.weight,
            ([before @ .., left], [right, ..]) if equal.is_empty() => {
                Gap::new(self.weight_before(before.len()), *left, *right).rank_of(value)
            }
            _ => {
                let before = self.weight_before(below.len());
                before + (self.weight_before(below.len() + equal.len()) - before) / 2.0
            }
        };
        rank / self.weight
    }

    /// The number of values below this one, plus half of those that equal it. -1 if it is below all.
    pub fn rank(&self, value: f64) -> i64 {
        let rank = self.share_below(value) * self.weight;
        let whole = libm::trunc(rank);
        if value < self.min { -1 } else { whole as i64 + i64::from(rank - whole > 0.5) }
    }

    /// The number of values above this one, plus half of those that equal it. -1 if it is above all.
    pub fn reverse_rank(&self, value: f64) -> i64 {
        let rank = libm::round(self.share_below(value) * self.weight);
        if value > self.max { -1 } else { (self.weight - rank) as i64 }
    }

    /// The value with this many below it. Infinity if there are not enough values.
    pub fn by_rank(&self, rank: f64) -> f64 {
        if rank >= self.weight { f64::INFINITY } else { self.quantile(rank / self.weight) }
    }

    /// The value with this many above it. Negative infinity if there are not enough values.
    pub fn by_reverse_rank(&self, rank: f64) -> f64 {
        match rank {
            0.0 => self.max,
            _ if rank >= self.weight => f64::NEG_INFINITY,
            _ => self.by_rank(self.weight - rank - 1.0),
        }
    }

    /// The mean of the values between two quantiles.
    pub fn trimmed_mean(&self, low: f64, high: f64) -> f64 {
        self.trim((low, high), &mut TrimmedSum::default(), &mut Work::unlimited()).unwrap_or(f64::NAN)
    }

    /// [`Estimates::trimmed_mean`] in slices.
    pub(crate) fn trim(
        &self,
        (low, high): (f64, f64),
        so_far: &mut TrimmedSum,
        work: &mut Work,
    ) -> Option<f64> {
        let (start, end) = (libm::floor(self.weight * low), libm::ceil(self.weight * high));
        for Point { mean, weight } in &self.centroids[so_far.centroids..] {
            work.begin_step(CENTROID_UNITS)?;
            let counted = (weight - (start - so_far.before).max(0.0)).min(end - so_far.before).max(0.0);
            (so_far.centroids, so_far.before) = (so_far.centroids + 1, so_far.before + weight);
            (so_far.sum, so_far.count) = (so_far.sum + mean * counted, so_far.count + counted);
        }
        Some(so_far.sum / so_far.count)
    }
}
