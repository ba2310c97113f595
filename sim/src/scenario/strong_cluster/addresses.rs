//! Shards get new addresses, their old machines return, and links between shards stay cut. Slots move meanwhile.

use std::time::Duration;

use seawall_data::keyspace::SLOT_COUNT;
use seawall_engine::Engine;
use seawall_ha::shard::Stage;
use seawall_scenario::Harm;

use super::{Run, faults, finish, start_moves, steps};
use crate::deployment::Number;
use crate::events::Rule;
use crate::faults::apply;
use crate::features::users;
use crate::file_copies::Files;
use crate::topology::{Shard, Topology};

const STOPS: Rule = Rule::new("copy-stops", "An old copy that reaches the cluster stops for good.").of("P14");
const DELIVERED: Rule =
    Rule::new("delivered", "A handoff ends while any members of its shards reach each other.");
const TRUE_COUNT: Rule = Rule::new("slots-ok", "`cluster_slots_ok` counts only slots that are served.");

/// Within this many times `group-timeout` all members have noticed a lasting fault.
const NOTICE_TIMEOUTS: u32 = 7;

pub(super) async fn disturb(run: &Run) -> Result<(), String> {
    for _ in 0..3 {
        let stop = start_moves(run);
        // Only after the decision can a fault leave slots without a server.
        let reached = match run.below(2) {
            0 => steps::reach_one_of(run, &["shard: source gives"], 1).await,
            _ => steps::reach_step(run).await,
        };
        let shard = reached.unwrap_or_else(|| faults::any_shard(run));
        stop.set(true);
        if run.below(3) == 0 {
            relocate(run, shard).await?
        } else {
            cut(run, shard).await?
        }
        finish(run, &stop).await?;
    }
    Ok(())
}

/// The files of a shard go to its spare machines, while a member of another shard may be down.
async fn relocate(run: &Run, shard: Shard) -> Result<(), String> {
    run.sim.count("fault new addresses");
    let absent = run.pick(&run.topology.members());
    let absent = Some(absent).filter(|node| run.topology.shard_of(*node) != shard);
    absent.into_iter().for_each(|node| apply::end_process(&run.sim, run.machine(node), Harm::Kill));
    let old = move_files(run, shard);
    run.pass(Duration::from_millis(run.pick(&[1, 300, 2000]))).await?;
    run.topology.group(shard).members().into_iter().for_each(|node| run.revive(node));
    run.pass(NOTICE_TIMEOUTS * run.topology.timeout).await?;
    run.heal();
    if run.below(2) == 0 { start_old_machines(run, shard, &old).await } else { Ok(()) }
}

/// Returns the old machines with the files that they had.
fn move_files(run: &Run, shard: Shard) -> Vec<(Number, Files)> {
    let group = run.topology.group(shard);
    let (old, new): (Vec<Number>, Vec<Number>) =
        group.nodes.iter().partition(|it| run.deployment.is_member(**it));
    let copy = |(old, new): (Number, Number)| {
        apply::end_process(&run.sim, run.machine(old), Harm::Kill);
        let files = Files::of(&run.sim, run.machine(old));
        files.replace_all(&run.sim, run.machine(new));
        run.sim.erase_disk(run.machine(old));
        [old, new].into_iter().for_each(|node| run.deployment.set_member(node, node == new));
        (old, files)
    };
    old.into_iter().zip(new).map(copy).collect()
}

/// The observer of the cluster checks meanwhile that they serve no slot.
async fn start_old_machines(run: &Run, shard: Shard, old: &[(Number, Files)]) -> Result<(), String> {
    run.sim.count("fault old machines return");
    let rules = &run.topology.group(shard).rules;
    rules.borrow_mut().outsiders = old.iter().map(|(node, _)| *node).collect();
    users::set_old_copy(old.iter().map(|(node, _)| run.machine(*node)).collect());
    for (node, files) in old {
        files.replace_all(&run.sim, run.machine(*node));
        run.sim.restart(run.machine(*node));
    }
    run.pass(NOTICE_TIMEOUTS * run.topology.timeout).await?;
    for node in std::mem::take(&mut rules.borrow_mut().outsiders) {
        if run.deployment.inspect(node, |it| it.strong.is_superseded()) != Some(true) {
            return Err(STOPS.broken(format!("node {node} does not know that it is superseded")).into());
        }
        apply::end_process(&run.sim, run.machine(node), Harm::Wipe);
    }
    users::set_old_copy(Vec::new());
    Ok(())
}

/// Cuts the primary of a shard, or all its members, from the primary or all members of another.
async fn cut(run: &Run, shard: Shard) -> Result<(), String> {
    run.sim.count("fault lasting cut");
    let (cluster, are_whole) =
        (&run.topology, run.pick(&[[false, false], [false, true], [true, false], [true, true]]));
    let other = steps::partner(run, shard).unwrap_or((shard + 1) % cluster.shards().len());
    let [one, two] = [(shard, are_whole[0]), (other, are_whole[1])].map(|(shard, is_whole)| {
        let nodes = if is_whole { cluster.group(shard).members() } else { vec![cluster.primary(shard)] };
        Vec::from_iter(nodes.into_iter().map(|node| run.machine(node)))
    });
    run.sim.partition(&one, &two);
    run.finish_faults(NOTICE_TIMEOUTS * cluster.timeout).await?;
    run.pass(NOTICE_TIMEOUTS * cluster.timeout).await?;
    check_counts(run)?;
    match are_whole {
        [true, true] => Ok(()),
        // A source learns the end of its job only if its primary hears the target.
        [false, false] => check_ended(run, &[Stage::Sealed, Stage::Given]),
        _ => check_ended(run, &[Stage::Sealed]),
    }
}

fn check_ended(run: &Run, stages: &[Stage]) -> Result<(), String> {
    let stage = |shard| run.topology.state(shard, |state| Some((shard, state.job.as_ref()?.stage)))?;
    let stuck = run.topology.shards().filter_map(stage).find(|(_, stage)| stages.contains(stage));
    stuck.map_or(Ok(()), |(shard, stage)| {
        Err(DELIVERED.broken(format!("shard {shard} stays {stage:?}")).into())
    })
}

fn check_counts(run: &Run) -> Result<(), String> {
    let count = |engine: &Engine| (0..SLOT_COUNT).filter(|slot| engine.strong.serves(*slot)).count();
    let served: usize =
        run.topology.primaries().into_iter().filter_map(|it| run.deployment.inspect(it, count)).sum();
    run.topology.members().into_iter().try_for_each(|node| {
        let shown =
            run.deployment.inspect(node, Engine::cluster_summary).flatten().map_or(0, |it| it.served_slots());
        let text = || format!("node {node} shows {shown} slots as served, and {served} are");
        if shown <= served { Ok(()) } else { Err(TRUE_COUNT.broken(text()).into()) }
    })
}
