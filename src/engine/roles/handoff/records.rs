//! Writes the records of handoffs, shows them to the state machine, and ends them when it has decided.

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};
use seawall_ha::cluster::handoff::{Handoff, Stage, Step};
use seawall_ha::cluster::{Cluster, NodeId, SlotSet};

use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;
use crate::durability::effects::Reader;
use crate::roles::slot_jobs::{Direction, JobState, SlotJob};

#[doc(hidden)]
impl Engine {
    /// Whether an atomic slot migration runs, waits, or has left something to do.
    pub fn has_slot_jobs(&self) -> bool {
        self.slot_jobs.active().next().is_some() || self.imports.has_jobs()
    }

    /// Adds a subcommand of CLUSTER SYNCSLOTS to the AOF and the replication stream.
    pub(crate) fn propagate_record(&mut self, words: &[impl AsRef<[u8]>]) {
        let head: [&[u8]; 2] = [b"CLUSTER", b"SYNCSLOTS"];
        in_own_batch(self, |engine| {
            engine
                .effects
                .push(0, &head.into_iter().chain(words.iter().map(AsRef::as_ref)).collect::<Vec<_>>())
        });
        self.changes += 1;
    }

    pub(super) fn write_handoff(&mut self, record: Handoff) {
        if record.stage == Stage::Ready || !injected!("migration-given-not-replicated") {
            self.propagate_record(&["HANDOFF", &record.to_string()]);
        }
        self.imports.begin_handoff(record);
    }

    /// Records again what nodes.conf has and the loaded data lack.
    pub(crate) fn restore_handoffs(&mut self) {
        for record in self.cluster.as_mut().map(|cluster| cluster.take_loaded_handoffs()).unwrap_or_default()
        {
            if self.imports.handoff(record.name).is_none() {
                sometimes!("migration: GIVEN comes from nodes.conf");
                self.write_handoff(record);
            }
        }
    }

    /// Tells the state machine of the records. During a load they are incomplete.
    pub(crate) fn show_handoffs(&mut self, cluster: &mut Cluster) {
        let is_loaded = self.persistence.loading().is_none();
        if is_loaded && cluster.observe_handoffs(self.imports.handoffs()) {
            cluster.mark_position();
            self.mark_aof();
        }
        cluster
            .observe_data(is_loaded && !self.replication.is_replica(), self.aof.policy.has_synced_urgent());
    }

    /// Begins to make all changes so far safe. [`Engine::poll_position`] tells when they are.
    pub fn mark_position(&mut self, now: Now) {
        self.mark_aof();
        self.with_cluster(now, Cluster::mark_position);
    }

    fn mark_aof(&mut self) {
        let pending = if self.effects.readers().log { self.effects.pending_bytes(Reader::Log) } else { 0 };

        self.aof.policy.sync_soon(pending as u64);
    }

    /// Whether this is a confirmed primary whose last mark or record is safe. If not, it asks the other nodes again.
    pub fn poll_position(&mut self, now: Now) -> bool {
        let poll = |cluster: &mut Cluster| {
            cluster.ask_about_handoffs();
            cluster.is_position_safe() && cluster.is_confirmed_primary()
        };
        self.with_cluster(now, poll) == Some(true)
    }

    /// Does the next steps of the jobs that have no connection any more.
    pub fn advance_handoffs(&mut self, now: Now) {
        if !self.has_slot_jobs() || self.persistence.loading().is_some() {
            return;
        }
        if self.cluster.as_ref().is_some_and(|cluster| cluster.last_handoff_step().is_some()) {
            self.advance_records(now);
        }
        self.end_unlinked_imports(now);
        self.update_listed_jobs(now);
    }

    fn advance_records(&mut self, now: Now) {
        self.measure_pause(now);
        let may_claim = !self.handoff.prevents_claim;
        for (record, step) in
            self.with_cluster(now, |cluster| cluster.advance_handoffs(may_claim)).unwrap_or_default()
        {
            if self.may_run(Activity::Trimming, now.mono) {
                self.end_handoff(&record, step, now);
            }
        }
        self.with_cluster(now, Cluster::ask_about_handoffs);
    }

    fn measure_pause(&mut self, now: Now) {
        let (Some((name, since)), Some(cluster)) = (self.handoff.paused, &self.cluster) else { return };
        if self.slot_jobs.get(name).is_some_and(|job| cluster.myself().slots.overlaps(&job.slots)) {
            self.slot_jobs.update(name, |job| job.pause = now.mono - since);
        }
    }

