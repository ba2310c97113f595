//! Each backlog shrinks at its promised share. Work that has taken B seconds of a processor, with a share of s, must have
//! been done within 2B / s and a tick.
//!
//! The backlogs are those of the scheduler's table. That of expiry is measured from outside, by a scan of the keys.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_data::keyspace::Value;
use seawall_engine::activity::Activity;
use seawall_engine::background::Kind;
use seawall_engine::{Engine, regions};

use super::circumstances::Circumstances;
use super::figures::now_at;
use super::waits::FAILOVER_MARGIN;
use crate::deployment::{Deployment, Number};
use crate::events::{Finding, Rule};
use crate::workload::wild::recount::each_entry;

const BACKLOG_SHRINKS: Rule =
    Rule::new("backlog-shrinks", "Background work gets its share of the time while it has a backlog.")
        .of("P17");

/// The least shares in percent, as docs/waits.md promises them. That of defragmentation is a parameter.
const SHARES: [(Kind, u32); 9] = [
    (Kind::Expiry, 25),
    (Kind::Eviction, 10),
    (Kind::Freeing, 25),
    (Kind::Compaction, 10),
    (Kind::Names, 10),
    (Kind::Snapshot, 33),
    (Kind::Indexing, 25),
    (Kind::Merging, 25),
    (Kind::Compression, 25),
];
/// A tick at the lowest `hz`, and the syncs that end a save.
const START_MAX: Duration = Duration::from_millis(1300);
/// Work needs so many turns of the event loop to begin and to end.
const TURNS_MAX: u32 = 16;
/// In one turn, at least so many bytes of a snapshot reach a replica.
const TURN_BYTES_MIN: usize = 64 << 10;

/// A backlog that has not been empty since it was first seen.
#[derive(Clone, Copy)]
struct Pending {
    life: u32,
    since: Duration,
    /// What was due by then belongs to it.
    due_at_ms: i64,
    /// The time that its work had taken by then.
    spent_before: Duration,
    /// The time since then in which nothing has hindered the work.
    waited: Duration,
}

/// The backlogs of all servers of a deployment.
pub(crate) struct Backlogs {
    deployment: Deployment,
    /// The longest turn that the clients of the load can take.
    turn: Duration,
    pending: BTreeMap<(Number, usize), Pending>,
    checked_at: Duration,
}

impl Backlogs {
    pub fn new(deployment: &Deployment, turn: Duration) -> Backlogs {
        Backlogs {
            deployment: deployment.clone(),
            turn,
            pending: BTreeMap::new(),
            checked_at: deployment.now(),
        }
    }

    pub fn are_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// Call it long after the last write.
    pub fn check_empty(&self) -> Option<Finding> {
        let ((node, kind), pending) = self.pending.first_key_value()?;
        let text = format!("the backlog of {} at node {node} never becomes empty", Kind::ALL[*kind].name());
        Some(BACKLOG_SHRINKS.broken(text).servers([*node]).since(pending.since))
    }

    /// Call it several times a second.
    pub fn check(&mut self, world: &Circumstances) -> Option<Finding> {
        let (deployment, earlier) = (self.deployment.clone(), std::mem::take(&mut self.pending));
        let mut places = (0..deployment.len()).flat_map(|node| SHARES.map(|row| (node, row)));
        let finding = places.find_map(|(node, (kind, percent))| {
            let known = earlier.get(&(node, kind as usize)).filter(|it| it.life == deployment.life(node));
            deployment.inspect(node, |engine| {
                let pending = self.update((node, engine), kind, known.copied(), world)?;
                self.pending.insert((node, kind as usize), pending);
                self.judge((node, engine), (kind, percent), pending)
            })?
        });
        self.checked_at = deployment.now();
        finding
    }

    /// The backlog that a server has now, if any.
    fn update(
        &self,
        (node, engine): (Number, &Engine),
        kind: Kind,
        known: Option<Pending>,
        world: &Circumstances,
    ) -> Option<Pending> {
        let (life, now) = (self.deployment.life(node), self.deployment.now());
        if let Some(known) = known.filter(|it| has_backlog(engine, kind, it.due_at_ms)) {
            let passed = if self.is_hindered((node, engine), kind, world) { now } else { self.checked_at };
            return Some(Pending { waited: known.waited + (now - passed), ..known });
        }
        let (due_at_ms, spent_before) =
            (self.slowest_clock_ms(), engine.background.scheduler.time_spent(kind));
        let fresh = Pending { life, since: now, due_at_ms, spent_before, waited: Duration::ZERO };
        has_backlog(engine, kind, due_at_ms).then_some(fresh)
    }

