//! Things that happen to a member of a group, or to all. Each ends by itself.

use std::time::Duration;

use seawall_scenario::Harm;

use super::disks::{edit_file, files_of, put_files, rejoin};
use super::operator::{Step, stop, timeout};
use crate::deployment::Number;
use crate::faults::apply;
use crate::run::Run;
use crate::topology::{Group, ask};

/// Its name, and what it does with the member that it is aimed at.
pub(in crate::scenario) type Incident = (&'static str, fn(&Run<Group>, Number) -> Step<'_>);

/// The value of a key that no client uses.
pub(super) const CANARY: &str = "canary-value";

/// They may overlap with anything.
pub(in crate::scenario) const OVERLAPPING: [Incident; 5] = [
    ("missed rewrite", |run, node| Box::pin(miss_rewrite(run, node))),
    ("FAILOVER", |run, node| Box::pin(fail_over(run, node))),
    ("SIGTERM", |run, node| Box::pin(terminate(run, node))),
    ("killed links", |_, node| Box::pin(send(node, &["CLIENT", "KILL", "TYPE", "replica"]))),
    ("lost answers", |run, node| Box::pin(lose_answers(run, node))),
];

/// They leave all disks as they are.
pub(super) const HARMLESS: [Incident; 5] = [
    ("kill of the primary", |run, _| Box::pin(kill(run, run.shared.primary.get(), Harm::Kill))),
    ("power loss", |run, node| Box::pin(kill(run, node, Harm::PowerLoss))),
    ("all links cut", |run, _| Box::pin(cut_all(run))),
    ("endless script", |run, _| Box::pin(send(run.shared.primary.get(), &["EVAL", ENDLESS, "0"]))),
    ("outage", |run, node| Box::pin(outage(run, node, |_, _| ()))),
];

/// They need all other members.
pub(super) const DESTRUCTIVE: [Incident; 8] = [
    ("earlier files", |run, node| Box::pin(go_back(run, node))),
    ("earlier files in an outage", |run, node| Box::pin(go_back_in_outage(run, node))),
    ("jump at the primary", |run, _| Box::pin(jump(run))),
    ("wipe", |run, node| Box::pin(wipe(run, run.pick(&[0, node])))),
    ("cut log", |run, node| Box::pin(outage(run, node, cut_log))),
    ("changed base", |run, node| Box::pin(outage(run, node, |run, node| change_base(run, node, false)))),
    ("exchanged directories", |run, node| Box::pin(outage(run, node, exchange_directories))),
    ("lost majority", |run, node| Box::pin(lose_majority(run, node))),
];

const ENDLESS: &str = "redis.call('SET', 'unnoted:endless', 1) while true do end";

async fn send(node: Number, words: &[&str]) -> Result<(), String> {
    ask(node, words).await;
    Ok(())
}

async fn rest(run: &Run<Group>) -> Result<(), String> {
    run.pass(Duration::from_millis(1) + timeout(run) * run.pick(&[0, 1, 8, 25]) / 10).await
}

async fn fail_over(run: &Run<Group>, to: Number) -> Result<(), String> {
    match to == run.shared.primary.get() {
        true => send(to, &["FAILOVER"]).await,
        false => send(run.shared.primary.get(), &["FAILOVER", "TO", &run.deployment.host(to), "6379"]).await,
    }
}

async fn terminate(run: &Run<Group>, node: Number) -> Result<(), String> {
    if run.deployment.is_up(node) && run.topology.voters().contains(&node) {
        stop(run, node).await?;
        rest(run).await?;
        run.shared.restart(node, run.persistence.kept(false));
    }
    Ok(())
}

async fn kill(run: &Run<Group>, node: Number, harm: Harm) -> Result<(), String> {
    apply::end_process(&run.sim, run.machine(node), harm);
    rest(run).await.map(|()| run.revive(node))
}

/// What the member sends arrives.
async fn lose_answers(run: &Run<Group>, node: Number) -> Result<(), String> {
    let fault = apply::LinkFault::cut(
        others(run, node).into_iter().map(|it| (run.machine(it), run.machine(node))).collect(),
    );
    fault.begin(&run.sim);
    rest(run).await.map(|()| fault.end(&run.sim))
}

/// The others compact their logs while the member is away, so it has to copy a base.
async fn miss_rewrite(run: &Run<Group>, node: Number) -> Result<(), String> {
    let machines: Vec<_> = others(run, node).into_iter().map(|it| run.machine(it)).collect();
    run.sim.partition(&[run.machine(node)], &machines);
    run.pass(timeout(run) * 5 / 4).await?;
    send(run.shared.primary.get(), &["BGREWRITEAOF"]).await?;
    rest(run).await.map(|()| run.sim.join(&[run.machine(node)], &machines))
}

/// The clock of the primary is two hours ahead for a while.
async fn jump(run: &Run<Group>) -> Result<(), String> {
    let machine = run.machine(run.shared.primary.get());
    run.sim.jump_wall_clock(machine, 7_200_000_000);
    run.pass(timeout(run)).await.map(|()| run.sim.jump_wall_clock(machine, -7_200_000_000))
}

