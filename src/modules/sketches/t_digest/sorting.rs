//! The stable sort of [`sort`] in slices. Runs of points are copied and sorted, and then merged as they are read.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seawall_base::tuned;
use seawall_base::work::Work;

use super::points::{Point, sort};

const RUN_POINTS: usize = 4096;
/// The cost of a point in the sort of its run, and again in the merge.
pub const POINT_UNITS: usize = 8;

/// It yields the sorted points after [`Sorting::prepare`] has ended.
#[derive(Default, Debug)]
pub struct Sorting {
    runs: Vec<Point>,
    /// The first unread point of each run: the order of its mean, and its position.
    heads: BinaryHeap<Reverse<(i64, usize)>>,
}

fn run_points() -> usize {
    tuned!(RUN_POINTS, 2..=16)
}

/// An integer that is ordered as a finite number is. Both zeros have the same.
fn order_of(mean: f64) -> i64 {
    let size = mean.abs().to_bits() as i64;
    if mean < 0.0 { -size } else { size }
}

impl Sorting {
    /// Sorts the next runs. `Some` after the last. Each call must get the same points.
    pub fn prepare(&mut self, points: &[Point], work: &mut Work) -> Option<()> {
        self.runs.reserve_exact(points.len() - self.runs.len());
        for run in points[self.runs.len()..].chunks(run_points()) {
            work.begin_step(run.len() * POINT_UNITS)?;
            let start = self.runs.len();
            self.runs.extend_from_slice(run);
            sort(&mut self.runs[start..]);
            self.push_head(start);
        }
        Some(())
    }

    fn push_head(&mut self, at: usize) {
        self.heads.extend(self.runs.get(at).map(|point| Reverse((order_of(point.mean), at))));
    }

    /// Begins again, after all points have been read.
    pub fn rewind(&mut self) {
        (0..self.runs.len()).step_by(run_points()).for_each(|start| self.push_head(start));
    }
}

impl Iterator for Sorting {
    type Item = Point;

    fn next(&mut self) -> Option<Point> {
        let Reverse((_, at)) = self.heads.pop()?;
        if !(at + 1).is_multiple_of(run_points()) {
            self.push_head(at + 1);
        }
        Some(self.runs[at])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sort_in_slices_keeps_equal_means_in_their_order() {
        let means = [0.0, -0.0, 1.5, -2.0, f64::MAX, -1e-320, f64::MIN];
        let mut points: Vec<_> =
            (0..10_000).map(|n| Point { mean: means[n * n / 5 % 7], weight: n as f64 }).collect();
        let mut sorting = Sorting::default();
        while sorting.prepare(&points, &mut Work::slice()).is_none() {}
        sort(&mut points);
        assert!(sorting.by_ref().eq(points.iter().copied()));
        sorting.rewind();
        assert!(sorting.eq(points));
    }
}
