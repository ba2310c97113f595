//! Failures of primaries that are known from the trackers of Redis and Valkey. Each has a limit on what is lost, and
//! on the time until the slots are served again.
//!
//! Node 0 is the primary that fails. Its replicas are nodes 3 and 6.

use std::time::Duration;

use seawall_ha::cluster::Cluster;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::run::ClusterRun;
use crate::cluster::pass;
use crate::deployment::Number;
use crate::faults::apply::{self, SlowDisk};
use crate::invariant::cluster::LEASE;
use crate::runtime::SimRuntime;

/// The fence stops the writes of a primary without replicas within this time of the cut.
const FENCED_WITHIN: Duration = Duration::from_millis(700);
/// The time for elections, after a failure has been noticed.
const ELECTIONS_MAX: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug)]
pub(super) enum Incident {
    /// The process is stopped until it has been replaced, while clients wait for it.
    Paused,
    /// The primary is cut off alone.
    Isolated,
    /// The primary is cut off with its only replica, and then the replica reaches the others again.
    Bridged,
    /// It restarts at once, without its data.
    Emptied,
    /// It has no AOF, and restarts at once from a snapshot that lacks its last writes.
    OldSnapshot,
    /// It dies while one of two replicas is far behind.
    OneReplicaBehind,
    /// It dies while its only replica is far behind, and comes back after the usual time of a failover.
    OnlyReplicaBehind,
    /// Its successor dies as soon as it serves.
    WinnerDies,
    /// It dies together with another primary.
    TwoDie,
    /// It dies while the disks of the voters are slow.
    SlowVoters,
    /// All machines lose their power.
    Blackout,
}

pub(super) const ALL: [Incident; 11] = [
    Incident::Paused,
    Incident::Isolated,
    Incident::Bridged,
    Incident::Emptied,
    Incident::OldSnapshot,
    Incident::OneReplicaBehind,
    Incident::OnlyReplicaBehind,
    Incident::WinnerDies,
    Incident::TwoDie,
    Incident::SlowVoters,
    Incident::Blackout,
];

impl Incident {
    pub fn sizes(self) -> &'static [(usize, usize)] {
        match self {
            Incident::TwoDie => &[(5, 7)],
            Incident::OneReplicaBehind | Incident::WinnerDies => &[(3, 7)],
            Incident::Bridged | Incident::OnlyReplicaBehind => &[(3, 4)],
            _ => &[(3, 4), (3, 7)],
        }
    }

    /// Whether the nodes have an AOF.
    pub fn has_aof(self) -> bool {
        !matches!(self, Incident::OldSnapshot)
    }

    pub async fn happen(self, run: &ClusterRun) -> Result<(), String> {
        run.sim.count(&format!("incident {self:?}"));
        match self {
            Incident::Paused => pause(run).await,
            Incident::Isolated => isolate(run).await,
            Incident::Bridged => bridge(run).await,
            Incident::Emptied => empty(run).await,
            Incident::OldSnapshot => restart_from_snapshot(run).await,
            Incident::OneReplicaBehind => leave_one_behind(run).await,
            Incident::OnlyReplicaBehind => leave_all_behind(run).await,
            Incident::WinnerDies => kill_twice(run).await,
            Incident::TwoDie => kill(run, &[0, 1]).await,
            Incident::SlowVoters => slow_voters(run).await,
            Incident::Blackout => blackout(run).await,
        }
    }
}

async fn pause(run: &ClusterRun) -> Result<(), String> {
    run.excuse(0, Duration::ZERO);
    run.sim.pause(run.machine(0));
    wait_for_successors(run, &[0]).await
}

async fn isolate(run: &ClusterRun) -> Result<(), String> {
    // The fence needs a write that the replica does not acknowledge.
    run.isolate(&[0]);
    run.nodes.call(0, "SET b{b} 1").await?;
    run.excuse(0, FENCED_WITHIN);
    wait_for_successors(run, &[0]).await
}

async fn bridge(run: &ClusterRun) -> Result<(), String> {
    run.isolate(&[0, 3]);
    SimRuntime::sleep(run.timeout()).await;
    if run.nodes.call(0, "SET b{b} 1").await.is_ok() {
        return Err(LEASE.broken("node 0 accepts writes after its lease").servers([0]).key("b{b}").into());
    }
    run.sim.join(&[run.machine(3)], &[run.machine(1), run.machine(2)]);
    wait_for_successors(run, &[0]).await
}

