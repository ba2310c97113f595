//! How much one XREADGROUP may deliver. With cold values a stream can be far larger than the memory, but its pending
//! entries stay hot, and a reply cannot be taken back. So the read ends early, as if it had a lower COUNT.

use seawall_base::protocol::reply::Reply;
use seawall_data::types::stream::Group;
use seawall_engine::flex::hot_room_bytes;
use seawall_engine::{Call, Failure};

/// A pending entry, and the copies of its ID for the AOF and the replicas.
const DELIVERY_BYTES: usize = 400;
/// A group may always have so many pending entries, so that consumers can drain a server whose memory is full.
const PENDING_MIN: usize = 1000;

const TOO_MANY_PENDING: Failure = Failure::fixed(
    "OOM The pending entries of this group do not fit into memory. Acknowledge them, or raise 'maxmemory' and the memory of the machine.",
);

#[derive(Clone, Copy)]
pub(super) struct Allowance {
    /// The position in the output at which the read ends.
    reply_end: usize,
    deliveries: usize,
    is_full: bool,
}

impl Allowance {
    pub fn of(call: &Call<'_>) -> Allowance {
        let Some(room_bytes) = hot_room_bytes(call.engine).filter(|_| !call.is_applying()) else {
            return Allowance { reply_end: usize::MAX, deliveries: usize::MAX, is_full: false };
        };
        Allowance {
            // The rest is for the last entry.
            reply_end: call.reply.position() + call.reply.room_bytes() / 3 * 2,
            deliveries: (room_bytes / DELIVERY_BYTES).max(PENDING_MIN),
            is_full: room_bytes == 0,
        }
    }

    /// Fails if the group may get no further pending entries.
    pub fn check(self, group: &Group) -> Result<(), Failure> {
        if self.is_full && group.pending_len() >= PENDING_MIN { Err(TOO_MANY_PENDING) } else { Ok(()) }
    }

    /// Allows at most this many deliveries.
    pub fn limit(&mut self, deliveries: usize) {
        self.deliveries = self.deliveries.min(deliveries);
    }

    /// Counts a delivery.
    pub fn spend(&mut self) {
        self.deliveries = self.deliveries.saturating_sub(1);
    }

    pub fn allows_more(self, reply: &Reply<'_>) -> bool {
        self.deliveries > 0 && reply.position() < self.reply_end && reply.missing_bytes() == 0
    }
}
