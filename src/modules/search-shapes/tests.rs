//! Relations against models that share no geometry with the crate, and examples of what is refused.

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use seawall_base::work::Work;

use crate::Relation::{Contains, Disjoint, Intersects, Within};
use crate::System::{Flat, Spherical};
use crate::{Shape, System};

/// Within, Contains and Intersects.
fn relations(stored: &str, query: &str, system: System) -> [bool; 3] {
    let [stored, query] = [stored, query].map(|wkt| Shape::parse(wkt.as_bytes(), system).expect(wkt));
    let ask = |relation| query.matches(relation, stored.encoded(), &mut Work::unlimited());
    assert_ne!(ask(Disjoint), ask(Intersects));
    [Within, Contains, Intersects].map(ask)
}

fn polygon(rings: &[Vec<(f64, f64)>]) -> String {
    let ring =
        |ring: &Vec<(f64, f64)>| Vec::from_iter(ring.iter().map(|(x, y)| format!("{x:e} {y:e}"))).join(",");
    format!("POLYGON(({}))", Vec::from_iter(rings.iter().map(ring)).join("),("))
}

/// A rectangle on the even lines of a grid, with or without a hole, or a point.
#[derive(Clone, Debug)]
struct Model {
    x: [i32; 2],
    y: [i32; 2],
    hole: bool,
    clockwise: bool,
}

impl Model {
    fn is_point(&self) -> bool {
        self.x[0] == self.x[1]
    }

    /// How far a grid point is inside: 0 on the boundary. The hole leaves a frame of width 2.
    fn depth(&self, (x, y): (i32, i32)) -> i32 {
        let depth = (x - self.x[0]).min(self.x[1] - x).min(y - self.y[0]).min(self.y[1] - y);
        if self.hole { depth.min(2 - depth) } else { depth }
    }

    fn points(&self) -> BTreeSet<(i32, i32)> {
        (0..20).flat_map(|x| (0..20).map(move |y| (x, y))).filter(|point| self.depth(*point) >= 0).collect()
    }

    fn is_within(&self, outer: &Model) -> bool {
        let on_boundary = self.is_point() && outer.depth((self.x[0], self.y[0])) == 0;
        self.points().is_subset(&outer.points()) && !on_boundary
    }

    fn relations(&self, query: &Model) -> [bool; 3] {
        [self.is_within(query), query.is_within(self), !self.points().is_disjoint(&query.points())]
    }

    fn wkt(&self, place: impl Fn(f64, f64) -> (f64, f64)) -> String {
        let ring = |inset: i32| {
            let ([left, right], [low, high]) = (self.x, self.y);
            let (left, right, low, high) = (left + inset, right - inset, low + inset, high - inset);
            let mut corners = [(left, low), (right, low), (right, high), (left, high)];
            corners.swap(1, if self.clockwise { 3 } else { 1 });
            corners.map(|(x, y)| place(x.into(), y.into())).to_vec()
        };
        match (self.is_point(), self.hole) {
            (true, _) => format!("POINT({} {})", ring(0)[0].0, ring(0)[0].1),
            (_, true) => polygon(&[ring(0), ring(2)]),
            _ => polygon(&[ring(0)]),
        }
    }
}

fn models() -> impl Strategy<Value = Model> {
    (0..4, 0..4, 0..6, 1..6, any::<[bool; 2]>()).prop_map(|(x, y, width, height, [hole, clockwise])| {
        let height = if width == 0 { 0 } else { height };
        let hole = hole && width > 2 && height > 2;
        Model { x: [2 * x, 2 * (x + width)], y: [2 * y, 2 * (y + height)], hole, clockwise }
    })
}

/// Where the ray through a point of a tangent plane meets the sphere. The plane's lines become great circles.
fn on_sphere(x: f64, y: f64, (longitude, latitude): (f64, f64)) -> (f64, f64) {
    let (sin, cos) = libm::sincos(latitude.to_radians());
    let (forward, up) = (cos - y * sin, sin + y * cos);
    (longitude + libm::atan2(x, forward).to_degrees(), libm::atan2(up, libm::hypot(x, forward)).to_degrees())
}

