//! Finds all nodes of a deployment from the address of one: a single server, replicas, Sentinel, Cluster or a
//! group in strong mode, of Seawall, Redis or Valkey. It only reads.
//!
//! | file | what it does |
//! |---|---|
//! | `visit`, `search` | ask one node; follow the addresses in the replies |
//! | `shards`, `strong` | arrange the nodes |
//! | `identity`, `known` | whether a node belongs to the deployment; whether a later search has found the same one |
//! | `equality` | whether a replica visibly has other data than its primary |
//! | `coverage` | whether a scan has given all keys of a node |

mod cluster_nodes;
pub mod coverage;
pub mod equality;
mod identity;
mod known;
mod node;
mod search;
mod shards;
mod strong;
#[cfg(test)]
mod tests;
mod visit;

pub use cluster_nodes::parse as parse_cluster_nodes;
pub use cluster_nodes::{ClusterNode, Slots, missing_slots, set_text, slots_text};
pub use known::Known;
pub use node::{Denied, Failure, Monitored, Node, Role};
pub use search::{find, in_parallel, open_reported, with_hint};
pub use shards::{Deployment, Kind, Shard};
pub use visit::{Search, Session};
