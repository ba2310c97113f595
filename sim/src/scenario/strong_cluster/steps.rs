//! Faults that strike the source or the target when one of them has reached a step of a move.

use std::collections::BTreeSet;

use seawall_ha::shard::Job;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::{Mode, Run};
use crate::cluster::pass;
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::faults::apply;
use crate::faults::strike::{Kind, Severity, Striker, Target};
use crate::runtime::SimRuntime;
use crate::topology::{Shard, Topology, ask};

/// How the names of the points of a move begin, and about how many a move without faults meets. The first are its records.
const STEPS: [(&[&str], u64); 2] = [(&["shard: source", "shard: target"], 7), (&["shard:", "transfer:"], 15)];
const TWICE_PERCENT: u64 = 35;

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// Of the primary.
    Process(Kind),
    /// Of its links to the other members. It still reaches the other shards, but commits nothing.
    InShard(Kind),
    /// Of its links to the other shards.
    BetweenShards(Kind),
    Failover,
    /// All members rewrite their AOFs while the job stands still, and then lose their power.
    Rewrite,
    /// A member gets an empty disk while the job stands still.
    Wipe,
    Cancel,
    /// Earlier requests of the other shards arrive again while the job stands still.
    Repeat,
    Flush,
}

const FAULTS: [Fault; 17] = [
    Fault::Process(Kind::End(Harm::Kill)),
    Fault::Process(Kind::End(Harm::PowerLoss)),
    Fault::Process(Kind::Pause),
    Fault::Process(Kind::Disk(Harm::SlowDisk)),
    Fault::InShard(Kind::Partition),
    Fault::InShard(Kind::Partition),
    Fault::InShard(Kind::Links(None)),
    Fault::BetweenShards(Kind::Links(None)),
    Fault::BetweenShards(Kind::Reset),
    Fault::BetweenShards(Kind::DelayedConnection),
    Fault::Failover,
    Fault::Rewrite,
    Fault::Wipe,
    Fault::Cancel,
    Fault::Repeat,
    Fault::Repeat,
    Fault::Process(Kind::HeldOperation),
];

/// One fault. Sometimes a second one strikes one of the next steps, with which the job recovers.
pub(super) async fn strike(run: &Run, mode: Mode) -> Result<(), String> {
    let Some(shard) = reach_step(run).await else { return Ok(()) };
    let second = async {
        if run.below(100) < TWICE_PERCENT
            && let Some(shard) = reach_one_of(run, STEPS[1].0, 3).await
        {
            run.sim.count("second fault in a move");
            strike_side(run, mode, shard).await;
        }
    };
    tokio::join!(strike_side(run, mode, shard), second);
    Ok(())
}

/// Waits for one of the next steps. Returns the shard that has taken it, or its partner.
pub(super) async fn reach_step(run: &Run) -> Option<Shard> {
    let (names, among) = run.pick(&STEPS);
    reach_one_of(run, names, among).await
}

pub(super) async fn reach_one_of(run: &Run, names: &'static [&'static str], among: u64) -> Option<Shard> {
    let (cluster, skipped, mut seen) = (&run.topology, run.below(among) as usize, BTreeSet::new());
    let step = run.sim.next_event(move |met| {
        names.iter().any(|it| met.name.starts_with(it)) && seen.insert(met.name) && seen.len() > skipped
    });
    let met = SimRuntime::timeout(3 * cluster.timeout, step).await.ok()?;
    run.sim.count(&format!("aimed at {}", met.name));
    let shard = cluster.shard_of(run.deployment.ids().iter().position(|id| *id == met.node)?);
    Some(run.pick(&[shard, shard, partner(run, shard).unwrap_or(shard)]))
}

/// The other shard of this shard's job.
pub(super) fn partner(run: &Run, shard: Shard) -> Option<Shard> {
    let id = run.topology.state(shard, |state| state.job.as_ref().map(Job::partner))??;
    run.topology.shards().find(|other| run.topology.state(*other, |it| it.id) == Some(id))
}

