//! What the node tells about itself: INFO, metrics, health, spans, hot keys and big keys.

#[doc(hidden)]
pub mod audit;
pub mod big_keys;
pub(crate) mod costs;
pub mod figures;
pub mod hot_keys;
pub(crate) mod identity;
pub mod metrics;
pub mod observation;
pub mod stats;
pub(crate) mod timing;
