//! The change feed. A writer appends to lists, and a reader follows the feeds of all primaries with a consumer group.
//!
//! A list's length says how many writes of it a server's data have, whichever a failover or a restart has lost. So the
//! data alone tell how many entries the reader must have got, or must still be able to get from that server.

mod client;
mod invariant;

use seawall_data::types::stream::{Figures, StreamId};
use seawall_engine::Engine;
use seawall_engine::feed::Feed;

pub(super) use client::work;
pub(super) use invariant::watch;

const GROUP: &str = "follower";

/// Whether only the feed's writer writes this key.
pub(crate) fn is_own_key(key: &[u8]) -> bool {
    memchr::memmem::find(key, b"}fed:").is_some()
}

/// The position of a consumer group, and its pending entries.
type Progress = (StreamId, Vec<StreamId>);

/// What is equal in the feeds of nodes at the same offset. `None` without a feed.
pub(crate) fn summary(engine: &Engine) -> Option<(Figures, Vec<Progress>)> {
    let (stream, _) = Feed::of(engine).inspect()?;
    let groups = stream.groups().iter().map(|(_, group)| {
        (group.last_id, Vec::from_iter(group.pending_from(StreamId::MIN).map(|(id, _)| id)))
    });
    Some((*stream.log().figures(), groups.collect()))
}