async fn strike_side(run: &Run, mode: Mode, shard: Shard) {
    let fault = if mode == Mode::Wild && run.below(3) == 0 { Fault::Flush } else { run.pick(&FAULTS) };
    let side = Side {
        run,
        shard,
        primary: run.topology.primary(shard),
        members: run.topology.group(shard).members(),
    };
    run.sim.count(&format!("fault {fault:?}"));
    side.apply(fault).await;
}

/// The source or the target.
struct Side<'a> {
    run: &'a Run,
    shard: Shard,
    primary: Number,
    members: Vec<Number>,
}

impl Side<'_> {
    async fn apply(&self, fault: Fault) {
        let Side { run, shard, primary, .. } = *self;
        match fault {
            Fault::Process(kind) => self.strike(kind, &[primary], &[]).await,
            Fault::InShard(kind) => self.strike(kind, &[primary], &self.members).await,
            Fault::BetweenShards(kind) => self.strike(kind, &[primary], &run.topology.primaries()).await,
            Fault::Failover => _ = run.topology.call(shard, &["FAILOVER"]).await,
            Fault::Rewrite => self.holding_job(self.rewrite()).await,
            Fault::Wipe => self.holding_job(self.wipe()).await,
            Fault::Cancel => _ = run.topology.cancel(shard).await,
            Fault::Repeat => {
                self.holding_job(self.striker().repeat_requests_of(&self.others(), run.machine(primary)))
                    .await
            }
            Fault::Flush => {
                self.holding_job(async { _ = run.topology.call(shard, &["FLUSHALL"]).await }).await
            }
        }
    }

    /// Some faults are too short for a timeout, and some long enough for an election.
    async fn strike(&self, kind: Kind, victims: &[Number], peers: &[Number]) {
        let (run, peers) = (self.run, peers.iter().copied().filter(|node| !victims.contains(node)));
        let target = Target { victims: self.machines(victims.iter().copied()), peers: self.machines(peers) };
        let striker = self.striker();
        let lasting = run.topology.timeout * run.pick(&[1, 7, 22, 22]) / 10;
        striker.strike(kind, &target, lasting, &|machine| striker.restart_if_down(machine)).await;
    }

    fn machines(&self, nodes: impl Iterator<Item = Number>) -> Vec<NodeId> {
        nodes.map(|node| self.run.machine(node)).collect()
    }

    /// Cuts the shard off from the others meanwhile, so that its job stays at this step.
    async fn holding_job(&self, meanwhile: impl Future<Output = ()>) {
        let own = self.machines(self.members.iter().copied());
        apply::part_until(&self.run.sim, &own, &self.others(), meanwhile).await;
    }

    fn others(&self) -> Vec<NodeId> {
        self.machines((0..self.run.deployment.len()).filter(|node| !self.members.contains(node)))
    }

    fn striker(&self) -> Striker {
        Striker::new(&self.run.sim, self.run.sim.random("step", self.run.below(u64::MAX)), Severity::USUAL)
    }

    async fn rewrite(&self) {
        for node in &self.members {
            ask(*node, &["BGREWRITEAOF"]).await;
        }
        pass(self.run.below(300)).await;
        if self.run.below(2) == 0 {
            self.strike(Kind::End(Harm::PowerLoss), &self.members, &[]).await;
        }
    }

    /// A group promises nothing if a majority loses its disks, so the last one must have been replaced.
    async fn wipe(&self) {
        let (run, group, node) =
            (self.run, self.run.topology.group(self.shard), self.run.pick(&self.members));
        if group.check_order().is_ok() {
            group.rules.borrow_mut().tampered.push(node);
            apply::end_process(&run.sim, run.machine(node), Harm::Wipe);
            run.revive(node);
            pass(run.below(1000)).await;
        }
    }
}
