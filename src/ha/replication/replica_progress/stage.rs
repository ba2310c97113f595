//! The stages of a replica's link, each with the data that exists only in it.

use std::fmt;

use seawall_base::time::Monotonic;

use crate::replication::flow_control::Pace;

/// The state of a replica's link, from its first REPLCONF to the replication stream.
#[derive(Clone, Copy, Debug)]
pub enum Stage {
    /// It has sent REPLCONF, but not yet PSYNC or SYNC.
    Greeting,
    /// It waits for a snapshot to begin.
    Waiting {
        /// When it asked for the full resync.
        since: Monotonic,
    },
    /// It is sent a snapshot.
    Loading(Loading),
    /// It is sent the replication stream.
    Streaming(Streaming),
}

impl Stage {
    /// The stage as INFO shows it, in a replica's `state`.
    pub fn word(&self) -> &'static str {
        match self {
            Stage::Greeting | Stage::Waiting { .. } => "wait_bgsave",
            Stage::Loading(_) => "send_bulk",
            Stage::Streaming(_) => "online",
        }
    }
}

/// The stage as the log names it.
impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stage::Greeting => f.write_str("Greeting"),
            Stage::Waiting { .. } => f.write_str("Waiting"),
            Stage::Loading(loading) => write!(f, "Loading {{ offset: {} }}", loading.offset),
            Stage::Streaming(_) => f.write_str("Streaming"),
        }
    }
}

/// The progress of a replica that is sent a snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Loading {
    /// The offset at which the snapshot was taken.
    pub offset: u64,
    /// How much of the snapshot has been sent, in thousandths.
    pub(in crate::replication) sent_permille: u32,
    pub(super) socket: Socket,
}

/// The progress of a replica that is sent the replication stream.
#[derive(Clone, Copy, Debug)]
pub struct Streaming {
    /// The offset from which it was first sent the stream.
    pub(super) began: u64,
    /// The offset up to which its socket has taken the stream.
    pub(super) sent: u64,
    /// Bytes that its socket has taken since it last had all that there was to send.
    pub(in crate::replication) sent_behind: u64,
    pub(in crate::replication) readiness: Readiness,
    pub(super) socket: Socket,
}

impl Streaming {
    pub(super) fn new(from: u64, readiness: Readiness, socket: Socket) -> Streaming {
        Streaming { began: from, sent: from, sent_behind: 0, readiness, socket }
    }
}

/// Whether a replica may be sent the stream, and whether its offset is known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::replication) enum Readiness {
    /// It has been sent a snapshot that ends with a mark. Nothing may follow until it acknowledges that.
    AwaitingAck { since: Monotonic },
    /// It may be sent the stream, but may still be loading its snapshot.
    Online,
    /// It may be sent the stream, and has reported an offset.
    Acknowledged,
}

/// How a replica's socket takes what there is to send.
#[derive(Clone, Copy, Debug)]
pub(super) struct Socket {
    pub(super) pace: Pace,
    /// It has taken all that there is to send at the moment.
    pub(super) has_all: bool,
}

impl Socket {
    pub(super) fn new(now: Monotonic) -> Socket {
        Socket { pace: Pace::new(now), has_all: true }
    }
}
