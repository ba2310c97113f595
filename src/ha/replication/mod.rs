//! The decisions of replication, without I/O: replication IDs, the backlog, the state of each replica, and
//! failover.
//!
//! A primary writes a *replication stream*: the bytes of its commands in RESP. Its replicas apply the stream
//! and keep it byte for byte. An *offset* is a number of bytes from the start of the stream. So two nodes
//! with the same replication ID and offset have the same data.
//!
//! | module | content |
//! |---|---|
//! | `id` | replication IDs |
//! | `stream` | this node's replication ID and offset, and the choice between a partial and a full resync |
//! | `backlog` | the last part of the stream, from which replicas are sent and partial resyncs are served |
//! | `blocks` | bytes in blocks that the backlog takes over without copying |
//! | `replica_progress` | the state of one replica, as its primary sees it |
//! | `flow_control` | how far writers may be ahead of slow replicas |
//! | `acknowledgements` | how many replicas have reached an offset: WAIT, WAITAOF, `min-replicas-to-write` |
//! | `failover` | FAILOVER: a primary hands its role to a replica |
//! | `stall` | how long writes wait after a primary has stood still |
//! | `upstream` | this node's own primary, and the state of the link to it |
//! | `retry` | when a replica reconnects after its link has ended |
//! | `answer` | the primary's answer to PSYNC, and the line before a snapshot |
//! | `marks` | which offset the AOF has on disk, and up to which moment a replica has all writes |
//! | `batches` | the received stream, split into atomic batches |
//! | `unread` | replicas that are too old to read the snapshots that they are sent |
//! | `repertoire`, `heads` | the commands that a replica of Redis or Valkey has, and those in the backlog |
//!
//! Offsets count from 0 here. On the wire, PSYNC names the first byte that is wanted, counted from 1.

mod acknowledgements;
mod answer;
mod backlog;
mod batches;
mod blocks;
mod failover;
pub mod flow_control;
mod heads;
mod id;
mod least_rate;
mod marks;
mod probe;
mod released;
mod repertoire;
mod replica_progress;
mod retry;
mod stall;
mod start;
mod stream;
mod unread;
mod upstream;

pub use acknowledgements::{Copies, good, having};
pub use answer::{Form, Resync};
pub use backlog::Backlog;
pub use batches::{Batches, Malformed, Span};
pub use blocks::Blocks;
pub use failover::{Failover, Step};
pub use heads::Head;
pub use id::ReplicationId;
#[doc(hidden)]
pub use least_rate::LeastRate;
pub use marks::Marks;
pub use probe::Probe;
pub use repertoire::{Decision, Need, Repertoire};
pub use replica_progress::{Capabilities, Loading, Parts, Replica, Stage, Streaming};
#[doc(hidden)]
pub use replica_progress::{Compression, common_codec};
pub use retry::Retry;
#[doc(hidden)]
pub use stall::{ReplicaLink, StallWatch};
pub use start::Start;
pub use stream::{Answer, Refusal, ReplicationStream};
pub use unread::{Needs, Unread};
pub use upstream::{Link, Upstream};