    /// The source trims first, so that a successor would do the rest. The target trims afterwards, so that no successor
    /// has READY with only some of the keys.
    fn end_handoff(&mut self, record: &Handoff, step: Step, now: Now) {
        let keeps_keys = injected!("migration-no-trim-after-promotion")
            && self.handoff.paused.is_none_or(|(name, _)| name != record.name);
        let trims = (record.stage, step) == (Stage::Given, Step::Complete);
        if trims && !keeps_keys && !self.discard_slots(&record.slots) {
            return;
        }
        sometimes!("migration: source trims", trims);
        sometimes!("migration: source takes its slots back", record.stage == Stage::Given && !trims);
        sometimes!("migration: target gives up READY", (record.stage, step) == (Stage::Ready, Step::Abandon));
        self.propagate_record(&[b"HANDOFF-END", record.name.as_bytes()]);
        self.imports.end_handoff(record.name);
        if !(trims && keeps_keys) {
            self.with_cluster(now, |cluster| cluster.on_handoff_ended(record, step));
        }
        if record.stage == Stage::Given {
            self.finish_listed(record.name, trims, "The target has not taken the slots", now);
        }
    }

    /// Ends a job in the list. If it has failed, an earlier message knows the cause better.
    pub fn finish_listed(&mut self, name: NodeId, has_succeeded: bool, why: &str, now: Now) {
        let earlier =
            self.slot_jobs.get(name).map(|job| job.message.as_str()).filter(|text| !text.is_empty());
        let result = if has_succeeded { Ok(()) } else { Err(earlier.unwrap_or(why).to_owned()) };
        self.slot_jobs.finish(name, result, now.wall);
    }

    /// Deletes the keys of those slots that this node does not own. False if some are left for later: replicas of other
    /// kinds do not know TRIMSLOTS, so they get a deletion for each key.
    pub(crate) fn discard_slots(&mut self, slots: &SlotSet) -> bool {
        let Some(cluster) = &mut self.cluster else { return true };
        let is_stale = |slot: &u16| self.keyspace.slot_len(*slot) > 0 && !cluster.open.contains_key(slot);
        let stale: SlotSet = slots.without(&cluster.myself().slots).iter().filter(is_stale).collect();
        if cluster.replicas_of(cluster.myself().id).all(|replica| replica.is_seawall()) {
            self.trim_slots(&stale);
            return true;
        }
        cluster.lost = cluster.lost.or(&stale);
        stale.is_empty()
    }

    /// Lists the jobs that this node knows only by their records, and ends those whose records have gone.
    fn update_listed_jobs(&mut self, now: Now) {
        let Some(cluster) = &self.cluster else { return };
        let unlisted = self.imports.names().filter(|(name, _)| self.slot_jobs.get(*name).is_none());
        let inherited: Vec<_> =
            unlisted.filter_map(|(name, slots)| self.inherited_job(cluster, name, slots, now)).collect();
        let is_orphan = |job: &&SlotJob| {
            job.state >= JobState::OnPrimary
                && !cluster.is_linked(job.name)
                && !self.imports.has_record(job.name)
        };
        let orphans: Vec<_> = self
            .slot_jobs
            .active()
            .filter(is_orphan)
            .map(|job| (job.name, has_arrived(job, cluster)))
            .collect();
        inherited.into_iter().for_each(|job| self.slot_jobs.add(job));
        for (name, has_succeeded) in orphans {
            self.finish_listed(name, has_succeeded, "A failover or a full resynchronization occurred", now);
        }
    }

    /// As in Valkey, a replica lists only imports.
    fn inherited_job(&self, cluster: &Cluster, name: NodeId, slots: &SlotSet, now: Now) -> Option<SlotJob> {
        let own = cluster.myself().id;
        let (direction, nodes, state) = match (self.imports.handoff(name), cluster.myself().is_primary()) {
            (Some(Handoff { stage: Stage::Given, .. }), false) => return None,
            (Some(it @ Handoff { stage: Stage::Given, .. }), true) => {
                (Direction::Export, (own, it.partner), JobState::Granted)
            }
            (Some(ready), true) => (Direction::Import, (ready.partner, own), JobState::Requested),
            _ => (
                Direction::Import,
                (cluster.owner(slots.iter().next()?)?.id, cluster.my_head().id),
                JobState::OnPrimary,
            ),
        };
        Some(SlotJob { state, ..SlotJob::new(name, direction, slots.clone(), nodes, now.wall) })
    }

    /// Lists an import of which the primary has just told this replica.
    pub fn list_import_of_primary(&mut self, now: Now) {
        if self.persistence.loading().is_none() {
            self.update_listed_jobs(now);
        }
    }
}

fn has_arrived(job: &SlotJob, cluster: &Cluster) -> bool {
    let shard = cluster.member(job.target).map(|target| cluster.head_of(target).shard);
    job.slots
        .iter()
        .next()
        .and_then(|slot| cluster.owner(slot))
        .is_some_and(|owner| Some(owner.shard) == shard)
}
