//! Bloom filters that grow by layers (Almeida et al. 2007), in the formats of Redis and of Valkey.
//!
//! The formats hash differently, so neither can be converted into the other. A filter keeps the one that it has.

mod filter;
mod layer;
mod redis;
mod valkey;
mod value;

pub use filter::{BloomFilter, Refusal};
pub(crate) use filter::{Format, Growth, LAYERS_MAX, Plan};
pub(crate) use layer::{Layer, ValkeyFormat};
pub(crate) use value::{REDIS_LOADER, VALKEY_LOADER};