    /// A group expires keys by the clocks of a majority.
    fn slowest_clock_ms(&self) -> i64 {
        let clocks = (0..self.deployment.len()).map(|node| now_at(&self.deployment, node).wall.millis());
        clocks.min().unwrap_or_default()
    }

    fn is_hindered(&self, (node, engine): (Number, &Engine), kind: Kind, world: &Circumstances) -> bool {
        let time = self.checked_at..self.deployment.now();
        let needs_peers = match kind {
            Kind::Snapshot => self.is_resyncing(node),
            _ => engine.config.region.is_enabled(),
        };
        // A wait that stops expiry also stops writers, and is judged as theirs.
        let is_paused = kind == Kind::Expiry
            && !engine.may_run(Activity::ActiveExpiry, now_at(&self.deployment, node).mono);
        is_paused
            || kind == Kind::Snapshot && engine.config.rdb_key_save_delay_us != 0
            || world.has_failover(&time, FAILOVER_MARGIN)
            || world.has_leftover(&time)
            || world.faults_in(&time).any(|it| it.node == node || needs_peers)
    }

    fn is_resyncing(&self, primary: Number) -> bool {
        self.deployment.look(primary).is_some_and(|it| !it.beginning.is_empty())
    }

    fn judge(
        &self,
        (node, engine): (Number, &Engine),
        (kind, percent): (Kind, u32),
        pending: Pending,
    ) -> Option<Finding> {
        let spent = engine.background.scheduler.time_spent(kind) - pending.spent_before;
        let is_sent = kind == Kind::Snapshot && self.is_resyncing(node);
        let turns =
            TURNS_MAX + (usize::from(is_sent) * engine.keyspace.memory_bytes() / TURN_BYTES_MIN) as u32;
        let allowed = 2 * spent * 100 / percent + START_MAX + turns * self.turn;
        let text = || {
            format!(
                "the backlog of {} at node {node} has waited for {:.2?}. The work has got {spent:.2?} of that time, \
                 and its share is {percent} %",
                kind.name(),
                pending.waited
            )
        };
        (pending.waited > allowed)
            .then(|| BACKLOG_SHRINKS.broken(text()).servers([node]).since(pending.since))
    }
}

fn has_backlog(engine: &Engine, kind: Kind, due_at_ms: i64) -> bool {
    match kind {
        Kind::Expiry => is_primary(engine) && has_expired(engine, due_at_ms),
        Kind::Snapshot => engine.persistence.saving_for().is_some(),
        Kind::Freeing => engine.has_garbage(),
        Kind::Merging => regions::Figures::of(engine).has_pending_keys(),
        _ => !engine.background.scheduler.backlog_age(kind).is_zero(),
    }
}

fn is_primary(engine: &Engine) -> bool {
    if engine.has_group_log() { engine.is_serving_group() } else { !engine.replication.is_replica() }
}

/// Whether a key, a field or a member that expired before this time is still stored.
fn has_expired(engine: &Engine, at_ms: i64) -> bool {
    let mut found = false;
    for database in engine.keyspace.databases.iter().filter(|it| it.volatile_len() + it.timed_hashes() > 0) {
        each_entry(database, |entry| {
            let of_fields = match entry.plain_value() {
                Some(Value::Object(object)) => object.soonest(),
                _ => None,
            };
            found |= entry.expiry().into_iter().chain(of_fields).any(|expiry_ms| expiry_ms < at_ms);
        });
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_work_has_its_promised_share() {
        let manual = include_str!("../../../../docs/waits.md");
        for kind in Kind::ALL.iter().filter(|kind| **kind != Kind::Defrag) {
            let (_, percent) = SHARES.iter().find(|(known, _)| known == kind).expect("each kind has a share");
            let row =
                manual.lines().find(|line| line.starts_with(&format!("| `{}` |", kind.name()))).unwrap();
            assert!(row.split('|').nth(3).unwrap().trim().starts_with(&format!("{percent} %")), "{row}");
        }
    }
}
