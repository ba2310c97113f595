//! What happens to the primary of a group, and to whole groups.

use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::output;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::disk::{Effect, Operation, Trap, When};
use crate::events::Rule;
use crate::faults::{Fault, apply};
use crate::probe::times_met;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::topology::{Group, Pending, Topology, ask};

const IN_TIME: Rule = Rule::new(
    "group-failover",
    "With a sound majority a failed primary is replaced within three timeouts, and a killed one within half a second.",
)
.of("P14");

const STAYS: Rule = Rule::new("primary-stays", "A primary that a majority hears keeps its role.").of("P14");

/// Half a second for an election, and a hiccup of a processor.
const AFTER_KILL_MAX: Duration = Duration::from_millis(500);
const STOP_MAX: Duration = Duration::from_secs(60);

pub(super) type Step<'a> = Pending<'a, Result<(), String>>;

pub(super) fn nothing(_: &Run<Group>) -> Step<'_> {
    Box::pin(async { Ok(()) })
}

pub(super) fn timeout(run: &Run<Group>) -> Duration {
    let of = |node| run.deployment.inspect(node, |engine| engine.config.group.timeout_ms);
    Duration::from_millis(run.topology.voters().into_iter().find_map(of).unwrap_or(2000))
}

/// Cuts the primary off in one of several ways, pauses it, or asks for a failover.
pub(super) fn depose(run: &Run<Group>) -> Step<'_> {
    Box::pin(async {
        match run.below(6) {
            4 => return read_at_deposed(run).await,
            5 => return depose_twice(run).await,
            0 => drop(run.topology.hand_over(run.pick(&run.topology.voters())).await),
            1 => {
                run.injector(40 + run.below(1000), &[], &Rc::default()).strike_primary(&[Fault::Pause]).await
            }
            _ => cut_off(run, run.shared.primary.get(), timeout(run) * (5 + run.below(20) as u32) / 10).await,
        }
        Ok(())
    })
}

async fn cut_off(run: &Run<Group>, node: Number, lasting: Duration) {
    run.sim.count("fault primary cut off");
    let others: Vec<_> =
        run.topology.voters().into_iter().filter(|other| *other != node).map(|it| run.machine(it)).collect();
    apply::part(&run.sim, &[run.machine(node)], &others, lasting).await;
}

/// Cuts the primary off from all but the operator, until another member serves. Returns that one.
pub(super) async fn replace(
    run: &Run<Group>,
    old: Number,
    meanwhile: impl Future<Output = ()>,
) -> Result<Option<Number>, String> {
    let servers = (0..run.deployment.len()).filter(|node| *node != old).map(|node| run.machine(node));
    let others: Vec<_> = servers.chain(run.machines().iter().map(|machine| machine.id)).collect();
    run.sim.partition(&[run.machine(old)], &others);
    meanwhile.await;
    let until = run.now() + 3 * timeout(run);
    while run.shared.primary.get() == old && run.now() < until {
        run.pass(Duration::from_millis(20)).await?;
    }
    Ok(Some(run.shared.primary.get()).filter(|new| *new != old))
}

pub(super) fn reconnect(run: &Run<Group>, node: Number) {
    let all = run.deployment.ids().into_iter().chain(run.machines().into_iter().map(|machine| machine.id));
    run.sim.join(&[run.machine(node)], &all.filter(|id| *id != run.machine(node)).collect::<Vec<_>>());
}

/// The old primary's clock is so slow that it does not step down in time. It gets a read after its successor a write.
async fn read_at_deposed(run: &Run<Group>) -> Result<(), String> {
    let old = run.shared.primary.get();
    run.sim.set_clock_drift(run.machine(old), -900_000_000);
    if let Some(new) = replace(run, old, async {}).await? {
        ask(new, &["INCR", "unnoted:latest"]).await;
        ask(old, &["GET", "unnoted:latest"]).await;
    }
    run.sim.set_clock_drift(run.machine(old), 0);
    reconnect(run, old);
    Ok(())
}

/// [`replace`], while the old primary gets a long write that is never committed.
async fn replace_diverged(run: &Run<Group>, old: Number) -> Result<Option<Number>, String> {
    let long = ".".repeat(30_000);
    let write = async {
        drop(SimRuntime::timeout(Duration::from_millis(100), ask(old, &["SET", "unnoted:long", &long])).await)
    };
    replace(run, old, write).await
}

/// The old primary comes back, and loses its power at one of the first syncs after that.
async fn interrupt_truncation(run: &Run<Group>) -> Result<(), String> {
    let old = run.shared.primary.get();
    replace_diverged(run, old).await?;
    let trap = Trap::on(&[Operation::Sync], Effect::PowerLoss(When::Before));
    run.sim.set_trap(run.machine(old), Trap { path: ".incr.aof".into(), skip: run.pick(&[0, 0, 1]), ..trap });
    reconnect(run, old);
    let passed = run.pass(2 * timeout(run)).await;
    run.sim.clear_traps(run.machine(old));
    passed
}

