//! Invariant: a replica that the backlog still covers gets a partial resync, and can follow the replication
//! stream after it.

use std::time::Duration;

use seawall_engine::{Engine, PausePurpose};
use seawall_ha::replication::{Link, ReplicationId};

use super::View;
use crate::deployment::{Deployment, Look, Number};
use crate::events::{Rule, Step};
use crate::probe;

const PARTIAL: Rule =
    Rule::new("partial-resync", "A replica that the backlog still covers gets a partial resync.");
const PROGRESS: Rule =
    Rule::new("resync-progress", "After a resync a replica can follow the replication stream.")
        .of("P4")
        .after(Step::Resync);

/// What is needed to judge each node's resyncs.
#[derive(Debug)]
pub(super) struct Resync {
    /// When each node last had another process, replication ID or primary, or gained or lost its backlog.
    changed: Vec<Duration>,
    /// When each node was last seen with its link up, or without settled data. It asked for its current
    /// resync after that.
    away_since: Vec<Duration>,
    /// The last time at which each node began to receive a replication stream, with the number of successive
    /// attempts at that offset.
    began: Vec<Option<Began>>,
    /// How many connections of each node faults have reset so far.
    resets: Vec<u64>,
    repeated_at: Vec<Option<Duration>>,
    /// How often a module's thread has written at each node after its demotion.
    stray_writes: Vec<u64>,
    /// The nodes that have to give up their data now, because of a module.
    is_discarding: Vec<bool>,
}

#[derive(Clone, Copy, Debug)]
struct Began {
    place: (ReplicationId, u64),
    at: Duration,
    times: u32,
}

/// The invariant is broken when a replica begins to receive the stream at the same offset this often in quick
/// succession, although there is more to receive. Only a stream that it cannot follow makes it do so.
const ATTEMPTS_MAX: u32 = 3;
/// A repeated attempt counts only if this time has passed since the one before.
const ATTEMPT_MIN: Duration = Duration::from_millis(100);
/// The longest time between two successive attempts. A replica retries after one second.
const SUCCESSION: Duration = Duration::from_millis(1500);

/// Whether a replica has forgotten its offset in the replication stream although it gets no snapshot. This
/// happens only if it cannot make sense of the stream.
fn has_lost_its_place(earlier: &Look, look: &Look) -> bool {
    let face = |look: &Look| (look.life, look.id(), look.upstream.as_ref().map(|(primary, _)| *primary));
    let takes_a_snapshot = matches!(look.upstream, Some((_, Link::Transfer { .. })));
    let is_lost = earlier.is_settled && !look.is_settled && !takes_a_snapshot;
    look.upstream.is_some() && is_lost && face(earlier) == face(look)
}

impl Resync {
    pub fn new(nodes: usize) -> Resync {
        Resync {
            changed: vec![Duration::ZERO; nodes],
            away_since: vec![Duration::ZERO; nodes],
            began: vec![None; nodes],
            resets: vec![0; nodes],
            repeated_at: vec![None; nodes],
            stray_writes: vec![0; nodes],
            is_discarding: vec![false; nodes],
        }
    }

    /// An attempt that a fault may have ended says nothing about the stream.
    pub fn note_resets(&mut self, resets: impl Iterator<Item = u64>) {
        for (node, resets) in resets.enumerate() {
            if std::mem::replace(&mut self.resets[node], resets) != resets {
                self.began[node] = None;
            }
        }
    }

    /// A PSYNC that a fault repeats names an offset that its replica has left.
    pub fn note_repetitions(&mut self, times: impl Iterator<Item = Option<Duration>>) {
        self.repeated_at = times.collect();
    }

    /// A stray write needs a full resync. With a module, DEBUG RELOAD removes the data before it loads.
    pub fn note_modules(&mut self, deployment: &Deployment) {
        let reloads = |it: &Engine| {
            !it.hosting.loaded().is_empty()
                && it.pause.is_for(PausePurpose::Reload)
                && it.persistence.loading().is_some()
        };
        for (node, before) in self.stray_writes.iter_mut().enumerate() {
            let count = probe::times_met(deployment.id(node), "module: thread writes after a demotion");
            self.is_discarding[node] =
                std::mem::replace(before, count) < count || deployment.inspect(node, reloads) == Some(true);
        }
    }

