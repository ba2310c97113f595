//! What a primary of a region tells the simulator's model. Production has no observer.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_regions::Dot;

/// Something that has happened to the keys of a primary.
pub enum Event<'a> {
    /// The handler of a write command has succeeded.
    Ran { db: usize, request: Request<'a>, reply: &'a [u8], now: Now },
    /// The server has deleted a key outside a recorded handler.
    Deleted { db: usize, key: &'a [u8], cause: Cause },
    /// The server has removed these expired fields of a hash.
    FieldsExpired { db: usize, key: &'a [u8], fields: &'a [Vec<u8>] },
    /// The server has removed the values of this key that had lost a conflict.
    LosersRemoved { db: usize, key: &'a [u8] },
    /// The atomic batch ends to which the events since the last `Ended` belong. It has a dot if it has written anything.
    /// The version vector does not cover that dot yet.
    Ended(Option<Dot>),
    /// The server has become a region, and all its keys count as written with this dot.
    Adopted(Dot),
}

/// Why the server has deleted a key outside a recorded handler.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// The key has expired, and no peer can have extended its TTL.
    Expired,
    /// The key has expired, but a write to it or `maxmemory` could not wait for the peers.
    ExpiredEarly,
    Evicted,
    Flushed,
    /// A search index has deleted its document, as in FT.DROPINDEX with DD.
    Index,
    /// The key was absent, and had only a TTL.
    OnlyTtl,
}
