//! The actions that strike a whole region. Each gets a server, and is aimed at the region of that server.

use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::Fault;
use super::actions::{Action, send};
use super::apply::{self, LinkFault};
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::topology::{Regions, Topology};

/// The string whose writes overflow backlogs. It is deleted afterwards.
pub(crate) const FILLER_KEY: &str = "unnoted:filler";
/// A larger backlog is not overflowed.
const FILLER_BYTES_MAX: usize = 32 << 10;
/// The longest cuts. With the last one, links notice the silence.
const CUT_MS_MAX: [u64; 3] = [500, 4000, 14_000];
const BOTH_WAYS: u64 = 0b11;

/// What can happen to a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum RegionFault {
    /// It is cut off from the others, together with its sentinels and clients.
    Cut,
    /// It is not heard by the others, or does not hear them.
    OneWayCut,
    /// It is cut off from one other region, so writes have to go around.
    PeerCut,
    /// It is cut off while backlogs overflow, so that links cannot resume.
    Merge,
    /// All its servers restart with files that are some seconds old. A group is spared, since its promise would end.
    OldFiles,
}

impl RegionFault {
    pub const ALL: [RegionFault; 5] = [
        RegionFault::Cut,
        RegionFault::OneWayCut,
        RegionFault::PeerCut,
        RegionFault::Merge,
        RegionFault::OldFiles,
    ];

    fn name(self) -> &'static str {
        match self {
            RegionFault::Cut => "cut region",
            RegionFault::OneWayCut => "region cut one way",
            RegionFault::PeerCut => "cut between two regions",
            RegionFault::Merge => "forced merge",
            RegionFault::OldFiles => "region with old files",
        }
    }

    /// Its row for the episodes of an injector.
    pub fn action(self, run: &Run<Regions>) -> Action {
        let run = run.clone();
        Action::Own(self.name(), Rc::new(move |victim| Box::pin(self.inflict(run.clone(), victim))))
    }

    /// Returns when the fault is undone.
    pub async fn inflict(self, run: Run<Regions>, victim: Number) {
        let (own, others) = sides(&run, victim);
        match self {
            RegionFault::Cut => cut(&run, links(&own, &others.concat(), BOTH_WAYS)).await,
            RegionFault::OneWayCut => cut(&run, links(&own, &others.concat(), 1 + run.below(2))).await,
            RegionFault::PeerCut => {
                cut(&run, links(&own, &others[run.below(others.len() as u64) as usize], BOTH_WAYS)).await
            }
            RegionFault::Merge => force_merge(&run, victim, links(&own, &others.concat(), BOTH_WAYS)).await,
            RegionFault::OldFiles => give_old_files(&run, victim).await,
        }
    }
}

/// The machines of a server's region, and those of each other region.
fn sides(run: &Run<Regions>, victim: Number) -> (Vec<NodeId>, Vec<Vec<NodeId>>) {
    let machines = |nodes: &std::ops::Range<Number>| -> Vec<NodeId> {
        let beside = run.machines().into_iter().filter(|it| it.is_beside(nodes));
        nodes.clone().map(|node| run.machine(node)).chain(beside.map(|it| it.id)).collect()
    };
    let others = run.topology.all.iter().filter(|region| !region.nodes.contains(&victim));
    (machines(&run.topology.of(victim).nodes), others.map(|region| machines(&region.nodes)).collect())
}

fn links(own: &[NodeId], others: &[NodeId], directions: u64) -> LinkFault {
    let from = |one: NodeId| others.iter().flat_map(move |other| apply::directions(one, *other, directions));
    LinkFault::cut(own.iter().copied().flat_map(from).collect())
}

async fn cut(run: &Run<Regions>, fault: LinkFault) {
    fault.begin(&run.sim);
    SimRuntime::sleep(Duration::from_millis(100 + run.below(run.pick(&CUT_MS_MAX)))).await;
    fault.end(&run.sim);
}

/// A connected peer holds the backlog, so the connections are reset first. One side has to merge, or both.
async fn force_merge(run: &Run<Regions>, victim: Number, fault: LinkFault) {
    fault.links.iter().for_each(|(from, to)| _ = run.sim.reset_connections(*from, *to));
    fault.begin(&run.sim);
    SimRuntime::sleep(Duration::from_millis(20 + run.below(1000))).await;
    let (own, spared) = (run.topology.of(victim).primary(), run.pick(&[None, Some(false), Some(true)]));
    for primary in run.topology.primaries().into_iter().filter(|node| Some(*node == own) != spared) {
        overflow_backlog(run, primary).await;
    }
    fault.end(&run.sim);
}

async fn overflow_backlog(run: &Run<Regions>, node: Number) {
    let size = run.deployment.inspect(node, |engine| engine.config.repl_backlog_size_bytes as usize);
    let value = "x".repeat(size.unwrap_or(0).min(FILLER_BYTES_MAX));
    for _ in 0..3 {
        send(node, &["SET", FILLER_KEY, &value]).await;
    }
    send(node, &["DEL", FILLER_KEY]).await;
}

async fn give_old_files(run: &Run<Regions>, victim: Number) {
    let region = run.topology.of(victim);
    if !region.shape.is_group() {
        let injector = run.injector(run.below(u64::MAX), &[Fault::PowerLoss], &run.shared.stop);
        injector.give_earlier_files(region.nodes.clone().map(|node| run.machine(node)).collect()).await;
    }
}
