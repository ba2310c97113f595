//! What a node has heard of the shards of its cluster, and what it tells the nodes that watch it.
//!
//! Each node watches one member of each other shard. What that says of its own shard counts first. The rest of its map
//! only fills gaps: a shard that has joined, or one that this node cannot find.

use super::map::{ClusterMap, ShardMember};
use super::state::ShardState;
use super::text::as_json;
use crate::cluster::NodeId;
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
}

/// One node's view of its cluster, including its own shard.
#[derive(Debug)]
pub struct Hints {
    /// The cluster.
    pub cluster: NodeId,
    /// The node's shard.
    pub shard: NodeId,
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

    /// Adds what a committed map knows.
    pub fn merge(&mut self, map: &ClusterMap) {
        let older = injected!("older-hint-wins").then(|| self.map.claims.clone());
        self.changes += u64::from(self.map.merge(map));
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
        for (shard, members) in &report.map.shards {
            if self.status(*shard).is_none() && *shard != self.shard && report.heard.contains(shard) {
                self.set_members(*shard, members);
            }
        }
        self.on_repeated(report, now)
    }

    /// [`Hints::on_report`] for a report that it has had before. A lower epoch counts only after the higher one has
    /// fallen silent: GROUP FORCE can lower it.
    pub fn on_repeated(&mut self, report: &Report, now: Monotonic) -> bool {
        let Some((status, members)) = report.status.as_ref().zip(report.map.shards.get(&report.shard)) else {
            return false;
        };
        let is_present = self.status(report.shard).is_none_or(|known| known.epoch <= status.epoch);
        if is_present {
            self.confirm(report.shard, members, status, now);
        }
        is_present
    }

    /// Takes what the node knows of its own group.
    pub fn on_directory(&mut self, directory: &Directory, needs_repair: bool, now: Monotonic) {
        if directory.primary.is_some() {
            let down =
                directory.replicas().filter(|it| !it.is_up).map(|it| ShardMember::id_of(self.shard, it.disk));
            let status = Status { epoch: directory.epoch, down: down.collect(), needs_repair };
            self.confirm(self.shard, &Hints::members_of(self.shard, directory), &status, now);
        }
    }

    /// The members of the node's own shard, with the primary first.
    pub fn members_of(shard: NodeId, directory: &Directory) -> Vec<ShardMember> {
        let primary = directory.members.iter().find(|it| Some(&it.address) == directory.primary.as_ref());
        let all = primary.into_iter().chain(directory.replicas());
        all.map(|it| ShardMember { id: ShardMember::id_of(shard, it.disk), address: it.address.clone() })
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
        self.changes += u64::from(count != self.statuses.len());
    }

    /// What this node tells of its own shard.
    pub fn report(&self, has_primary: bool) -> Report {
        let status = self.status(self.shard).filter(|_| has_primary).cloned();
        Report {
            cluster: self.cluster,
            shard: self.shard,
            status,
            map: self.map.part_of(self.shard),
            heard: Vec::new(),
        }
    }

    /// [`Hints::report`] with the whole map.
    pub fn full_report(&self, has_primary: bool) -> Report {
        Report {
            map: self.map.clone(),
            heard: self.statuses.keys().copied().collect(),
            ..self.report(has_primary)
        }
    }
}
