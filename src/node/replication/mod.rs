//! Replication over the network: `serving` sends to this node's replicas, `following` receives from its
//! primary.

pub(super) mod following;
pub(super) mod serving;

pub(super) use serving::{Outlets, Syncs};
