//! Atomic slot migrations under faults. A failover may lose what its replica lacks of its own shard's writes. So the
//! loss of a write that came with a slot is never excused.
//!
//! | file | what it has |
//! |---|---|
//! | this one | which slots move, and what must hold afterwards |
//! | `incidents` | the known difficulties, of which the first move meets one |
//! | `faults` | what happens at a step of a job |
//! | `clients` | writes that are hard to move, and clients that watch a move |

mod clients;
mod faults;
mod incidents;

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::{NodeId, SlotSet};
use seawall_runtime::Runtime;

use super::Outcome;
use super::run::ClusterRun;
use crate::bugs::Bug;
use crate::cluster::{Failovers, TAGS, awkward, pass};
use crate::deployment::Number;
use crate::invariant::handoff;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::world::World;

const REST_MAX: Duration = Duration::from_secs(60);

pub(super) async fn simulate(sim: Simulation, bug: Option<Bug>) -> Outcome {
    let mut random = sim.random("migrations", 0);
    let (databases, follows) = (random.pick(&[1, 4]), random.pick(&["no", "no", "yes"]));
    let fsync = random.pick(&["always", "always", "everysec", "no"]);
    let config = format!(
        "appendonly yes\nappendfsync {fsync}\ncluster-databases {databases}\ncluster-allow-replica-migration {follows}\n\
         cluster-migration-barrier 9\ncluster-require-full-coverage {}\nslot-migration-max-bytes-per-second {}\n{}",
        random.pick(&["yes", "no"]),
        random.pick(&[0, 20_000]),
        crate::scenario::wild::lines_of_node(&mut random)
    );
    let run = ClusterRun::new(&sim, bug, &[(3, 6), (3, 6), (3, 8), (4, 8), (3, 4)], &config);
    handoff::watch(&run.deployment, &run.shared.onlooker);
    run.play(async |run| rounds(run, fsync == "always").await).await
}

async fn rounds(run: &ClusterRun, is_synced: bool) -> Result<(), String> {
    let failovers = Failovers::new(&run.shared);
    SimRuntime::spawn(if is_synced { failovers.with_synced_primaries() } else { failovers }.watch());
    clients::add_awkward_writer(run);
    // So a short range of seeds has each incident.
    let seed = World::current().on_env(|env| env.seeds.0);
    incidents::ALL[(seed % incidents::ALL.len() as u64) as usize].happen(&Move::draw(run)?).await?;
    let mut compared = BTreeSet::new();
    for _ in 0..=run.below(2) {
        wait_for_rest(run, &mut compared).await?;
        round(Move::draw(run)?).await?;
    }
    wait_for_rest(run, &mut compared).await
}

async fn round(first: Move<'_>) -> Result<(), String> {
    let run = first.run;
    match run.below(4) {
        0 if run.nodes.primaries().len() > 2 => drain_and_fill(first).await,
        // The source still has the keys, or is deleting them.
        1 => {
            first.watch_under_faults().await?;
            run.sim.count("slots moved on at once");
            let others: Vec<_> =
                run.nodes.all().filter(|node| !first.side(first.to).contains(node)).collect();
            Move { from: first.to, to: run.pick(&[first.from, run.pick(&others)]), ..first }
                .complete_under_faults()
                .await
        }
        _ => first.watch_under_faults().await,
    }
}

/// The source gives its last slot. Unless it then follows the target, it is an empty shard that gets some back.
async fn drain_and_fill(some: Move<'_>) -> Result<(), String> {
    let Move { run, from, to, .. } = some;
    let slots = run.nodes.view(from, |cluster| cluster.myself().slots.clone()).unwrap_or_default();
    run.sim.count("last slot moved");
    Move { slots, ..some }.watch_under_faults().await?;
    wait_for_trims(run).await?;
    // All nodes have the same setting, and the source may be down.
    let follows = |node| run.deployment.inspect(node, |engine| engine.config.cluster.allow_replica_migration);
    if run.nodes.all().find_map(follows) == Some(true) {
        return Ok(());
    }
    run.sim.count("slots moved to an empty shard");
    Move { from: to, to: from, ..some }.watch_under_faults().await
}

async fn wait_for_trims(run: &ClusterRun) -> Result<(), String> {
    run.heal();
    let check = || {
        run.nodes
            .check_jobs_ended()
            .and_then(|()| run.nodes.check_owners())
            .and_then(|()| run.nodes.check_strays())
    };
    run.shared.wait(REST_MAX, "after a migration", check).await
}

async fn wait_for_rest(run: &ClusterRun, compared: &mut BTreeSet<NodeId>) -> Result<(), String> {
    wait_for_trims(run).await?;
    // A node that has just started lists its jobs only after its first tick.
    let rests = || run.nodes.check_calm().and_then(|()| run.nodes.check_jobs_ended());
    run.shared.wait(REST_MAX, "after a migration", rests).await?;
    run.nodes.check_results(compared)
}

/// Slots that are to move from the shard of one node to that of another.
struct Move<'a> {
    run: &'a ClusterRun,
    slots: SlotSet,
    /// The hash tag of one of the slots.
    tag: &'static str,
    from: Number,
    to: Number,
}

impl Move<'_> {
    /// Some slots with keys, each with the next one. The source keeps at least one slot.
    fn draw(run: &ClusterRun) -> Result<Move<'_>, String> {
        let tag = run.pick(&TAGS);
        let from = run.nodes.owner(hash_slot(tag.as_bytes()))?;
        let others: Vec<_> = run.nodes.primaries().into_iter().filter(|node| *node != from).collect();
        let own = run.nodes.view(from, |cluster| cluster.myself().slots.clone()).unwrap_or_default();
        let chosen =
            TAGS.iter().filter(|it| **it == tag || run.below(4) == 0).map(|it| hash_slot(it.as_bytes()));
        let mut slots = own.and(&chosen.flat_map(|slot| [slot, slot + 1]).collect());
        if slots == own {
            slots = SlotSet::from_iter([hash_slot(tag.as_bytes())]);
        }
        Ok(Move { run, slots, tag, from, to: run.pick(&others) })
    }

    /// The running nodes of a node's shard, its primary first.
    fn side(&self, node: Number) -> Vec<Number> {
        let head = self.run.nodes.head_of(node).unwrap_or(node);
        [vec![head], self.run.nodes.replicas(head)].concat()
    }

    fn key(&self, name: &str) -> String {
        awkward::key(self.tag, name)
    }

    async fn complete(&self) -> Result<(), String> {
        let broken = async { self.run.pass(2 * REST_MAX).await };
        tokio::select! { biased; moved = self.run.nodes.migrate(&self.slots, self.to) => moved, broken = broken => broken }
    }

    async fn complete_under_faults(&self) -> Result<(), String> {
        let moving = async {
            self.run.hurry(true);
            pass(50).await;
            let slow_down = async {
                pass(200).await;
                self.run.hurry(false)
            };
            tokio::join!(self.complete(), slow_down).0
        };
        tokio::join!(moving, faults::lag(self), faults::strike_steps(self)).0?;
        // A claim that only a failed node knew of has to be made again.
        self.run.heal();
        self.complete().await
    }

    /// The target's shard must have no keys of the slots yet.
    async fn watch_under_faults(&self) -> Result<(), String> {
        let blocked = clients::block(self).await;
        tokio::select! { biased; moved = self.complete_under_faults() => moved?, seen = clients::look_for_hidden_keys(self) => seen? }
        clients::check_released(self, blocked).await
    }
}
