//! The fields and IDs of the feed's entries.
//!
//! Each entry begins with the field `event`. One about a key goes on with `db` and `key`, and may end with `field` and
//! `origin`.

use seawall_data::types::listpack::Item;
use seawall_data::types::stream::{Entry, NodeLimits, StreamId};

/// The name by which the commands of streams reach the feed.
pub const NAME: &[u8] = seawall_data::types::stream::FEED_NAME;

pub(super) const EVENT: &[u8] = b"event";
pub(super) const DB: &[u8] = b"db";
pub(super) const KEY: &[u8] = b"key";
pub(super) const FIELD: &[u8] = b"field";
/// The ID that an entry had in the feed of another shard, before its slot moved.
pub(super) const ORIGIN: &[u8] = b"origin";

/// The marker for entries that a reader has missed.
pub(super) const GAP: &str = "gap";
/// The event of a write that has no keyspace event, such as BF.ADD.
pub(super) const CHANGED: &str = "changed";

/// The feed is trimmed by whole nodes, so they are small whatever `stream-node-max-bytes` says.
pub(super) const NODE_LIMITS: NodeLimits = NodeLimits { bytes_max: 4096, entries_max: 100 };

/// The sequence numbers that one primary can use within a millisecond. It is also the number of tags.
const PER_TAG: u64 = 1_000_000;

/// The leading digits of the sequence numbers that one primary gives its entries. Each new primary draws its own. So an
/// entry that a failover has lost has no namesake, and a reader that continues from it can be recognised.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tag(u64);

impl Tag {
    pub fn draw(random: u64) -> Tag {
        Tag(1 + random % (PER_TAG - 1))
    }

    /// The ID of the entry after `last`. It is greater also if the clock is behind.
    pub fn next_id(self, last: StreamId, now_ms: i64) -> StreamId {
        let first = StreamId { ms: last.ms.max(now_ms.max(0) as u64), seq: self.0 * PER_TAG };
        if first > last {
            first
        } else if last.seq / PER_TAG == self.0 {
            StreamId { seq: last.seq + 1, ..last }
        } else {
            StreamId { ms: last.ms.saturating_add(1), ..first }
        }
    }
}

/// Whether an ID looks like that of an entry. Others are times, at which a reader wants to begin.
pub(super) fn is_tagged(id: StreamId) -> bool {
    (PER_TAG..=PER_TAG * PER_TAG).contains(&id.seq)
}

/// Shows the database and the key of an entry. `None` for a marker.
pub(super) fn with_key<T>(entry: &Entry<'_>, look: impl FnOnce(usize, &[u8]) -> T) -> Option<T> {
    let mut words = entry.words().skip(3);
    match (words.next()?, words.next()?, words.next()?) {
        (Item::Int(db), Item::Bytes(KEY), key) => Some(look(db as usize, key.text(&mut itoa::Buffer::new()))),
        _ => None,
    }
}
