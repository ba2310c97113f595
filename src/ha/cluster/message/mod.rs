//! The messages of the bus, version 1, with full headers. All integers are big-endian.
//!
//! The bus has no types or flags of our own, so that Redis and Valkey can be in the same cluster. What only
//! Seawall's nodes tell each other stands in eight unused bytes of the header (`Status`).
//!
//! Whatever the bytes are, reading them does not panic, and takes memory in proportion to their length.

mod parts;
mod reading;
mod writing;

pub use parts::*;
pub(super) use reading::{CONTROL_BYTES_MAX, SENDER_END, sender};
pub use reading::{NotBus, length};
