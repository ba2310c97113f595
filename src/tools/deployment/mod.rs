//! Finds all nodes of a deployment from the address of one: a single server, replicas, Sentinel, Cluster or a
//! group in strong mode, of Seawall, Redis or Valkey. It only reads.
//!
//! An address proves nothing. A search proves by IDs that a node belongs to the deployment, and [`Node::open`] proves
//! by the run ID that a connection has reached that node. The first three rows do I/O, and the others are pure.
//!
//! | file | what it does |
//! |---|---|
//! | `visit`, `search` | ask one node; follow the addresses in the replies |
//! | `tracker`, `kept` | search again, while a failover may come; keep connections from one search to the next |
//! | `connecting` | connects to a node that was found |
//! | `shards`, `strong`, `balancer` | arrange the nodes |
//! | `owners`, `failover` | which node has the data of a shard; whether it may have been replaced |
//! | `history` | whether a node has the writes of an earlier moment |
//! | `identity`, `known` | whether a node belongs to the deployment; whether a later search has found the same one |
//! | `copies` | whether a shard of a strong cluster may be a copy of that shard |
//! | `equality` | whether a replica visibly has other data than its primary |
//! | `coverage` | whether a scan has given all keys of a node |

mod balancer;
mod cluster_nodes;
mod connecting;
pub(crate) mod copies;
pub mod coverage;
pub mod equality;
pub mod failover;
pub mod history;
mod identity;
mod kept;
mod known;
mod node;
pub mod owners;
mod search;
mod shards;
mod strong;
#[cfg(test)]
mod tests;
pub mod tracker;
mod visit;

pub use cluster_nodes::parse as parse_cluster_nodes;
pub use cluster_nodes::{ClusterNode, Slots, missing_slots, set_text, slots_text};
pub use kept::Kept;
pub use node::{Denied, Failure, Monitored, Node, Role};
pub use search::{SEARCH_TIMEOUT, find, find_reported, in_parallel, with_hint};
pub use shards::{Deployment, Kind, Shard};
pub use visit::{Search, Session};
