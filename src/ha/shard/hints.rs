//! What a node has heard of the shards of its cluster, and what it tells the nodes that watch it.
//!
//! Each node watches one member of each other shard. What that says of its own shard counts first. The rest of its map
//! only fills gaps: a shard that has joined, one that has later members, or one that this node cannot find. The records
//! of the node's own log fill such gaps too.

use super::handoff::{Decision, LateHandoffs, Waits};
use super::map::{ClusterMap, ShardMember};
use super::recognition::Answers;
use super::state::ShardState;
use super::text::as_json;
use crate::cluster::{NodeId, SlotSet};
use crate::group::{Directory, Epoch};
use seawall_base::injected;
use seawall_base::time::Monotonic;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// A node gets the heartbeats of this many shards at the full rate. More shards share that rate.
const FULL_RATE_SHARDS: usize = 8;

/// What a member tells of its shard. All of it is committed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Report {
    /// The cluster.
    pub cluster: NodeId,
    /// The shard.
    pub shard: NodeId,
    /// `None` if the member knows of no primary.
    pub status: Option<Status>,
    /// The member's map, or only the part about its shard.
    pub map: ClusterMap,
    /// The shards of that map from which the member hears.
    pub heard: Vec<NodeId>,
    /// The member may be behind. The output of a primary waits for its majority, so its map is current.
    #[serde(default)]
    pub is_follower: bool,
    /// Its group may be a copy, and only asks where its shard is known.
    #[serde(default)]
    pub is_asking: bool,
    /// For how long it counts a silent shard as heard.
    #[serde(default)]
    pub expiry_ms: u64,
}

as_json!(Report);

/// The condition of a shard that has a primary.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Status {
    /// The epoch of its primary.
    pub epoch: Epoch,
    /// Its members that do not answer.
    pub down: Vec<NodeId>,
    /// It serves no slot until a repair.
    pub needs_repair: bool,
    /// The revision of its state.
    #[serde(default)]
    pub revision: u64,
    /// Its handoffs that take too long.
    #[serde(default, skip_serializing_if = "LateHandoffs::is_empty")]
    pub late: LateHandoffs,
}

/// One node's view of its cluster, including its own shard.
#[derive(Debug)]
pub struct Hints {
    /// The cluster.
    pub cluster: NodeId,
    /// The node's shard.
    pub shard: NodeId,
    /// What other shards say of the node's shard.
    pub answers: Answers,
    waits: Waits,
    /// For how long a status stays without news.
    expiry: Duration,
    map: ClusterMap,
    /// The shards that have lately had a primary, and when that was last heard.
    statuses: BTreeMap<NodeId, (Status, Monotonic)>,
    changes: u64,
}

impl Hints {
    /// The hints of a node that knows only this committed state.
    pub fn new(state: &ShardState) -> Hints {
        Hints {
            cluster: state.cluster,
            shard: state.id,
            map: state.map.clone(),
            statuses: BTreeMap::new(),
            changes: 1,
            answers: Answers::default(),
            waits: Waits::default(),
            expiry: Duration::ZERO,
        }
    }

    /// Slots and shards.
    pub fn map(&self) -> &ClusterMap {
        &self.map
    }

    /// `None` if the shard is not heard, or has had no primary for some time.
    pub fn status(&self, shard: NodeId) -> Option<&Status> {
        self.statuses.get(&shard).map(|(status, _)| status)
    }

    /// Rises whenever the map or a status changes.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// The time between two reports that say the same, for this `group-timeout`.
    pub fn heartbeat_interval(&self, timeout: Duration) -> Duration {
        timeout / 4 * self.map.shards.len().div_ceil(FULL_RATE_SHARDS).max(1) as u32
    }

    /// Adds what the committed map of another shard knows. The own members are not taken from it.
    pub fn merge(&mut self, map: &ClusterMap) {
        let own = self.shard;
        self.merge_where(map, |shard| shard != own);
    }

