//! Where the slots and the shards of a strong cluster are, as far as one node or one shard knows.
//!
//! A *claim* says which shard has got a slot, and at which version of that slot. Each move of a slot raises its
//! version. Each shard also has a *version of its members*, which it raises when their addresses change.
//!
//! Maps reach a node late and in any order. So a merge never goes back: the higher version wins, and a removed shard
//! stays removed. A map only redirects clients. Which slots a shard serves stands in its own log.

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
    /// The node ID of the member with this disk: 16 digits of the disk's ID, and 24 of the shard's. The disk comes
    /// first, because tools show only the first digits.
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

    /// Adds what another map knows, but replaces the members of a known shard only if `may_replace` allows it. Returns
    /// whether that was news.
    pub(super) fn merge_where(&mut self, other: &ClusterMap, may_replace: impl Fn(NodeId) -> bool) -> bool {
        let has_new_removals = !other.removed.is_subset(&self.removed);
        for id in &other.removed {
            self.remove(*id);
        }
        let has_new_members = self.merge_members(other, may_replace);
        let claims = self.claims.zip(&other.claims, Ord::max);
        let has_new_claims = claims != self.claims;
        self.claims = claims;
        self.check_invariants(other);
        has_new_removals || has_new_members || has_new_claims
    }

    /// Takes the members of the shards that are new to this map, or have a later version. Returns whether there were
    /// any.
    fn merge_members(&mut self, other: &ClusterMap, may_replace: impl Fn(NodeId) -> bool) -> bool {
        let mut is_news = false;
        for (&id, members) in &other.shards {
            let is_later = other.members_version(id) > self.members_version(id) && may_replace(id);
            // A node that has not heard of a removal yet must not bring the shard back.
            if !self.removed.contains(&id) && (is_later || !self.shards.contains_key(&id)) {
                self.shards.insert(id, members.clone());
                self.members_versions.extend(other.members_versions.get_key_value(&id));
                is_news = true;
            }
        }
        is_news
    }

    /// Checks this map after another has been merged into it. It holds whatever the two maps had.
    fn check_invariants(&self, merged: &ClusterMap) {
        debug_assert!(
            merged.removed.iter().all(|id| self.removed.contains(id) && !self.shards.contains_key(id)),
            "no client is sent to a shard that is known to be removed"
        );
        debug_assert!(
            merged.claims.runs().all(|(slots, claim)| self.claims.get(*slots.start()) >= claim),
            "a later claim replaces an earlier one"
        );
    }

    /// The version of a shard's members, which rises when their addresses change. It is 0 for an unknown shard.
    pub fn members_version(&self, shard: NodeId) -> u64 {
        self.members_versions.get(&shard).copied().unwrap_or(0)
    }

    /// Whether this map has later members of a shard than `other`, and the primary in `other` is not among them. Then
    /// `other` is outdated, or comes from an old copy of that shard, and must not draw its clients away.
    pub fn supersedes(&self, other: &ClusterMap, shard: NodeId) -> bool {
        let primary = other.primary_of(shard).map(|it| &it.address);
        self.members_version(shard) > other.members_version(shard)
            && self.shards.get(&shard).into_iter().flatten().all(|it| Some(&it.address) != primary)
    }

    /// Whether this map needs no news from `other` to find a shard. That is so if the shard is removed, or if this map
    /// has one of its addresses there, and members that are not older.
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

    /// Notes that a shard has got these slots at this version. A slot with a later claim keeps that.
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

    /// A map with only the claims, the members and the removal of one shard. Short reports carry it, since the whole
    /// map grows with the cluster.
    pub(super) fn part_of(&self, shard: NodeId) -> ClusterMap {
        ClusterMap {
            claims: self.claims.map(|claim| claim.filter(|it| it.owner == shard)),
            shards: self.shards.get(&shard).map(|members| (shard, members.clone())).into_iter().collect(),
            removed: self.removed.get(&shard).copied().into_iter().collect(),
            members_versions: self.members_versions.get(&shard).map(|it| (shard, *it)).into_iter().collect(),
        }
    }
}
