//! The change feed. A writer appends to lists, and a reader follows the feeds of all primaries with a consumer group.
//!
//! A list's length says how many writes of it a server's data have, whichever a failover or a restart has lost. So the
//! data alone tell how many entries the reader must have got, or must still be able to get from that server.

mod client;
mod invariant;

pub(super) use client::work;
pub(super) use invariant::watch;

const GROUP: &str = "follower";

/// Whether only the feed's writer writes this key.
pub(crate) fn is_own_key(key: &[u8]) -> bool {
    memchr::memmem::find(key, b"}fed:").is_some()
}
