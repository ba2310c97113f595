//! Adding values to a digest, and digests to each other.

use std::cell::OnceCell;
use std::rc::Rc;

use seawall_data::types::size_class;

use super::estimates::{Centroids, Estimates};
use super::points::{Point, merge};
use super::sorting::POINT_UNITS;
use crate::pages::RC_BYTES;

/// Up to here doubles count exactly, and RDB files have weights as doubles.
pub(super) const WEIGHT_MAX: f64 = ((1_u64 << 53) - 1) as f64;

/// A digest would have 2^53 values or more.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Overflow;

/// A t-digest.
#[derive(Clone, Debug)]
pub struct TDigest {
    pub(crate) compression: u64,
    /// The centroids, and then the points that have come since they were merged.
    pub(super) points: Rc<Vec<Point>>,
    pub(super) min: f64,
    pub(super) max: f64,
    pub(super) weight: f64,
    pub(crate) merges: u64,
    /// The number and the weight of the centroids. A loaded digest has only centroids, so no result may depend on these.
    pub(super) merged: (usize, f64),
    /// All points, merged, from the first read after a write. The clone of a long read shares the inner cell.
    pub(super) for_reads: OnceCell<Rc<OnceCell<Centroids>>>,
}

impl TDigest {
    /// An empty digest. `compression` must be at least 1.
    pub fn new(compression: u64) -> TDigest {
        TDigest {
            compression,
            points: Rc::default(),
            min: f64::MAX,
            max: f64::MIN,
            weight: 0.0,
            merges: 0,
            merged: (0, 0.0),
            for_reads: OnceCell::new(),
        }
    }

    /// The number of points for which Redis has space. They are merged when one place is left.
    pub(crate) fn capacity(&self) -> u64 {
        self.compression.saturating_mul(6).saturating_add(10)
    }

    /// The number of values.
    pub fn observations(&self) -> u64 {
        self.weight as u64
    }

    /// The number and the weight of the centroids, and those of the other points.
    pub(crate) fn merged_and_unmerged(&self) -> [(u64, u64); 2] {
        let (points, weight) = (self.merged.0 as u64, self.merged.1 as u64);
        [(points, weight), (self.points.len() as u64 - points, self.observations() - weight)]
    }

    /// Adds finite values: all, or none.
    pub fn add(&mut self, values: &[f64]) -> Result<(), Overflow> {
        self.check_weight(values.len() as f64)?;
        values.iter().for_each(|mean| self.push(Point { mean: *mean, weight: 1.0 }));
        Ok(())
    }

    /// Adds the centroids of another digest to a new one.
    pub(crate) fn add_digest(&mut self, other: &TDigest) -> Result<(), Overflow> {
        self.check_weight(other.weight)?;
        if self.points.len() > self.merged.0 && self.weight > 1.0 {
            self.merge();
        }
        other.centroids().all().iter().for_each(|centroid| self.push(*centroid));
        Ok(())
    }

    /// The cost of [`TDigest::add`].
    pub(crate) fn adding_units(&self, values: usize) -> usize {
        let points = self.points.len() + values;
        if points < self.capacity() as usize { 0 } else { points * 2 * POINT_UNITS }
    }

    /// The cost of merging the points for reads.
    pub(crate) fn centroids_units(&self) -> usize {
        if self.shared_centroids().get().is_some() { 0 } else { self.points.len() * 2 * POINT_UNITS }
    }

    /// The cost of [`TDigest::add_digest`] beside [`TDigest::centroids_units`], and the bytes of the points after it.
    pub(crate) fn merging_units_and_bytes(&self, other: &TDigest) -> (usize, usize) {
        let points = self.points.len() + other.centroids().all().len();
        (points * POINT_UNITS / 2, points * size_of::<Point>())
    }

    fn check_weight(&self, added: f64) -> Result<(), Overflow> {
        if added <= WEIGHT_MAX - self.weight { Ok(()) } else { Err(Overflow) }
    }

    fn push(&mut self, point: Point) {
        let most = usize::try_from(self.capacity() - 1).unwrap_or(usize::MAX);
        if self.points.len() >= most {
            self.merge();
        }
        let points = Rc::make_mut(&mut self.points);
        if points.len() == points.capacity() {
            points.reserve_exact(points.len().min(most.saturating_sub(points.len())).max(1));
        }
        points.push(point);
        self.min = if point.mean < self.min { point.mean } else { self.min };
        self.max = if point.mean > self.max { point.mean } else { self.max };
        (self.weight, self.for_reads) = (self.weight + point.weight, OnceCell::new());
    }

    fn merge(&mut self) {
        merge(Rc::make_mut(&mut self.points), self.weight, self.compression);
        (self.merged, self.merges) = ((self.points.len(), self.weight), self.merges.wrapping_add(1));
    }

    pub(super) fn shared_centroids(&self) -> &OnceCell<Centroids> {
        self.for_reads.get_or_init(Rc::default)
    }

    /// A clone that merges its points for reads only once with this digest and its other such clones.
    pub(crate) fn sharing_centroids(&self) -> TDigest {
        self.shared_centroids();
        self.clone()
    }

    fn centroids(&self) -> &Centroids {
        self.shared_centroids().get_or_init(|| {
            let (mut points, mut centroids) = (self.points.to_vec(), Centroids::default());
            merge(&mut points, self.weight, self.compression);
            centroids.extend(points);
            centroids
        })
    }

    /// What the digest says about its values. `None` if it has none.
    pub fn estimates(&self) -> Option<Estimates<'_>> {
        let (min, max) = self.range()?;
        Some(self.centroids().estimates(min, max))
    }

    /// The least and the greatest value.
    pub fn range(&self) -> Option<(f64, f64)> {
        (self.weight > 0.0).then_some((self.min, self.max))
    }

    /// A read cannot change what is counted. So the copy for reads always counts, with the size that it can have.
    pub(super) fn counted_bytes(&self) -> usize {
        let centroids = self.points.len().min(usize::try_from(self.compression).unwrap_or(usize::MAX));
        let for_reads =
            if centroids == 0 { 0 } else { size_class(RC_BYTES + centroids * size_of::<Point>()) };
        let points = size_class(self.points.capacity() * size_of::<Point>());
        size_class(RC_BYTES + size_of::<Vec<Point>>()) + points + for_reads
    }
}
