//! The distances that replies show. Sums have a fixed order, so all processors give the same bits.

use seawall_search_query::schema::{Element, Metric, Vector};

use crate::elements::numbers;

/// Below this many dimensions RediSearch adds in the same order on every processor, and we give its digits.
const FEW_DIMENSIONS: usize = 16;
const SUMS: usize = 8;

/// The distance between two vectors of a field. It has the precision of `f32`, unless the field is FLOAT64. A NaN is
/// positive, so `total_cmp` puts it last.
pub fn distance(field: &Vector, a: &[u8], b: &[u8]) -> f64 {
    Origin::new(*field, a).distance(b)
}

/// Whether each step of a distance is rounded to `f32`, and not only the result.
pub fn rounds_each_step(field: &Vector) -> bool {
    field.element == Element::Float32 && field.dimensions < FEW_DIMENSIONS
}

/// A vector from which distances are measured.
#[derive(Debug)]
pub struct Origin {
    field: Vector,
    numbers: Vec<f64>,
    squared_norm: f64,
}

impl Origin {
    pub fn new(field: Vector, vector: &[u8]) -> Origin {
        let numbers = numbers(field.element, vector);
        Origin { field, squared_norm: dot(&numbers, &numbers), numbers }
    }

    pub fn distance(&self, vector: &[u8]) -> f64 {
        let other = numbers(self.field.element, vector);
        let single = rounds_each_step(&self.field).then(|| self.in_single_precision(&other)).flatten();
        match single.map_or_else(|| self.in_double_precision(&other), f64::from) {
            distance if distance.is_nan() => f64::NAN.copysign(1.0),
            distance if self.field.element == Element::Float64 => distance,
            distance => f64::from(distance as f32),
        }
    }

    fn in_double_precision(&self, other: &[f64]) -> f64 {
        match self.field.metric {
            Metric::L2 => sum(&self.numbers, other, |a, b| (a - b) * (a - b)),
            Metric::InnerProduct => 1.0 - dot(&self.numbers, other),
            Metric::Cosine => {
                let norms = (self.squared_norm * dot(other, other)).sqrt();
                (1.0 - dot(&self.numbers, other) / norms).clamp(0.0, 2.0)
            }
        }
    }

    /// `None` if a norm is beyond that precision.
    fn in_single_precision(&self, other: &[f64]) -> Option<f32> {
        let pairs = self.numbers.iter().zip(other).map(|(a, b)| (*a as f32, *b as f32));
        match self.field.metric {
            Metric::L2 => Some(pairs.map(|(a, b)| (a - b) * (a - b)).sum()),
            Metric::InnerProduct => Some(1.0 - pairs.map(|(a, b)| a * b).sum::<f32>()),
            Metric::Cosine => {
                let norm = |squared: f64| Some(squared.sqrt() as f32).filter(|it| it.is_normal());
                let (a_norm, b_norm) = (norm(self.squared_norm)?, norm(dot(other, other))?);
                Some(1.0 - pairs.map(|(a, b)| (a / a_norm) * (b / b_norm)).sum::<f32>())
            }
        }
    }
}

pub fn dot(a: &[f64], b: &[f64]) -> f64 {
    sum(a, b, |a, b| a * b)
}

/// Adds a term for each pair of components. Independent sums let the compiler use vector instructions.
#[inline]
pub fn sum(a: &[f64], b: &[f64], term: impl Fn(f64, f64) -> f64) -> f64 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<SUMS>(), b.as_chunks::<SUMS>());
    let mut sums = [0.0; SUMS];
    for (a, b) in a.iter().zip(b) {
        (0..SUMS).for_each(|at| sums[at] += term(a[at], b[at]));
    }
    a_rest.iter().zip(b_rest).fold(sums.iter().sum(), |sum, (a, b)| sum + term(*a, *b))
}
