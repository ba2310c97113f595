//! This node as a primary: what it does for its replicas.
//!
//! | file | what it does |
//! |---|---|
//! | `connection` | one replica's connection, from PSYNC to its end |
//! | `outlet` | the replicas' sockets, which get each write before its reply leaves |
//! | `compressing` | compresses the replication stream for one replica |
//! | `snapshot` | makes one snapshot for all replicas that wait for a full resync |
//! | `transfer` | holds a snapshot while it is sent, and each replica's position in it |

mod compressing;
mod connection;
pub(crate) mod missing;
mod outlet;
mod snapshot;
mod transfer;

pub(crate) use connection::serve;
pub(crate) use outlet::{Outlets, offer_stream};
pub(crate) use transfer::Syncs;
