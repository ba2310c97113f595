//! What this node does as a primary: the replicas that it serves, what it keeps for them, and how far writers
//! may be ahead.

mod foreign;
mod needs;
mod replicas;
mod snapshot_memory;
mod writers;

use seawall_base::time::Monotonic;
use seawall_ha::replication::{LeastRate, Replica, StallWatch, Unread};

pub use self::foreign::Question;
use super::Replication;
use super::readers::NewerKeys;
use crate::clients::session::SessionHandle;

/// What a primary keeps beside the state of each replica.
#[derive(Debug)]
pub struct Serving {
    /// Replicas are not pinged: a failover or a shutdown waits until they have the whole stream.
    pub holds_pings: bool,
    /// A client waits for acknowledgements, so replicas are asked for one at once.
    pub wants_acks: bool,
    /// Replicas that could not read their last snapshot, since they are too old for the data.
    pub(super) unread: Unread,
    foreign: foreign::ForeignReplicas,
    pub(crate) newer_keys: NewerKeys,
    pub(crate) stalls: StallWatch,
    /// Writers have to wait once the stream has reached this offset.
    write_until: u64,
    least_rate: LeastRate,
    writers: writers::WaitingWriters,
    /// Replicas that have disconnected and may come back.
    lost: Vec<Lost>,
    /// Since when this node has had no replica.
    alone_since: Option<Monotonic>,
    pinged_at: Monotonic,
}

/// A replica that has disconnected.
#[derive(Clone, Debug)]
struct Lost {
    /// The host and port at which it listens.
    place: (String, u16),
    /// The replica has everything before this offset, and perhaps more.
    from: u64,
    at: Monotonic,
}

impl Default for Serving {
    fn default() -> Serving {
        Serving {
            holds_pings: false,
            wants_acks: false,
            unread: Unread::default(),
            foreign: Default::default(),
            newer_keys: NewerKeys::default(),
            stalls: StallWatch::default(),
            write_until: u64::MAX,
            least_rate: LeastRate::default(),
            writers: Default::default(),
            lost: Vec::new(),
            alone_since: None,
            pinged_at: Monotonic::default(),
        }
    }
}

impl Serving {
    /// Forgets replicas that have disconnected. They cannot get a partial resync any more.
    pub fn forget_lost(&mut self) {
        self.lost.clear();
    }
}

impl Replication {
    /// The replicas that have sent PSYNC or SYNC.
    pub fn served(&self) -> impl Iterator<Item = (SessionHandle, &Replica)> {
        let asked = |(_, replica): &(&SessionHandle, &Replica)| replica.has_asked();
        self.replicas.iter().filter(asked).map(|(client, replica)| (*client, replica))
    }

    /// How far a replica is behind in bytes. 0 if nothing is kept for it.
    pub fn lag_bytes(&self, replica: &Replica) -> u64 {
        replica.needs_from().map_or(0, |from| self.stream.offset().saturating_sub(from))
    }

    /// Whether writers have to wait for replicas.
    #[inline]
    pub(crate) fn holds_writers(&self) -> bool {
        self.stream.offset() >= self.serving.write_until
    }

    /// Whether this client has to.
    #[inline]
    pub(crate) fn holds_writer(&self, client: SessionHandle, now: Monotonic) -> bool {
        self.holds_writers() && self.serving.writers.released != Some((client, now))
    }
}
