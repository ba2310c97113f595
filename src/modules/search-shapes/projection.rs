//! The gnomonic projection: from the middle of the sphere onto a tangent plane. It maps great circles to straight lines.
//!
//! Beside `libm` it uses only operations that IEEE 754 defines to the bit, so all machines get equal results.

use std::array::from_fn;

use geo::{Coord, Line};

/// A place on the sphere of radius 1, or a point in space that stands for the place in its direction.
pub type Vector = [f64; 3];

/// The cosine of 85 degrees: how far a vertex may be from its polygon's centre. At 90 the projection is infinite.
pub const HEIGHT_MIN: f64 = 0.087;
/// Where other shapes are cut off. An edge spans at most 170 degrees, so what is cut is over 89 degrees from the centre.
const HORIZON: f64 = 0.001;
const CENTRE_STEPS: u32 = 64;

/// A longitude wraps around, and a latitude beyond 90 degrees continues over the pole.
pub fn to_vector(degrees: Coord) -> Vector {
    let (sin_longitude, cos_longitude) = sin_cos(degrees.x);
    let (sin_latitude, cos_latitude) = sin_cos(degrees.y);
    [cos_latitude * cos_longitude, cos_latitude * sin_longitude, sin_latitude]
}

/// Exact at right angles, so that a pole is one place, and so are the longitudes 180 and -180.
fn sin_cos(degrees: f64) -> (f64, f64) {
    let (rest, quarters) = libm::remquo(degrees, 90.0);
    let (sin, cos) = libm::sincos(rest.to_radians());
    [(sin, cos), (cos, -sin), (-sin, -cos), (-cos, sin)][(quarters & 3) as usize]
}

fn dot(a: Vector, b: Vector) -> f64 {
    a[0] * b[0] + a[1] * b[1] + a[2] * b[2]
}

fn cross(a: Vector, b: Vector) -> Vector {
    [a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]]
}

fn normalize(vector: Vector) -> Vector {
    let length = libm::sqrt(dot(vector, vector));
    if length > 1e-9 { vector.map(|part| part / length) } else { [0.0, 0.0, 1.0] }
}

fn interpolate(from: Vector, to: Vector, share: f64) -> Vector {
    from_fn(|axis| from[axis] + (to[axis] - from[axis]) * share)
}

/// The lowest and highest value on each axis.
pub fn ranges(places: &[Vector]) -> [[f64; 2]; 3] {
    let widen = |[low, high]: [f64; 2], value: f64| [low.min(value), high.max(value)];
    from_fn(|axis| places.iter().map(|place| place[axis]).fold([1.0, -1.0], widen))
}

#[derive(Clone, PartialEq, Debug)]
pub struct Projection {
    centre: Vector,
    axes: [Vector; 2],
}

impl Projection {
    /// Looks for a centre that is near enough to all places. The caller checks whether it is.
    pub fn around(places: &[Vector]) -> Projection {
        let mut middle = ranges(places).map(|[low, high]| (low + high) / 2.0);
        for step in 0..CENTRE_STEPS {
            let centre = normalize(middle);
            let farthest = places.iter().min_by(|a, b| dot(**a, centre).total_cmp(&dot(**b, centre)));
            let Some(outside) = farthest.filter(|place| dot(**place, centre) < HEIGHT_MIN) else { break };
            middle = interpolate(middle, *outside, 1.0 / f64::from(step + 4));
        }
        Projection::at(normalize(middle))
    }

    fn at(centre: Vector) -> Projection {
        let up = if centre[2].abs() < 0.9 { [0.0, 0.0, 1.0] } else { [1.0, 0.0, 0.0] };
        let across = normalize(cross(up, centre));
        Projection { centre, axes: [across, cross(centre, across)] }
    }

    /// The cosine of a place's distance from the centre.
    pub fn height(&self, place: Vector) -> f64 {
        dot(place, self.centre)
    }

    /// `None` beyond the horizon.
    pub fn point(&self, place: Vector) -> Option<Coord> {
        (self.height(place) >= HORIZON).then(|| self.project(place))
    }

    /// The part of an edge that is not beyond the horizon.
    pub fn edge(&self, from: Vector, to: Vector) -> Option<Line> {
        let share = || (HORIZON - self.height(from)) / (self.height(to) - self.height(from));
        match (self.point(from), self.point(to)) {
            (Some(start), Some(end)) => Some(Line::new(start, end)),
            (Some(end), None) | (None, Some(end)) => {
                Some(Line::new(end, self.project(interpolate(from, to, share()))))
            }
            (None, None) => None,
        }
    }

    fn project(&self, place: Vector) -> Coord {
        Coord::from(self.axes.map(|axis| dot(place, axis) / self.height(place)))
    }
}
