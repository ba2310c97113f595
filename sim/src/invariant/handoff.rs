//! Invariant: when the target of an atomic migration claims a slot, it has the keys that the source had at its pause.

use std::collections::BTreeMap;

use seawall_data::keyspace::hash_slot;
use seawall_engine::Engine;
use seawall_engine::slot_jobs::JobState;
use seawall_ha::cluster::{Cluster, NodeId};

use super::Onlooker;
use crate::cluster::TAGS;
use crate::deployment::{Deployment, Number};
use crate::workload::wild::Contents;
use crate::world::World;

/// A slot at the last pause of its source.
struct Paused {
    contents: Contents,
    source: Number,
    /// A claim in this epoch or an earlier one is left from an earlier move.
    epoch: u64,
    target_shard: Option<NodeId>,
}

struct Handoffs {
    deployment: Deployment,
    /// For each node, the job that was paused after its last poll.
    pausing: Vec<Option<NodeId>>,
    paused: BTreeMap<u16, Paused>,
}

/// Checks the slots of the clients' hash tags, after each poll of a server.
pub(crate) fn watch(deployment: &Deployment, onlooker: &Onlooker) {
    let (deployment, onlooker, ids) = (deployment.clone(), onlooker.clone(), deployment.ids());
    let mut handoffs =
        Handoffs { deployment: deployment.clone(), pausing: vec![None; ids.len()], paused: BTreeMap::new() };
    World::current().observers.add(move |moment| {
        let Some(node) = ids.iter().position(|id| *id == moment.polled) else { return };
        if let Some(Err(why)) = deployment.inspect(node, |engine| handoffs.check(node, engine)) {
            onlooker.accuse(why);
        }
    });
}

impl Handoffs {
    fn check(&mut self, node: Number, engine: &Engine) -> Result<(), String> {
        let Some(cluster) = engine.cluster.as_deref().filter(|_| engine.persistence.loading().is_none())
        else {
            return Ok(());
        };
        self.note_pause(node, engine, cluster);
        let myself = cluster.myself();
        let is_claimed = |slot: &u16, paused: &mut Paused| {
            myself.slots.contains(*slot)
                && myself.config_epoch > paused.epoch
                && Some(myself.shard) == paused.target_shard
        };
        let claimed: Vec<_> = self.paused.extract_if(.., is_claimed).collect();
        claimed.into_iter().try_for_each(|(slot, paused)| self.compare(slot, &paused, node, engine))
    }

    fn note_pause(&mut self, source: Number, engine: &Engine, cluster: &Cluster) {
        let job = engine.slot_jobs.active().find(|job| job.state == JobState::Paused);
        let before = std::mem::replace(&mut self.pausing[source], job.map(|job| job.name));
        let Some(job) = job.filter(|job| before != Some(job.name)) else { return };
        let (epoch, target_shard) =
            (cluster.myself().config_epoch, cluster.member(job.target).map(|it| it.shard));
        for slot in TAGS.iter().map(|tag| hash_slot(tag.as_bytes())).filter(|slot| job.slots.contains(*slot))
        {
            self.paused.insert(
                slot,
                Paused { contents: Contents::all(engine).in_slot(slot), source, epoch, target_shard },
            );
        }
    }

    fn compare(&self, slot: u16, paused: &Paused, target: Number, engine: &Engine) -> Result<(), String> {
        let sim = self.deployment.sim();
        sim.count("data compared across a migration");
        let [one, other] =
            [paused.source, target].map(|node| sim.wall_clock_of(self.deployment.id(node)).millis());
        let (after, event) = (Contents::all(engine).in_slot(slot), format!("the migration of slot {slot}"));
        let change = paused.contents.change(&after, &event, one.max(other), 0);
        change.map_or(Ok(()), |change| Err(change.servers([target, paused.source]).into()))
    }
}
