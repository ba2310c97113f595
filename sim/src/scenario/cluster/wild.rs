//! The wild client alone, in a cluster of two shards whose slots move.

use seawall_data::keyspace::hash_slot;

use super::labels;
use super::moves::Move;
use super::run::ClusterRun;
use crate::bugs::Bug;
use crate::cluster::TAGS;
use crate::deployment::{Number, address};
use crate::run::Run;
use crate::scenario::wild::{Plan, WildRun, judge, lines_of_node};
use crate::scenario::{Scenario, harness};
use crate::simulation::Simulation;
use crate::topology::{Cluster, Topology};
use crate::workload::wild::PARAMETERS;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "cluster-wild",
    about: "Every write command with random options, flushes and eviction, while slots move and roles are handed \
        over. Replicas hold the same data as their primaries, and a restart or a move changes no key.",
    run: |settings| {
        harness::run("cluster-wild", settings, |sim, bug| simulate(sim, bug, Plan::of_all_types(6)), judge)
    },
};

pub(in crate::scenario) const MODULES: Scenario = Scenario {
    name: "cluster-modules",
    about: "A short cluster-wild with only the types of the built-in modules, such as JSON and search. A slot moves after \
        most phases, while queries by labels have to find the series of the others.",
    run: |settings| {
        harness::run("cluster-modules", settings, |sim, bug| simulate(sim, bug, Plan::of_modules(2)), judge)
    },
};

/// Hash tags of which each shard has one at first.
const OWN_TAGS: &[&str] = TAGS.split_at(2).0;
/// MIGRATE sends a TTL, which the target adds to its clock a moment later.
const TRANSFER_MAX_MS: i64 = 200;

async fn simulate(sim: Simulation, bug: Option<Bug>, plan: Plan) -> (Result<(), String>, u64) {
    let lines = lines_of_node(&mut sim.random("encodings", 0));
    let run = ClusterRun::new(&sim, bug, &[(2, 4)], &format!("{}\n{lines}", super::DURABLE));
    let wild = WildRun::new(&run, OWN_TAGS, plan);
    (Run::play(&run, async |_| phases(&run, &wild, plan).await).await, wild.control.rounds.get())
}

async fn phases(run: &ClusterRun, wild: &WildRun<Cluster>, plan: Plan) -> Result<(), String> {
    vary_parameters(run).await?;
    for _ in 0..plan.phases {
        let slot = hash_slot(run.pick(OWN_TAGS).as_bytes());
        wild.phase(inject(run, slot)).await?;
        match run.below(6) {
            0 => wild.restart(run.any_node()).await?,
            1 if run.can_move_single_keys() => copy_and_trim(run, slot).await?,
            2 | 3 => move_and_compare(run, wild, slot).await?,
            _ if plan.has_modules_only => move_and_compare(run, wild, slot).await?,
            _ => {}
        }
    }
    wild.check_expiry().await
}

/// All nodes have the same configuration file. A node that restarts reads its AOF with the parameters in there.
async fn vary_parameters(run: &ClusterRun) -> Result<(), String> {
    for node in run.nodes.all() {
        let pairs = PARAMETERS.map(|(name, choices)| format!("{name} {}", run.pick(choices)));
        run.nodes.call(node, &format!("CONFIG SET {}", pairs.join(" "))).await?;
    }
    Ok(())
}

/// Begins a fault in the shard of a slot. The end of the phase undoes it.
async fn inject(run: &ClusterRun, slot: u16) -> Result<(), String> {
    let primary = run.nodes.owner(slot)?;
    let replica = (primary + 2) % 4;
    let fault = run.pick(&["reset", "crash", "handover", "rewrite", "move", "move"]);
    run.sim.count(&format!("fault {fault}"));
    match fault {
        "reset" => _ = run.sim.reset_connections(run.machine(primary), run.machine(replica)),
        "crash" => run.sim.crash(run.machine(replica)),
        "handover" => _ = run.topology.hand_over(replica).await,
        "rewrite" => _ = run.nodes.call(primary, "BGREWRITEAOF").await,
        _ => Move::of(run, slot)?.complete().await?,
    }
    Ok(())
}

async fn move_and_compare(run: &ClusterRun, wild: &WildRun<Cluster>, slot: u16) -> Result<(), String> {
    let source = run.nodes.owner(slot)?;
    let before = wild.contents(source)?.in_slot(slot);
    labels::query_during(run, slot, Move::of(run, slot)?.complete()).await?;
    wild.rest().await?;
    let target = run.nodes.owner(slot)?;
    if !before.is_empty() {
        run.sim.count("data compared across a move");
    }
    let slack_ms = TRANSFER_MAX_MS + (wild.wall_ms(source) - wild.wall_ms(target)).abs();
    let (after, event) = (wild.contents(target)?.in_slot(slot), format!("the move of slot {slot}"));
    let change = before.change(&after, &event, wild.wall_ms(target), slack_ms);
    change.map_or(Ok(()), |change| Err(change.servers([target, source]).into()))
}

/// Gives up a move after a key was copied. TRIMSLOTS must delete the copy, or the run ends with a stray key.
async fn copy_and_trim(run: &ClusterRun, slot: u16) -> Result<(), String> {
    let (nodes, source) = (&run.nodes, run.nodes.owner(slot)?);
    let target: Number =
        nodes.primaries().into_iter().find(|node| *node != source).ok_or("one primary is left")?;
    let keys = nodes.call(source, &format!("CLUSTER GETKEYSINSLOT {slot} 1")).await?;
    let Some(key) = keys.as_values().and_then(|keys| keys.first()?.as_bytes()) else { return Ok(()) };
    let (host, key) = (address(target).ip(), String::from_utf8_lossy(key));
    nodes.call(target, &format!("CLUSTER SETSLOT {slot} IMPORTING {}", nodes.name(source)?)).await?;
    nodes.call(source, &format!("MIGRATE {host} 6379 {key} 0 1000 COPY")).await?;
    nodes.call(target, &format!("TRIMSLOTS RANGES 1 {slot} {slot}")).await?;
    nodes.call(target, &format!("CLUSTER SETSLOT {slot} STABLE")).await.map(drop)
}
