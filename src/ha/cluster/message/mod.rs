//! The messages of the bus, version 1, with full headers. All integers are big-endian.
//!
//! Whatever the bytes are, reading them does not panic, and takes memory in proportion to their length.

mod parts;
mod reading;
mod writing;

pub use parts::*;
pub(super) use reading::{CONTROL_BYTES_MAX, SENDER_END, sender};
pub use reading::{NotBus, length};
