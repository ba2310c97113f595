//! A group in an operator's hands: pairs of a [condition](super::conditions) and an [incident](super::incidents), drawn
//! from their tables. There are no other faults, so the group has to serve soon, and with a member that is fit for it.

use std::rc::Rc;
use std::time::Duration;

use seawall_checker::History;

use super::conditions::{Condition, MILD, SEVERE};
use super::incidents::{CANARY, DESTRUCTIVE, HARMLESS, Incident, OVERLAPPING};
use super::operator::timeout;
use super::pool;
use super::writers::{ACKNOWLEDGED_MIN, NOTHING_LOST, add_writer, judge};
use crate::bugs::Bug;
use crate::client::Client;
use crate::deployment::{Deployment, Number, name_of};
use crate::events::Rule;
use crate::faults::Persistence;
use crate::run::Run;
use crate::scenario::metered::Seen;
use crate::scenario::{Scenario, harness};
use crate::simulation::Simulation;
use crate::topology::{Group, OperatedGroup, Topology, ask};
use crate::variation::takes_place;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "group-operations",
    about: "Members whose clocks, parameters, disks or data differ, and restore drills. Meanwhile failovers, outages, \
        cut logs, exchanged directories and GROUP FORCE. Nothing is lost, and a connection pool finds the primary.",
    run: |settings| harness::run("group-operations", settings, simulate, judge),
};

const NAMED: Rule =
    Rule::new("group-named", "As a sentinel, each member names the member that serves.").of("P14");

const EPISODES: u64 = 5;

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, (Seen, History)) {
    let run = start(&sim, bug);
    add_writer(&run, 0);
    pool::add(&run);
    run.add_resident_client();
    let outcome = async {
        join_all(&run).await?;
        run.play(async |run| episodes(run).await).await
    };
    (outcome.await, (Seen::of(&run.shared, ACKNOWLEDGED_MIN), History::new()))
}

/// The last server is for drills. With some seeds the first one founds the group alone.
fn start(sim: &Simulation, bug: Option<Bug>) -> Run<Group> {
    let mut random = sim.random("group", 0);
    let (count, has_grown, checksum) =
        (random.pick(&[3, 3, 5]), random.percent(30), random.pick(&["yes", "no"]));
    let lines = |own: Number| {
        let list: Vec<String> =
            (0..if own == 0 && has_grown { 1 } else { count.max(own + 1) }).map(name_of).collect();
        let common = "appendonly yes\nsave ''\ngroup-timeout 1000\nbusy-reply-threshold 300\nauto-aof-rewrite-min-size 32kb";
        (format!("{common}\nrdbchecksum {checksum}\ngroup main {}\n", list.join(" ")), None)
    };
    let deployment = Deployment::start(sim, bug, &(0..=count).map(lines).collect::<Vec<_>>());
    deployment.follow_by_name();
    deployment.set_member(count, false);
    sim.crash(deployment.id(count));
    let group = Group::new(&deployment, Vec::new());
    group.rules.borrow_mut().outsiders = vec![count];
    group.rules.borrow_mut().has_sound_disks = true;
    Run::new(Rc::new(group), Persistence::Always)
}

async fn join_all(run: &Run<Group>) -> Result<(), String> {
    run.pass(timeout(run) / 4).await?;
    for node in run.topology.voters() {
        ask(node, &["GROUP", "JOIN"]).await;
    }
    Ok(())
}

async fn episodes(run: &Run<Group>) -> Result<(), String> {
    let setting = ["SET", "unnoted:canary", CANARY, "EX", "3600"];
    while !ask(run.shared.primary.get(), &setting).await.is_some_and(|reply| reply.is_ok()) {
        run.recover().await?;
    }
    for node in run.topology.voters() {
        ask(node, &["BGREWRITEAOF"]).await;
    }
    for number in 0..EPISODES {
        let mut random = run.sim.random("episode", number);
        let (condition, incident) = match random.percent(45) {
            true => (random.pick(&MILD), random.pick(&DESTRUCTIVE)),
            false => (
                random.pick(&[&MILD[1..], &SEVERE].concat()),
                random.pick(&[&OVERLAPPING[..], &HARMLESS].concat()),
            ),
        };
        episode(run, condition, incident, random.pick(&run.topology.voters())).await?;
    }
    Ok(())
}

async fn episode(
    run: &Run<Group>,
    condition: Condition,
    incident: Incident,
    node: Number,
) -> Result<(), String> {
    run.sim.count_pair(condition.0, incident.0);
    tracing::info!("{} and {} at node {node}", condition.0, incident.0);
    let happening = Box::pin(async {
        run.pass(Duration::from_millis(1 + run.below(100))).await?;
        if takes_place(|| incident.0) {
            incident.1(run, node).await?;
        }
        run.serve(&format!("with {} after {}", condition.0, incident.0), || Ok(())).await
    });
    if takes_place(|| condition.0) {
        condition.1(run, node, happening).await?
    } else {
        happening.await?
    }
    run.heal();
    run.recover().await?;
    run.pass(timeout(run) / 2).await?;
    check_service(run).await
}

async fn check_service(run: &Run<Group>) -> Result<(), String> {
    let primary = run.shared.primary.get();
    let canary = ask(primary, &["GET", "unnoted:canary"]).await.filter(|reply| reply.as_error().is_none());
    if canary.as_ref().is_some_and(|it| it.as_bytes() != Some(CANARY.as_bytes())) {
        return Err(NOTHING_LOST
            .broken(format!("a key that no client has changed is {canary:?}"))
            .key("unnoted:canary")
            .into());
    }
    for node in run.topology.voters() {
        let asking = async {
            pool::ask_for_primary(
                &mut Client::connect(OperatedGroup::sentinel_address(node), 3 * timeout(run)).await?,
            )
            .await
        };
        let named = asking.await.ok().flatten();
        if named != Some(primary) && run.shared.primary.get() == primary && run.topology.check_order().is_ok()
        {
            return Err(NAMED
                .broken(format!("node {node} names {named:?}, and node {primary} serves"))
                .servers([node])
                .into());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{Judgement, Settings};

    async fn lose_each_as_primary(run: &Run<Group>) -> Result<(), String> {
        for node in run.topology.voters() {
            lead(run, node).await?;
            run.sim.crash(run.machine(node));
            run.serve("without the primary", || Ok(())).await?;
            run.revive(node);
        }
        Ok(())
    }

    async fn lead(run: &Run<Group>, node: Number) -> Result<(), String> {
        for _ in 0..20 {
            run.recover().await?;
            if run.shared.primary.get() == node {
                return Ok(());
            }
            run.topology.hand_over(node).await;
            run.pass(timeout(run)).await?;
        }
        Err(format!("node {node} does not become the primary"))
    }

    async fn simulate_losses(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, (Seen, History)) {
        let run = start(&sim, bug);
        add_writer(&run, 0);
        pool::add(&run);
        let outcome = async {
            join_all(&run).await?;
            run.play(async |run| lose_each_as_primary(run).await).await
        };
        (outcome.await, (Seen::of(&run.shared, ACKNOWLEDGED_MIN), History::new()))
    }

    #[test]
    fn pool_is_served_when_its_sentinel_dies_as_the_primary() {
        let report = harness::run(SCENARIO.name, Settings::default(), simulate_losses, judge);
        assert_eq!(report.judgement, Judgement::Passed);
    }
}