fn others(run: &Run<Group>, node: Number) -> Vec<Number> {
    run.topology.voters().into_iter().filter(|other| *other != node).collect()
}

async fn cut_all(run: &Run<Group>) -> Result<(), String> {
    let all: Vec<_> = run.topology.voters().into_iter().map(|node| run.machine(node)).collect();
    apply::part(&run.sim, &all, &all, timeout(run) * 3 / 2).await;
    Ok(())
}

/// A minority without the primary and this node misses some writes. Returns it.
async fn let_minority_lag(run: &Run<Group>, node: Number) -> Vec<Number> {
    let (primary, all) = (run.shared.primary.get(), run.topology.voters());
    let lagging: Vec<Number> =
        others(run, node).into_iter().filter(|it| *it != primary).take(all.len() / 2).collect();
    let machines: Vec<_> = lagging.iter().map(|node| run.machine(*node)).collect();
    apply::part(&run.sim, &machines, &[run.machine(primary)], Duration::from_millis(run.below(400))).await;
    lagging
}

/// All members are killed, and come back one by one. The primary is often the last.
async fn outage(
    run: &Run<Group>,
    node: Number,
    meanwhile: impl Fn(&Run<Group>, Number),
) -> Result<(), String> {
    let (primary, lagging) = (run.shared.primary.get(), let_minority_lag(run, node).await);
    run.topology.voters().into_iter().for_each(|node| run.sim.crash(run.machine(node)));
    meanwhile(run, node);
    let first = lagging.into_iter().chain([run.pick(&[node, node, primary])]);
    for node in first.chain(others(run, primary)).chain([primary]).filter(|node| !run.deployment.is_up(*node))
    {
        run.revive(node);
        rest(run).await?;
    }
    Ok(())
}

/// The others have all writes when it returns, and the primary or its successor knows that it lacks some.
async fn go_back(run: &Run<Group>, node: Number) -> Result<(), String> {
    let earlier = files_of(run, node);
    rest(run).await?;
    put_files(run, node, &earlier);
    if node == run.shared.primary.get() {
        run.serve("without the primary", || Ok(())).await?;
    }
    rest(run).await.map(|()| run.revive(node))
}

/// The member often returns beside those that lag, and would make a majority with them.
async fn go_back_in_outage(run: &Run<Group>, node: Number) -> Result<(), String> {
    let earlier = files_of(run, node);
    rest(run).await?;
    outage(run, node, |run, node| put_files(run, node, &earlier)).await
}

fn cut_log(run: &Run<Group>, node: Number) {
    edit_file(run, node, ".incr.aof", |bytes| {
        let (length, kept) = (bytes.len(), bytes.len().checked_sub(1 + run.below(1500) as usize)?);
        bytes.truncate(kept);
        bytes.resize(run.pick(&[kept, length]), 0);
        Some(())
    });
}

/// Changes the canary. A file whose checksum is zero counts as one that has none.
pub(super) fn change_base(run: &Run<Group>, node: Number, clears_checksum: bool) {
    edit_file(run, node, ".base.rdb", |bytes| {
        let at = bytes.windows(CANARY.len()).position(|part| part == CANARY.as_bytes())?;
        bytes[at] ^= 1;
        bytes.iter_mut().rev().take(8 * usize::from(clears_checksum)).for_each(|byte| *byte = 0);
        Some(())
    });
}

fn exchange_directories(run: &Run<Group>, node: Number) {
    let moved: Vec<Number> = run.topology.voters().into_iter().filter(|it| *it != 0 || node == 0).collect();
    let all: Vec<_> = moved.iter().map(|node| files_of(run, *node)).collect();
    moved.iter().zip(all.iter().cycle().skip(1)).for_each(|(node, files)| put_files(run, *node, files));
}

/// The primary is among those that are left, so nothing is lost if GROUP FORCE accepts only the longest log.
async fn lose_majority(run: &Run<Group>, node: Number) -> Result<(), String> {
    let mut left = let_minority_lag(run, node).await;
    left[0] = run.shared.primary.get();
    for node in run.topology.voters() {
        apply::end_process(
            &run.sim,
            run.machine(node),
            if left.contains(&node) { Harm::Kill } else { Harm::Wipe },
        );
    }
    left.iter().for_each(|node| run.revive(*node));
    run.pass(2 * timeout(run)).await?;
    run.topology.rules.borrow_mut().is_forced = true;
    while let Some(node) = left.pop()
        && !ask(node, &["GROUP", "FORCE", "CONFIRM"]).await.is_some_and(|reply| reply.is_ok())
    {}
    run.pass(2 * timeout(run)).await?;
    run.topology.voters().into_iter().for_each(|node| run.revive(node));
    admit_empty(run).await
}

async fn wipe(run: &Run<Group>, node: Number) -> Result<(), String> {
    kill(run, node, Harm::Wipe).await?;
    admit_empty(run).await
}

/// Empty servers get time to choose a group by themselves. Then a drill on the last machine ends.
async fn admit_empty(run: &Run<Group>) -> Result<(), String> {
    run.pass(2 * timeout(run)).await?;
    run.sim.crash(run.machine(run.deployment.len() - 1));
    run.pass(timeout(run) / 4).await?;
    rejoin(run).await
}