    pub fn check(&mut self, view: &View<'_>, before: &[Option<Look>]) -> Result<(), String> {
        for (node, look) in view.looks.iter().enumerate() {
            let face = |look: &Look| {
                (
                    look.life,
                    look.id(),
                    look.backlog.is_some(),
                    look.upstream.as_ref().map(|(primary, _)| *primary),
                )
            };
            if look.as_ref().map(face) != before[node].as_ref().map(face) {
                self.changed[node] = view.now;
            }
            // A replica that restarts from an older file begins at that offset again.
            let life = |look: &Option<Look>| look.as_ref().map(|it| it.life);
            self.began[node].take_if(|_| look.is_none() || life(look) != life(&before[node]));
        }
        for (primary, upstream) in view.nodes() {
            let earlier = before[primary].as_ref().filter(|earlier| earlier.life == upstream.life);
            let Some(earlier) = earlier else { continue };
            for node in upstream.beginning.iter().filter(|node| !earlier.beginning.contains(node)) {
                if let (Some(look), Some(Some(before))) = (&view.looks[*node], before.get(*node)) {
                    self.judge(primary, upstream, *node, before, look)?;
                }
            }
            let was_there = |node: Number| earlier.streaming.iter().any(|(other, _)| *other == node);
            for (node, from) in upstream.streaming.iter().filter(|(node, _)| !was_there(*node)) {
                self.begins(*node, *from, upstream, view.now)?;
            }
        }
        for (node, look) in view.nodes() {
            if before[node].as_ref().is_some_and(|earlier| has_lost_its_place(earlier, look))
                && !self.is_discarding[node]
            {
                let text = format!("node {node} cannot follow the stream from {} on", look.offset);
                return Err(PROGRESS.broken(text).servers([node]).into());
            }
            if look.is_connected() || !look.is_settled {
                self.away_since[node] = view.now;
            }
        }
        Ok(())
    }

    /// Notes that a replica begins to receive the stream at this offset, after a partial resync or a
    /// snapshot. It may not have loaded the snapshot yet, so its own offset cannot be used here.
    fn begins(&mut self, node: Number, from: u64, upstream: &Look, now: Duration) -> Result<(), String> {
        let place = (upstream.id(), from);
        let is_same =
            |last: &Began| last.place == place && now - last.at <= SUCCESSION && upstream.offset > from;
        // If the attempt before ended at once, the link was cut, or the replica was told to follow another
        // node.
        let counts = |last: Began| last.times + u32::from(now - last.at > ATTEMPT_MIN);
        let times = self.began[node].filter(is_same).map_or(1, counts);
        self.began[node] = Some(Began { place, at: now, times });
        if times >= ATTEMPTS_MAX {
            let text = format!("node {node} goes on from {from} again and again, and gets nowhere");
            return Err(PROGRESS.broken(text).servers([node]).into());
        }
        Ok(())
    }

    /// Checks a full resync: the replica must not have been able to get a partial one.
    fn judge(
        &self,
        primary: Number,
        upstream: &Look,
        node: Number,
        earlier: &Look,
        look: &Look,
    ) -> Result<(), String> {
        // The replica has asked since then. Before that it was connected, or had another primary or
        // replication ID.
        let asks_since = self.away_since[node].max(self.changed[node]);
        let is_steady = self.changed[primary] < asks_since && earlier.is_settled;
        if !is_steady || earlier.life != look.life || !upstream.is_settled || look.upstream.is_none() {
            return Ok(());
        }
        // The request was under way when the replica was told to follow another node. It names an older offset.
        let is_other = |followed: Number| followed != primary && followed < self.changed.len();
        if look.upstream.as_ref().is_some_and(|(followed, _)| is_other(*followed)) {
            return Ok(());
        }
        let lately = asks_since.saturating_sub(SUCCESSION);
        if probe::is_taken_since("primary: refuses a partial resync", lately)
            || self.repeated_at[node] >= Some(lately)
        {
            return Ok(());
        }
        let is_earlier_stream =
            upstream.stream.second().is_some_and(|(id, end)| id == earlier.id() && earlier.offset <= end);
        let is_kept =
            upstream.backlog.as_ref().is_some_and(|kept| (kept.start..=kept.end).contains(&earlier.offset));
        match is_kept && (earlier.id() == upstream.id() || is_earlier_stream) {
            true => Err(PARTIAL.broken(format!(
                "node {node} gets a full resync although node {primary} keeps {:?} of its stream, and it was at {}",
                upstream.backlog, earlier.offset
            )).servers([primary, node]).into()),
            false => Ok(()),
        }
    }
}
