//! Cuckoo filters (Fan et al. 2014) that grow by layers. Unlike Bloom filters they can delete items.

mod encoding;
mod filter;
mod layer;

pub(crate) use encoding::LOADER;
pub use filter::{Addition, CuckooFilter, Refusal};
pub(crate) use filter::{GrowthLimits, Settings};
