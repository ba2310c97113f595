//! Finds all nodes of a deployment from the address of one: a single server, replicas, Sentinel, Cluster or a
//! group in strong mode, of Seawall, Redis or Valkey. It only reads.
//!
//! `visit.rs` asks one node, `search.rs` follows the addresses in the replies, and `shards.rs` and
//! `strong.rs` arrange the nodes.

mod cluster_nodes;
mod node;
mod search;
mod shards;
mod strong;
mod visit;

pub use cluster_nodes::parse as parse_cluster_nodes;
pub use cluster_nodes::{ClusterNode, Slots, missing_slots, set_text, slots_text};
pub use node::{Denied, Failure, Monitored, Node, Role};
pub use search::{find, in_parallel, open_reported, with_hint};
pub use shards::{Deployment, Kind, Shard};
pub use visit::{Search, Session};
