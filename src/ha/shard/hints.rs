//! What a node has heard of the shards of its cluster, and what it tells the nodes that watch it.
//!
//! Each node watches one member of each other shard. What that says of its own shard counts first. The rest of its map
//! only fills gaps: a shard that has joined, one that has later members, or one that this node cannot find. The records
//! of the node's own log fill such gaps too.
//!
//! A *report* is one message of a watched member. It has a *map* of slots and members, and the *status* of its shard if
//! that has a primary. A shard is *heard* while this node has a recent status of it. A *copy* is a second group that
//! was started from a shard's files. The *timeout* is `group-timeout`.
//!
//! What must hold:
//!
//! - The map is only a *hint*. It redirects or refuses requests, but never lets one run, and never deletes a key. Only a
//!   reported decision about a move, or its confirmation, has such effects, and those come from a committed state.
//! - Old news do not replace later ones. Otherwise clients would be sent to a deposed primary, or to a copy.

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

/// What a member tells of its shard. The revision and the decisions are committed. The rest is as the member sees it now.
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

/// The status of a shard, and when this node last heard it.
#[derive(Debug)]
struct HeardStatus {
    status: Status,
    heard_at: Monotonic,
}

/// The sizes of the hints before an input, with which the assertions compare them afterwards.
#[derive(Clone, Copy)]
struct Counts {
    changes: u64,
    statuses: usize,
    removed: usize,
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
    /// Since when the own shard has been waiting for the other shard of a move.
    waits: Waits,
    /// For how long a status stays without news.
    expiry: Duration,
    map: ClusterMap,
    /// The shards that have lately had a primary.
    statuses: BTreeMap<NodeId, HeardStatus>,
    /// Counts the changes of the map and the statuses.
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

    /// Where the slots and the shards are, as far as this node has heard.
    pub fn map(&self) -> &ClusterMap {
        &self.map
    }

    /// The last status of a shard. `None` if the shard is not heard, or has had no primary for some time.
    pub fn status(&self, shard: NodeId) -> Option<&Status> {
        self.statuses.get(&shard).map(|heard| &heard.status)
    }

    /// A number that rises whenever the map or a status changes. The engine compares it to learn whether it has to
    /// check again that its shard may serve.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// The time between two reports that say the same: a quarter of the timeout, and longer in a large cluster, where
    /// each node gets the reports of all shards.
    pub fn heartbeat_interval(&self, timeout: Duration) -> Duration {
        timeout / 4 * self.map.shards.len().div_ceil(FULL_RATE_SHARDS).max(1) as u32
    }

    /// Adds what the committed map of another shard knows. The own members are not taken from it, since this node knows
    /// them from its group.
    pub fn merge(&mut self, map: &ClusterMap) {
        let own = self.shard;
        self.merge_where(map, |shard| shard != own);
    }

    /// Adds the map that the own shard has committed.
    pub fn on_committed(&mut self, map: &ClusterMap, is_primary: bool) {
        let (before, is_deaf) = (self.counts(), injected!("follower-keeps-members"));
        // The node knows its own members better. It takes their version first, so that the merge does not replace them.
        if let Some(version) = map.members_versions.get(&self.shard)
            && !self.map.removed.contains(&self.shard)
        {
            self.map.members_versions.insert(self.shard, *version);
        }
        self.merge_where(map, |_| !is_deaf);
        // A follower takes its primary's word for the shards that it does not hear, or it would keep dead addresses for
        // ever.
        if !is_primary && !is_deaf {
            for shard in map.shards.keys() {
                self.fill_gap(map, *shard);
            }
        }
        self.check_invariants(before);
    }

    /// Takes the members of another shard from the map of a third party, if this node has nothing better.
    fn fill_gap(&mut self, map: &ClusterMap, shard: NodeId) {
        // What a shard says of itself is more recent than what others say of it.
        let is_known_directly = self.status(shard).is_some() || shard == self.shard;
        // A map that is superseded would lead back to addresses that the shard has left.
        if is_known_directly || self.map.supersedes(map, shard) {
            return;
        }
        if let Some(members) = map.shards.get(&shard) {
            self.set_members(shard, members);
        }
    }

    /// Merges a map into the own one, and counts the change. `may_replace` says which known shards may get later
    /// members from it.
    fn merge_where(&mut self, map: &ClusterMap, may_replace: impl Fn(NodeId) -> bool) {
        let before = self.counts();
        let older = injected!("older-hint-wins").then(|| self.map.claims.clone());
        self.changes += u64::from(self.map.merge_where(map, may_replace));
        if let Some(older) = older {
            self.map.claims = older.zip(&self.map.claims, Option::or);
        }
        self.check_invariants(before);
    }

