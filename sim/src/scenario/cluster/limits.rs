//! Incidents that make the preconditions of the cluster's limits true (`invariant/limits/`). They check nothing
//! themselves.
//!
//! Node 0 is the primary that is struck. Its replicas are nodes 3 and 6.

use std::time::Duration;

use super::run::ClusterRun;
use crate::deployment::Number;
use crate::faults::apply;

/// The voters wait this long for a primary whose replica lacks writes.
const PATIENCE: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug)]
pub(super) enum Incident {
    /// The primary is cut off, with one replica or without, while clients hurry.
    Fenced,
    /// The primary and its replica lose the other primaries, in one direction or in both.
    Unheard,
    /// Less than a majority loses the primary.
    OneVoterCut,
    /// The primary stops for about a node timeout.
    ShortPause,
    /// The primary dies together with so many others that no majority is left.
    BelowMajority,
    /// The primary dies a moment after one replica has stopped getting its writes.
    OneBehind,
    /// The primary dies for good with writes that its replica lacks.
    Lacking,
    /// The primary dies, and its replica has been without it for too long, has restarted, or must not take over.
    Unfit,
}

pub(super) const ALL: [Incident; 9] = [
    Incident::Fenced,
    Incident::Unheard,
    Incident::OneVoterCut,
    Incident::ShortPause,
    Incident::BelowMajority,
    Incident::OneBehind,
    Incident::Lacking,
    Incident::Unfit,
    Incident::Unfit,
];

impl Incident {
    pub fn sizes(self) -> &'static [(usize, usize)] {
        match self {
            Incident::Fenced | Incident::OneBehind => &[(3, 7)],
            Incident::Unheard | Incident::Lacking | Incident::Unfit => &[(3, 4)],
            _ => &[(3, 4), (4, 5), (5, 6)],
        }
    }

    pub async fn happen(self, run: &ClusterRun) -> Result<(), String> {
        run.sim.count(&format!("incident {self:?}"));
        let (start, timeout, shards) = (run.now(), run.timeout(), run.nodes.layout.shards);
        match self {
            Incident::Fenced => fence(run).await,
            Incident::Unheard => mute(run).await,
            Incident::OneVoterCut => {
                cut(run, 1..1 + (shards - 1) / 2);
                run.pass(timeout * 3).await
            }
            Incident::ShortPause => {
                apply::pause(&run.sim, &[run.machine(0)], timeout * (6 + run.below(10) as u32) / 10).await;
                run.pass(timeout).await
            }
            Incident::BelowMajority => kill(run, 0..shards.div_ceil(2), timeout * 3).await,
            Incident::OneBehind => fall_behind(run).await,
            Incident::Lacking => {
                cut(run, 3..4);
                hurry(run, Duration::from_millis(1200 + run.below(500))).await?;
                kill(run, 0..1, timeout * 2 + PATIENCE).await
            }
            Incident::Unfit => disqualify(run).await,
        }?;
        run.allow_loss(0, start - Duration::from_millis(50)..run.now());
        Ok(())
    }
}

/// Cuts the primary off from these nodes.
fn cut(run: &ClusterRun, others: std::ops::Range<Number>) {
    run.sim.partition(&[run.machine(0)], &others.map(|node| run.machine(node)).collect::<Vec<_>>());
}

async fn hurry(run: &ClusterRun, lasting: Duration) -> Result<(), String> {
    run.hurry(true);
    let passed = run.pass(lasting).await;
    run.hurry(false);
    passed
}

async fn kill(run: &ClusterRun, nodes: std::ops::Range<Number>, lasting: Duration) -> Result<(), String> {
    nodes.for_each(|node| run.sim.crash(run.machine(node)));
    run.pass(lasting).await
}

async fn fence(run: &ClusterRun) -> Result<(), String> {
    run.isolate(run.pick(&[&[0][..], &[0, 3]]));
    hurry(run, Duration::from_millis(1200)).await?;
    run.pass(run.timeout() * 2).await
}

async fn mute(run: &ClusterRun) -> Result<(), String> {
    let [near, far] = run.sides(&[0, 3]);
    let directions = run.below(4);
    for (one, other) in near.iter().flat_map(|one| far.iter().map(move |other| (*one, *other))) {
        apply::directions(one, other, directions)
            .into_iter()
            .for_each(|(from, to)| run.sim.set_cut(from, to, true));
    }
    run.pass(run.timeout() / 2).await?;
    hurry(run, run.timeout()).await
}

/// The link is whole again when the primary has died, so that nothing else stands in the way of either replica.
async fn fall_behind(run: &ClusterRun) -> Result<(), String> {
    let behind = run.pick(&[3, 6]);
    cut(run, behind..behind + 1);
    hurry(run, Duration::from_millis(200)).await?;
    run.sim.power_loss(run.machine(0));
    run.sim.heal();
    run.pass(run.timeout() * 2 + Duration::from_secs(2)).await
}

async fn disqualify(run: &ClusterRun) -> Result<(), String> {
    match run.below(3) {
        0 => {
            run.nodes.call(3, "CONFIG SET cluster-replica-validity-factor 1").await?;
            cut(run, 3..4);
            run.pass(Duration::from_secs(3)).await?;
        }
        1 => drop(run.nodes.call(3, "CONFIG SET cluster-replica-no-failover yes").await?),
        _ => {
            run.sim.crash(run.machine(0));
            run.sim.crash(run.machine(3));
            run.revive(3);
        }
    }
    kill(run, 0..1, run.timeout() * 2 + PATIENCE + Duration::from_secs(2)).await
}