/// A part of the sphere between two meridians, from the equator to the north pole.
fn sector(west: i32, width: i32) -> String {
    format!("POLYGON(({west} 0,{} 0,0 90))", west + width)
}

fn awkward_polygons() -> impl Strategy<Value = String> {
    let numbers =
        [0.0, 0.3, 0.1 + 0.2, 1.0, 2.0, 90.0, -90.0, 180.0, 1e17, -1e17, 1e100, -1e100, 1e-100, 5e-324];
    let number = || select(numbers.to_vec());
    vec((number(), number()), 3..6).prop_map(|ring| polygon(&[ring]))
}

proptest! {
    #[test]
    fn flat_relations_agree_with_the_grid(stored in models(), query in models(), shear in -2..3) {
        let place = |x, y| (x + f64::from(shear) * y, y - 7.0);
        prop_assert_eq!(relations(&stored.wkt(place), &query.wkt(place), Flat), stored.relations(&query));
    }

    #[test]
    fn spherical_relations_agree_with_the_grid_anywhere(
        stored in models(),
        query in models(),
        centre in select(vec![(0.0, 0.0), (180.0, 0.0), (-179.0, 50.0), (13.0, 90.0), (77.0, -88.0)]),
        step in select(vec![1e-7, 1e-3, 0.05, 0.2]),
    ) {
        let place = |x, y| on_sphere((x - 8.0) * step, (y - 8.0) * step, centre);
        prop_assert_eq!(relations(&stored.wkt(place), &query.wkt(place), Spherical), stored.relations(&query));
    }

    #[test]
    fn sectors_that_share_no_hemisphere_relate_like_their_longitudes(west in -18..18, shift in 0..36, a in 1..16, b in 1..16) {
        let expected = [shift == 0 && a <= b || shift + b >= 36 + a, shift + b <= a, true];
        prop_assert_eq!(relations(&sector(10 * west, 10 * a), &sector(10 * (west + shift), 10 * b), Spherical), expected);
        let southern = sector(10 * (west + shift), 10 * b).replace("0 90", "0 -90");
        let meet = shift <= a || shift + b >= 36;
        prop_assert_eq!(relations(&sector(10 * west, 10 * a), &southern, Spherical), [false, false, meet]);
    }

    #[test]
    fn awkward_numbers_are_refused_or_answered(wkts in vec(awkward_polygons(), 8), system in select(vec![Flat, Spherical])) {
        let shapes = Vec::from_iter(wkts.iter().filter_map(|wkt| Shape::parse(wkt.as_bytes(), system).ok()));
        for shape in &shapes {
            prop_assert_eq!(&Shape::parse(shape.to_wkt().as_bytes(), system).unwrap(), shape);
            prop_assert_eq!(relations(&shape.to_wkt(), &shape.to_wkt(), system), [true; 3]);
            for other in &shapes {
                let [within, contains, intersects] = relations(&shape.to_wkt(), &other.to_wkt(), system);
                prop_assert!(intersects || !(within || contains));
            }
        }
    }
}

#[test]
fn spherical_edge_bulges_towards_the_pole() {
    let band = "POLYGON((-60 50,60 50,60 60,-60 60))";
    assert_eq!(relations("POINT(0 70)", band, Spherical), [true, false, true]);
    assert_eq!(relations("POINT(0 55)", band, Spherical), [false; 3]);
    assert_eq!(relations("POINT(33 90)", "POLYGON((0 80,120 80,-120 80))", Spherical), [true, false, true]);
}

#[test]
fn contacts_one_bit_apart_are_told_apart() {
    let outer = "POLYGON((-100 0,100 0,100 9,-100 9),(0.3 0,-1 1,-2 1))";
    assert_eq!(relations("POLYGON((0.30000000000000004 0,2 1,1 1))", outer, Flat), [true, false, true]);
}

