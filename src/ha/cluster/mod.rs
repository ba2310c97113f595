//! A node's part in a cluster: decisions only.
//!
//! [`Cluster`] is one state machine. The caller tells it the time and the state of the data
//! ([`Cluster::observe`]), gives it an input, and does what [`Cluster::take_effects`] returns. Inputs are ticks,
//! messages, events of links, results of saves, and commands.
//!
//! A *voter* is a primary that owns slots. A *shard* is a primary with its replicas.
//!
//! | file | what it does |
//! |---|---|
//! | `id`, `slots`, `address`, `member`, `link`, `local`, `attempt`, `effect`, `faults` | the parts of the state |
//! | `message`, `nodes_conf` | the formats of the bus and of the file |
//! | `members`, `census` | all known nodes, with indexes and counts |
//! | `state` | the state, and questions about it |
//! | `inputs` | ticks and saves, and what follows each input |
//! | `linking`, `sending`, `receiving` | links, and the messages on them |
//! | `gossip` | how nodes join, move and leave |
//! | `strangers` | limits on what unknown senders can make this node hold |
//! | `claims` | roles, epochs, and which node owns a slot |
//! | `failure` | which nodes have failed |
//! | `service` | whether requests are served: the cluster's state, the lease, the fence |
//! | `election`, `voting` | both sides of a vote |
//! | `handover`, `resuming` | CLUSTER FAILOVER, and what follows if it times out |
//! | `restart` | a primary that starts without its data |
//! | `orphans` | replicas move to primaries that have none |
//! | `large` | the rules of clusters with many nodes |
//! | `admin`, `resharding` | what operators ask for |
//! | `handoff` | the end of an atomic slot migration |
//! | `overview` | shards and failovers, for the status page and traces |
//! | `views` | the kept reply to CLUSTER SLOTS |
//! | `redirect` | where a request is served |

mod address;
mod admin;
mod attempt;
mod census;
mod claims;
mod effect;
mod election;
mod failure;
mod faults;
mod gossip;
#[doc(hidden)]
pub mod handoff;
mod handover;
mod id;
mod inputs;
mod large;
mod link;
mod linking;
mod local;
mod member;
mod members;
pub mod message;
mod nodes_conf;
mod orphans;
mod overview;
mod receiving;
mod redirect;
mod resharding;
mod restart;
mod resuming;
mod sending;
mod service;
mod slots;
mod state;
mod strangers;
#[cfg(test)]
mod tests;
mod views;
mod voting;

pub use address::{Address, BUS_PORT_OFFSET, is_host};
pub use effect::Effect;
pub use faults::ClusterFaults;
pub use handover::FailoverMode;
pub use id::NodeId;
pub use inputs::TICK;
pub use link::{Link, LinkId};
pub use local::Local;
pub use member::{Health, Member, Role};
pub use redirect::{Access, Presence, Redirect};
pub use resharding::SlotChange;
pub use seawall_base::saves::{Change, NO_CHANGE};
pub use slots::{OpenSlot, SlotSet};
pub use state::Cluster;
