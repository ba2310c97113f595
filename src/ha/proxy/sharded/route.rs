//! Where a request belongs in a strong cluster. The engine finds that out with its command table.

use super::merging::Merge;

/// Where a request belongs, and what the proxy has to know of its script.
#[derive(Debug)]
pub struct Route {
    /// Where it belongs.
    pub target: Target,
    /// What it does with scripts, if anything.
    pub script: Option<ScriptUse>,
}

/// The shards for a request. Within a transaction, each request goes whole to the shard of that transaction.
#[derive(Debug)]
pub enum Target {
    /// The owner of a slot.
    Slot(u16),
    /// The same for a request that may block.
    Blocking(u16),
    /// The shard that has the client's subscriptions. The request has no keys.
    Home,
    /// WATCH, with the slot of its first key.
    Watch(u16),
    /// UNWATCH.
    Unwatch,
    /// MULTI.
    Multi,
    /// EXEC or DISCARD.
    EndOfTransaction,
    /// RESET.
    Reset,
    /// All shards.
    All(Merge),
    /// The owners of several slots, each with a part of the request.
    Split(Merge, Vec<Piece>),
}

/// The part of a request that has the keys of one slot.
#[derive(Debug)]
pub struct Piece {
    /// The slot.
    pub slot: u16,
    /// A request with only these keys.
    pub request: Vec<u8>,
    /// The places of these keys among all keys of the request.
    pub places: Vec<usize>,
}

/// What a request does with scripts. The bytes are a SHA-1 in lower case.
#[derive(Debug)]
pub enum ScriptUse {
    /// EVAL, or SCRIPT LOAD, which cannot reach a shard that joins later.
    Sends(Vec<u8>),
    /// EVALSHA.
    Names(Vec<u8>),
    /// SCRIPT FLUSH.
    Flushes,
}

impl Target {
    pub(super) fn slot(&self) -> Option<u16> {
        match self {
            Target::Slot(slot) | Target::Blocking(slot) | Target::Watch(slot) => Some(*slot),
            Target::Split(_, pieces) => pieces.first().map(|piece| piece.slot),
            _ => None,
        }
    }

    /// Whether it may be under way beside other requests. Requests of one slot still keep their order.
    pub(super) fn is_concurrent(&self) -> bool {
        matches!(self, Target::Slot(_) | Target::Split(..))
    }

    pub(super) fn ends_transaction(&self) -> bool {
        matches!(self, Target::EndOfTransaction | Target::Reset)
    }
}
