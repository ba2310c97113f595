//! Moves slots atomically, with CLUSTER MIGRATESLOTS.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::slot_jobs::{JobState, SlotJob};
use seawall_ha::cluster::{NodeId, SlotSet};

use super::nodes::{Nodes, WAIT_MAX, pass};
use crate::deployment::Number;
use crate::events::Rule;
use crate::random::Random;

const SAME_RESULT: Rule =
    Rule::new("same-result", "No migration succeeds at one end and fails at the other.").of("P11");

const REPLACED: &str = "A failover or a full resynchronization";
const JOB_PERIOD_MS: u64 = 300;

impl Nodes {
    /// Moves slots of one shard to the shard of `to`. After a job that fails it begins another.
    pub async fn migrate(&self, slots: &SlotSet, to: Number) -> Result<(), String> {
        let first = slots.iter().next().ok_or("there is no slot to move")?;
        let is_repeated = Cell::new(false);
        let attempt = async || {
            let (source, target) = (self.owner(first)?, self.head_of(to)?);
            if source == target {
                return Ok(());
            }
            if self.jobs(source).iter().all(|job| job.state.is_final()) {
                self.copy_triggers(source, target).await?;
                self.begin_job(slots, source, target).await?;
                pass(JOB_PERIOD_MS * u64::from(is_repeated.replace(true))).await;
            }
            Err(format!("slot {first} has not moved from node {source} to node {target}"))
        };
        self.within(WAIT_MAX, attempt).await
    }

    /// Moves single slots between random primaries for this time. Returns the number of jobs that have begun.
    pub async fn keep_migrating(&self, lasting: Duration) -> usize {
        let (now, mut jobs) = (self.deployment.now(), 0);
        let mut random = self.deployment.sim().random("migrations", now.as_millis() as u64);
        while self.deployment.now() <= now + lasting && !crate::variation::has_ended() {
            if let Some((slot, source, target)) = self.choose_job(&mut random) {
                jobs +=
                    usize::from(self.begin_job(&SlotSet::from_iter([slot]), source, target).await.is_ok());
            }
            pass(1 + random.below(JOB_PERIOD_MS)).await;
        }
        jobs
    }

    /// A slot with keys, its owner, and another primary. No primary gives its last slot.
    fn choose_job(&self, random: &mut Random) -> Option<(u16, Number, Number)> {
        let mut primaries = self.primaries();
        random.shuffle(&mut primaries);
        let &[source, target, ..] = &primaries[..] else { return None };
        let movable = |engine: &Engine| {
            let own = &engine.cluster.as_ref()?.myself().slots;
            let slots = engine.keyspace.databases[0].slots_with_keys().filter(|slot| own.contains(*slot));
            (own.len() > 1 && engine.slot_jobs.active().count() == 0).then(|| slots.collect::<Vec<_>>())
        };
        let slots = self.deployment.inspect(source, movable)?.filter(|slots| !slots.is_empty())?;
        Some((random.pick(&slots), source, target))
    }

    /// A target refuses slots while it lacks the triggers of their source. The wild client adds and deletes some.
    async fn copy_triggers(&self, source: Number, target: Number) -> Result<(), String> {
        let libraries = |node| self.deployment.inspect(node, libraries_with_triggers).unwrap_or_default();
        let present = libraries(target);
        for code in libraries(source).difference(&present) {
            self.call_words(target, &["FUNCTION", "LOAD", "REPLACE", code]).await?;
        }
        Ok(())
    }

    async fn begin_job(&self, slots: &SlotSet, source: Number, target: Number) -> Result<(), String> {
        let ranges: String = slots.ranges().map(|it| format!("{} {} ", it.start(), it.end())).collect();
        self.call(source, &format!("CLUSTER MIGRATESLOTS SLOTSRANGE {ranges}NODE {}", self.name(target)?))
            .await?;
        self.deployment.sim().count("migration begun");
        Ok(())
    }

    /// The primary of a node's shard, as that node knows it.
    pub fn head_of(&self, node: Number) -> Result<Number, String> {
        let head = self.view(node, |cluster| cluster.my_head().id);
        let found = self.all().find(|other| head.is_some() && self.name(*other).ok() == head);
        found.ok_or_else(|| format!("the primary of node {node} does not run"))
    }

    /// What CLUSTER GETSLOTMIGRATIONS would show.
    pub fn jobs(&self, node: Number) -> Vec<SlotJob> {
        self.deployment.inspect(node, |engine| engine.slot_jobs.all().cloned().collect()).unwrap_or_default()
    }

    /// Checks that no node has a job that runs or waits.
    pub fn check_jobs_ended(&self) -> Result<(), String> {
        self.all().try_for_each(|node| match self.jobs(node).iter().find(|job| !job.state.is_final()) {
            Some(job) => Err(format!("job {} is still {} at node {node}", job.name, job.state.name())),
            None => Ok(()),
        })
    }

    /// Checks that the primaries agree on the result of each job that is not `compared` yet. A node that was replaced
    /// during a job can only guess.
    pub fn check_results(&self, compared: &mut BTreeSet<NodeId>) -> Result<(), String> {
        let mut results = BTreeMap::new();
        let jobs = self
            .primaries()
            .into_iter()
            .flat_map(|node| self.jobs(node).into_iter().map(move |job| (node, job)));
        for (node, job) in
            jobs.filter(|(_, job)| !compared.contains(&job.name) && !job.message.contains(REPLACED))
        {
            let (other, state) = *results.entry(job.name).or_insert((node, job.state));
            if (state == JobState::Success) != (job.state == JobState::Success) {
                let (name, states) = (job.name, [state.name(), job.state.name()]);
                let text = format!("job {name} has ended at nodes {other} and {node} as {states:?}");
                return Err(SAME_RESULT.broken(text).servers([other, node]).into());
            }
        }
        compared.extend(self.all().flat_map(|node| self.jobs(node)).map(|job| job.name));
        Ok(())
    }
}

fn libraries_with_triggers(engine: &Engine) -> BTreeSet<String> {
    let all = engine
        .scripts
        .libraries()
        .iter()
        .map(|(_, library)| String::from_utf8_lossy(&library.text).into_owned());
    all.filter(|code| code.contains("register_trigger")).collect()
}