    /// Replaces the members of a known shard, whatever their version. The caller has them from a node that must know
    /// them.
    pub fn set_members(&mut self, shard: NodeId, members: &[ShardMember]) {
        let Some(known) = self.map.shards.get_mut(&shard) else { return };
        // An empty list would leave no address at which to find the shard again.
        if known != members && !members.is_empty() {
            *known = members.to_vec();
            self.changes += 1;
        }
    }

    /// Handles a new report of another shard. Returns whether it names that shard's present primary.
    pub fn on_report(&mut self, report: &Report, now: Monotonic) -> bool {
        self.merge(&report.map);
        // Of the shards that the sender does not hear, it may have dead addresses itself.
        for shard in &report.heard {
            self.fill_gap(&report.map, *shard);
        }
        self.on_repeated(report, now)
    }

    /// Handles a report whose map has been merged already. It renews the members and the status of the sender's shard,
    /// and its answer about this shard. Returns whether it names the present primary of the sender's shard.
    pub fn on_repeated(&mut self, report: &Report, now: Monotonic) -> bool {
        let before = self.counts();
        self.note_answer(report, now);
        let mut is_present = false;
        if let (Some(status), Some(members)) = (&report.status, report.map.shards.get(&report.shard)) {
            // A lower epoch names a deposed primary. It counts again when the higher one has expired, since GROUP FORCE
            // can lower the epoch.
            let is_deposed = self.status(report.shard).is_some_and(|known| known.epoch > status.epoch);
            // An old copy of the shard may have any epoch, so the version of the members has to tell.
            is_present = !is_deposed && !self.map.supersedes(&report.map, report.shard);
            if is_present {
                self.confirm(report.shard, members, status, now);
            }
        }
        self.check_invariants(before);
        is_present
    }

    /// Notes what a report says about this node's own shard, which decides whether this group is a copy. A follower may
    /// be behind, so only a primary can confirm this group or object to it.
    fn note_answer(&mut self, report: &Report, now: Monotonic) {
        let Some(listed) = report.map.shards.get(&self.shard) else { return };
        self.answers.note_version(report.map.members_version(self.shard), listed);
        if !report.is_follower {
            self.answers.note_listed(listed);
        }
        let Some(is_elsewhere) = self.is_elsewhere(listed) else { return };
        if is_elsewhere && report.is_follower {
            return;
        }
        if is_elsewhere && report.heard.contains(&self.shard) {
            let expiry = Duration::from_millis(report.expiry_ms).max(self.expiry);
            self.answers.on_objection(report.shard, expiry, now);
        } else {
            // That shard lists this group, or no longer hears the other one. Its objection would keep a shard down that
            // has only moved.
            self.answers.retain_objections(|shard| shard != report.shard);
        }
    }

    /// Whether another shard's list of this shard's members has none of those that answer in this group. `None` while
    /// this group has no primary, since it is not known then which members answer.
    fn is_elsewhere(&self, listed: &[ShardMember]) -> Option<bool> {
        let (status, own) = self.status(self.shard).zip(self.map.shards.get(&self.shard))?;
        let mut running = own.iter().filter(|it| !status.down.contains(&it.id));
        Some(running.all(|own| listed.iter().all(|it| it.address != own.address)))
    }

