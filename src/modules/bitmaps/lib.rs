//! The Roaring bitmaps of Redis 8.12: strings of bits whose long stretches of zeros or ones cost almost nothing.
//!
//! The bit commands also serve strings, so they are in `seawall-commands`. From the top layer down:
//!
//! - `loading`, `saving`: bitmaps as values of the keyspace, and their form in RDB files
//! - `combine`: BITOP
//! - `bits`: reading a string or a bitmap alike
//! - `bitmap`: the data structure
//! - `chunk`: 65,536 of its bits

#![doc(hidden)]

mod bitmap;
mod bits;
mod chunk;
mod combine;
mod loading;
mod saving;
#[cfg(test)]
mod tests;

pub use bitmap::Bitmap;
pub use bits::Bits;
pub use combine::{Allowed, Exceeded, combine};
pub use loading::LOADER;
