//! Generated vectors, and an index beside a plain map of its data.

use std::collections::BTreeMap;

use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::query::{Reach, VectorQuery};
use seawall_search_query::schema::{Element, Hnsw, Metric, Vector};
use seawall_search_query::work::Work;
use xxhash_rust::xxh3::xxh3_64;

use crate::{Documents, Loading, VectorIndex, VectorSearch, distance, elements};

pub const ELEMENTS: [Element; 6] =
    [Element::Float32, Element::Float64, Element::BFloat16, Element::Float16, Element::Int8, Element::Uint8];
pub const METRICS: [Metric; 3] = [Metric::L2, Metric::InnerProduct, Metric::Cosine];
/// So poor that answers show which graph gave them.
pub const SPARSE: Hnsw = Hnsw { m: 4, ef_construction: 6, ef_runtime: 1, epsilon: 0.01 };

#[derive(Clone, Copy, Debug)]
pub enum Shape {
    Plain,
    Offset,
    Dominant,
    UnequalNorms,
    Duplicates,
    /// More clusters than a basis has axes, each smaller than the error of a code.
    TightClusters,
    Extreme,
}

pub const SHAPES: [Shape; 7] = {
    use Shape::*;
    [Plain, Offset, Dominant, UnequalNorms, Duplicates, TightClusters, Extreme]
};

pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }

    pub fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    fn numbers(&mut self, len: usize) -> Vec<f64> {
        (0..len).map(|_| self.below(2_000_001) as f64 / 1e6 - 1.0).collect()
    }

    pub fn vector(&mut self, field: &Vector, shape: Shape) -> Vec<u8> {
        let mut vector = Vec::new();
        for number in self.shaped(field.dimensions, shape) {
            let number = match field.element {
                Element::Int8 => f64::from((number * 100.0) as i8),
                Element::Uint8 => f64::from((number * 200.0) as u8),
                _ => number,
            };
            assert!(elements::append(field.element, number, &mut vector));
        }
        vector
    }

    fn shaped(&mut self, len: usize, shape: Shape) -> Vec<f64> {
        const EXTREMES: [f64; 12] = [
            0.0,
            1e-300,
            1e-44,
            1e-22,
            1e-8,
            1e17,
            -1e19,
            3e38,
            1e200,
            f64::INFINITY,
            f64::NEG_INFINITY,
            f64::NAN,
        ];
        let centre = |number: usize| Random(xxh3_64(&[number as u8])).numbers(len);
        let add = |a: &[f64], factor: f64, b: &[f64]| a.iter().zip(b).map(|(a, b)| a + factor * b).collect();
        let scaled = |a: &[f64], factor: f64| a.iter().map(|it| it * factor).collect();
        let plain: Vec<f64> = add(&centre(self.below(20)), 0.7, &self.numbers(len));
        match shape {
            Shape::Offset => add(&plain, 3000.0, &centre(99)),
            Shape::Dominant => [&[plain[0] * 500.0], &plain[1..]].concat(),
            Shape::UnequalNorms => scaled(&plain, 100.0 / (5 + self.below(200)) as f64),
            Shape::Duplicates if self.below(2) == 0 => centre(self.below(3)),
            Shape::TightClusters => add(&plain, 3000.0, &centre(50 + self.below(10))),
            Shape::Extreme if self.below(4) == 0 => scaled(&plain, self.pick(&EXTREMES)),
            Shape::Extreme if self.below(8) == 0 => [&[self.pick(&EXTREMES)], &plain[1..]].concat(),
            _ => plain,
        }
    }
}

/// Keys with the bits of their distances.
pub type Answer = Vec<(u32, u64)>;

/// Keys are numbers below 4096. A filter is a number whose multiples pass.
pub struct Model {
    pub field: Vector,
    pub index: VectorIndex,
    /// Without the keys that are due.
    pub data: BTreeMap<u32, Vec<u8>>,
    pub reads: usize,
    /// Turns keys into numbers of documents, and back.
    mask: u32,
    keys: Vec<[u8; 4]>,
}

impl Documents for Model {
    fn key(&self, doc: DocId) -> &[u8] {
        &self.keys[(doc ^ self.mask) as usize]
    }

    fn vectors(&mut self, doc: DocId, out: &mut Vec<u8>, _: &mut Work) -> bool {
        self.reads += 1;
        self.data.get(&(doc ^ self.mask)).map(|vectors| out.extend(vectors)).is_some()
    }
}

