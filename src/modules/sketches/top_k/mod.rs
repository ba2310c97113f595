//! Top-k by counters that decay (Gong et al., USENIX ATC 2018): the items that have occurred most often.

mod decay;
mod encoding;
mod heap;
mod index;
mod ranking;
mod sketch;

pub(crate) use encoding::LOADER;
pub(crate) use heap::Heap;
pub(crate) use ranking::Ranking;
pub(crate) use sketch::Dimensions;
pub use sketch::TopK;
