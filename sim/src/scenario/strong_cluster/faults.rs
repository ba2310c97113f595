//! The faults of groups in any shard, and shards that leave and join.

use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::{Mode, Run, Stop, steps};
use crate::cluster::pass;
use crate::faults::actions::Action;
use crate::faults::{Fault, apply};
use crate::runtime::SimRuntime;
use crate::scenario::group::incidents::{Incident, OVERLAPPING};
use crate::scenario::group::{disks, operator};
use crate::topology::{Shard, Topology};

/// Shards whose clocks differ by a second move no slots. So a time service corrects larger errors than this, this often.
const CLOCK_ERROR_MAX_MS: i64 = 450;
const CLOCK_PERIOD_MS: u64 = 1500;

pub(super) fn start(run: &Run, mode: Mode, stop: &Stop) {
    SimRuntime::spawn(correct_clocks(run.clone()));
    match mode {
        Mode::Faults => {
            start_episodes(
                run,
                Fault::ALL_BUT_FAILOVER,
                &[("restart", |run, _| operator::restart(run))],
                stop,
            );
            run.inject(run.injector(1, Fault::ALL_BUT_FAILOVER, stop).provoke());
        }
        Mode::Disks => {
            start_episodes(run, Fault::HARMLESS, &[], stop);
            repeat(run, stop, 500, replace_member);
        }
        Mode::Steps | Mode::Wild | Mode::Addresses => {
            repeat(run, stop, 100, async move |run| steps::strike(run, mode).await)
        }
    }
    if mode != Mode::Disks && run.below(2) == 0 {
        repeat(run, stop, 6000, replace_shard);
    }
}

/// Does something again and again, after pauses of up to this time. An error ends the run.
fn repeat(
    run: &Run,
    stop: &Stop,
    pause_max_ms: u64,
    act: impl AsyncFn(&Run) -> Result<(), String> + 'static,
) {
    let (own, stop) = (run.clone(), stop.clone());
    run.inject(async move {
        loop {
            let until = own.now() + Duration::from_millis(1 + own.below(pause_max_ms));
            while own.now() < until && !stop.get() {
                pass(50).await;
            }
            if stop.get() {
                return;
            }
            act(&own).await.unwrap_or_else(|why| own.shared.onlooker.accuse(why));
        }
    });
}

fn start_episodes(run: &Run, faults: &'static [Fault], incidents: &[Incident], stop: &Stop) {
    let own: Vec<_> =
        OVERLAPPING.iter().chain(incidents).chain(incidents).map(|it| in_shard(run, *it)).collect();
    let leading: Vec<_> = faults.iter().copied().map(Action::Fault).chain(own.clone()).collect();
    let injector = run.injector(0, faults, stop);
    run.inject(async move { injector.run_episodes(&leading, &own).await });
}

/// An incident of the group of the node that it is aimed at.
fn in_shard(run: &Run, (name, incident): Incident) -> Action {
    let run = run.clone();
    Action::Own(
        name,
        Rc::new(move |node| {
            let part = run.part(run.topology.group(run.topology.shard_of(node)).clone());
            Box::pin(async move {
                incident(&part, node).await.unwrap_or_else(|why| part.shared.onlooker.accuse(why))
            })
        }),
    )
}

pub(super) fn any_shard(run: &Run) -> Shard {
    run.topology.shard_of(run.any_node())
}

/// A disk is harmed, or a member leaves and comes back as a new one.
async fn replace_member(run: &Run) -> Result<(), String> {
    let shard = &run.topology.groups()[any_shard(run)];
    if run.below(4) > 0 || shard.check_order().is_err() {
        return disks::harm_one(&run.part(shard.group.clone())).await;
    }
    run.sim.count("fault leave");
    shard.leave(run.pick(&shard.members()), Duration::from_millis(run.below(500))).await.map(drop)
}

async fn replace_shard(run: &Run) -> Result<(), String> {
    let shard = any_shard(run);
    run.topology.remove(shard).await?;
    pass(run.below(500)).await;
    run.topology.add(shard).await
}

async fn correct_clocks(run: Run) {
    loop {
        pass(CLOCK_PERIOD_MS).await;
        apply::correct_clocks(&run.sim, &run.deployment.ids(), CLOCK_ERROR_MAX_MS);
    }
}
