//! What both systems of coordinates have in common.

use geo::Coord;

/// The exterior ring, then the holes, as they were written. A point is one ring of one vertex.
pub type Rings = Vec<Vec<Coord>>;

/// What coordinates mean.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum System {
    /// X and Y in a plane.
    Flat,
    /// Longitude and latitude in degrees. Edges are arcs of great circles.
    Spherical,
}

/// The two questions that answer all four relations. Each adds the work that it did to `units`.
pub trait Geometry {
    fn is_within(&self, outer: &Self, units: &mut usize) -> bool;
    fn intersects(&self, other: &Self, units: &mut usize) -> bool;
}