/// The old primary comes back when its successor is cut off.
async fn depose_twice(run: &Run<Group>) -> Result<(), String> {
    let old = run.shared.primary.get();
    let new = replace_diverged(run, old).await?;
    reconnect(run, old);
    if let Some(new) = new {
        run.sim.count("two primaries deposed in a row");
        cut_off(run, new, 2 * timeout(run)).await;
    }
    Ok(())
}

/// Ends the primary, or all members at once, and starts them again.
pub(in crate::scenario) fn restart(run: &Run<Group>) -> Step<'_> {
    Box::pin(async {
        let (all, primary) = (run.topology.members(), run.shared.primary.get());
        match run.below(5) {
            0 => {
                all.iter().for_each(|node| apply::end_process(&run.sim, run.machine(*node), Harm::PowerLoss))
            }
            1 => apply::end_process(&run.sim, run.machine(primary), Harm::Kill),
            2 if run.deployment.is_up(primary) => stop(run, primary).await?,
            3 => interrupt_truncation(run).await?,
            _ => return depose(run).await,
        }
        run.pass(Duration::from_millis(1 + run.below(1500))).await?;
        all.into_iter().for_each(|node| run.shared.restart(node, run.persistence.kept(false)));
        Ok(())
    })
}

/// SIGTERM. A pause or a slow disk delays the end. If the last save fails, the server goes on, and gets another.
pub(super) async fn stop(run: &Run<Group>, node: Number) -> Result<(), String> {
    let life = run.deployment.life(node);
    let failures = || times_met(run.machine(node), "shutdown: fails");
    let seen = std::cell::Cell::new(failures());
    run.deployment.terminate(node);
    let has_ended = || !run.deployment.is_up(node) || run.deployment.life(node) != life;
    run.shared
        .wait(STOP_MAX, "after SIGTERM", || {
            if !has_ended() && seen.replace(failures()) != failures() {
                run.deployment.terminate(node);
            }
            has_ended().then_some(()).ok_or(format!("node {node} still runs"))
        })
        .await
}

/// Cuts off the primary of a group in order. Measures how long the group is without one.
pub(super) fn time_failover(run: &Run<Group>) -> Step<'_> {
    Box::pin(async {
        match run.below(8) {
            0..3 => return output::try_leaks(run).await,
            3 => return output::read_expired(run).await,
            4 => return write_long_entry(run).await,
            5 => read_at_deposed(run).await?,
            _ => {}
        }
        settle(run).await?;
        let (old, began, is_killed) = (run.shared.primary.get(), run.now(), run.below(2) == 0);
        let limit = if is_killed { AFTER_KILL_MAX } else { 3 * timeout(run) };
        // A member does not vote while it applies an entry whose cold values it reads one by one.
        let others = (0..run.deployment.len()).filter(|node| *node != old);
        let blocked =
            || others.clone().map(|node| run.deployment.time_of_cold_requests(node)).sum::<Duration>();
        let blocked_before = blocked();
        if is_killed {
            run.sim.crash(run.machine(old))
        } else {
            run.sim.pause(run.machine(old))
        }
        let is_replaced =
            || (run.shared.primary.get() != old).then_some(()).ok_or("no member takes over".into());
        run.shared.wait(10 * limit, "after the primary has failed", is_replaced).await?;
        let (took, blocked) = (run.now() - began, blocked().saturating_sub(blocked_before));
        if took > limit + blocked {
            let text = format!(
                "node {old} is replaced after {took:?}, with {blocked:?} of requests for cold values"
            );
            return Err(IN_TIME.broken(text).since(began).into());
        }
        Ok(())
    })
}

/// Links that a fault has left broken are found within a timeout, and opened again within another. A thin link
/// first delivers what it has accepted, at its low rate.
async fn settle(run: &Run<Group>) -> Result<(), String> {
    let all = run.deployment.ids();
    let backlog = all.iter().flat_map(|from| all.iter().map(|to| run.sim.link_backlog(*from, *to))).max();
    run.pass(backlog.unwrap_or_default() + 2 * timeout(run) + Duration::from_secs(1)).await?;
    run.recover().await
}

/// One entry takes two timeouts to reach the followers.
async fn write_long_entry(run: &Run<Group>) -> Result<(), String> {
    const BYTES: u64 = 1 << 20;
    settle(run).await?;
    let (primary, rate) = (run.shared.primary.get(), BYTES * 500 / timeout(run).as_millis() as u64);
    for follower in run.topology.voters().into_iter().filter(|node| *node != primary) {
        run.sim.change_link(run.machine(primary), run.machine(follower), |link| link.rate = Some(rate));
    }
    let mut client = Client::connect(address(primary), 10 * timeout(run)).await.map_err(|e| e.to_string())?;
    let reply = client.call(&["SET", "unnoted:long", &".".repeat(BYTES as usize)]).await;
    run.sim.heal();
    let text = format!("a long entry costs node {primary} its role: {reply:?}");
    match reply.is_ok_and(|reply| reply.as_error().is_none()) {
        true => client.call(&["DEL", "unnoted:long"]).await.map(drop).map_err(|e| e.to_string()),
        false => Err(STAYS.broken(text).servers([primary]).into()),
    }
}
