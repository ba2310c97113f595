//! Each refusal has a reason. An error, an eviction or a dropped record is legal only while its resource is short by the
//! simulator's own count.

use std::ops::Range;
use std::time::Duration;

use seawall_engine::Engine;

use super::circumstances::Circumstances;
use super::figures;
use super::waits::FAILOVER_MARGIN;
use crate::deployment::{Deployment, Number};
use crate::events::{Finding, Rule};
use crate::workload::wild::recount::each_entry;
use crate::world::World;

const REFUSAL_HAS_REASON: Rule =
    Rule::new("refusal-reason", "A server refuses, evicts or drops only while a resource is short.")
        .of("P19");

/// What a server needs beside its data, for buffers and for the tables of a cluster's slots.
const SPARE_BYTES: usize = 4 << 20;
/// A load can put a replica behind by this much.
const BURST_BYTES_MAX: u64 = 8 << 20;

/// What can be short.
#[derive(Clone, Copy, Debug)]
enum Resource {
    Memory,
    Disk,
    /// The buffer of the audit log, or the disk that empties it.
    AuditBuffer,
    /// Another server, or the link to it.
    Peer,
    /// The buffer for a replica, or the replica itself.
    ReplicaBuffer,
    /// Only a failover or a fault of the server itself explains it.
    Nothing,
}

/// The errors that have a resource, by their codes.
const ERRORS: [(&str, Resource); 3] =
    [("OOM", Resource::Memory), ("MISCONF", Resource::Disk), ("NOREPLICAS", Resource::Peer)];

/// The counters of INFO that tell of something that a server has given up.
const DROPS: [(&str, Resource); 9] = [
    ("evicted_keys", Resource::Memory),
    ("evicted_clients", Resource::Memory),
    ("requests_over_budget", Resource::Memory),
    ("audit_dropped", Resource::AuditBuffer),
    ("shard_messages_dropped_total", Resource::Peer),
    ("sync_full", Resource::ReplicaBuffer),
    ("client_output_buffer_limit_disconnections", Resource::ReplicaBuffer),
    ("client_query_buffer_limit_disconnections", Resource::Nothing),
    ("rejected_connections", Resource::Nothing),
];

/// Something that a server has not done, at some moment of a time.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    node: Number,
    time: Range<Duration>,
    what: String,
    resource: Resource,
}

impl Refusal {
    /// `error` is a reply, or what has happened to the connection.
    pub fn of_request(node: Number, command: &str, error: &str, at: Duration) -> Refusal {
        let row = ERRORS.iter().find(|(code, _)| error.starts_with(code));
        let resource = row.map_or(Resource::Nothing, |(_, resource)| *resource);
        Refusal { node, time: at..at, what: format!("answers {command} with '{error}'"), resource }
    }

    pub fn check(&self, deployment: &Deployment, world: &Circumstances) -> Option<Finding> {
        let Refusal { node, time, what, resource } = self;
        let is_excused = world.has_failover(time, FAILOVER_MARGIN)
            || world.has_leftover(time)
            || world.faults_in(time).any(|it| it.node == *node)
            || self.is_short(deployment, world);
        let lack = match resource {
            Resource::Memory => "its data leave enough memory",
            Resource::Disk | Resource::AuditBuffer => "its disk is sound",
            Resource::Peer | Resource::ReplicaBuffer => "all its peers are sound",
            Resource::Nothing => "it has had no fault, and no failover has taken place",
        };
        let finding = || REFUSAL_HAS_REASON.broken(format!("node {node} {what}, although {lack}"));
        (!is_excused).then(|| finding().servers([*node]).since(time.start).at(time.end))
    }

    fn is_short(&self, deployment: &Deployment, world: &Circumstances) -> bool {
        let holds = |test: &dyn Fn(&Engine) -> bool| deployment.inspect(self.node, test) == Some(true);
        let has_small_buffer = |it: &Engine| it.output_limit_of_replicas().hard_bytes < BURST_BYTES_MAX;
        match self.resource {
            Resource::Memory => {
                holds(&|it| lacks_memory(it, figures::now_at(deployment, self.node).wall.millis()))
            }
            Resource::Disk | Resource::AuditBuffer => has_had_disk_trouble(deployment, self.node),
            Resource::Peer => world.has_faults(),
            Resource::ReplicaBuffer => {
                world.has_faults() || world.has_adoption(self.node, &self.time) || holds(&has_small_buffer)
            }
            Resource::Nothing => false,
        }
    }
}

/// What has expired does not count. The keys of a load may have come and gone, so half of the limit is enough.
fn lacks_memory(engine: &Engine, now_ms: i64) -> bool {
    let mut live_bytes = 0;
    for database in &engine.keyspace.databases {
        each_entry(database, |entry| {
            live_bytes += entry.memory_bytes() * usize::from(entry.expiry().is_none_or(|at| at >= now_ms))
        });
    }
    (1..2 * live_bytes + SPARE_BYTES).contains(&(engine.config.maxmemory_bytes as usize))
}

/// As in Redis, a server whose save has failed refuses writes until the next one, however long ago that was.
fn has_had_disk_trouble(deployment: &Deployment, node: Number) -> bool {
    let now = deployment.now();
    World::current().on_disk(deployment.id(node), |disk, _| {
        !disk.troubled_until(now).is_zero() || disk.capacity_bytes() < u64::MAX
    })
}

/// The number of a node's process, and the counters of that process.
type Counters = (u32, Vec<(String, f64)>);

/// The counters of [`DROPS`] at one moment.
pub(crate) struct Drops {
    at: Duration,
    counts: Vec<Counters>,
}

impl Drops {
    pub fn of(deployment: &Deployment) -> Drops {
        let read = |node| figures::read(deployment, node, &DROPS.map(|(name, _)| name)).unwrap_or_default();
        let counts = (0..deployment.len()).map(|node| (deployment.life(node), read(node))).collect();
        Drops { at: deployment.now(), counts }
    }

    /// A refusal for each counter that has risen since an earlier moment.
    pub fn since(&self, earlier: &Drops) -> Vec<Refusal> {
        let both = earlier.counts.iter().zip(&self.counts).enumerate();
        let of_node = |(node, (before, after)): (Number, (&Counters, &Counters))| {
            let count = |all: &[(String, f64)], name| all.iter().find(|it| it.0 == name).map(|it| it.1);
            DROPS.map(|(name, resource)| {
                let rise = count(&after.1, name)? - count(&before.1, name).filter(|_| before.0 == after.0)?;
                let what = format!("has counted {rise} more {name}");
                (rise > 0.0).then_some(Refusal { node, time: earlier.at..self.at, what, resource })
            })
        };
        both.flat_map(of_node).flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn all_counters_exist() {
        super::DROPS.iter().for_each(|(name, _)| assert!(super::figures::exists(name), "{name}"));
    }
}
