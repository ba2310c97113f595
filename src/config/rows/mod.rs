//! All parameters, in one file for each section of redis.conf.
//!
//! Ranges, defaults and mutability are those of Redis 7.0.15. Patterns find all parameters of Redis 8.8, and all
//! that have an effect. Rows that are not listed are only kept for other servers' files, or are hidden in Redis too.
use super::row::Row;

mod cluster;
pub(crate) mod flex;
mod general;
mod group;
mod memory;
mod modules;
mod network;
mod observation;
mod persistence;
mod replication;
pub(crate) mod search;
mod security;
pub(crate) mod slots;

pub use general::REDIS_VERSION;

const SECTIONS: [&[Row]; 13] = [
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
    all().find_map(|row| {
        let known = row.names().find(|known| known.as_bytes().eq_ignore_ascii_case(name))?;
        Some((row, known))
    })
}
