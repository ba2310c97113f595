//! This node as a replica: how it follows its primary.
//!
//! | file | what it does |
//! |---|---|
//! | `link` | keeps a connection to the primary, by way of `node/peer` |
//! | `handshake` | PING, AUTH, REPLCONF and PSYNC |
//! | `full_sync` | receives a snapshot, in one of the three ways of `repl-diskless-load` |
//! | `snapshot_body` | the snapshot's bytes: of a given length or up to a mark, and perhaps compressed |
//! | `peek` | reads the beginning of a snapshot, and checks whether it can be loaded |
//! | `refusing` | refuses the snapshot of a primary that has lost data, and tells that primary |
//! | `unreadable` | asks for no further snapshot while the primary has a value that this node cannot read |
//! | `checksum` | the snapshot's checksum |
//! | `apply`, `applier` | receive the replication stream, and apply it |

pub(crate) mod applier;
mod apply;
pub(crate) mod checksum;
mod full_sync;
mod handshake;
pub(crate) mod link;
mod peek;
mod refusing;
mod snapshot_body;
mod unreadable;

use std::io;

/// The error for something that the primary has sent and this node cannot use.
fn invalid(what: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.into())
}
