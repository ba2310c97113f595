//! Invariants of an atomic migration. When the target claims a slot, it has the keys that the source had at its pause.
//! Each side acts only on a record that the other side's disk and replicas have, whatever `appendfsync` is.

use std::collections::{BTreeMap, BTreeSet};

use seawall_data::keyspace::hash_slot;
use seawall_engine::Engine;
use seawall_engine::slot_jobs::JobState;
use seawall_ha::cluster::handoff::{Handoff, Stage};
use seawall_ha::cluster::{Cluster, NodeId};

use super::Onlooker;
use super::durable::twin;
use crate::cluster::TAGS;
use crate::deployment::{Deployment, Number};
use crate::events::Rule;
use crate::workload::wild::Contents;
use crate::world::World;

const SAFE: Rule = Rule::new(
    "handoff-safe",
    "A shard tells another only of records that no power loss or failover can undo.",
)
.of("P11");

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
    /// The jobs whose source (true) or target has acted on the other's record.
    acted: BTreeSet<(NodeId, bool)>,
}

/// Checks the slots of the clients' hash tags, after each poll of a server.
#[doc(hidden)]
pub fn watch(deployment: &Deployment, onlooker: &Onlooker) {
    let (deployment, onlooker, ids) = (deployment.clone(), onlooker.clone(), deployment.ids());
    let mut handoffs = Handoffs {
        deployment: deployment.clone(),
        pausing: vec![None; ids.len()],
        paused: BTreeMap::new(),
        acted: BTreeSet::new(),
    };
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
        for record in engine.imports.handoffs() {
            let is_source = record.stage == Stage::Given;
            if (is_source || myself.slots.overlaps(&record.slots))
                && self.acted.insert((record.name, is_source))
            {
                (0..self.deployment.len()).try_for_each(|other| self.check_partner(other, record))?;
            }
        }
        let is_claimed = |slot: &u16, paused: &mut Paused| {
            myself.slots.contains(*slot)
                && myself.config_epoch > paused.epoch
                && Some(myself.shard) == paused.target_shard
        };
        let claimed: Vec<_> = self.paused.extract_if(.., is_claimed).collect();
        claimed.into_iter().try_for_each(|(slot, paused)| self.compare(slot, &paused, node, engine))
    }

    /// Does nothing unless this node is the partner of a record, and still has its own.
    fn check_partner(&self, node: Number, record: &Handoff) -> Result<(), String> {
        let lacks = |it: &Engine| it.imports.handoffs().iter().all(|own| own.name != record.name);
        let is_partner = |it: &Engine| {
            it.cluster.as_ref().is_some_and(|it| it.myself().id == record.partner && it.myself().is_primary())
        };
        let wrong = self.deployment.inspect(node, |engine| {
            (is_partner(engine) && !lacks(engine) && !self.has_successor(engine))
                .then(|| self.deployment.sim().count("rule handoff-safe"))?;
            let mut replicas = self.deployment.look(node)?.streaming.into_iter().map(|(replica, _)| replica);
            let is_behind = |it: &Engine| {
                lacks(it) && it.replication.upstream.as_ref().is_some_and(|it| it.is_connected())
            };
            let behind = replicas.find(|it| self.deployment.inspect(*it, is_behind) == Some(true));
            behind
                .map(|it| format!("its replica, node {it}, lacks it"))
                .or_else(|| self.after_power_loss(node, engine, lacks))
        });
        let text = |why| format!("node {node} has told another shard of its record, and {why}");
        wrong.flatten().map_or(Ok(()), |why| Err(SAFE.broken(text(why)).servers([node]).into()))
    }

    /// A primary may not know yet that it was replaced. Its successor then speaks for the shard.
    fn has_successor(&self, engine: &Engine) -> bool {
        let claim = |it: &Engine| {
            it.cluster
                .as_ref()
                .map(|it| it.myself())
                .filter(|it| it.is_primary())
                .map(|it| (it.shard, it.config_epoch))
        };
        let mut claims =
            (0..self.deployment.len()).filter_map(|node| self.deployment.inspect(node, claim)?);
        claim(engine).is_some_and(|(shard, epoch)| claims.any(|it| it.0 == shard && it.1 > epoch))
    }

    fn after_power_loss(
        &self,
        node: Number,
        engine: &Engine,
        lacks: impl Fn(&Engine) -> bool,
    ) -> Option<String> {
        let files = World::current().on_disk(self.deployment.id(node), |disk, _| disk.remains(false));
        let mut config = twin::config_like(&engine.config, true);
        config.cluster = engine.config.cluster.clone();
        twin::load(&files, config, |twin| lacks(twin).then(|| "would lack it after a power loss".into()))
            .unwrap_or_else(Some)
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