    /// Adds what the own shard has committed. A follower takes its primary's word for shards that it does not hear.
    pub fn on_committed(&mut self, map: &ClusterMap, is_primary: bool) {
        let (own, is_deaf) = (self.shard, injected!("follower-keeps-members"));
        // The node knows its own members better, so it takes only their version.
        self.map
            .members_versions
            .extend(map.members_versions.get_key_value(&own).filter(|_| !self.map.removed.contains(&own)));
        self.merge_where(map, |_| !is_deaf);
        if !is_primary && !is_deaf {
            map.shards.keys().for_each(|shard| self.fill_gap(map, *shard));
        }
    }

    fn fill_gap(&mut self, map: &ClusterMap, shard: NodeId) {
        let is_gap = self.status(shard).is_none() && shard != self.shard && !self.map.supersedes(map, shard);
        map.shards
            .get(&shard)
            .filter(|_| is_gap)
            .into_iter()
            .for_each(|members| self.set_members(shard, members));
    }

    fn merge_where(&mut self, map: &ClusterMap, may_replace: impl Fn(NodeId) -> bool) {
        let older = injected!("older-hint-wins").then(|| self.map.claims.clone());
        self.changes += u64::from(self.map.merge_where(map, may_replace));
        if let Some(older) = older {
            self.map.claims = older.zip(&self.map.claims, Option::or);
        }
    }

    /// Takes the members of a known shard from a source that must know them.
    pub fn set_members(&mut self, shard: NodeId, members: &[ShardMember]) {
        if let Some(known) =
            self.map.shards.get_mut(&shard).filter(|it| *it != members && !members.is_empty())
        {
            *known = members.to_vec();
            self.changes += 1;
        }
    }

    /// Takes the report of another shard. Returns whether it names that shard's present primary.
    pub fn on_report(&mut self, report: &Report, now: Monotonic) -> bool {
        self.merge(&report.map);
        report.heard.iter().for_each(|shard| self.fill_gap(&report.map, *shard));
        self.on_repeated(report, now)
    }

    /// [`Hints::on_report`] for a report that it has had before. A lower epoch counts only after the higher one has
    /// fallen silent: GROUP FORCE can lower it.
    pub fn on_repeated(&mut self, report: &Report, now: Monotonic) -> bool {
        self.note_answer(report, now);
        let Some((status, members)) = report.status.as_ref().zip(report.map.shards.get(&report.shard)) else {
            return false;
        };
        let is_present = self.status(report.shard).is_none_or(|known| known.epoch <= status.epoch)
            && !self.map.supersedes(&report.map, report.shard);
        if is_present {
            self.confirm(report.shard, members, status, now);
        }
        is_present
    }

    /// Only a primary can confirm this group or object to it. A follower's map can show that an objection is outdated.
    fn note_answer(&mut self, report: &Report, now: Monotonic) {
        let Some(listed) = report.map.shards.get(&self.shard) else { return };
        self.answers.note_version(report.map.members_version(self.shard), listed);
        self.answers.note_listed(if report.is_follower { &[] } else { listed });
        match self.is_elsewhere(listed) {
            None => {}
            Some(true) if report.is_follower => {}
            Some(true) if report.heard.contains(&self.shard) => self.answers.on_objection(
                report.shard,
                Duration::from_millis(report.expiry_ms).max(self.expiry),
                now,
            ),
            Some(_) => self.answers.retain_objections(|shard| shard != report.shard),
        }
    }

    /// Whether a list has none of the own members that answer. `None` while the own group has no primary.
    fn is_elsewhere(&self, listed: &[ShardMember]) -> Option<bool> {
        let (status, own) = self.status(self.shard).zip(self.map.shards.get(&self.shard))?;
        let mut running = own.iter().filter(|it| !status.down.contains(&it.id));
        Some(running.all(|own| listed.iter().all(|it| it.address != own.address)))
    }

