//! The bytes of a shape, all little-endian:
//!
//! - the bounding box, as the lowest and highest `f32` of each axis, after one byte for the number of axes;
//! - for each ring a `u16` that counts its vertices, then two `f64` for each vertex.

use geo::Coord;

use crate::geometry::{Rings, System};

/// A box that holds a shape. On the sphere it is a box in space, which has no seam at the antimeridian or a pole.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Bounds([[f32; 2]; 3]);

impl Bounds {
    /// Takes the lowest and highest value of each axis, and rounds them outwards.
    pub fn new(ranges: &[[f64; 2]]) -> Bounds {
        let mut bounds = Bounds::default();
        for (axis, [low, high]) in bounds.0.iter_mut().zip(ranges) {
            *axis = [(*low as f32).next_down(), (*high as f32).next_up()];
        }
        bounds
    }

    pub fn overlaps(&self, other: &Bounds) -> bool {
        self.0.iter().zip(&other.0).all(|(one, other)| one[0] <= other[1] && other[0] <= one[1])
    }
}

fn axes(system: System) -> u8 {
    match system {
        System::Flat => 2,
        System::Spherical => 3,
    }
}

pub fn encode(system: System, bounds: &Bounds, rings: &Rings) -> Vec<u8> {
    let mut bytes = vec![axes(system)];
    bytes.extend(bounds.0[..axes(system).into()].as_flattened().iter().flat_map(|limit| limit.to_le_bytes()));
    for ring in rings {
        bytes.extend(u16::try_from(ring.len()).expect("the parser limits the vertices").to_le_bytes());
        bytes.extend(ring.iter().flat_map(|vertex| [vertex.x, vertex.y]).flat_map(f64::to_le_bytes));
    }
    bytes
}

/// The bounding box, and the bytes of the rings. `None` for a shape of another system.
pub fn split(bytes: &[u8], system: System) -> Option<(Bounds, &[u8])> {
    let (head, body) =
        bytes.strip_prefix(&[axes(system)])?.split_at_checked(8 * usize::from(axes(system)))?;
    let mut bounds = Bounds::default();
    for (limit, bytes) in bounds.0.as_flattened_mut().iter_mut().zip(head.as_chunks().0) {
        *limit = f32::from_le_bytes(*bytes);
    }
    Some((bounds, body))
}

/// Returns at least one ring, and none that is empty.
pub fn decode_rings(mut body: &[u8]) -> Option<Rings> {
    let mut rings = Rings::new();
    while rings.is_empty() || !body.is_empty() {
        let (count, rest) = body.split_first_chunk()?;
        let (ring, rest) = rest.split_at_checked(16 * usize::from(u16::from_le_bytes(*count)))?;
        rings.push((!ring.is_empty()).then(|| decode_ring(ring))?);
        body = rest;
    }
    Some(rings)
}

fn decode_ring(bytes: &[u8]) -> Vec<Coord> {
    let (vertices, _) = bytes.as_chunks::<8>().0.as_chunks();
    vertices.iter().map(|[x, y]| Coord { x: f64::from_le_bytes(*x), y: f64::from_le_bytes(*y) }).collect()
}
