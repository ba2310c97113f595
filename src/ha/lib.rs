//! High availability: the state machines of replication, Sentinel, Cluster and groups. They decide, and know
//! no key or value.

pub mod cluster;
pub mod group;
pub mod overview;
#[doc(hidden)]
pub mod proxy;
pub mod replication;
pub mod sentinel;
#[doc(hidden)]
pub mod shard;
