//! Brings slots to their target. Only ownership tells the outcome, since a failover loses the list of jobs.

use std::time::{Duration, Instant};

use seawall_ha::cluster::SlotSet;

use super::access::Cluster;
use super::bus;
use super::jobs::{self, Job, Protocol};
use super::key_by_key::{self, Mover};
use super::servers::{Final, Obstacle, Result, Transient};
use super::topology::{Kind, Shard, Topology};
use crate::storage::terminal::{Progress, note};

/// The pause after a failed job grows by this much, since each costs the source a snapshot.
const PAUSE_STEP: Duration = Duration::from_millis(500);

pub struct Move {
    pub source: Shard,
    /// Its `slots` are those that it has throughout the plan.
    pub target: Shard,
    pub slots: SlotSet,
    /// `None` for MIGRATE.
    pub protocol: Option<Protocol>,
    pub is_drain: bool,
}

impl Move {
    pub fn run(&self, cluster: &Cluster) -> Result<()> {
        let progress = Progress::new("Moving", Some(self.slots.len() as u64));
        let mut run = Run { order: self, cluster, progress, earlier: None, failures: 0, failure: None };
        let mut waiting = cluster.servers.waiting();
        loop {
            match cluster.read().and_then(|topology| run.advance(&topology)) {
                Ok(true) => return Ok(()),
                Ok(false) => waiting.on_progress(),
                Err(obstacle) => waiting.on_obstacle(obstacle)?,
            }
        }
    }
}

struct Run<'a> {
    order: &'a Move,
    cluster: &'a Cluster,
    progress: Progress,
    /// While a job of this run is under way: the jobs that both sides had before it.
    earlier: Option<Vec<Job>>,
    failures: u32,
    /// When and why the last job has failed.
    failure: Option<(Instant, String)>,
}

impl Run<'_> {
    /// Returns whether the move is complete.
    fn advance(&mut self, topology: &Topology) -> Result<bool> {
        let (servers, target) = (&self.cluster.servers, topology.current(&self.order.target)?);
        let (slots, source) = (self.order.slots.without(&target.slots), topology.current(&self.order.source));
        topology.check_repaired()?;
        if slots.is_empty() {
            return self
                .order
                .slots
                .iter()
                .try_for_each(|it| key_by_key::close(servers, topology, it))
                .map(|()| true);
        }
        let source = source?;
        self.cancel_retries(target)?;
        if !jobs::is_any_copying(servers, [source, target])? {
            check_owner(topology, source, &slots)?;
            // A target that loses slots may be being drained, and must not be filled again.
            check_owner(topology, target, &self.order.target.slots)?;
            self.check_last_job(source, target)?;
            self.start(topology.kind, source, target, &slots)?;
        }
        Ok(false)
    }

    /// Redis would go on after this program has given up.
    fn cancel_retries(&mut self, target: &Shard) -> Result<()> {
        let Some(earlier) = self.earlier.as_ref().filter(|_| self.order.protocol == Some(Protocol::Redis))
        else {
            return Ok(());
        };
        let all = jobs::list(&self.cluster.servers, &target.address)?;
        let Some(job) = all.into_iter().find(|it| it.is_retried && is_new(it, earlier)) else {
            return Ok(());
        };
        self.cluster.servers.tell(&target.address, &["CLUSTER", "MIGRATION", "CANCEL", "ID", &job.name])?;
        self.on_failure(job.error);
        Ok(())
    }

    fn jobs(&self, source: &Shard, target: &Shard) -> Result<Vec<Job>> {
        let of = |shard: &Shard| jobs::list(&self.cluster.servers, &shard.address);
        Ok(of(source)?.into_iter().chain(of(target)?).collect())
    }

    fn check_last_job(&mut self, source: &Shard, target: &Shard) -> Result<()> {
        if let Some(earlier) = &self.earlier {
            let new = self.jobs(source, target)?.into_iter().filter(|it| is_new(it, earlier));
            let mut errors =
                Vec::from_iter(new.filter_map(|it| Some(it.error?.trim_end_matches('.').to_owned())));
            errors.dedup();
            if let Some(error) = errors.iter().find(|it| it.contains("disks of the target are too small")) {
                return Err(Final(format!("The move has failed: {error}.")));
            }
            self.on_failure((!errors.is_empty()).then(|| errors.join("; ")));
        }
        let recent = self.failure.as_ref().filter(|(at, _)| at.elapsed() < PAUSE_STEP * self.failures);
        recent.map_or(Ok(()), |(_, why)| Err(Transient(why.clone())))
    }

    /// Without an error, the job may also have succeeded just after the owners were read.
    fn on_failure(&mut self, error: Option<String>) {
        let why = error.map(|it| format!("The move has failed: {}.", it.trim_end_matches('.')));
        why.iter().filter(|_| self.failures == 0).for_each(|why| note(&format!("{why} Trying again.")));
        self.failure = Some((Instant::now(), why.unwrap_or("The move was interrupted.".into())));
        (self.earlier, self.failures) = (None, self.failures + 1);
    }

    fn start(&mut self, kind: Kind, source: &Shard, target: &Shard, slots: &SlotSet) -> Result<()> {
        if self.order.is_drain && kind == Kind::Bus {
            bus::keep_together(&self.cluster.servers, source);
        }
        let Some(protocol) = self.order.protocol else { return self.move_keys(source, target, slots) };
        let earlier = self.jobs(source, target)?;
        protocol.start(&self.cluster.servers, source, target, slots).map(|()| self.earlier = Some(earlier))
    }

    /// An obstacle after some progress does not use up the time to wait. If it lasts, the next round meets it again.
    fn move_keys(&self, source: &Shard, target: &Shard, slots: &SlotSet) -> Result<()> {
        let mut mover = Mover::new(&self.cluster.servers, source, target)?;
        let (mut slots, mut has_progressed) = (Vec::from_iter(slots.iter()), false);
        slots.reverse();
        let moved = slots.chunks(key_by_key::BATCH_SLOTS).try_for_each(|batch| {
            mover.move_slots(batch, |count| {
                has_progressed = true;
                self.progress.advance(count as u64);
            })
        });
        if has_progressed && matches!(moved, Err(Transient(_))) { Ok(()) } else { moved }
    }
}

fn is_new(job: &Job, earlier: &[Job]) -> bool {
    earlier.iter().all(|it| it.name != job.name)
}

fn check_owner(topology: &Topology, shard: &Shard, slots: &SlotSet) -> Result<()> {
    let Some(slot) = slots.without(&shard.slots).iter().next() else { return Ok(()) };
    Err(interference(format!("Slot {slot} has gone to {} meanwhile", topology.owner(slot)?.address)))
}

pub fn interference(sign: String) -> Obstacle {
    Final(format!("{sign}. Does another program move slots?"))
}
