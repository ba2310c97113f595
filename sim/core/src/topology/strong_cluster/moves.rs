//! The operator moves slots. It reads the engines to choose them, and acts by commands.

use std::time::Duration;

use seawall_data::keyspace::{SLOT_COUNT, hash_slot};
use seawall_engine::Engine;
use seawall_ha::cluster::SlotSet;
use seawall_runtime::Runtime;

use super::{Shard, StrongCluster};
use crate::cluster::pass;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::workload::wild::recount::each_entry;

/// The longest pause between two series of jobs.
const PAUSE_MAX_MS: u64 = 600;
/// A job without faults takes about this time. Clients hurry meanwhile.
const JOB_MS: u64 = 60;
const CANCEL_PERCENT: u64 = 15;

impl StrongCluster {
    /// Moves slots that have keys, with the random stream of this number. Returns the number of jobs that it has begun.
    pub async fn keep_moving(&self, stream: u64, is_over: impl Fn() -> bool) -> usize {
        let (mut random, mut jobs) = (self.shared.deployment.sim().random("moves", stream), 0);
        while !is_over() {
            jobs += self.move_around(&mut random).await;
            pass(1 + random.below(PAUSE_MAX_MS)).await;
        }
        jobs
    }

    /// Moves some slots, and often on or back as soon as the target has them.
    async fn move_around(&self, random: &mut Random) -> usize {
        let Some((mut source, slots)) = self.choose_slots(random) else { return 0 };
        let (count, jobs) = (self.groups.len(), random.pick(&[1, 1, 2, 3]));
        for begun in 0..jobs {
            let target = (source + 1 + random.below(count as u64 - 1) as usize) % count;
            if self.begin_move(source, target, &slots).await.is_err() {
                return begun;
            }
            // Injectors prefer this node.
            self.shared.primary.set(self.primary(random.pick(&[source, target])));
            if random.percent(CANCEL_PERCENT) {
                pass(random.below(JOB_MS / 2)).await;
                _ = self.cancel(source).await;
            }
            self.follow_move(source, target, &slots).await;
            source = if self.owned(target).overlaps(&slots) { target } else { source };
        }
        jobs
    }

    /// A shard, and up to three ranges around its keys.
    fn choose_slots(&self, random: &mut Random) -> Option<(Shard, SlotSet)> {
        let owners: Vec<Shard> = self.shards().filter(|it| !self.owned(*it).is_empty()).collect();
        let used = |shard: Shard| {
            self.shared.deployment.inspect(self.primary(shard), used_slots).unwrap_or_default()
        };
        let all: Vec<_> =
            owners.iter().flat_map(|shard| used(*shard).into_iter().map(|slot| (*shard, slot))).collect();
        let source = (!all.is_empty() && self.groups.len() > 1).then(|| random.pick(&all).0)?;
        let (used, reach, count) = (used(source), random.pick(&[0, 0, 2, 500]), random.pick(&[1, 1, 2, 3]));
        let around = |slot: u16| slot.saturating_sub(reach)..SLOT_COUNT.min(slot + reach + 1);
        let slots: SlotSet = (0..count).flat_map(|_| around(random.pick(&used))).collect();
        Some((source, slots.and(&self.owned(source)))).filter(|(_, slots)| !slots.is_empty())
    }

    /// One attempt to move those of the slots that the source still has.
    pub(super) async fn try_move(&self, source: Shard, target: Shard, slots: &SlotSet) -> Result<(), String> {
        let left = slots.and(&self.owned(source));
        if !left.is_empty() {
            self.begin_move(source, target, &left).await?;
            self.follow_move(source, target, &left).await;
        }
        let has_moved = slots.without(&self.owned(target)).is_empty();
        has_moved
            .then_some(())
            .ok_or_else(|| format!("slots do not move from shard {source} to shard {target}"))
    }

    pub async fn begin_move(&self, source: Shard, target: Shard, slots: &SlotSet) -> Result<(), String> {
        let id = self.state(target, |state| state.id).ok_or("the target is down, or in no cluster")?;
        self.copy_functions(source, target).await?;
        self.moving.replace(slots.clone());
        self.shared.pace.hurry(Duration::from_millis(JOB_MS));
        let ranges: String = slots.ranges().map(|it| format!(" {} {}", it.start(), it.end())).collect();
        let command = format!("CLUSTER MIGRATESLOTS SLOTSRANGE{ranges} NODE {id}");
        self.call(source, &command.split(' ').collect::<Vec<_>>()).await.map(drop)
    }

    /// A target with other functions refuses the import.
    async fn copy_functions(&self, source: Shard, target: Shard) -> Result<(), String> {
        let texts = |engine: &Engine| {
            engine.scripts.libraries().iter().map(|(_, it)| it.text.to_vec()).collect::<Vec<_>>()
        };
        let [ours, theirs] =
            [source, target].map(|shard| self.shared.deployment.inspect(self.primary(shard), texts));
        if ours != theirs {
            let dump = self.call(source, &["FUNCTION", "DUMP"]).await?;
            self.call(target, &[b"FUNCTION", &b"RESTORE"[..], dump.as_bytes().unwrap_or_default(), b"FLUSH"])
                .await?;
        }
        Ok(())
    }

    pub async fn cancel(&self, source: Shard) -> Result<(), String> {
        self.call(source, &["CLUSTER", "CANCELSLOTMIGRATIONS"]).await.map(drop)
    }

    /// Waits until the target has the slots or the job has ended, but not for a failover.
    async fn follow_move(&self, source: Shard, target: Shard, slots: &SlotSet) {
        let began = self.shared.now();
        while self.has_job(source)
            && !self.owned(target).overlaps(slots)
            && self.shared.now() < began + self.timeout
        {
            SimRuntime::sleep(Duration::from_millis(2) + (self.shared.now() - began) / 20).await;
        }
    }

    /// A job that waits for its turn is only in the primary's memory.
    pub fn has_job(&self, shard: Shard) -> bool {
        let is_listed =
            self.shared.deployment.inspect(self.primary(shard), |it| it.slot_jobs.active().next().is_some());
        is_listed == Some(true) || self.state(shard, |state| state.job.is_some()) == Some(true)
    }
}

fn used_slots(engine: &Engine) -> Vec<u16> {
    let mut slots = std::collections::BTreeSet::new();
    each_entry(&engine.keyspace.databases[0], |entry| _ = slots.insert(hash_slot(entry.key())));
    slots.into_iter().collect()
}
