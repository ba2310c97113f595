//! The steps of a job while it has its connection. Each error is the message with which the job fails.

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};
use seawall_ha::cluster::handoff::{Handoff, Stage};
use seawall_ha::cluster::{Cluster, NodeId, SlotSet};

use crate::Engine;
use crate::clients::session::SessionHandle;
use crate::roles::slot_jobs::{Direction, JobState, SlotJob};
use crate::roles::transfer::{Freeze, Peer};

const MIXES_DATABASES: &str = "With keys outside database 0, a target of Valkey must have no replicas: it would put writes \
    into the wrong database there. Add them after the move, or use MIGRATE";
const ENDED: &str = "The job has ended";

#[doc(hidden)]
impl Engine {
    fn job_in_cluster(&self, name: NodeId) -> Result<(&SlotJob, &Cluster), &'static str> {
        self.slot_jobs.get(name).zip(self.cluster.as_deref()).ok_or(ENDED)
    }

    /// Which server a node runs.
    pub fn peer_kind(&self, id: NodeId) -> Peer {
        match self.cluster.as_ref().and_then(|cluster| cluster.member(id)) {
            Some(member) if member.is_seawall() => Peer::Seawall,
            Some(member) if member.is_valkey() => Peer::Valkey,
            _ => Peer::Redis,
        }
    }

    /// Whether an earlier job has left a record or keys in these slots. That usually ends within milliseconds.
    pub fn is_ending_job_in(&self, slots: &SlotSet) -> bool {
        self.imports.slots().overlaps(slots)
            || self.cluster.as_ref().is_some_and(|it| it.lost.overlaps(slots))
    }

    fn check_new_job(&self, job: &SlotJob) -> Result<(), String> {
        let cluster = self.cluster.as_deref().ok_or(ENDED)?;
        check_owners(job, cluster)?;
        cluster.check_partner(job.partner())?;
        if self.replication.is_replica() || cluster.awaits_successor() {
            return Err("This node does not have the data of its shard yet".into());
        } else if self.is_ending_job_in(&job.slots) && !injected!("migration-import-before-trim") {
            return Err(match job.direction {
                Direction::Import => {
                    "Slot is already being imported on the target by a different migration".into()
                }
                Direction::Export => "An earlier migration of these slots has not ended".into(),
            });
        }
        Ok(())
    }

    /// The import that a client has asked for, if it is a source.
    pub fn take_offered_import(&mut self, client: SessionHandle) -> Option<SlotJob> {
        self.handoff.offers.remove(&self.sessions[client].id)
    }

    /// Lists an import, hides its slots, and tells replicas and the AOF of it.
    pub fn begin_import(
        &mut self,
        name: NodeId,
        source: NodeId,
        slots: SlotSet,
        now: Now,
    ) -> Result<(), String> {
        let target = self.cluster.as_ref().ok_or(ENDED)?.myself().id;
        let job = SlotJob::new(name, Direction::Import, slots, (source, target), now.wall);
        self.check_new_job(&job)?;
        if is_job_name_used(self, name) {
            return Err("Another migration has this name".into());
        } else if !injected!("migration-import-before-trim") && !self.discard_slots(&job.slots) {
            return Err("The target is still deleting old keys of these slots".into());
        }
        sometimes!("migration: import begins");
        if self.peer_kind(source) == Peer::Seawall {
            self.drop_stale_definitions(now);
        }
        self.imports.begin_own(name, job.slots.clone());
        self.propagate_record(&job.establishment());
        self.slot_jobs.add(job);
        self.with_cluster(now, |cluster| cluster.link_job(name));
        Ok(())
    }

    /// Begins the export of a job that is listed.
    pub fn begin_handoff_export(&mut self, name: NodeId, now: Now) -> Result<(), String> {
        let job = self.job_in_cluster(name)?.0;
        self.check_new_job(job)?;
        self.begin_export(job.slots.clone(), self.peer_kind(job.target))?;
        sometimes!("migration: export begins");
        (self.handoff.exporting, self.handoff.paused) = (Some(name), None);
        self.with_cluster(now, |cluster| cluster.link_job(name));
        Ok(())
    }

    /// Checks whether a job may go on with its connection.
    pub fn check_job(&self, name: NodeId, now: Now) -> Result<(), String> {
        let (job, cluster) = self.job_in_cluster(name)?;
        check_owners(job, cluster)?;
        let timeout = || self.config.slot_migration().write_pause_timeout;
        let failure = match (job.direction, self.handoff.paused) {
            _ if job.is_cancelled || !cluster.is_linked(name) => job.failure.or(Some(ENDED)),
            _ if cluster.member(job.partner()).is_none_or(|it| it.has_failed()) => {
                Some("The other node has failed")
            }
            (Direction::Import, _) => (!self.imports.is_intact(name)).then_some("Data was flushed"),
            (_, Some((_, since))) if now.mono - since > timeout() => {
                Some("Timed out before streaming completed")
            }
            _ if self.would_mix_databases(cluster, job.target) => Some(MIXES_DATABASES),
            _ => self.export_failure(),
        };
        failure.map_or(Ok(()), |why| Err(why.into()))
    }

    /// Valkey 9.1 passes an import on to its replicas as it comes, between its own writes, and repeats the SELECT of
    /// neither. So writes of both land in the wrong database there, also after the job.
    fn would_mix_databases(&self, cluster: &Cluster, target: NodeId) -> bool {
        self.peer_kind(target) == Peer::Valkey
            && cluster.replicas_of(target).next().is_some()
            && self.keyspace.databases.iter().skip(1).any(|database| !database.is_empty())
    }

    /// Checks whether both shards could complete a handoff now.
    pub fn check_shards(&self, name: NodeId) -> Result<(), String> {
        let (job, cluster) = self.job_in_cluster(name)?;
        cluster.check_partner(job.partner()).map(drop)
    }

    /// Makes writes to the exported slots wait. False if that has to be tried again.
    pub fn pause_export(&mut self, name: NodeId, now: Now) -> bool {
        let is_paused = self.freeze_export(Freeze::Writes);
        if is_paused {
            sometimes!("migration: source pauses");
            self.handoff.paused = Some((name, now.mono));
            self.slot_jobs.advance(name, JobState::Paused, now.wall);
        }
        is_paused
    }

    /// Records READY or GIVEN. The target must have all data.
    pub fn record_handoff(&mut self, name: NodeId, now: Now) -> Result<(), String> {
        self.check_job(name, now)?;
        let (job, cluster) = self.job_in_cluster(name)?;
        let partner = cluster.check_partner(job.partner())?;
        let (stage, state) = match job.direction {
            Direction::Import => (Stage::Ready, JobState::Requested),
            Direction::Export => (Stage::Given, JobState::Granted),
        };
        let record =
            Handoff { stage, name, partner: partner.id, shard: partner.shard, slots: job.slots.clone() };
        sometimes!("migration: target records READY", stage == Stage::Ready);
        sometimes!("migration: source records GIVEN", stage == Stage::Given);
        if stage == Stage::Given {
            self.invalidate_slots(&record.slots);
        }
        self.write_handoff(record);
        self.slot_jobs.advance(name, state, now.wall);
        self.refresh_cluster(now);
        Ok(())
    }

    /// Takes the slots that a Redis or a Valkey has granted. It must still be pausing its writes.
    pub fn claim_granted(&mut self, name: NodeId, now: Now) -> Result<(), String> {
        self.check_job(name, now)?;
        let record = self.imports.handoff(name).ok_or(ENDED)?.clone();
        let may_claim = |cluster: &Cluster| cluster.is_confirmed_primary() && !cluster.must_keep_epoch();
        let claimed =
            self.with_cluster(now, |cluster| may_claim(cluster).then(|| cluster.claim_handoff(&record)));
        claimed.flatten().ok_or_else(|| "The target cannot take a new epoch now".into())
    }

    /// A job's connection has done its part, or has failed. With a record, the bus decides the outcome.
    pub fn unlink_job(&mut self, name: NodeId, result: Result<(), String>, now: Now) {
        self.with_cluster(now, |cluster| cluster.unlink_job(name, result.is_ok()));
        if self.handoff.exporting.take_if(|exporting| *exporting == name).is_some() {
            self.end_export();
        }
        self.slot_jobs.has_news = true;
        let Err(why) = result else { return };
        sometimes!("migration: connection fails before a record", self.imports.handoff(name).is_none());
        sometimes!("migration: connection fails after a record", self.imports.handoff(name).is_some());
        match self.imports.has_record(name) {
            true => self.slot_jobs.update(name, |job| job.message = why),
            false => self.slot_jobs.finish(name, Err(why), now.wall),
        }
    }
}

/// Whether an import may not have this name. A source draws a new name for each attempt, so the name of a job that
/// has ended marks an old request, which would replace that job's result.
fn is_job_name_used(engine: &Engine, name: NodeId) -> bool {
    let is_other = |job: &SlotJob| job.direction == Direction::Export || job.state.is_final();
    engine.imports.has_record(name) || engine.slot_jobs.all().any(|job| job.name == name && is_other(job))
}

fn check_owners(job: &SlotJob, cluster: &Cluster) -> Result<(), &'static str> {
    let is_at_source =
        cluster.member(job.source).is_some_and(|source| job.slots.without(&source.slots).is_empty());
    match job.direction {
        Direction::Export if !is_at_source => Err("Slots are no longer owned by myself"),
        Direction::Import if !cluster.myself().is_primary() => Err("A failover occurred during slot import"),
        Direction::Import if cluster.myself().slots.overlaps(&job.slots) => {
            Err("Slots were unexpectedly assigned to myself during import")
        }
        _ if !is_at_source => Err("Slots are no longer owned by source node"),
        _ if cluster.open.keys().any(|slot| job.slots.contains(*slot)) => {
            Err("Slots are being manually migrated")
        }
        _ => Ok(()),
    }
}
