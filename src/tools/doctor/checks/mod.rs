//! The checks. Each is a pure function of the replies, and finds nothing in what a node has not told.

mod access;
mod audit;
mod capacity;
mod cluster;
mod disk;
mod failover_rights;
mod flex;
mod group;
mod links;
mod modules;
mod placement;
mod proxy;
mod regions;
mod replication;
mod search;
mod sentinel;
mod service;
mod shared_users;
mod strong;
mod triggers;

use super::finding::Check;
pub use failover_rights::is_sentinel_user_unclear;

pub fn all() -> impl Iterator<Item = &'static Check> {
    let of_topology = [
        service::CHECKS,
        replication::CHECKS,
        links::CHECKS,
        placement::CHECKS,
        sentinel::CHECKS,
        cluster::CHECKS,
        group::CHECKS,
        proxy::CHECKS,
        strong::CHECKS,
        regions::CHECKS,
    ];
    of_topology
        .into_iter()
        .chain([
            disk::CHECKS,
            capacity::CHECKS,
            flex::CHECKS,
            access::CHECKS,
            failover_rights::CHECKS,
            search::CHECKS,
            shared_users::CHECKS,
            triggers::CHECKS,
            modules::CHECKS,
            audit::CHECKS,
        ])
        .flatten()
}
