//! Where the slots and the shards of a cluster are, as far as one node or one shard knows.

use super::slot_map::SlotMap;
use crate::cluster::{NodeId, SlotSet};
use crate::group::{Address, DiskId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A shard has got a slot. Of two claims, that with the higher version is the later one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Claim {
    /// The slot's version at that time.
    pub version: u64,
    /// The shard.
    pub owner: NodeId,
}

/// A member that has the data of its shard.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ShardMember {
    /// Its ID as a node of the cluster.
    pub id: NodeId,
    /// Where clients and other shards reach it.
    pub address: Address,
    /// Its port with TLS if that of the address has none, or the other way round.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_port: Option<u16>,
}

impl ShardMember {
    /// The ID of the member with this disk. Tools show only the first digits, so those are the disk's.
    pub fn id_of(shard: NodeId, disk: DiskId) -> NodeId {
        NodeId::parse(&[format!("{:016x}", disk.0).as_bytes(), &shard.as_bytes()[..24]].concat())
            .unwrap_or(shard)
    }
}

/// The slots and shards of a cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ClusterMap {
    /// The latest claim for each slot.
    pub claims: SlotMap<Option<Claim>>,
    /// The members of each shard. The last known primary is the first.
    pub shards: BTreeMap<NodeId, Vec<ShardMember>>,
    /// The shards that have left or were given up. Their IDs are never used again.
    pub removed: BTreeSet<NodeId>,
    /// The version of each shard's members, unless it is 0.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub members_versions: BTreeMap<NodeId, u64>,
}

impl ClusterMap {
    /// Adds what another map knows. At equal versions a shard keeps its members. Returns whether that was news.
    pub fn merge(&mut self, other: &ClusterMap) -> bool {
        self.merge_where(other, |_| true)
    }

    /// [`ClusterMap::merge`], which replaces the members only of the shards that pass a test.
    pub(super) fn merge_where(&mut self, other: &ClusterMap, may_replace: impl Fn(NodeId) -> bool) -> bool {
        let mut is_news = !other.removed.is_subset(&self.removed);
        other.removed.iter().for_each(|id| self.remove(*id));
        for (&id, members) in &other.shards {
            let is_later = other.members_version(id) > self.members_version(id) && may_replace(id);
            if !self.removed.contains(&id) && (is_later || !self.shards.contains_key(&id)) {
                self.shards.insert(id, members.clone());
                self.members_versions.extend(other.members_versions.get_key_value(&id));
                is_news = true;
            }
        }
        let claims = self.claims.zip(&other.claims, Ord::max);
        std::mem::replace(&mut self.claims, claims) != self.claims || is_news
    }

    /// Rises when the addresses of a shard change.
    pub fn members_version(&self, shard: NodeId) -> u64 {
        self.members_versions.get(&shard).copied().unwrap_or(0)
    }

    /// Whether it has later members of a shard than another map, and the other's primary is not among them.
    pub fn supersedes(&self, other: &ClusterMap, shard: NodeId) -> bool {
        let primary = other.primary_of(shard).map(|it| &it.address);
        self.members_version(shard) > other.members_version(shard)
            && self.shards.get(&shard).into_iter().flatten().all(|it| Some(&it.address) != primary)
    }

    /// Whether it needs no news from another map to find a shard.
    pub fn knows_place(&self, other: &ClusterMap, shard: NodeId) -> bool {
        self.removed.contains(&shard)
            || self.shares_address(other, shard)
                && self.members_version(shard) >= other.members_version(shard)
    }

    /// Takes a shard out for good. Its claims stay, since the next owner needs a higher version.
    pub fn remove(&mut self, shard: NodeId) {
        self.shards.remove(&shard);
        self.members_versions.remove(&shard);
        self.removed.insert(shard);
    }

    pub(super) fn claim(&mut self, slots: &SlotSet, version: u64, owner: NodeId) {
        self.claims.update(slots, |earlier| earlier.max(Some(Claim { version, owner })));
    }

    /// The owner of each slot, if that is a known shard.
    pub fn owners(&self) -> SlotMap<Option<NodeId>> {
        self.claims.map(|claim| claim.map(|it| it.owner).filter(|owner| self.shards.contains_key(owner)))
    }

    /// The slots of a shard.
    pub fn slots_of(&self, shard: NodeId) -> SlotSet {
        self.claims.slots_where(|claim| claim.is_some_and(|it| it.owner == shard))
    }

    /// The last known primary of a shard.
    pub fn primary_of(&self, shard: NodeId) -> Option<&ShardMember> {
        self.shards.get(&shard)?.first()
    }

    /// The shard that has this ID, or a member with it.
    pub fn shard_named(&self, id: NodeId) -> Option<NodeId> {
        let is_named = |(shard, members): &(&NodeId, &Vec<ShardMember>)| {
            **shard == id || members.iter().any(|it| it.id == id)
        };
        self.shards.iter().find(is_named).map(|(shard, _)| *shard)
    }

    /// Whether both maps have a member of a shard at the same address.
    pub fn shares_address(&self, other: &ClusterMap, shard: NodeId) -> bool {
        let lists = self.shards.get(&shard).zip(other.shards.get(&shard));
        lists.is_some_and(|(own, theirs)| {
            own.iter().any(|one| theirs.iter().any(|it| it.address == one.address))
        })
    }

    /// Only what it says about one shard.
    pub(super) fn part_of(&self, shard: NodeId) -> ClusterMap {
        ClusterMap {
            claims: self.claims.map(|claim| claim.filter(|it| it.owner == shard)),
            shards: self.shards.get(&shard).map(|members| (shard, members.clone())).into_iter().collect(),
            removed: self.removed.get(&shard).copied().into_iter().collect(),
            members_versions: self.members_versions.get(&shard).map(|it| (shard, *it)).into_iter().collect(),
        }
    }
}
