//! The rules about cold values that need to know the workload.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::Setup;
use super::requests::UNDECLARED;
use crate::deployment::Number;
use crate::events::{Finding, Rule};
use crate::flex::on_ssd;
use crate::probe::{Met, times_met};
use crate::replies::{accuse, running};
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::topology::Replicated;
use crate::world::World;

const MEMORY: Rule = Rule::new(
    "flex-memory",
    "While values can be spilled, the data take at most 1.15 times maxmemory, whatever a request names.",
);
pub(super) const WRITERS_WAIT: Rule = Rule::new(
    "flex-no-eviction",
    "Nothing is evicted or refused while spilling can help, and only a cache evicts.",
);
const BLOCKING: Rule = Rule::new(
    "flex-blocking",
    "Only undeclared keys are read blocking, and those that do not fit into memory together.",
);
const ENDS: Rule = Rule::new("flex-request-ends", "No request has its values fetched again and again.");
const IDLE: Rule = Rule::new("flex-idle", "An idle server has no pins and no I/O.");

/// What the manual's sizing rule leaves above `maxmemory`, scaled down like all sizes here. The list of the reads that a
/// request waits for grows with that request, and counts no more than its input does.
const SPARE_BYTES: usize = 32 << 10;
/// An operation may hang for 33 s.
const BUSY_MAX: Duration = Duration::from_secs(45);
/// Many times what all clients can ask for at once, and what a compaction of the whole file needs.
const READS_MAX: u64 = 5000;
const OPERATIONS_MAX: u64 = 30_000;
/// Longer than two ticks of the server.
const IDLE_MIN: Duration = Duration::from_millis(250);

pub(super) fn watch(setup: &Setup) {
    SimRuntime::spawn(watch_blocking_reads(setup.run.sim.clone()));
    for node in 0..setup.run.deployment.len() {
        let (deployment, has_room, mut is_excused) = (setup.run.deployment.clone(), setup.has_room, false);
        let (mut progress, mut batches) = ((0, 0), 0);
        World::current().observers.add(move |moment| {
            let met = times_met(deployment.id(node), "flex: batch makes room between its commands");
            let has_batch = std::mem::replace(&mut batches, met) != met;
            let check = |it: &Engine| {
                check_memory(it, has_batch, &mut is_excused)
                    .or_else(|| check_progress(it, &mut progress))
                    .or_else(|| check_evictions(it, has_room))
            };
            if moment.polled == deployment.id(node)
                && let Some(finding) = deployment.inspect(node, check).flatten()
            {
                accuse(moment.polled, finding);
            }
        });
    }
}

/// A server that could not spill is excused until it is within its limit again. A batch cannot wait for the reads
/// that hold the last segments of a file which is more than half full.
fn check_memory(engine: &Engine, has_batch: bool, is_excused: &mut bool) -> Option<Finding> {
    let (tiering, limit) = (&engine.flex.as_ref()?.tiering, engine.config.maxmemory_bytes as usize);
    let bytes = engine.keyspace.memory_bytes() + engine.incoming_bytes() + tiering.store.buffer_bytes();
    let bytes = bytes + tiering.store.block_memory_bytes();
    let room = tiering.store.room_bytes();
    let is_full = room == 0 || has_batch && room < tiering.store.live_bytes();
    *is_excused =
        tiering.status() != seawall_data::flex::Status::Ok || is_full || *is_excused && bytes > limit;
    let (own, counts) = (tiering.store.buffer_bytes(), tiering.store.counts());
    let text = || {
        format!(
            "the data take {bytes} bytes with a maxmemory of {limit}, {own} of them for I/O. The file has room for {room}: {counts:?}"
        )
    };
    (bytes > limit + SPARE_BYTES && !*is_excused).then(|| MEMORY.broken(text()))
}

/// `progress` has the number of uses of keys, and the number of reads at the last of them.
fn check_progress(engine: &Engine, progress: &mut (u64, u64)) -> Option<Finding> {
    let reads = engine.flex.as_ref()?.tiering.store.counters.borrow().reads;
    let uses = engine.changes + engine.stats.keyspace_hits;
    if uses != progress.0 {
        *progress = (uses, reads);
    }
    (reads > progress.1 + READS_MAX)
        .then(|| ENDS.broken(format!("{READS_MAX} values are fetched, and none is used")))
}

fn check_evictions(engine: &Engine, has_room: bool) -> Option<Finding> {
    let (count, policy) = (engine.stats.evicted_keys, engine.config.maxmemory_policy.name());
    let text = || format!("{count} keys are evicted without need, with the policy {policy}");
    (count > 0 && (has_room || policy == "noeviction")).then(|| WRITERS_WAIT.broken(text()))
}

async fn watch_blocking_reads(sim: Simulation) {
    let command = Rc::new(Cell::new(""));
    let (noted, wide_poll) = (command.clone(), Cell::new(None));
    let is_unexpected = move |met: &Met| {
        noted.set(running());
        let poll = || Some((met.node, World::current().on_env(|env| env.now)));
        if met.name.ends_with("goes value by value") || met.name.starts_with("flex: batch makes room") {
            wide_poll.set(poll());
        }
        met.name == "flex: blocking read" && !UNDECLARED.contains(&running()) && wide_poll.get() != poll()
    };
    let node = sim.next_event(is_unexpected).await.node;
    accuse(node, BLOCKING.broken(format!("the whole node waits for a read of '{}'", command.get())));
}

/// Call it while the clients are held.
pub(super) async fn await_idle(run: &Run<Replicated>) -> Result<(), String> {
    let operations = |node| on_ssd(run.machine(node), |ssd| ssd.operations);
    let (deadline, first) = (run.now() + BUSY_MAX, [0, 1].map(operations));
    loop {
        let before = [0, 1].map(|node| operations_if_idle(run, node));
        run.pass(IDLE_MIN).await?;
        let is_busy =
            |node: &Number| before[*node].is_none() || before[*node] != operations_if_idle(run, *node);
        let Some(node) = (0..2).find(is_busy) else { return Ok(()) };
        if run.now() > deadline || operations(node) > first[node] + OPERATIONS_MAX {
            return Err(IDLE
                .broken(format!("node {node} has no clients, and its SSD gets no rest"))
                .servers([node])
                .into());
        }
    }
}

fn operations_if_idle(run: &Run<Replicated>, node: Number) -> Option<u64> {
    let is_idle = |engine: &Engine| {
        engine.flex.iter().all(|it| it.tiering.store.is_idle() && it.tiering.waiters.ids().next().is_none())
    };
    run.deployment.inspect(node, is_idle)?.then(|| on_ssd(run.machine(node), |ssd| ssd.operations))
}
