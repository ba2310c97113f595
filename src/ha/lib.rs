//! High availability: the state machines of replication, Sentinel and Cluster. They decide, and know no key or value.

pub mod cluster;
pub mod replication;
pub mod sentinel;
