//! What a primary of a region tells the simulator's model. Production has no observer.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_regions::Dot;

pub enum Event<'a> {
    /// The handler of a write command has succeeded.
    Ran {
        db: usize,
        request: Request<'a>,
        reply: &'a [u8],
        now: Now,
    },
    /// The server has deleted a key by itself.
    Deleted {
        db: usize,
        key: &'a [u8],
        cause: Cause,
    },
    FieldsExpired {
        db: usize,
        key: &'a [u8],
        fields: &'a [Vec<u8>],
    },
    /// The batch of the events since the last one ends, with its dot if it has written. The vector lacks that still.
    Ended(Option<Dot>),
    /// All keys have got this dot.
    Adopted(Dot),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    Expired,
    /// A write to the hidden key, or `maxmemory`, has not waited for the peers.
    ExpiredEarly,
    Evicted,
    Flushed,
    Index,
    /// The key was absent, and had only a TTL.
    OnlyTtl,
}
