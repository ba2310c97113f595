//! A t-digest as the value of a key, and its fields in RDB files.
//!
//! The format has only centroids. Merging for a save would change the digest, so all points are saved as centroids.

use std::rc::Rc;

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::{Fields, Module, ModuleValue, ValueType};
use seawall_data::types::{Movable, Moves};

use super::digest::{TDigest, WEIGHT_MAX};
use super::points::Point;
use super::sorting::Sorting;
use crate::fields::once;
use crate::work::slices;

static TYPE: ValueType = ValueType::of_module("TDIS-TYPE");
const VERSION: u16 = 0;
const NUMBERS_IN_STEP: usize = 1024;
/// Saving this many bytes is as much work as one slice of sorting.
const SORTING_BYTES: usize = 64 << 10;

pub const LOADER: TypeLoader = TypeLoader {
    value_type: &TYPE,
    begin: |version| (version == VERSION).then(|| Box::new(Builder::default()) as _),
};

/// What comes before the centroids.
#[derive(Clone, Copy, Debug)]
struct Head {
    compression: u64,
    min: f64,
    max: f64,
    centroids: usize,
    merges: u64,
    weight: f64,
    /// Redis does not merge a digest with one value, and saves no point of it. The minimum has that value.
    has_lone_value: bool,
}

/// A whole number from 1 on, with which doubles count exactly.
fn is_count(number: &f64) -> bool {
    (1.0..=WEIGHT_MAX).contains(number) && libm::trunc(*number) == *number
}

impl Head {
    fn read(from: &mut Reader<'_>) -> Option<Head> {
        let compression = from.double().filter(is_count)? as u64;
        let (min, max) = (from.double()?, from.double()?);
        let (capacity, centroids) = (from.unsigned()?, from.unsigned_count()?);
        let (unmerged, merges) = (from.unsigned()?, from.unsigned()?);
        let (weight, unmerged_weight) = (from.double()?, from.double()?);
        let has_lone_value = (centroids, unmerged, unmerged_weight) == (0, 1, 1.0) && min == max;
        let is_merged = has_lone_value || (unmerged, unmerged_weight) == (0, 0.0);
        let has_range = min.is_finite() && max.is_finite() && (min <= max || centroids == 0);
        (is_merged && has_range && capacity == 6 * compression + 10 && weight <= WEIGHT_MAX).then_some(Head {
            compression,
            min,
            max,
            centroids,
            merges,
            weight,
            has_lone_value,
        })
    }

    fn into_digest(self, mut points: Vec<Point>) -> Option<TDigest> {
        let Head { min, max, merges, .. } = self;
        let is_complete = points.iter().map(|point| point.weight).sum::<f64>() == self.weight;
        points.extend(self.has_lone_value.then_some(Point { mean: min, weight: 1.0 }));
        points.shrink_to_fit();
        let weight = points.iter().fold(0.0, |sum, point| sum + point.weight);
        let (merged, points) = ((points.len(), weight), Rc::new(points));
        is_complete.then(|| TDigest {
            points,
            min,
            max,
            weight,
            merges,
            merged,
            ..TDigest::new(self.compression)
        })
    }
}

#[derive(Debug, Default)]
struct Builder {
    head: Option<Head>,
    points: Vec<Point>,
    /// The points whose weights have been read. These come after all means.
    weighed: usize,
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        let head = once(&mut self.head, from, Head::read)?;
        while self.points.len() < head.centroids {
            let mean = from.whole(Reader::double).filter(|mean| mean.is_finite())?;
            self.points.push(Point { mean, weight: 0.0 });
        }
        while let Some(point) = self.points.get_mut(self.weighed) {
            point.weight = from.whole(Reader::double).filter(is_count)?;
            self.weighed += 1;
        }
        head.into_digest(std::mem::take(&mut self.points)).map(Module::new)
    }
}

/// The sorted points, and how many of their means and weights have been saved.
#[derive(Default, Debug)]
pub struct Saved {
    points: Sorting,
    numbers: usize,
}

impl TDigest {
    fn save_head(&self, out: &mut Fields<'_>) {
        [self.compression as f64, self.min, self.max].into_iter().for_each(|it| out.double(it));
        [self.capacity(), self.points.len() as u64, 0, self.merges]
            .into_iter()
            .for_each(|it| out.unsigned(it));
        [self.weight, 0.0].into_iter().for_each(|it| out.double(it));
    }
}

impl ModuleValue for TDigest {
    type Progress = Saved;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        VERSION
    }

    fn len(&self) -> usize {
        self.points.len()
    }

    fn memory_bytes(&self) -> usize {
        self.counted_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        if Rc::strong_count(&self.points) == 1 { self.counted_bytes() } else { 0 }
    }

    fn save(&self, saved: &mut Saved, out: &mut Fields<'_>) -> bool {
        if saved.points.prepare(&self.points, &mut slices(1)).is_none() {
            out.count_work(SORTING_BYTES);
            return false;
        }
        if saved.numbers == 0 {
            self.save_head(out);
        }
        saved.save_numbers(self.points.len(), out)
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.points.defrag(moves)
    }
}

impl Saved {
    /// Writes the next means or weights of `len` points. True if they were the last.
    fn save_numbers(&mut self, len: usize, out: &mut Fields<'_>) -> bool {
        if self.numbers == len {
            self.points.rewind();
        }
        for point in self.points.by_ref().take(NUMBERS_IN_STEP) {
            out.double(if self.numbers < len { point.mean } else { point.weight });
            self.numbers += 1;
        }
        self.numbers == 2 * len
    }
}
