//! The one source of values and sizes for clients that need not recognise what they have written.
//!
//! The seed gives a run its *shape*, so that some runs have many values of one size, and some none that compresses.
//! Clients have generators of several kinds, so they pass random bits.

use std::cell::LazyCell;

use crate::clock::Nanos;
use crate::world::World;

#[derive(Clone, Copy)]
struct Shape {
    /// The shares of the values that have the same size, and of those that compress.
    equal_percent: u64,
    compressible_percent: u64,
    /// How long collections grow, and then drain.
    phase: Nanos,
}

thread_local!(static SHAPE: LazyCell<Shape> = LazyCell::new(|| {
    let mut random = World::current().on_env(|env| env.seeds.stream("values", 0));
    let (equal_percent, compressible_percent) = (random.pick(&[0, 30, 100]), random.pick(&[0, 50, 100]));
    Shape { equal_percent, compressible_percent, phase: random.pick(&[300, 2000, 6000]) * 1_000_000 }
}));

/// A number from 1 to `max`. Each doubling is half as likely as the one before.
pub(crate) fn long_tailed(max: usize, bits: u64) -> usize {
    (1 + (bits >> 32) as usize % (2 << bits.trailing_zeros().min(20))).min(max)
}

/// A number from 1 to `max`. All orders of magnitude are equally likely.
pub(crate) fn any_size(max: usize, bits: u64) -> usize {
    1 + (bits >> 32) as usize % (max >> (bits % u64::from(max.ilog2() + 1)))
}

/// A value of any size up to this one.
pub(crate) fn any(bytes_max: usize, bits: u64) -> Vec<u8> {
    of_shape(bytes_max / 3, any_size(bytes_max, bits), bits)
}

/// A value with at least a quarter of this size, to fill memory with.
#[doc(hidden)]
pub fn large(bytes_max: usize, bits: u64) -> Vec<u8> {
    of_shape(bytes_max * 2 / 3, bytes_max - (bits >> 32) as usize % (bytes_max * 3 / 4), bits)
}

fn of_shape(equal_bytes: usize, bytes: usize, bits: u64) -> Vec<u8> {
    let shape = SHAPE.with(|shape| **shape);
    let bytes = if (bits >> 8) % 100 < shape.equal_percent { equal_bytes } else { bytes };
    match (bits >> 16) % 100 < shape.compressible_percent {
        true => incompressible(16, bits).into_iter().cycle().take(bytes).collect(),
        false => incompressible(bytes, bits),
    }
}

/// Printable, so that verdicts can show it. LZF finds no repetition in it.
#[doc(hidden)]
pub fn incompressible(bytes: usize, bits: u64) -> Vec<u8> {
    let next = |state: &u64| Some(state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1));
    std::iter::successors(Some(bits), next).take(bytes).map(|state| b'0' + (state >> 58) as u8).collect()
}

/// Whether collections are to shrink now. Otherwise they are to grow.
pub(crate) fn is_draining() -> bool {
    World::current().on_env(|env| env.now) / SHAPE.with(|shape| shape.phase) % 2 == 1
}
