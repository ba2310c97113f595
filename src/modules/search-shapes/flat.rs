//! Relations in the plane. They are exact: there is no tolerance.

use geo::coordinate_position::CoordPos;
use geo::line_intersection::line_intersection;
use geo::{BoundingRect, Coord, CoordsIter, Intersects, Line, LineString, Polygon, Rect, Relate};
use rstar::AABB;

use crate::edges::{self, Tree, locate};
use crate::encoding::Bounds;
use crate::geometry::{Geometry, Rings};
use crate::validation;

/// What geo's `relate` takes for one vertex.
const RELATE_UNITS: usize = 350;

#[derive(Clone, PartialEq, Debug)]
pub enum Figure {
    Point(Coord),
    Polygon(Polygon),
}

impl Figure {
    pub fn new(rings: &Rings) -> Figure {
        match rings[0][..] {
            [point] => Figure::Point(point),
            _ => Figure::Polygon(edges::polygon(rings.iter().cloned().map(LineString))),
        }
    }

    pub fn validate(&self) -> Result<(), String> {
        match self {
            Figure::Point(_) => Ok(()),
            Figure::Polygon(polygon) => validation::check(polygon, Line::bounding_rect),
        }
    }

    pub fn bounds(&self) -> Bounds {
        let rect = match self {
            Figure::Point(point) => Rect::new(*point, *point),
            Figure::Polygon(polygon) => polygon.bounding_rect().expect("a polygon has vertices"),
        };
        Bounds::new(&[[rect.min().x, rect.max().x], [rect.min().y, rect.max().y]])
    }
}

impl Geometry for Figure {
    fn is_within(&self, outer: &Figure, units: &mut usize) -> bool {
        match (self, outer) {
            (_, Figure::Point(_)) => false,
            (Figure::Point(point), Figure::Polygon(outer)) => {
                locate(*point, outer, units) == CoordPos::Inside
            }
            (Figure::Polygon(inner), Figure::Polygon(outer)) => polygon_is_within(inner, outer, units),
        }
    }

    fn intersects(&self, other: &Figure, units: &mut usize) -> bool {
        match (self, other) {
            (Figure::Point(_), Figure::Point(_)) => self == other,
            (Figure::Point(point), Figure::Polygon(polygon))
            | (Figure::Polygon(polygon), Figure::Point(point)) => covers(polygon, *point, units),
            (Figure::Polygon(one), Figure::Polygon(other)) => {
                covers(one, other.exterior()[0], units)
                    || covers(other, one.exterior()[0], units)
                    || edges::any_pair(edges::of(one), edges::of(other), units, |a, b| a.intersects(&b))
            }
        }
    }
}

fn covers(polygon: &Polygon, point: Coord, units: &mut usize) -> bool {
    locate(point, polygon, units) != CoordPos::Outside
}

/// geo's `relate` stores every crossing, and two combs have millions. So it gets only boundaries that merely touch.
fn polygon_is_within(inner: &Polygon, outer: &Polygon, units: &mut usize) -> bool {
    let mut touches = false;
    let crosses = |a, b| line_intersection(a, b).inspect(|_| touches = true).is_some_and(|at| at.is_proper());
    if !covers(outer, inner.exterior()[0], units)
        || edges::any_pair(edges::of(inner), edges::of(outer), units, crosses)
    {
        return false;
    }
    if !touches {
        return !outer.interiors().iter().any(|hole| covers(inner, hole[0], units));
    }
    let [inner, outer] = share_vertices([inner, outer], units);
    *units += RELATE_UNITS * (inner.coords_count() + outer.coords_count());
    inner.relate(&outer).is_within()
}

/// Splits each edge at the vertices that lie on it. `relate` would order these by a rounded distance, and confuse close ones.
fn share_vertices(polygons: [&Polygon; 2], units: &mut usize) -> [Polygon; 2] {
    let mut vertices = Vec::from_iter(polygons.iter().flat_map(|polygon| polygon.coords_iter()));
    vertices.sort_unstable_by(|a, b| a.x.total_cmp(&b.x).then(a.y.total_cmp(&b.y)));
    vertices.dedup();
    let tree = edges::tree(vertices.iter().map(|vertex| Rect::new(*vertex, *vertex)));
    let mut split_ring =
        |ring: &LineString| ring.lines().flat_map(|edge| split(edge, &vertices, &tree, units)).collect();
    polygons.map(|polygon| edges::polygon(edges::rings(polygon).map(&mut split_ring)))
}

/// The vertices on an edge, from its start to just before its end. `sorted` is ordered by X, then by Y.
fn split(edge: Line, sorted: &[Coord], tree: &Tree, units: &mut usize) -> Vec<Coord> {
    let near = tree.locate_in_envelope_intersecting(AABB::from_corners(edge.start.into(), edge.end.into()));
    // `relate` will find about as many pairs again.
    let near = near.map(|vertex| vertex.data).inspect(|_| *units += 2 * edges::PAIR_UNITS);
    let mut on_edge = Vec::from_iter(near.filter(|at| edge.intersects(&sorted[*at])));
    on_edge.sort_unstable();
    if edge.end.x_y() < edge.start.x_y() {
        on_edge.reverse();
    }
    on_edge.into_iter().map(|at| sorted[at]).filter(|vertex| *vertex != edge.end).collect()
}
