//! All parameters, in one file for each section of redis.conf.
//!
//! Ranges, defaults and mutability are those of Redis 7.0.15. Patterns find all parameters of Redis 8.8, and all
//! that have an effect. Rows that are not listed are only kept for other servers' files, or are hidden in Redis too.
use std::sync::LazyLock;

use super::row::Row;

mod cluster;
mod feed;
pub(crate) mod flex;
mod general;
mod group;
mod memory;
mod modules;
mod network;
mod observation;
mod persistence;
mod proxy;
mod region;
mod replication;
pub(crate) mod search;
mod security;
pub(crate) mod slots;

pub use general::REDIS_VERSION;

const SECTIONS: [&[Row]; 16] = [
    network::ROWS,
    general::ROWS,
    security::ROWS,
    memory::ROWS,
    flex::ROWS,
    persistence::ROWS,
    replication::ROWS,
    cluster::ROWS,
    slots::ROWS,
    group::ROWS,
    proxy::ROWS,
    region::ROWS,
    feed::ROWS,
    observation::ROWS,
    modules::ROWS,
    search::ROWS,
];

/// Every parameter, in the order of redis.conf's sections.
pub fn all() -> impl Iterator<Item = &'static Row> {
    SECTIONS.into_iter().flatten()
}

/// Finds a parameter by any of its names, ignoring case. Also returns the name as the row spells it.
pub fn find(name: &[u8]) -> Option<(&'static Row, &'static str)> {
    static BY_LENGTH: LazyLock<Vec<Vec<Named>>> = LazyLock::new(names_by_length);
    BY_LENGTH.get(name.len())?.iter().copied().find(|(_, known)| known.as_bytes().eq_ignore_ascii_case(name))
}

type Named = (&'static Row, &'static str);

/// A request may have a million names, so each is compared only with the few of its length.
fn names_by_length() -> Vec<Vec<Named>> {
    let mut lists = Vec::new();
    for (row, name) in all().flat_map(|row| row.names().map(move |name| (row, name))) {
        lists.resize(lists.len().max(name.len() + 1), Vec::new());
        lists[name.len()].push((row, name));
    }
    lists
}
