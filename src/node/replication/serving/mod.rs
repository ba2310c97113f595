//! This node as a primary: what it does for its replicas.
//!
//! | file | what it does |
//! |---|---|
//! | `connection` | one replica's connection, from PSYNC to its end |
//! | `outlet` | the replicas' sockets, which get each write before its reply leaves |
//! | `asking` | asks replicas of Redis and Valkey which commands they have |
//! | `compressing` | compresses the replication stream for one replica |
//! | `snapshot` | makes one snapshot for all replicas that wait for a full resync |
//! | `transfer` | holds a snapshot while it is sent, and each replica's position in it |

mod asking;
mod compressing;
mod connection;
pub(crate) mod missing;
mod outlet;
mod snapshot;
mod transfer;

pub(crate) use asking::ask_replicas;
pub(crate) use connection::serve;
pub(crate) use outlet::{Outlets, offer_stream};
pub(crate) use transfer::Syncs;
