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
}

impl ClusterMap {
    /// Adds what another map knows. Shards that both have keep their members. Returns whether that was news.
    pub fn merge(&mut self, other: &ClusterMap) -> bool {
        let counts = (self.shards.len(), self.removed.len());
        other.removed.iter().for_each(|id| self.remove(*id));
        for (id, members) in other.shards.iter().filter(|(id, _)| !self.removed.contains(id)) {
            self.shards.entry(*id).or_insert_with(|| members.clone());
        }
        let claims = self.claims.zip(&other.claims, Ord::max);
        std::mem::replace(&mut self.claims, claims) != self.claims
            || counts != (self.shards.len(), self.removed.len())
    }

    /// Takes a shard out for good. Its claims stay, since the next owner needs a higher version.
    pub fn remove(&mut self, shard: NodeId) {
        self.shards.remove(&shard);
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
        }
    }
}
