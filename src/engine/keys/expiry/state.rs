//! The state of active expiry.

use std::collections::{BTreeSet, VecDeque};

use seawall_base::time::Monotonic;

#[derive(Debug, Default)]
pub(crate) struct ExpiryCycle {
    /// The database of the next call of `Engine::expire_step`.
    pub(super) db: usize,
    /// For each database, where the search for its expired keys goes on.
    pub(super) cursors: Vec<u64>,
    pub(super) searches: Searches,
    pub(super) samples: Samples,
}

/// The searches that are under way.
#[derive(Debug, Default)]
pub(super) struct Searches {
    pub turns: VecDeque<Search>,
    /// What they search.
    pub places: BTreeSet<(usize, Target)>,
    /// What all searches have taken out of the keyspace.
    pub removed_bytes: usize,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Search {
    pub db: usize,
    pub target: Target,
    pub began: Monotonic,
    /// What it has removed since it last began at the start of its table.
    pub removed: usize,
    pub fruitless_steps: u32,
}

/// What a search looks for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Target {
    /// The idempotent IDs of streams.
    Producers,
    /// On a replica: the keys to which its own clients have given a TTL. One search covers all databases.
    OwnKeys,
    Keys,
    Fields,
}

/// The result of one step of a search.
#[derive(Clone, Copy, Default)]
pub(crate) struct Step {
    /// The number of keys or fields that it has removed.
    pub removed: usize,
    /// It has looked at something that may have had to stay.
    pub kept: bool,
    /// The search has not ended.
    pub has_more: bool,
}

#[derive(Debug, Default)]
pub(super) struct Samples {
    pub due_at: Monotonic,
    pub databases: Vec<Sampled>,
    /// The keys of the last samples of all databases, and the expired ones among them.
    pub last: (usize, usize),
}

#[derive(Debug, Default)]
pub(super) struct Sampled {
    pub cursor: u64,
    pub average_ttl_ms: f64,
}

/// The element for a database, in a list that grows when it is needed.
pub(super) fn of_database<T: Default>(list: &mut Vec<T>, db: usize) -> &mut T {
    if list.len() <= db {
        list.resize_with(db + 1, T::default);
    }
    &mut list[db]
}