#[test]
fn cut_bytes_and_the_other_system_match_nothing() {
    let [flat, spherical] = [Flat, Spherical].map(|system| Shape::parse(b"POINT(1 2)", system).unwrap());
    assert!(!flat.matches(Disjoint, spherical.encoded(), &mut Work::unlimited()));
    for len in 0..flat.encoded().len() {
        assert!(!flat.matches(Intersects, &flat.encoded()[..len], &mut Work::unlimited()));
    }
}

fn assert_refused(wkt: &str, system: System, part: &str) {
    let error = Shape::parse(wkt.as_bytes(), system).expect_err(part);
    assert!(error.contains(part), "{error}");
}

#[test]
fn bad_text_is_refused_with_its_offset() {
    assert_refused("point(1 2)", Flat, "unknown geometry type");
    assert_refused("POINT EMPTY", Flat, "expected '(' at offset 6");
    assert_refused("POINT(1 2 3)", Flat, "expected ')' at offset 10");
    assert_refused("POINT(1 nan)", Flat, "expected a number at offset 8");
    assert_refused("POINT(1e308 1)", Flat, "from -1e100 to 1e100 at offset 6");
    assert_refused("POINT(1 2) x", Flat, "end of the shape at offset 11");
    assert_refused(&format!("POLYGON{}", "(".repeat(100_000)), Flat, "expected a number at offset 9");
}

#[test]
fn invalid_polygon_is_refused_with_its_ring() {
    let with_holes = |holes| format!("POLYGON((0 0,8 0,8 8,0 8),{holes})");
    assert_refused("POLYGON((0 0,4 0,0 0))", Flat, "ring 1 needs three");
    assert_refused(
        "POLYGON((0 0,0 0,4 4,4 0,0 4))",
        Flat,
        "vertex 2 of ring 1 crosses the edge from vertex 4",
    );
    assert_refused("POLYGON((0 0,1 0,2 0))", Flat, "overlaps");
    assert_refused("POLYGON((0 0,4 0,2 2,4 4,0 4,2 2))", Flat, "touches");
    assert_refused(&with_holes("(0 4,4 2,8 4)"), Flat, "second contact");
    assert_refused(&with_holes("(8 8,9 8,9 9)"), Flat, "ring 2 is a hole, but lies outside");
    assert_refused(&with_holes("(5 2,6 2,6 3),(1 1,7 1,7 7)"), Flat, "ring 2 lies inside ring 3");
    assert_refused("POLYGON((7 1,7 2,7 3))", Spherical, "ring 1 has a spike at vertex 1");
    assert_refused("POLYGON((0 0,180 0,90 45))", Spherical, "must fit a hemisphere");
}

fn star(vertices: u32, inner_radius: f64) -> String {
    let vertex = |at: u32| {
        let (sin, cos) = libm::sincos(std::f64::consts::TAU * f64::from(at) / f64::from(vertices));
        if at.is_multiple_of(2) { (cos, sin) } else { (inner_radius * cos, inner_radius * sin) }
    };
    polygon(&[(0..vertices).map(vertex).collect()])
}

#[test]
fn limits_admit_a_jagged_border_and_are_stated() {
    for system in [Flat, Spherical] {
        assert_eq!(relations(&star(4096, 0.995), &star(4096, 0.998), system), [true, false, true]);
        assert_refused(&star(4097, 1.0), system, "at most 4096 vertices");
        assert_refused(&star(4096, 0.01), system, "at most 50000 pairs");
        assert_refused(&star(300, 0.01), system, "at most 64 longer edges");
    }
    assert_refused(&format!("POLYGON({})", "(0 0,1 0,1 1)".repeat(257)), Flat, "at most 256 rings");
    assert_refused(&format!("POINT(1 2){}", " ".repeat(1 << 18)), Flat, "at most 262144 bytes");
}
