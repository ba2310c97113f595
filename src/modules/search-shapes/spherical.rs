//! Relations on the sphere. Each polygon has its own projection, so two shapes need not fit one hemisphere together.
//!
//! Rounding moves a projected point off the meridian or the equator that it was on. So a polygon is grown or shrunk by
//! a tolerance before a test, and boundaries that coincide on the sphere are clearly apart or clearly cross in the plane.

use geo::coordinate_position::CoordPos;
use geo::{Area, Coord, Intersects, Line, LineString, Polygon, Rect};

use crate::edges::{self, locate};
use crate::encoding::Bounds;
use crate::geometry::{Geometry, Rings};
use crate::projection::{HEIGHT_MIN, Projection, Vector, ranges, to_vector};
use crate::validation;

/// In radians: 6 micrometres on Earth, and thousands of times the rounding error.
const TOLERANCE: f64 = 1e-12;
/// How many tolerances the tip of a sharp corner may move.
const MITRE_MAX: f64 = 1000.0;
/// In radians. Half of a corner that is sharper is taken for an edge that runs back on itself.
const ANGLE_MIN: f64 = 1e-7;
/// More than the tolerance can add to a bounding box.
const BOUNDS_MARGIN: f64 = 1e-7;
/// The sines, projections and offsets of one vertex.
pub const VERTEX_UNITS: usize = 20;

#[derive(Clone, PartialEq, Debug)]
pub enum Figure {
    Point(Vector),
    Polygon(Box<Region>),
}

/// A polygon on the sphere. Its inside is the smaller side of its exterior ring, whatever the orientation.
#[derive(Clone, PartialEq, Debug)]
pub struct Region {
    rings: Vec<Vec<Vector>>,
    projection: Projection,
    plane: Polygon,
    /// Holds the boundary in its inside.
    grown: Polygon,
    /// Has the boundary on its outside.
    shrunk: Polygon,
}

impl Figure {
    pub fn new(rings: &Rings) -> Result<Figure, String> {
        if let [point] = rings[0][..] {
            return Ok(Figure::Point(to_vector(point)));
        }
        let rings = rings.iter().map(|ring| ring.iter().copied().map(to_vector).collect()).collect();
        Region::new(rings).map(|region| Figure::Polygon(Box::new(region)))
    }

    pub fn validate(&self) -> Result<(), String> {
        match self {
            Figure::Point(_) => Ok(()),
            Figure::Polygon(region) => region.validate(),
        }
    }

    pub fn bounds(&self) -> Bounds {
        let ranges = match self {
            Figure::Point(point) => ranges(&[*point]),
            Figure::Polygon(region) => region.ranges(),
        };
        Bounds::new(&ranges.map(|[low, high]| [low - BOUNDS_MARGIN, high + BOUNDS_MARGIN]))
    }
}

impl Geometry for Figure {
    fn is_within(&self, outer: &Figure, units: &mut usize) -> bool {
        match (self, outer) {
            (_, Figure::Point(_)) => false,
            (Figure::Point(point), Figure::Polygon(outer)) => outer.is_in(&outer.shrunk, *point, units),
            (Figure::Polygon(inner), Figure::Polygon(outer)) => outer.contains(inner, units),
        }
    }

    fn intersects(&self, other: &Figure, units: &mut usize) -> bool {
        match (self, other) {
            (Figure::Point(one), Figure::Point(other)) => is_same_place(one, other),
            (Figure::Point(point), Figure::Polygon(region))
            | (Figure::Polygon(region), Figure::Point(point)) => region.covers(*point, units),
            (Figure::Polygon(one), Figure::Polygon(other)) => {
                one.covers(other.rings[0][0], units)
                    || other.covers(one.rings[0][0], units)
                    || one.boundary_meets(other.edges_in(&one.projection), units)
            }
        }
    }
}

impl Region {
    fn new(rings: Vec<Vec<Vector>>) -> Result<Region, String> {
        let projection = Projection::around(&rings[0]);
        let projected =
            rings.iter().enumerate().map(|(number, ring)| project_ring(&projection, number, ring));
        let plane = edges::polygon(projected.collect::<Result<Vec<_>, _>>()?.into_iter());
        Ok(Region {
            grown: offset(&plane, TOLERANCE),
            shrunk: offset(&plane, -TOLERANCE),
            rings,
            projection,
            plane,
        })
    }

    /// The grown outline is checked, because rounding may push a hole that touches the exterior ring across it.
    fn validate(&self) -> Result<(), String> {
        edges::rings(&self.plane).enumerate().try_for_each(|(number, ring)| check_corners(number, ring))?;
        validation::check(&self.grown, extent_in_any_direction)
    }

    /// Each place of the polygon is a mean of vertices, lengthened to reach the sphere. No mean is lower than all vertices.
    fn ranges(&self) -> [[f64; 2]; 3] {
        let lowest = self.rings[0].iter().map(|vertex| self.projection.height(*vertex)).fold(1.0, f64::min);
        ranges(&self.rings[0]).map(|[low, high]| [low.min(low / lowest), high.max(high / lowest)])
    }

    fn covers(&self, place: Vector, units: &mut usize) -> bool {
        self.is_in(&self.grown, place, units)
    }