    /// Renews the members and the status of the own shard. Call it regularly while the group has a primary. `directory`
    /// lists the group's members, `state` is committed, and `is_forced` says that GROUP FORCE has replaced the group
    /// that wrote it.
    pub fn on_directory(
        &mut self,
        directory: &Directory,
        (state, is_forced): (&ShardState, bool),
        timeout: Duration,
        now: Monotonic,
    ) {
        let before = self.counts();
        let down = directory
            .replicas()
            .filter(|it| !it.is_up)
            .map(|it| ShardMember::id_of(self.shard, it.disk))
            .collect();
        let needs_repair = is_forced || state.needs_repair || state.superseded_by.is_some();
        // Other shards act on a reported decision for good. A shard that may have lost records, or is only a copy, must
        // not report one.
        let late = if needs_repair || state.is_removed() {
            LateHandoffs::default()
        } else {
            self.late_handoffs(state, timeout, now)
        };
        let status = Status { epoch: directory.epoch, down, needs_repair, revision: state.revision, late };
        self.confirm(self.shard, &Hints::members_of(self.shard, directory), &status, now);
        if state.superseded_by.is_some() {
            // After SHARD RESUME it has to ask again. The old objections would stop it at once.
            self.answers = Answers::default();
        } else if self.map.shards.len() > 1 {
            self.answers.tick(timeout, now);
        }
        self.check_invariants(before);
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

    /// Stores the members and the status that a shard has told of itself. It counts as heard from now on.
    fn confirm(&mut self, shard: NodeId, members: &[ShardMember], status: &Status, now: Monotonic) {
        self.set_members(shard, members);
        self.changes += u64::from(self.status(shard) != Some(status));
        self.statuses.insert(shard, HeardStatus { status: status.clone(), heard_at: now });
    }

    /// Forgets the status of shards that have had no primary for longer than an election takes.
    pub fn expire(&mut self, timeout: Duration, now: Monotonic) {
        let before = self.counts();
        self.expiry = timeout + 3 * self.heartbeat_interval(timeout);
        self.statuses.retain(|_, heard| now - heard.heard_at <= self.expiry);
        // A removed shard would never withdraw its objection.
        self.answers.retain_objections(|shard| self.map.shards.contains_key(&shard));
        self.changes += u64::from(before.statuses != self.statuses.len());
        self.check_invariants(before);
    }

    /// The short report that this node sends to its watchers. Its map has only the own shard. Without a primary it has
    /// no status, so that watchers let the shard expire.
    pub fn report(&self, has_primary: bool, is_follower: bool) -> Report {
        let status = if has_primary { self.status(self.shard).cloned() } else { None };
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

    /// A report with the whole map, and with the shards that this node hears. A watcher fills its gaps from it.
    pub fn full_report(&self, has_primary: bool, is_follower: bool) -> Report {
        Report {
            map: self.map.clone(),
            heard: self.statuses.keys().copied().collect(),
            ..self.report(has_primary, is_follower)
        }
    }
}

/// Assertions.
impl Hints {
    /// The sizes that [`Hints::check_invariants`] needs from before an input.
    fn counts(&self) -> Counts {
        Counts { changes: self.changes, statuses: self.statuses.len(), removed: self.map.removed.len() }
    }

    /// Checks what holds after each input, whatever other shards report.
    fn check_invariants(&self, before: Counts) {
        let after = self.counts();
        debug_assert!(after.removed >= before.removed, "a removed shard stays removed");
        debug_assert!(
            after.changes > before.changes
                || (after.statuses, after.removed) == (before.statuses, before.removed),
            "a shard that is heard, falls silent or is removed counts as a change"
        );
        self.answers.check_invariants();
    }
}

/// Handoffs that take too long. If the two primaries of a move cannot reach each other, reports carry the source's
/// *decision* to give the slots or to abort, and the target's confirmation.
impl Hints {
    /// What this node reports of such handoffs: what its committed state has long been waiting for, and which reported
    /// decisions of other shards it has applied.
    fn late_handoffs(&mut self, state: &ShardState, timeout: Duration, now: Monotonic) -> LateHandoffs {
        let applied = self.decisions().filter(|it| it.is_applied_in(state)).cloned().collect();
        LateHandoffs { applied, ..self.waits.update(state, timeout, now) }
    }

    /// The decisions that sources report for this node's shard. This node passes them to its own primary.
    pub fn decisions(&self) -> impl Iterator<Item = &Decision> {
        let is_heeded = !injected!("only-primary-delivers") && !injected!("successor-forgets-take");
        let all = self.statuses.values().flat_map(|heard| &heard.status.late.decided);
        all.filter(move |it| it.moved().target == self.shard && is_heeded)
    }

    /// Whether the target of a decision reports that it has applied it. Members report only committed states, so that
    /// is as good as the reply of its primary.
    pub fn is_applied(&self, decision: &Decision) -> bool {
        self.status(decision.moved().target).is_some_and(|status| status.late.applied.contains(decision))
    }

    /// The slots that a shard has been given, and refuses because it has not taken them. They do not count as served.
    pub fn untaken_slots(&self, shard: NodeId) -> SlotSet {
        match self.status(shard) {
            // A sealed slot that the map does not give to this shard still belongs to the source.
            Some(status) if !status.late.sealed.is_empty() => {
                status.late.sealed.and(&self.map.slots_of(shard))
            }
            _ => SlotSet::default(),
        }
    }
}