    /// Takes what the node knows of its own group, which has a primary, and of the state that this has committed.
    pub fn on_directory(
        &mut self,
        directory: &Directory,
        (state, is_forced): (&ShardState, bool),
        timeout: Duration,
        now: Monotonic,
    ) {
        let down = directory
            .replicas()
            .filter(|it| !it.is_up)
            .map(|it| ShardMember::id_of(self.shard, it.disk))
            .collect();
        let needs_repair = is_forced || state.needs_repair || state.superseded_by.is_some();
        let late = if needs_repair || state.is_removed() {
            LateHandoffs::default()
        } else {
            self.late_handoffs(state, timeout, now)
        };
        let status = Status { epoch: directory.epoch, down, needs_repair, revision: state.revision, late };
        self.confirm(self.shard, &Hints::members_of(self.shard, directory), &status, now);
        match state.superseded_by {
            // After SHARD RESUME it has to ask again.
            Some(_) => self.answers = Answers::default(),
            None if self.map.shards.len() > 1 => self.answers.tick(timeout, now),
            None => {}
        }
    }

    /// The members of the node's own shard, with the primary first.
    pub fn members_of(shard: NodeId, directory: &Directory) -> Vec<ShardMember> {
        let primary = directory.members.iter().find(|it| Some(&it.address) == directory.primary.as_ref());
        let all = primary.into_iter().chain(directory.replicas());
        all.map(|it| ShardMember {
            id: ShardMember::id_of(shard, it.disk),
            address: it.address.clone(),
            other_port: it.other_port,
        })
        .collect()
    }

    fn confirm(&mut self, shard: NodeId, members: &[ShardMember], status: &Status, now: Monotonic) {
        self.set_members(shard, members);
        self.changes += u64::from(self.status(shard) != Some(status));
        self.statuses.insert(shard, (status.clone(), now));
    }

    /// Forgets the status of shards that have had no primary for longer than an election takes.
    pub fn expire(&mut self, timeout: Duration, now: Monotonic) {
        let (count, longest) = (self.statuses.len(), timeout + 3 * self.heartbeat_interval(timeout));
        self.statuses.retain(|_, (_, heard_at)| now - *heard_at <= longest);
        self.expiry = longest;
        self.answers.retain_objections(|shard| self.map.shards.contains_key(&shard));
        self.changes += u64::from(count != self.statuses.len());
    }

    /// What this node tells of its own shard.
    pub fn report(&self, has_primary: bool, is_follower: bool) -> Report {
        let status = self.status(self.shard).filter(|_| has_primary).cloned();
        Report {
            cluster: self.cluster,
            shard: self.shard,
            status,
            map: self.map.part_of(self.shard),
            heard: Vec::new(),
            is_follower,
            is_asking: self.answers.is_asking(),
            expiry_ms: self.expiry.as_millis() as u64,
        }
    }

    /// [`Hints::report`] with the whole map.
    pub fn full_report(&self, has_primary: bool, is_follower: bool) -> Report {
        Report {
            map: self.map.clone(),
            heard: self.statuses.keys().copied().collect(),
            ..self.report(has_primary, is_follower)
        }
    }
}

/// Handoffs that take too long.
impl Hints {
    fn late_handoffs(&mut self, state: &ShardState, timeout: Duration, now: Monotonic) -> LateHandoffs {
        let applied = self.decisions().filter(|it| it.is_applied_in(state)).cloned().collect();
        LateHandoffs { applied, ..self.waits.update(state, timeout, now) }
    }

    /// The decisions that sources report for this node's shard.
    pub fn decisions(&self) -> impl Iterator<Item = &Decision> {
        let is_heeded = !injected!("only-primary-delivers") && !injected!("successor-forgets-take");
        let all = self.statuses.values().flat_map(|(status, _)| &status.late.decided);
        all.filter(move |it| it.moved().target == self.shard && is_heeded)
    }

    /// Whether the target of a decision reports that it has applied it.
    pub fn is_applied(&self, decision: &Decision) -> bool {
        self.status(decision.moved().target).is_some_and(|status| status.late.applied.contains(decision))
    }

    /// The slots that a shard has been given, and refuses because it has not taken them.
    pub fn untaken_slots(&self, shard: NodeId) -> SlotSet {
        let sealed = self.status(shard).map(|it| &it.late.sealed).filter(|it| !it.is_empty());
        sealed.map(|slots| slots.and(&self.map.slots_of(shard))).unwrap_or_default()
    }
}