impl Model {
    pub fn new(field: Vector, mask: u32) -> Model {
        let keys = (0..4096).map(u32::to_be_bytes).collect();
        Model { field, index: VectorIndex::new(field), data: BTreeMap::new(), reads: 0, mask, keys }
    }

    pub fn filled(field: Vector, shape: Shape, keys: u32, random: &mut Random) -> Model {
        let mut model = Model::new(field, 0x55);
        (0..keys).for_each(|key| model.set(key, random.vector(&field, shape)));
        model.settle(model.index.differences());
        model
    }

    /// No vectors remove the key.
    pub fn set(&mut self, key: u32, vectors: Vec<u8>) {
        if vectors.is_empty() {
            self.index.remove(&key.to_be_bytes());
            self.data.remove(&key);
        } else {
            self.index.set(&key.to_be_bytes(), &vectors, Some(key ^ self.mask), &mut Work::slice());
            self.data.insert(key, vectors);
        }
    }

    pub fn hide(&mut self, key: u32) {
        if let Some(vectors) = self.data.remove(&key) {
            self.index.set(&key.to_be_bytes(), &vectors, None, &mut Work::slice());
        }
    }

    pub fn settle(&mut self, count: usize) {
        (0..count).for_each(|_| self.index.settle_one(&mut Work::slice()));
    }

    pub fn parts(&self) -> Vec<Vec<u8>> {
        let mut saving = self.index.snapshot().save();
        std::iter::from_fn(|| saving.next_part()).collect()
    }

    pub fn restart_with(&mut self, index: VectorIndex) {
        self.index = index;
        self.data.clone().into_iter().rev().for_each(|(key, vectors)| self.set(key, vectors));
    }

    pub fn begin(&self, vector: &[u8], reach: Reach, filter: u32) -> VectorSearch {
        let mut docs = DocSet::default();
        let end = self.data.last_key_value().map_or(0, |it| *it.0);
        (0..=end).step_by(filter as usize).for_each(|key| docs.insert(key ^ self.mask));
        let vector = vector.to_vec();
        let query =
            VectorQuery { field: 0, vector, reach, ef_runtime: None, epsilon: None, distance_name: None };
        VectorSearch::new(self.index.snapshot(), &query, (filter > 1).then_some(docs))
    }

    pub fn finish(&mut self, mut search: VectorSearch, slice_units: usize) -> Answer {
        loop {
            if let Some(hits) = search.step(self, &mut Work::of_units(slice_units)) {
                return hits
                    .into_iter()
                    .map(|(doc, distance)| (doc ^ self.mask, distance.to_bits()))
                    .collect();
            }
        }
    }

    pub fn search(&mut self, vector: &[u8], reach: Reach, filter: u32) -> Answer {
        self.finish(self.begin(vector, reach, filter), 1000)
    }

    pub fn brute_force(&self, vector: &[u8], reach: Reach, filter: u32) -> Answer {
        let nearest = |vectors: &[u8]| {
            vectors
                .chunks(vector.len())
                .map(|it| distance(&self.field, vector, it))
                .min_by(f64::total_cmp)
                .unwrap()
        };
        let matching = self.data.iter().filter(|(key, _)| key.is_multiple_of(filter));
        let mut hits: Vec<_> = matching.map(|(key, vectors)| (*key, nearest(vectors))).collect();
        hits.sort_by(|a, b| a.1.total_cmp(&b.1));
        match reach {
            Reach::Nearest(count) => hits.truncate(count),
            Reach::Within(radius) => hits.retain(|hit| hit.1 <= radius),
        }
        hits.into_iter().map(|(key, distance)| (key, distance.to_bits())).collect()
    }
}

pub fn load(field: Vector, parts: &[Vec<u8>]) -> Option<VectorIndex> {
    let mut loading = Loading::new(field);
    parts.iter().for_each(|part| loading.add_part(part));
    loading.finish()
}

/// From none to three vectors.
pub fn value(field: &Vector, shape: Shape, random: &mut Random) -> Vec<u8> {
    (0..random.pick(&[0, 1, 1, 1, 2, 3])).flat_map(|_| random.vector(field, shape)).collect()
}

/// Each shape with each metric.
pub fn kinds() -> impl Iterator<Item = (Shape, Metric)> {
    SHAPES.into_iter().flat_map(|shape| METRICS.map(|metric| (shape, metric)))
}
