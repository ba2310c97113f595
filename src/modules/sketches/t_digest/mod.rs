//! T-digests (Dunning and Ertl 2019, the merging kind): quantiles and ranks of a stream of numbers.
//!
//! All that a digest does depends only on its points as they are after a stable sort by mean. That is what is saved, so
//! a restarted server goes on as its replica does. Reads work on a merged copy, and change nothing.

mod digest;
mod encoding;
mod estimates;
mod points;
mod reading;
mod sorting;

pub use digest::{Overflow, TDigest};
pub(crate) use encoding::LOADER;
pub use estimates::Estimates;
pub(crate) use estimates::TrimmedSum;
pub(crate) use reading::Reading;
