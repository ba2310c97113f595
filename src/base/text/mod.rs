//! The text formats of Redis: numbers, quoted strings, glob patterns and sizes.
//!
//! All functions here are pure. They take bytes instead of `str`, because clients may send any bytes, and
//! refuse invalid input with `None` or an error. If the formats of Redis versions differ, redis-server 7.0.15
//! is the reference.

pub mod float;
mod glob;
pub mod lines;
pub mod long_double;
pub mod number;
pub mod pattern;
pub mod quote;
mod shortest;
pub mod size;

pub use float::{DoubleText, parse_f64, write_f64};
#[doc(hidden)]
pub use glob::Glob;
pub use long_double::LongDouble;
pub use number::{parse_i64, parse_u64, write_i64, write_u64};
pub use pattern::{Case, matches};
