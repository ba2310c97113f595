//! What a written scenario needs for regions: the verdict on sets that all of them have added to.
//!
//! The loss meter assumes one primary for each key. Here a write may be lost only if each server that was known to have
//! it can have lost data.

use std::ops::Range;

use seawall_checker::durability::{Content, Effect, Fate, Reading};
use seawall_checker::loss::{Kept, Write};
use seawall_ha::replication::ReplicationId;
use seawall_scenario::{Harm, Scenario};

use super::deploy::has_fault;
use super::figures::Outage;
use super::findings::{Findings, judge};
use crate::deployment::Number;
use crate::events::Rule;
use crate::run::Run;
use crate::scenario::Judgement;
use crate::topology::Topology;
use crate::workload::replicated::read_all;

const REGIONS_KEEP: Rule = Rule::new(
    "regions-keep",
    "A write is lost only if its server, and as many peers as REGION WAIT has counted, have lost data.",
);

/// For each server that is a primary, its process and its replication ID. It loses nothing while both stay.
pub(super) struct Streams(Vec<Option<(u32, ReplicationId)>>);

impl Streams {
    pub fn of(run: &Run<dyn Topology>) -> Streams {
        let primary = |node| run.deployment.look(node).filter(|look| look.upstream.is_none());
        Streams((0..run.deployment.len()).map(|node| primary(node).map(|it| (it.life, it.id()))).collect())
    }
}

/// Which parts of the deployment can have lost writes.
struct Losses {
    /// By the server's number.
    servers: Vec<bool>,
    /// The servers of each region that has no server which has surely kept all.
    regions: Vec<Range<Number>>,
}

impl Losses {
    fn of(run: &Run<dyn Topology>, scenario: &Scenario, first: &Streams) -> Losses {
        let has_disks = !has_fault(scenario, Harm::Wipe) && !has_fault(scenario, Harm::Rot);
        let is_durable = scenario.replica_count() == 0 && scenario.kept() == Kept::All && has_disks;
        let last = Streams::of(run);
        let can_lose = |node: Number| match run.topology.group_of(node) {
            Some(group) => group.successor().is_some(),
            None => !is_durable && (first.0[node].is_none() || first.0[node] != last.0[node]),
        };
        let regions = run.topology.regions().iter().map(|region| region.nodes.clone());
        Losses {
            servers: (0..run.deployment.len()).map(can_lose).collect(),
            regions: regions.filter(|nodes| nodes.clone().all(can_lose)).collect(),
        }
    }

    /// Whether they explain the loss of a write at this server, which this many peers have confirmed.
    fn explain(&self, node: Number, peers: u32) -> bool {
        self.servers[node] && self.regions.iter().filter(|it| !it.contains(&node)).count() >= peers as usize
    }

    /// What is wrong with the outcome of a write, if anything is.
    fn check(&self, write: &Write, is_present: bool) -> Option<String> {
        let (node, peers) = (write.node as Number, write.durability.replicas());
        let what = match is_present {
            true if write.fate == Fate::Refused => "was refused, and is there".into(),
            false if write.acknowledged.is_some() && !self.explain(node, peers) => {
                format!("was acknowledged, confirmed by {peers} peers, and is lost")
            }
            _ => return None,
        };
        Some(format!("the write that n{} got at {:?} {what}", node + 1, write.invoked))
    }
}

/// Judges the workload `set`. The regions have converged, so one of them is read.
pub(super) async fn conclude(run: &Run<dyn Topology>, scenario: &Scenario, first: &Streams) -> Findings {
    match read_all(&run.shared, run.shared.primary.get()).await {
        Ok(reading) => findings(run, scenario, &Losses::of(run, scenario, first), &reading),
        Err(error) => Findings::of(Judgement::Failed(format!("the first region cannot be read: {error}"))),
    }
}

fn findings(run: &Run<dyn Topology>, scenario: &Scenario, losses: &Losses, reading: &Reading) -> Findings {
    let ledger = run.shared.ledger.borrow();
    let broken = Vec::from_iter(ledger.writes().iter().filter_map(|it| losses.check(it, has(reading, it))));
    let acknowledged = || ledger.writes().iter().filter(|write| write.acknowledged.is_some());
    let (all, lost) = (acknowledged().count(), acknowledged().filter(|write| !has(reading, write)).count());
    let outage = Outage::of(&ledger, scenario).unwrap_or_default();
    let summary = format!("all hold the same data; {lost} of {all} acknowledged writes are lost");
    Findings {
        figures: outage.figures(lost),
        lines: vec![("regions", summary), outage.line()],
        ..Findings::of(judge(REGIONS_KEEP, &broken, all, "writes were acknowledged"))
    }
}

fn has(reading: &Reading, write: &Write) -> bool {
    write.effects.iter().all(|effect| match (effect, reading.keys.get(effect.key()).map(|it| &it.content)) {
        (Effect::Append { element, .. }, Some(Content::Set(members))) => members.contains(element),
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_needs_its_server_and_as_many_other_regions_as_have_confirmed() {
        let losses = Losses { servers: vec![true, true, false], regions: vec![0..1, 1..2] };
        assert_eq!([0, 1, 2].map(|peers| losses.explain(0, peers)), [true, true, false]);
        assert!(!losses.explain(2, 0));
    }
}
