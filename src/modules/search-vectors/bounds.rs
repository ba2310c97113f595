//! What the codes of a query and of a vector tell about their exact distance.
//!
//! The bounds follow from the triangle inequality, and for IP from that of Cauchy and Schwarz. The cosine distance of
//! unit vectors is half of their squared distance.

use seawall_search_query::schema::{Metric, Vector};
use seawall_vectors::kernels::Kernels;

use crate::code::{Bytes, Code};
use crate::exact::rounds_each_step;

/// The exact distance, as it is rounded for the reply, lies between these. NaN counts as infinite.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    pub lower: f64,
    pub upper: f64,
}

impl Bounds {
    pub const UNKNOWN: Bounds = Bounds { lower: f64::NEG_INFINITY, upper: f64::INFINITY };
}

#[derive(Clone, Copy, Debug)]
pub struct Estimator {
    metric: Metric,
    kernels: &'static Kernels,
    /// Of the arithmetic in `f32`: in the kernels, and in the exact distance.
    relative_error: f64,
    absolute_error: f64,
}

impl Estimator {
    pub fn new(field: &Vector) -> Estimator {
        let relative_error = (field.dimensions / 32 + 32) as f64 * f64::from(f32::EPSILON);
        let absolute_error = match field.metric {
            Metric::L2 => 1e-36,
            Metric::InnerProduct => f32::EPSILON.into(),
            Metric::Cosine if rounds_each_step(field) => relative_error,
            Metric::Cosine => (field.dimensions + 32) as f64 * f64::EPSILON,
        };
        Estimator { metric: field.metric, kernels: Kernels::best(), relative_error, absolute_error }
    }

    /// The query must be regular.
    #[inline(always)]
    pub fn bounds<'a, C: Code<'a>>(&self, query: &C, code: &C) -> Bounds {
        if let Some(lower) = code.irregular_distance() {
            return Bounds { lower, upper: f64::INFINITY };
        }
        let (lower, upper) = if self.metric == Metric::InnerProduct {
            let (distance, error) = (1.0 - query.dot(code, self.kernels), self.error(query, code));
            (distance - error, distance + error)
        } else {
            let root = query.squared_distance(code, self.kernels).sqrt();
            let error = self.error(query, code) + root * self.relative_error;
            let (least, most) = (if root > error { root - error } else { 0.0 }, root + error);
            (least * least * self.factor(), most * most * self.factor())
        };
        Bounds { lower: lower - self.absolute_error, upper: upper + self.absolute_error }
    }

    /// A cheaper test for four codes at a time. It is true only if all their lower bounds exceed the limit.
    #[inline(always)]
    pub fn all_beyond<'a>(self, query: Bytes<'a>, limit: f64) -> impl Fn([&'a [u8]; 4]) -> bool {
        // The errors count twice, which covers the rounding of this test and of the bounds.
        let radius = ((limit.max(0.0) + 2.0 * self.absolute_error) / self.factor()).sqrt() + query.error();
        let widening = 1.0 + 2.0 * self.relative_error;
        move |codes| {
            let products = query.four_products(codes, self.kernels);
            (0..4).all(|at| {
                let code = Bytes::of(codes[at]);
                if self.metric == Metric::InnerProduct {
                    return 1.0
                        - query.dot_from(&code, products[at])
                        - self.error(&query, &code)
                        - self.absolute_error
                        > limit;
                }
                let reach = (radius + code.error()) * widening;
                query.squared_distance_from(&code, products[at]) > reach * reach
            })
        }
    }

    /// The most by which rounding has changed the dot product for IP, and otherwise the Euclidean distance.
    #[inline(always)]
    pub fn error<'a, C: Code<'a>>(&self, query: &C, code: &C) -> f64 {
        if self.metric != Metric::InnerProduct {
            return query.error() + code.error();
        }
        let (query_norm, norm) = (query.squared_norm().sqrt(), code.squared_norm().sqrt());
        (query.error() + query_norm * self.relative_error) * (norm + code.error()) + code.error() * query_norm
    }

    /// How far a node may seem to be in a search of the graph, if it is within this exact distance. `share` is the part
    /// of its [`Estimator::error`] that points along the line of sight.
    pub fn reach(&self, distance: f64, error: f64, share: f64) -> f32 {
        let distance = distance + self.absolute_error;
        let reach = if self.metric == Metric::InnerProduct {
            distance - 1.0 + error * share
        } else {
            let squared = distance.max(0.0) / self.factor() * (1.0 + self.relative_error);
            squared + error * (error + 2.0 * share * squared.sqrt())
        };
        if reach.is_nan() { f32::INFINITY } else { (reach as f32).next_up() }
    }

    #[inline(always)]
    fn factor(&self) -> f64 {
        if self.metric == Metric::Cosine { 0.5 } else { 1.0 }
    }
}
