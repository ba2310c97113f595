//! When all clients have gone, each backlog is empty, and a server keeps nothing for them.

use std::cell::RefCell;

use seawall_engine::Engine;
use tikv_jemalloc_ctl::thread::{allocatedp, deallocatedp};

use super::{await_recovery, figures};
use crate::deployment::{Deployment, Number};
use crate::events::{Finding, Rule};
use crate::probe::decline;
use crate::server;
use crate::workload::replicated::Shared;

const AT_REST: Rule =
    Rule::new("at-rest", "Without clients a server has no backlog, and keeps nothing for a client.")
        .of("P17");
const UNCOUNTED_MEMORY: Rule =
    Rule::new("uncounted-memory", "A server's allocations take little more memory than it counts.").of("P17");

/// The figures of INFO that are 0 at rest: those of clients, of work on files, of replication, and of waits.
const EMPTY: [&str; 38] = [
    "blocked_clients",
    "tracking_clients",
    "watching_clients",
    "clients_in_timeout_table",
    "total_watched_keys",
    "total_blocking_keys",
    "total_blocking_keys_on_nokey",
    "long_reads",
    "long_reads_bytes",
    "postponed_clients",
    "pubsub_clients",
    "pubsub_channels",
    "pubsub_patterns",
    "pubsubshard_channels",
    "tracking_total_prefixes",
    "lazyfree_pending_objects",
    "loading",
    "current_cow_size",
    "rdb_bgsave_in_progress",
    "aof_rewrite_in_progress",
    "aof_buffer_length",
    "unsynced_bytes",
    "config_unsaved",
    "unreplicated_bytes",
    "commit_lag_bytes",
    "mem_replica_full_sync_buffer",
    "mem_cluster_slot_migration_output_buffer",
    "mem_cluster_slot_migration_input_buffer",
    "slot_migrations",
    "slots_unserved",
    "sync_refused",
    "link_stopped",
    "region_pending_keys",
    "waiting_activities",
    "paused_timeout_milliseconds",
    "writes_delayed_",
    "longest_wait_seconds",
    "background_backlog_seconds_",
];

/// The tables of commands, Lua and the buffers of a server without clients.
const FIXED_BYTES: u64 = 6 << 20;

/// Waits until each of these servers has been at rest. Heartbeats keep them from being so all at one moment.
pub(crate) async fn await_rest(shared: &Shared, nodes: Vec<Number>) -> Result<(), String> {
    let (deployment, left) = (&shared.deployment, RefCell::new(nodes));
    let check = || {
        left.borrow_mut().retain(|node| unfinished(deployment, *node).is_some());
        left.borrow().is_empty().then_some(()).ok_or_else(String::new)
    };
    await_recovery(shared, "at rest", || false, check).await.map_err(|why| {
        let first = left.borrow().first().and_then(|node| Some((*node, unfinished(deployment, *node)?)));
        match first.filter(|_| shared.onlooker.broken().is_none()) {
            Some((node, what)) => AT_REST
                .broken(format!("long after its last client, node {node} {what}"))
                .servers([node])
                .into(),
            None => why,
        }
    })
}

fn unfinished(deployment: &Deployment, node: Number) -> Option<String> {
    let Some(found) = figures::read(deployment, node, &EMPTY) else { return Some("does not run".into()) };
    let has_replicas = deployment.look(node).is_some_and(|it| !it.streaming.is_empty());
    let keeps_only_log = deployment.inspect(node, Engine::keeps_only_log) == Some(true);
    let can_end = |name: &str| match name {
        // Such a member copies another member's base, and waits until one has a later base than its own.
        "aof_rewrite_in_progress" => !keeps_only_log,
        "unreplicated_bytes" => has_replicas,
        // Sentinels stay subscribed.
        "pubsub_clients" | "pubsub_channels" => server::machines().len() <= deployment.len(),
        // The simulated allocator reports new holes all the time.
        _ => name != "background_backlog_seconds_defrag",
    };
    let (name, value) = found.into_iter().find(|(name, value)| *value != 0.0 && can_end(name))?;
    Some(format!("still has {name}:{value}"))
}

/// What this thread has allocated and freed since it began.
#[allow(unsafe_code)]
fn allocated_and_freed_bytes() -> Option<(u64, u64)> {
    let (allocated, freed) = (allocatedp::read().ok()?, deallocatedp::read().ok()?);
    // SAFETY: the counters live as long as this thread, and no destructor of a thread calls this.
    Some(unsafe { (allocated.get(), freed.get()) })
}

/// Ends a server's process, and compares the memory that this frees with what the server has counted. All nodes share
/// one allocator, so only its end shows what a node really held. The amount depends on the build, and must not affect
/// the course of a run.
pub(crate) fn check_uncounted_memory(deployment: &Deployment, node: Number) -> Option<Finding> {
    let counted = deployment.inspect(node, Engine::used_memory)? as u64;
    let before = allocated_and_freed_bytes()?;
    deployment.sim().crash(deployment.id(node));
    let after = allocated_and_freed_bytes()?;
    let held = (after.1 - before.1).saturating_sub(after.0 - before.0);
    tracing::info!("node {node} has held {held} bytes, and counted {counted}");
    if held == 0 {
        decline(UNCOUNTED_MEMORY.name, "the program has another allocator");
    }
    let text = || format!("node {node} holds {held} bytes of memory, and counts {counted}");
    (held > counted / 2 * 3 + FIXED_BYTES).then(|| UNCOUNTED_MEMORY.broken(text()).servers([node]))
}

#[cfg(test)]
mod tests {
    #[test]
    fn all_figures_exist() {
        super::EMPTY.iter().for_each(|name| assert!(super::figures::exists(name), "{name}"));
    }
}
