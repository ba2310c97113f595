//! The points and polygons of GEOSHAPE fields, and the relations between them. It knows no index and no keyspace.

mod edges;
mod encoding;
mod flat;
mod geometry;
mod projection;
mod spherical;
#[cfg(test)]
mod tests;
mod validation;
mod wkt;

use seawall_base::work::Work;

use encoding::Bounds;
pub use geometry::System;
use geometry::{Geometry, Rings};

/// Comparing the bounding boxes of two shapes.
const BOUNDS_UNITS: usize = 2;
/// Decoding one vertex, with its share of the allocations.
const DECODE_UNITS: usize = 3;

/// How a document's shape lies to a query's shape.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Relation {
    /// No part of the document's shape is outside the query's.
    ///
    /// As in RediSearch, a point on a polygon's boundary is not within it, and nothing is within a point.
    Within,
    /// The query's shape is within the document's.
    Contains,
    /// They have a point in common, if only on their boundaries.
    Intersects,
    /// They have no point in common.
    Disjoint,
}

/// A valid point or polygon.
#[derive(Clone, PartialEq, Debug)]
pub struct Shape {
    encoded: Vec<u8>,
    bounds: Bounds,
    /// Kept, so that a query's shape is not decoded and projected for every document.
    figure: Figure,
}

impl Shape {
    /// Reads a POINT or a POLYGON. The error names an offset, or a ring and a vertex, which count from 1.
    pub fn parse(wkt: &[u8], system: System) -> Result<Shape, String> {
        let rings = wkt::parse(wkt)?;
        let figure = Figure::new(&rings, system)?;
        let bounds = match &figure {
            Figure::Flat(figure) => figure.validate().map(|()| figure.bounds()),
            Figure::Spherical(figure) => figure.validate().map(|()| figure.bounds()),
        }?;
        Ok(Shape { encoded: encoding::encode(system, &bounds, &rings), bounds, figure })
    }

    /// The bytes that an index keeps: the bounding box, then the vertices.
    pub fn encoded(&self) -> &[u8] {
        &self.encoded
    }

    /// A text that parses to the same shape.
    pub fn to_wkt(&self) -> String {
        let parts = encoding::split(&self.encoded, self.figure.system());
        let rings = parts.and_then(|(_, body)| encoding::decode_rings(body));
        wkt::format(&rings.expect("a shape decodes its own bytes"))
    }

    /// Whether a document's shape has the relation to this shape of a query. It is one step that cannot be divided.
    ///
    /// `stored` must come from [`Shape::encoded`]. A shape of the other system has no relation, not even `Disjoint`.
    pub fn matches(&self, relation: Relation, stored: &[u8], work: &mut Work) -> bool {
        let mut units = BOUNDS_UNITS;
        let answer = self.decide(relation, stored, &mut units);
        work.spend_step(units);
        answer.unwrap_or(false)
    }

    /// An estimate of the work of [`Shape::parse`] for a text of this length.
    pub fn parse_units(wkt_len: usize) -> usize {
        // The edges of a crowded polygon are compared in pairs, up to a limit.
        let vertices = (wkt_len / 8).min(wkt::VERTICES_MAX);
        let pairs = (vertices * vertices / 8).min(validation::NEAR_PAIRS_MAX);
        50 + wkt_len.min(wkt::BYTES_MAX) + vertices * edges::TREE_UNITS + pairs * edges::PAIR_UNITS
    }

    fn decide(&self, relation: Relation, stored: &[u8], units: &mut usize) -> Option<bool> {
        let system = self.figure.system();
        let (bounds, body) = encoding::split(stored, system)?;
        if !self.bounds.overlaps(&bounds) {
            return Some(relation == Relation::Disjoint);
        }
        let rings = encoding::decode_rings(body)?;
        let vertex_units = if system == System::Flat { DECODE_UNITS } else { spherical::VERTEX_UNITS };
        *units += vertex_units * rings.iter().map(Vec::len).sum::<usize>();
        match (&Figure::new(&rings, system).ok()?, &self.figure) {
            (Figure::Flat(stored), Figure::Flat(query)) => Some(relate(stored, relation, query, units)),
            (Figure::Spherical(stored), Figure::Spherical(query)) => {
                Some(relate(stored, relation, query, units))
            }
            _ => None,
        }
    }
}

/// A shape in the form that its system computes with.
#[derive(Clone, PartialEq, Debug)]
enum Figure {
    Flat(flat::Figure),
    Spherical(spherical::Figure),
}

impl Figure {
    fn new(rings: &Rings, system: System) -> Result<Figure, String> {
        match system {
            System::Flat => Ok(Figure::Flat(flat::Figure::new(rings))),
            System::Spherical => spherical::Figure::new(rings).map(Figure::Spherical),
        }
    }

    fn system(&self) -> System {
        match self {
            Figure::Flat(_) => System::Flat,
            Figure::Spherical(_) => System::Spherical,
        }
    }
}

fn relate<G: Geometry>(stored: &G, relation: Relation, query: &G, units: &mut usize) -> bool {
    match relation {
        Relation::Within => stored.is_within(query, units),
        Relation::Contains => query.is_within(stored, units),
        Relation::Intersects => stored.intersects(query, units),
        Relation::Disjoint => !stored.intersects(query, units),
    }
}
