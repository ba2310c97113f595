//! Points, and how they are merged into centroids.

use std::cmp::Ordering;
use std::f64::consts::PI;

/// One value, or the mean of several.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Point {
    /// It is finite.
    pub mean: f64,
    /// The number of values: a whole number from 1 on.
    pub weight: f64,
}

impl Point {
    fn absorb(&mut self, other: Point) {
        self.weight += other.weight;
        let mean = self.mean + (other.mean - self.mean) * other.weight / self.weight;
        // Redis's formula overflows near the largest doubles.
        self.mean =
            if mean.is_finite() { mean } else { between(self.mean, other.mean, other.weight / self.weight) };
    }
}

/// The number at a share of the way from `low` to `high`. It does not overflow.
pub fn between(low: f64, high: f64, share: f64) -> f64 {
    (low * (1.0 - share) + high * share).min(high).max(low)
}

/// The sort is stable. Otherwise the heavy centroid of a frequent value could come to the edge of its equals, and
/// quantiles within them would be interpolated towards the next value.
pub fn sort(points: &mut [Point]) {
    points.sort_by(|a, b| a.mean.partial_cmp(&b.mean).unwrap_or(Ordering::Equal));
}

/// Sorts points whose weights add up to `total`, and joins neighbours. Centroids are small near both ends, and the first
/// and the last never take another point.
pub fn merge(points: &mut Vec<Point>, total: f64, compression: u64) {
    sort(points);
    let mut joiner = Joiner::new(total, compression);
    points.dedup_by(|next, centroid| joiner.join(centroid, *next));
}

/// Joins points that come in sorted order.
#[derive(Debug)]
pub struct Joiner {
    total: f64,
    scale: f64,
    /// The weight of the centroids that are complete.
    before: f64,
}

impl Joiner {
    pub fn new(total: f64, compression: u64) -> Joiner {
        Joiner { total, scale: compression as f64 / (2.0 * PI * total * libm::log(total)), before: 0.0 }
    }

    /// Adds a point to the last centroid. False if it has to begin the next.
    pub fn join(&mut self, centroid: &mut Point, next: Point) -> bool {
        let (Joiner { total, scale, before }, joined) = (&*self, centroid.weight + next.weight);
        let fits =
            [before / total, (before + joined) / total].iter().all(|q| joined * scale <= q * (1.0 - q));
        if fits {
            centroid.absorb(next)
        } else {
            self.before += centroid.weight
        }
        fits
    }
}
