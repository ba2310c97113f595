//! MEMORY BIGKEYS and INFO keysizes: the largest keys, and how many keys there are of each size.
//!
//! Writes count nothing for this. A walk through all databases collects it, in steps between which clients are
//! served. Only one walk runs at a time, so further walks add no delay for other clients.
//!
//! Results are kept for each database, and follow it: FLUSHDB drops them, and SWAPDB exchanges them.

mod sizes;
mod walking;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use seawall_base::protocol::reply::Version;
use seawall_base::time::Monotonic;

use crate::clients::client::SessionHandle;
use crate::request::prepared::CommandId;

pub use sizes::Histograms;
use sizes::Largest;

/// What a client has asked for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Search {
    /// The number of keys in the reply.
    pub count: usize,
    /// The command, since permissions for keys depend on it.
    pub command: CommandId,
    /// The protocol version of the reply.
    pub version: Version,
}

/// The result of one step of a walk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// There is more to do.
    More,
    /// Nothing can be done now: another walk comes first, or a script is suspended.
    Waiting,
    /// The reply has been written.
    Done,
}

/// What has been found in one database.
#[derive(Debug, Default)]
struct Part {
    cursor: u64,
    histograms: Histograms,
    largest: Largest,
}

/// The walk under way.
#[derive(Debug)]
struct Walk {
    /// The databases that have not been walked to their end.
    left: BTreeSet<usize>,
    parts: BTreeMap<usize, Part>,
    /// A load has begun, so the keys that were found are gone.
    is_outdated: bool,
}

/// What the last complete walk has counted.
#[derive(Debug)]
pub struct KeySizes {
    /// When the walk ended.
    pub ended: Monotonic,
    /// By the number of the database.
    pub databases: BTreeMap<usize, Histograms>,
}

/// The walks that clients wait for, and the results of the last one.
#[derive(Debug, Default)]
pub struct BigKeys {
    /// The walk belongs to the first.
    queue: VecDeque<(SessionHandle, Search)>,
    walk: Option<Walk>,
    last: Option<KeySizes>,
}

impl BigKeys {
    /// Adds a client's search. [`Engine::find_big_keys`](crate::Engine::find_big_keys) must then be called for the
    /// client until it is done.
    pub fn enqueue(&mut self, client: SessionHandle, search: Search) {
        self.queue.push_back((client, search));
    }

    /// The number of walks that are under way or wait.
    pub fn pending(&self) -> usize {
        self.queue.len()
    }

    /// What the last walk has counted. `None` if none has ended since the data were loaded.
    pub fn last(&self) -> Option<&KeySizes> {
        self.last.as_ref()
    }

    /// A database is emptied. It is not walked again, or repeated flushes could keep a walk from ending.
    pub(crate) fn on_clear(&mut self, db: usize) {
        if let Some(walk) = &mut self.walk {
            walk.left.remove(&db);
            walk.parts.remove(&db);
        }
        if let Some(last) = &mut self.last {
            last.databases.remove(&db);
        }
    }

    pub(crate) fn on_swap(&mut self, a: usize, b: usize) {
        if let Some(walk) = &mut self.walk {
            swap(&mut walk.parts, a, b);
            let left = [(b, walk.left.remove(&a)), (a, walk.left.remove(&b))];
            walk.left.extend(left.into_iter().filter(|(_, is_left)| *is_left).map(|(db, _)| db));
        }
        if let Some(last) = &mut self.last {
            swap(&mut last.databases, a, b);
        }
    }

    pub(crate) fn on_load(&mut self) {
        self.last = None;
        if let Some(walk) = &mut self.walk {
            walk.is_outdated = true;
        }
    }
}

fn swap<T>(map: &mut BTreeMap<usize, T>, a: usize, b: usize) {
    let moved = [(b, map.remove(&a)), (a, map.remove(&b))];
    map.extend(moved.into_iter().filter_map(|(db, value)| Some((db, value?))));
}
