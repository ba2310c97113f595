//! States of a member that last while an [incident](super::incidents) happens. The group has to serve meanwhile.

use std::time::Duration;

use seawall_ha::group::space::RESERVE_BYTES;
use seawall_scenario::Harm;

use super::disks::{files_of, put_files};
use super::incidents::change_base;
use super::operator::{Step, reconnect, timeout};
use crate::deployment::Number;
use crate::events::Rule;
use crate::faults::apply::{self, SlowDisk};
use crate::faults::strike::{Severity, Striker};
use crate::run::Run;
use crate::topology::{Group, Topology, ask};

const FULL_DISK: Rule =
    Rule::new("full-disk", "A group with full disks refuses writes, and serves reads.").of("P14");

/// Its name, and a function that begins it at a member, awaits the incident, and ends it.
pub(super) type Condition = (&'static str, for<'a> fn(&'a Run<Group>, Number, Step<'a>) -> Step<'a>);

/// All members can serve in them.
pub(super) const MILD: [Condition; 4] = [
    ("nothing", |_, _, incident| incident),
    ("slow syncs", |run, _, incident| {
        Box::pin(slow_syncs(run, run.topology.voters(), Duration::from_millis(20), incident))
    }),
    ("restore drill", |run, node, incident| Box::pin(drill(run, node, incident))),
    ("full disks before", |run, _, incident| Box::pin(async { fill_disks(run).await.and(incident.await) })),
];

/// One member must not serve in them, or could not be replaced.
pub(super) const SEVERE: [Condition; 7] = [
    ("very slow syncs", |run, _, incident| {
        Box::pin(slow_syncs(run, run.topology.voters(), timeout(run) * 2 / 5, incident))
    }),
    ("wrong clock", |run, node, incident| Box::pin(wrong_clock(run, follower(run, node), incident))),
    ("low maxmemory", |run, node, incident| Box::pin(low_memory(run, follower(run, node), incident))),
    ("hanging syncs", |run, node, incident| {
        Box::pin(slow_syncs(run, vec![node], 4 * timeout(run), incident))
    }),
    ("full disk", |run, node, incident| Box::pin(full_disk(run, node, incident))),
    ("other data", |run, node, incident| Box::pin(other_data(run, follower(run, node), incident))),
    ("bad name server", |run, node, incident| Box::pin(bad_names(run, node, incident))),
];

fn follower(run: &Run<Group>, node: Number) -> Number {
    (node + usize::from(node == run.shared.primary.get())) % run.topology.voters().len()
}

/// Waits until GROUP INFO at the primary has this text.
async fn await_warning(run: &Run<Group>, text: &str) -> Result<(), String> {
    let has_it = |engine: &seawall_engine::Engine| engine.group.as_ref()?.group.info().find(text).map(drop);
    let check = || {
        run.deployment
            .inspect(run.shared.primary.get(), has_it)
            .flatten()
            .ok_or(format!("no warning has '{text}'"))
    };
    run.shared.wait(3 * timeout(run), "after a member has begun to differ", check).await
}

async fn wrong_clock(run: &Run<Group>, node: Number, incident: Step<'_>) -> Result<(), String> {
    const AHEAD_US: i64 = 7_200_000_000;
    run.sim.jump_wall_clock(run.machine(node), AHEAD_US);
    await_warning(run, "The clock of").await?;
    incident.await.map(|()| run.sim.jump_wall_clock(run.machine(node), -AHEAD_US))
}

async fn low_memory(run: &Run<Group>, node: Number, incident: Step<'_>) -> Result<(), String> {
    ask(node, &["CONFIG", "SET", "maxmemory", "1", "maxmemory-policy", "allkeys-lru"]).await;
    await_warning(run, "maxmemory").await?;
    incident.await?;
    ask(node, &["CONFIG", "SET", "maxmemory", "0", "maxmemory-policy", "noeviction"]).await;
    Ok(())
}

async fn slow_syncs(
    run: &Run<Group>,
    nodes: Vec<Number>,
    latency: Duration,
    incident: Step<'_>,
) -> Result<(), String> {
    let slow = SlowDisk { sync: latency / 2..latency, block: Duration::ZERO..Duration::ZERO };
    nodes.iter().for_each(|node| apply::break_disk(&run.sim, run.machine(*node), Harm::SlowDisk, &slow));
    incident.await.map(|()| {
        nodes.iter().for_each(|node| apply::mend_disk(&run.sim, run.machine(*node), Harm::SlowDisk))
    })
}

fn leave_free(run: &Run<Group>, node: Number, bytes: u64) {
    let used = run.sim.used_bytes(run.machine(node));
    run.sim.change_disk(run.machine(node), |disk| disk.capacity_bytes = used.saturating_add(bytes));
}

async fn full_disk(run: &Run<Group>, node: Number, incident: Step<'_>) -> Result<(), String> {
    leave_free(run, node, RESERVE_BYTES * 3 / 4);
    incident.await.map(|()| leave_free(run, node, u64::MAX))
}

/// Another program takes all space at once, at all members.
async fn fill_disks(run: &Run<Group>) -> Result<(), String> {
    for bytes in [64 * RESERVE_BYTES, 0] {
        run.topology.voters().into_iter().for_each(|node| leave_free(run, node, bytes));
        run.pass(2 * timeout(run)).await?;
    }
    let primary = run.shared.primary.get();
    let [read, write] = [ask(primary, &["DBSIZE"]).await, ask(primary, &["SET", "unnoted:full", "1"]).await];
    run.topology.voters().into_iter().for_each(|node| leave_free(run, node, u64::MAX));
    let is_refused = write.as_ref().and_then(|it| it.as_error()).is_some_and(|it| it.starts_with(b"MISCONF"));
    match read.as_ref().and_then(|it| it.as_integer()) {
        Some(_) if is_refused => run.pass(timeout(run)).await.and(run.recover().await),
        _ => Err(FULL_DISK
            .broken(format!("a read gets {read:?}, and a write {write:?}"))
            .servers([primary])
            .into()),
    }
}

/// A value in a member's base changes without a trace. The incident may fall into the repair.
async fn other_data(run: &Run<Group>, node: Number, incident: Step<'_>) -> Result<(), String> {
    run.topology.rules.borrow_mut().altered = Some(node);
    change_base(run, node, true);
    run.revive(node);
    run.pass(timeout(run) * (1 + run.below(30) as u32) / 10).await?;
    incident.await?;
    let is_repaired = || run.topology.check_order().and(run.topology.check_copies());
    run.shared.wait(30 * timeout(run), "after a value has changed at one member", is_repaired).await?;
    run.topology.rules.borrow_mut().altered = None;
    Ok(())
}

/// A member that starts meanwhile knows no address, so this ends with a start.
async fn bad_names(run: &Run<Group>, node: Number, incident: Step<'_>) -> Result<(), String> {
    let striker = Striker::new(&run.sim, run.sim.random("names", node as u64), Severity::USUAL);
    let lives = || run.topology.voters().into_iter().map(|node| run.deployment.life(node)).sum::<u32>();
    let (before, is_over) = (lives(), std::cell::Cell::new(false));
    let has_ended = || (is_over.get() || lives() != before).then_some(()).ok_or_else(String::new);
    let breaking =
        striker.break_names(run.shared.wait(Duration::from_secs(600), "in an incident", has_ended));
    tokio::join!(breaking, async { (incident.await, is_over.set(true)) }).1.0
}

/// A copy of a member's directory is forced on a spare machine, which then reaches the group.
async fn drill(run: &Run<Group>, node: Number, incident: Step<'_>) -> Result<(), String> {
    let spare = run.deployment.len() - 1;
    put_files(run, spare, &files_of(run, node));
    run.sim.partition(&[run.machine(spare)], &run.deployment.ids());
    run.sim.restart(run.machine(spare));
    run.pass(timeout(run) + Duration::from_millis(300)).await?;
    ask(spare, &["GROUP", "FORCE", "CONFIRM"]).await;
    run.pass(timeout(run) / 2).await?;
    reconnect(run, spare);
    incident.await.map(|()| run.sim.crash(run.machine(spare)))
}