    fn is_in(&self, outline: &Polygon, place: Vector, units: &mut usize) -> bool {
        self.projection.point(place).is_some_and(|point| locate(point, outline, units) == CoordPos::Inside)
    }

    fn contains(&self, inner: &Region, units: &mut usize) -> bool {
        let Some(plane) = inner.polygon_in(&self.projection) else { return false };
        self.covers(inner.rings[0][0], units)
            && !self.boundary_meets(edges::of(&plane), units)
            && self.grown.interiors().iter().all(|hole| locate(hole[0], &plane, units) == CoordPos::Outside)
    }

    fn boundary_meets(&self, lines: Vec<Line>, units: &mut usize) -> bool {
        edges::any_pair(edges::of(&self.grown), lines, units, |a, b| a.intersects(&b))
    }

    /// `None` if a part is beyond the horizon.
    fn polygon_in(&self, projection: &Projection) -> Option<Polygon> {
        let project = |ring: &Vec<Vector>| ring.iter().map(|vertex| projection.point(*vertex)).collect();
        let rings: Option<Vec<LineString>> = self.rings.iter().map(project).collect();
        Some(edges::polygon(rings?.into_iter()))
    }

    fn edges_in(&self, projection: &Projection) -> Vec<Line> {
        let ends = self.rings.iter().flat_map(|ring| ring.iter().zip(ring.iter().cycle().skip(1)));
        ends.filter_map(|(from, to)| projection.edge(*from, *to)).collect()
    }
}

fn is_same_place(one: &Vector, other: &Vector) -> bool {
    one.iter().zip(other).all(|(one, other)| (one - other).abs() <= TOLERANCE)
}

fn project_ring(projection: &Projection, number: usize, ring: &[Vector]) -> Result<LineString, String> {
    let project = |(at, vertex): (usize, &Vector)| {
        projection.point(*vertex).filter(|_| projection.height(*vertex) >= HEIGHT_MIN).ok_or_else(|| {
            let place = format!("vertex {} of ring {}", at + 1, number + 1);
            format!(
                "a SPHERICAL polygon must fit a hemisphere: {place} is more than 85 degrees from its centre"
            )
        })
    };
    ring.iter().enumerate().map(project).collect()
}

/// Another polygon's projection turns an edge, so the limit on crowded edges must hold in every direction.
fn extent_in_any_direction(edge: &Line) -> Rect {
    // A little more than half, so that rounding cannot leave an end outside.
    let reach = 0.501 * length(edge.delta()) + TOLERANCE;
    let (middle, corner) = ((edge.start + edge.end) / 2.0, Coord { x: reach, y: reach });
    Rect::new(middle - corner, middle + corner)
}

fn length(vector: Coord) -> f64 {
    libm::sqrt(vector.x * vector.x + vector.y * vector.y)
}

/// Moves the boundary outwards by a tiny angle, or inwards if that is negative.
fn offset(polygon: &Polygon, radians: f64) -> Polygon {
    edges::polygon(edges::rings(polygon).enumerate().map(|(number, ring)| {
        let outside_is_right = (Polygon::new(ring.clone(), Vec::new()).signed_area() > 0.0) == (number == 0);
        offset_ring(ring, if outside_is_right { radians } else { -radians })
    }))
}

/// Keeps the number of vertices, so that errors name them as they were written.
fn offset_ring(ring: &LineString, to_right: f64) -> LineString {
    let mut moved = Vec::new();
    for (at, normal) in corners(ring) {
        moved.resize(at + 1, ring[at] + mitre(normal) * to_right * stretch(ring[at]));
    }
    moved.resize(ring.0.len(), moved.first().copied().unwrap_or(ring[0]));
    LineString(moved)
}

/// The position of each corner, and the mean of the unit vectors that point to the right of its two edges.
/// An edge below the tolerance has no reliable direction, and counts as a repeated vertex.
fn corners(ring: &LineString) -> Vec<(usize, Coord)> {
    let right = |line: Line| Coord { x: line.dy(), y: -line.dx() } / length(line.delta());
    let lines = ring.lines().enumerate().filter(|(_, line)| length(line.delta()) > TOLERANCE);
    let normals = Vec::from_iter(lines.map(|(at, line)| (at, right(line))));
    let before = normals.last().into_iter().chain(&normals);
    before.zip(&normals).map(|((_, before), (at, after))| (*at, (*before + *after) / 2.0)).collect()
}

fn check_corners(number: usize, ring: &LineString) -> Result<(), String> {
    match corners(ring).into_iter().find(|(_, normal)| length(*normal) < ANGLE_MIN) {
        Some((at, _)) => {
            Err(format!("invalid geometry: ring {} has a spike at vertex {}", number + 1, at + 1))
        }
        None => Ok(()),
    }
}

/// The step from a corner that moves both of its edges to the right by 1.
fn mitre(normal: Coord) -> Coord {
    let cosine = length(normal);
    if cosine > 0.0 { normal / cosine * (1.0 / cosine).min(MITRE_MAX) } else { Coord::zero() }
}

/// The most that the projection enlarges distances at this point.
fn stretch(point: Coord) -> f64 {
    1.0 + point.x * point.x + point.y * point.y
}
