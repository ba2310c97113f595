//! The node among others: replication, Sentinel, Cluster and strong mode. `seawall_ha` has their state machines.

mod change;
pub(crate) mod cluster;
pub mod group;
pub(crate) mod handoff;
pub mod imports;
pub(crate) mod migration;
#[doc(hidden)]
pub mod proxy;
#[doc(hidden)]
pub mod regions;
pub mod replication;
pub mod routes;
pub(crate) mod sentinel;
pub mod shards;
pub mod slot_jobs;
#[doc(hidden)]
pub mod strong;
pub mod transfer;
