//! Refuses polygons that have no clear inside, and polygons that would make a match slow.
//!
//! geo's own validation names no vertex, and its time has no useful bound for rings that cross each other.

use std::collections::BTreeMap;

use geo::coordinate_position::{CoordPos, coord_pos_relative_to_ring};
use geo::line_intersection::{LineIntersection, line_intersection};
use geo::{Coord, Line, LineString, Polygon, Rect};

use crate::edges;

/// Pairs of edges whose boxes overlap. A border has a few for each edge, and a star has a number that is quadratic.
pub const NEAR_PAIRS_MAX: usize = 50_000;
/// Larger boxes that overlap the box of one edge. This bounds how many boxes cover one place, and with that the pairs
/// of edges that a match compares before it finds a crossing.
const LARGER_NEIGHBOURS_MAX: usize = 64;

#[derive(Clone, Copy)]
struct Edge {
    line: Line,
    ring: usize,
    /// Where it starts in the ring as that was written, with repeated vertices.
    vertex: usize,
    /// The position of the ring's next edge in the list of all edges.
    next: usize,
}

/// `extent` gives the box of an edge, and must hold the edge.
pub fn check(polygon: &Polygon, extent: fn(&Line) -> Rect) -> Result<(), String> {
    let rings = Vec::from_iter(edges::rings(polygon));
    let mut all = Vec::new();
    for (number, ring) in rings.iter().enumerate() {
        append_edges(&mut all, number, ring)?;
    }
    let boxes = Vec::from_iter(all.iter().map(|edge| extent(&edge.line)));
    let pairs = near_pairs(&boxes)?;
    check_crowding(&all, &boxes, &pairs)?;
    let mut contacts = Contacts::new();
    for (a, b) in pairs {
        check_pair(all[a], all[b], all[a].next == b || all[b].next == a, &mut contacts)?;
    }
    (1..rings.len()).try_for_each(|hole| check_hole(&rings, hole))
}

fn append_edges(all: &mut Vec<Edge>, number: usize, ring: &LineString) -> Result<(), String> {
    let first = all.len();
    for (vertex, line) in ring.lines().enumerate().filter(|(_, line)| line.start != line.end) {
        all.push(Edge { line, ring: number, vertex, next: all.len() + 1 });
    }
    let [_, _, .., last] = &mut all[first..] else {
        return Err(format!("too few points: ring {} needs three that differ", number + 1));
    };
    last.next = first;
    Ok(())
}

/// Sorted, so that an error names the first place in the text.
fn near_pairs(boxes: &[Rect]) -> Result<Vec<(usize, usize)>, String> {
    let tree = edges::tree(boxes.iter().copied());
    let mut pairs =
        Vec::from_iter(edges::overlaps(&tree, &tree).filter(|(a, b)| a < b).take(NEAR_PAIRS_MAX + 1));
    if pairs.len() > NEAR_PAIRS_MAX {
        return Err(format!(
            "too many long edges close together: at most {NEAR_PAIRS_MAX} pairs of edges may have overlapping boxes"
        ));
    }
    pairs.sort_unstable();
    Ok(pairs)
}

fn check_crowding(all: &[Edge], boxes: &[Rect], pairs: &[(usize, usize)]) -> Result<(), String> {
    let size = |at: usize| boxes[at].width() + boxes[at].height();
    let mut larger = vec![0; all.len()];
    for &(a, b) in pairs {
        larger[if size(a) < size(b) { a } else { b }] += 1;
    }
    let Some(crowded) = larger.iter().position(|count| *count > LARGER_NEIGHBOURS_MAX) else { return Ok(()) };
    let limit = format!("at most {LARGER_NEIGHBOURS_MAX} longer edges may be near {}", name(all[crowded]));
    Err(format!("too many long edges close together: {limit}"))
}

/// The point where two rings touch. A second one would cut the inside in two, or let one ring pass through the other.
type Contacts = BTreeMap<(usize, usize), Coord>;

fn check_pair(a: Edge, b: Edge, adjacent: bool, contacts: &mut Contacts) -> Result<(), String> {
    let problem = match line_intersection(a.line, b.line) {
        None => return Ok(()),
        Some(LineIntersection::Collinear { intersection }) if intersection.start != intersection.end => {
            "overlaps"
        }
        Some(_) if adjacent => return Ok(()),
        Some(LineIntersection::SinglePoint { is_proper: true, .. }) => "crosses",
        Some(LineIntersection::SinglePoint { intersection, .. }) if a.ring != b.ring => {
            if *contacts.entry((a.ring, b.ring)).or_insert(intersection) == intersection {
                return Ok(());
            }
            "makes a second contact between the rings with"
        }
        Some(_) => "touches",
    };
    Err(format!("invalid geometry: {} {problem} {}", name(a), name(b)))
}

fn name(edge: Edge) -> String {
    format!("the edge from vertex {} of ring {}", edge.vertex + 1, edge.ring + 1)
}

fn check_hole(rings: &[&LineString], hole: usize) -> Result<(), String> {
    if !is_inside(rings[hole], rings[0]) {
        return Err(format!("invalid geometry: ring {} is a hole, but lies outside ring 1", hole + 1));
    }
    match (1..rings.len()).find(|other| *other != hole && is_inside(rings[hole], rings[*other])) {
        Some(other) => {
            Err(format!("invalid geometry: ring {} lies inside ring {}, a hole", hole + 1, other + 1))
        }
        None => Ok(()),
    }
}

/// The rings share at most one point, so one of two different vertices decides.
fn is_inside(ring: &LineString, outer: &LineString) -> bool {
    let edge = ring.lines().find(|line| line.start != line.end);
    let mut vertices = edge.into_iter().flat_map(|edge| [edge.start, edge.end]);
    vertices.any(|vertex| coord_pos_relative_to_ring(vertex, outer) == CoordPos::Inside)
}
