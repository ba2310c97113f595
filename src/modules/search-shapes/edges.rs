//! Finds the edges that are near each other, so that not every edge is compared with every other.

use geo::coordinate_position::CoordPos;
use geo::{BoundingRect, Coord, CoordinatePosition, CoordsIter, Intersects, Line, LineString, Polygon, Rect};
use rstar::RTree;
use rstar::primitives::{GeomWithData, Rectangle};

/// Putting one edge into a tree.
pub const TREE_UNITS: usize = 50;
/// Finding and comparing one pair of edges.
pub const PAIR_UNITS: usize = 4;

/// Boxes, each with its position in the list that the tree was built from.
pub type Tree = RTree<GeomWithData<Rectangle<[f64; 2]>, usize>>;

pub fn tree(boxes: impl Iterator<Item = Rect>) -> Tree {
    let rectangles = boxes.map(|rect| Rectangle::from_corners(rect.min().into(), rect.max().into()));
    RTree::bulk_load(rectangles.enumerate().map(|(at, rectangle)| GeomWithData::new(rectangle, at)).collect())
}

/// The positions of the boxes that overlap, one from each tree.
pub fn overlaps<'a>(one: &'a Tree, other: &'a Tree) -> impl Iterator<Item = (usize, usize)> + 'a {
    one.intersection_candidates_with_other_tree(other).map(|(one, other)| (one.data, other.data))
}

/// Closes the rings. There must be at least one.
pub fn polygon(mut rings: impl Iterator<Item = LineString>) -> Polygon {
    Polygon::new(rings.next().expect("a polygon has an exterior ring"), rings.collect())
}

pub fn rings(polygon: &Polygon) -> impl Iterator<Item = &LineString> {
    std::iter::once(polygon.exterior()).chain(polygon.interiors())
}

pub fn of(polygon: &Polygon) -> Vec<Line> {
    rings(polygon).flat_map(LineString::lines).collect()
}

pub fn locate(point: Coord, polygon: &Polygon, units: &mut usize) -> CoordPos {
    *units += 2 + polygon.coords_count() / 3;
    polygon.coordinate_position(&point)
}

/// Whether `test` holds for an edge of each list. It is asked only about edges whose boxes overlap.
pub fn any_pair(
    mut one: Vec<Line>,
    mut other: Vec<Line>,
    units: &mut usize,
    mut test: impl FnMut(Line, Line) -> bool,
) -> bool {
    *units += 10 + one.len() + other.len();
    retain_near(&mut one, &other);
    retain_near(&mut other, &one);
    *units += TREE_UNITS * (one.len() + other.len());
    let trees = [&one, &other].map(|lines| tree(lines.iter().map(Line::bounding_rect)));
    overlaps(&trees[0], &trees[1]).inspect(|_| *units += PAIR_UNITS).any(|(a, b)| test(one[a], other[b]))
}

/// A small shape meets few edges of a large one, and the other edges need no tree.
fn retain_near(lines: &mut Vec<Line>, others: &[Line]) {
    let area = LineString::from_iter(others.iter().flat_map(|line| [line.start, line.end])).bounding_rect();
    lines.retain(|line| area.is_some_and(|area| area.intersects(&line.bounding_rect())));
}
