//! Arranges the nodes of a strong cluster. CLUSTER NODES has only hints there, so each group speaks for itself.

use std::collections::BTreeSet;

use seawall_ha::shard::parse_slots;

use super::cluster_nodes::ClusterNode;
use super::node::{Node, Role};
use super::shards::{Deployment, Kind, Shard};

impl Deployment {
    /// Whether it is a cluster whose shards are groups.
    pub fn is_strong_cluster(&self) -> bool {
        self.kind == Kind::Cluster
            && self.nodes.iter().find(|it| it.is_in_cluster()).is_some_and(Node::is_member)
    }

    /// The hints of the named group. A member without data has none.
    pub(super) fn strong_view(&self) -> &[ClusterNode] {
        let group = self.nodes.iter().find_map(Node::group_id);
        let members = self.nodes.iter().rev().filter(|it| it.group_id() == group && it.is_in_shard());
        members.max_by_key(|it| it.rank_in_group()).map_or(&[], |it| &it.cluster)
    }

    /// What the members say of a shard that the hints show.
    pub(super) fn confirmed(&self, hinted: Shard) -> Shard {
        let members = hinted.servers().map(|at| &self.nodes[at]).filter(|it| it.is_in_shard());
        let Some(latest) = members.max_by_key(|it| it.rank_in_group()) else { return hinted };
        let listed = latest.members().filter_map(|address| self.at(&address));
        let mut all = BTreeSet::from_iter(hinted.servers().chain(listed));
        let silent = hinted.primary.filter(|at| self.nodes[*at].failure.is_some());
        let primary = if latest.role() == Role::Primary { self.at(&latest.address) } else { silent };
        all.retain(|at| Some(*at) != primary);
        Shard {
            name: latest.shard.get("shard_id").map_or(hinted.name, String::from),
            slots: latest
                .shard
                .get("shard_slots")
                .and_then(parse_slots)
                .map_or(hinted.slots, |it| it.ranges().collect()),
            primary,
            replicas: Vec::from_iter(all),
            sentinels: Vec::new(),
        }
    }
}