async fn empty(run: &ClusterRun) -> Result<(), String> {
    run.nodes.call(0, "SET b{b} 1").await?;
    pass(100).await;
    run.excuse(0, Duration::ZERO);
    run.restart_with(0, &run.nodes_conf(0));
    wait_for_successors(run, &[]).await
}

async fn restart_from_snapshot(run: &ClusterRun) -> Result<(), String> {
    run.nodes.call(0, "SET b{b} 1").await?;
    run.nodes.call(0, "SAVE").await?;
    run.hurry(true);
    pass(300 + run.below(1000)).await;
    // The end may come within the next save, when its file has just been renamed.
    if run.below(2) == 0 {
        run.nodes.call(0, "BGSAVE").await?;
        pass(run.below(30)).await;
    }
    run.hurry(false);
    run.excuse(0, Duration::ZERO);
    apply::end_process(&run.sim, run.machine(0), run.pick(&[Harm::Kill, Harm::PowerLoss]));
    pass(run.below(1000)).await;
    run.revive(0);
    wait_for_successors(run, &[]).await
}

async fn leave_one_behind(run: &ClusterRun) -> Result<(), String> {
    run.sim.partition(&[run.machine(0)], &[run.machine(run.pick(&[3, 6]))]);
    pass(1000).await;
    kill(run, &[0]).await
}

async fn leave_all_behind(run: &ClusterRun) -> Result<(), String> {
    run.sim.partition(&[run.machine(0)], &[run.machine(3)]);
    run.nodes.call(0, "SET b{b} 1").await?;
    pass(1000).await;
    // After a restart, too, it must say that its replica lacks writes.
    for _ in 0..=run.below(2) {
        run.sim.crash(run.machine(0));
        SimRuntime::sleep(2 * run.timeout()).await;
        run.revive(0);
        pass(300).await;
    }
    Ok(())
}

async fn kill_twice(run: &ClusterRun) -> Result<(), String> {
    kill(run, &[0]).await?;
    let winner = run.nodes.owner(0)?;
    // The other replica may not have reached it yet.
    run.allow_loss(winner, Duration::ZERO..run.now());
    kill(run, &[winner]).await
}

async fn slow_voters(run: &ClusterRun) -> Result<(), String> {
    let slow = SlowDisk {
        sync: Duration::from_millis(50)..Duration::from_millis(200),
        block: Duration::ZERO..Duration::ZERO,
    };
    [1, 2]
        .into_iter()
        .for_each(|voter| apply::break_disk(&run.sim, run.machine(voter), Harm::SlowDisk, &slow));
    kill(run, &[0]).await
}

async fn blackout(run: &ClusterRun) -> Result<(), String> {
    run.nodes.all().for_each(|node| run.sim.power_loss(run.machine(node)));
    for _ in run.nodes.all() {
        pass(run.below(1000)).await;
        run.revive(run.any_node());
    }
    Ok(())
}

async fn kill(run: &ClusterRun, primaries: &[Number]) -> Result<(), String> {
    for primary in primaries {
        run.excuse(*primary, Duration::ZERO);
        apply::end_process(&run.sim, run.machine(*primary), run.pick(&[Harm::Kill, Harm::PowerLoss]));
    }
    wait_for_successors(run, primaries).await
}

async fn wait_for_successors(run: &ClusterRun, failed: &[Number]) -> Result<(), String> {
    let nodes = &run.nodes;
    let serves = |cluster: &Cluster| cluster.down().is_none() && !cluster.delays_writes();
    let are_replaced = async || {
        let serving =
            nodes.primaries().into_iter().filter(|node| !failed.contains(node) && nodes.sees(*node, serves));
        (serving.count() == nodes.layout.shards)
            .then_some(())
            .ok_or_else(|| format!("nodes {failed:?} are not replaced"))
    };
    nodes.within(run.timeout() * 5 / 4 + ELECTIONS_MAX, are_replaced).await?;
    pass(run.below(300)).await;
    Ok(())
}
