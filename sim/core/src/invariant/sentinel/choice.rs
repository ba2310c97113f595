//! Invariant: no replica that could have been promoted had more of the primary's last replication stream than
//! the one that was. An empty replica is promoted only if none has keys, and a stopped primary has had time to return.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_ha::replication::ReplicationId;
use seawall_ha::sentinel::Stage;
use seawall_runtime::Monotonic;

use super::View;
use crate::deployment::{Look, Number};
use crate::events::Rule;
use crate::probe::decline;
use crate::sentinels::Sight;

const BEST_REPLICA: Rule =
    Rule::new("best-replica", "No replica that could have been promoted had more of the primary's data.")
        .of("P8");

/// How often a sentinel asks a primary for INFO.
const INFO_PERIOD: Duration = Duration::from_secs(10);

/// The selection waits 10 s before it promotes an empty replica.
const GRACE_PERIOD: Duration = Duration::from_millis(9500);

/// A primary as it was last seen.
#[derive(Clone, Copy, Debug)]
struct Primary {
    stream: ReplicationId,
    keys: usize,
    /// When it was last seen without keys.
    empty_at: Option<Duration>,
    at: Duration,
}

/// What is needed to judge a choice.
#[derive(Debug, Default)]
pub(super) struct Choice {
    primaries: BTreeMap<Number, Primary>,
    /// When the present process of each server was first seen.
    born: BTreeMap<Number, (u32, Duration)>,
    /// For each sentinel that holds an election: the servers at the last look before it was won.
    before: BTreeMap<usize, Vec<Option<Look>>>,
    /// For each sentinel that selects a replica: since when.
    selecting: BTreeMap<usize, Monotonic>,
    /// The `replica-priority` of each server. `None` if it has had several.
    priorities: BTreeMap<Number, Option<u32>>,
}

impl Choice {
    pub fn note_priority(&mut self, node: Number, priority: Option<u32>) {
        if priority.is_some() {
            self.priorities.entry(node).or_insert(priority).take_if(|known| Some(*known) != priority);
        }
    }

    /// Whether a server has always had `replica-priority 0`.
    pub fn is_barred(&self, node: Number) -> bool {
        self.priorities.get(&node) == Some(&Some(0))
    }

    /// Offsets decide only between replicas of one priority.
    fn are_equals(&self, one: Number, other: Number) -> bool {
        let [one, other] = [one, other].map(|node| self.priorities.get(&node));
        one == other && one != Some(&None)
    }

    pub fn check(&mut self, view: &View<'_>) -> Result<(), String> {
        self.note_servers(view);
        for (number, sight) in view.sentinels() {
            let stage = sight.failover.as_ref().map(|failover| (failover.stage, failover.since));
            match stage {
                Some((Stage::Election { .. }, _)) => {
                    self.before.insert(number, view.looks.to_vec());
                    self.selecting.remove(&number);
                }
                Some((Stage::Selection, since)) => drop(self.selecting.insert(number, since)),
                Some((Stage::Promotion { to, .. }, _)) => {
                    let before = self.before.remove(&number).zip(self.selecting.remove(&number));
                    if let (Some((before, since)), Some(chosen)) = (before, sight.number_of(to)) {
                        let step = || format!("chooses node {chosen} for promotion");
                        let judged = self.judge(view, sight, chosen, &before, since);
                        judged.map_err(|text| BEST_REPLICA.broken(text).sentinels([number]).step(step()))?;
                    }
                }
                Some(_) => {}
                None => {
                    self.before.remove(&number);
                    self.selecting.remove(&number);
                }
            }
        }
        Ok(())
    }

    fn note_servers(&mut self, view: &View<'_>) {
        for (node, look) in view.looks.iter().enumerate() {
            let Some(look) = look else { continue };
            if self.born.get(&node).is_none_or(|(life, _)| *life != look.life) {
                self.born.insert(node, (look.life, view.now));
            }
            if view.is_writable(node) {
                let empty_at =
                    (look.keys == 0).then_some(view.now).or_else(|| self.primaries.get(&node)?.empty_at);
                self.primaries
                    .insert(node, Primary { stream: look.id(), keys: look.keys, empty_at, at: view.now });
            }
        }
    }

    fn judge(
        &self,
        view: &View<'_>,
        sight: &Sight,
        chosen: Number,
        before: &[Option<Look>],
        since: Monotonic,
    ) -> Result<(), String> {
        let primary = sight.primary.and_then(|primary| self.primaries.get(&primary));
        let (Some(primary), Some(taken)) = (primary, &view.looks[chosen]) else { return Ok(()) };
        // No sentinel can know of first writes that came after its last INFO.
        let seemed_empty =
            sight.keys == Some(0) && primary.empty_at.is_some_and(|at| primary.at - at < INFO_PERIOD);
        let is_stopped =
            sight.primary.is_some_and(|node| before[node].is_none() && view.looks[node].is_none());
        let is_early = sight.failover.as_ref().is_some_and(|failover| failover.since - since < GRACE_PERIOD);
        // One that is in the primary's stream has lost nothing. It is behind, and offsets judge it.
        let is_emptied = taken.keys == 0
            && primary.keys > 0
            && !(taken.is_settled && place(taken, primary.stream).is_some());
        if is_emptied && seemed_empty {
            decline(BEST_REPLICA.name, "first writes");
        } else if is_emptied && is_stopped && is_early {
            return Err(format!(
                "node {chosen} is promoted without data, and the primary had {}",
                primary.keys
            ));
        }
        // What a primary has written since it lost its data counts less than what a replica has kept (P15). Refusing
        // replicas may have different streams. Offsets continue across promotions, so the highest decides, as in Redis.
        let refusing = before
            .iter()
            .chain(view.looks)
            .flatten()
            .filter(|look| look.is_refusing && look.upstream.map(|it| it.0) == sight.primary)
            .max_by_key(|look| look.offset);
        let primary = Primary { stream: refusing.map_or(primary.stream, Look::id), ..*primary };
        // A promotion soon after another one makes the server forget the older stream, not its data.
        let earlier = before[chosen].as_ref().filter(|look| look.life == taken.life);
        let has = place(taken, primary.stream).max(earlier.and_then(|look| place(look, primary.stream)));
        for (other, look) in before.iter().enumerate().filter(|(other, _)| *other != chosen) {
            let Some(look) = look else { continue };
            let is_old =
                self.born.get(&other).is_some_and(|(life, at)| *life == look.life && *at < primary.at);
            // The sentinel can only know what the replica has told it in time.
            let has_told = sight.servers.iter().any(|known| {
                known.number == Some(other)
                    && known.is_reachable
                    && known.said_at.is_some_and(|said| said >= since)
            });
            let could = look.upstream.is_some() && look.is_settled && is_old && has_told;
            // An empty server is promoted last, so it has more only than a server in the same stream.
            let is_ahead = place(look, primary.stream) > has && (look.keys > 0 || has.is_some());
            if could
                && self.are_equals(chosen, other)
                && (is_ahead || is_emptied && !seemed_empty && look.keys > 0)
            {
                return Err(format!(
                    "node {chosen} is promoted with {has:?} of the primary's stream, and node {other} had {:?}",
                    place(look, primary.stream)
                ));
            }
        }
        Ok(())
    }
}

/// How far a server has come in a replication stream. `None` if it has nothing of it.
fn place(look: &Look, stream: ReplicationId) -> Option<u64> {
    if look.id() == stream {
        return Some(look.offset);
    }
    look.stream.second().filter(|(id, _)| *id == stream).map(|(_, end)| end)
}
