//! Arranges nodes into shards, by what they have said.

use std::collections::{BTreeMap, BTreeSet};

use super::cluster_nodes::{ClusterNode, Slots};
use super::node::{Monitored, Node, Role};
use crate::replies::Fields;

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    Single,
    Replicas,
    Sentinel,
    /// With the bus, or [of groups](Deployment::is_strong_cluster).
    Cluster,
    /// Strong mode.
    Group,
}

/// The nodes that hold the same data, each by its place in [`Deployment::nodes`]. Some may not answer.
#[derive(Clone, Debug, Default)]
pub struct Shard {
    /// The name for sentinels or of the group, or the ID of a strong shard, or with the bus of its primary. Otherwise empty.
    pub name: String,
    /// Empty outside a cluster.
    pub slots: Slots,
    pub primary: Option<usize>,
    /// All other servers. [`Node::is_following`] tells which of them have current data.
    pub replicas: Vec<usize>,
    /// The sentinels that monitor it, or that others list for it.
    pub sentinels: Vec<usize>,
}

impl Shard {
    /// The primary and the replicas.
    pub fn servers(&self) -> impl Iterator<Item = usize> {
        self.primary.into_iter().chain(self.replicas.iter().copied())
    }
}

#[derive(Clone, Debug)]
pub struct Deployment {
    pub kind: Kind,
    /// The first is the one at which the search has begun.
    pub nodes: Vec<Node>,
    /// In a cluster in the order of their slots; those without slots come last. With Sentinel, one for each
    /// monitored primary.
    pub shards: Vec<Shard>,
}

impl Deployment {
    pub fn of(nodes: Vec<Node>) -> Deployment {
        let mut found = Deployment { kind: kind_of(&nodes), nodes, shards: Vec::new() };
        found.shards = match found.kind {
            Kind::Cluster => found.cluster_shards(),
            Kind::Sentinel => found.sentinel_shards(),
            Kind::Single | Kind::Replicas | Kind::Group => vec![found.only_shard()],
        };
        found
    }

    /// The place of the node with this address.
    pub fn at(&self, address: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.is_at(address))
    }

    /// The CLUSTER NODES with the highest epoch: that of the first node can be outdated.
    ///
    /// Only nodes whose ID the first one knows count, since an address can have passed to another cluster.
    pub fn cluster_view(&self) -> &[ClusterNode] {
        if self.is_strong_cluster() {
            return self.strong_view();
        }
        let known = self.nodes.first().map_or(&[][..], |first| &first.cluster);
        let is_known = |node: &&Node| node.myself().is_some_and(|own| known.iter().any(|it| it.id == own.id));
        let epoch = |node: &&Node| node.cluster.iter().map(|line| line.epoch).max();
        self.nodes.iter().rev().filter(is_known).max_by_key(epoch).map_or(&[], |node| &node.cluster)
    }

    /// The sentinels that monitor the primary with this name, and what they know of it.
    pub fn views_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a Node, &'a Monitored)> {
        self.nodes
            .iter()
            .filter_map(move |node| Some((node, node.monitored.iter().find(|it| it.name == name)?)))
    }

    fn places(&self, test: impl Fn(&Node) -> bool) -> Vec<usize> {
        (0..self.nodes.len()).filter(|place| test(&self.nodes[*place])).collect()
    }

    fn only_shard(&self) -> Shard {
        let listed = self.nodes.iter().flat_map(|node| &node.monitored).flat_map(|it| &it.sentinels);
        let listed: Vec<String> = listed.filter_map(|it| it.address("ip", "port")).collect();
        let is_sentinel = |node: &Node| node.role() == Role::Sentinel || listed.contains(&node.address);
        // Among equals the first counts. Behind NAT, the address of a replica can lead to an unrelated primary.
        let primaries = self.places(|node| node.role() == Role::Primary).into_iter().rev();
        let primary = primaries.max_by_key(|place| self.nodes[*place].info.number::<u64>("group_epoch"));
        let mut replicas = self.places(|node| !is_sentinel(node));
        let primary = primary.or_else(|| self.unexamined_primary());
        replicas.retain(|place| Some(*place) != primary);
        let name = self.nodes.iter().find_map(|node| node.group.get("group_name")).unwrap_or_default().into();
        Shard { name, slots: Slots::new(), primary, replicas, sentinels: self.places(is_sentinel) }
    }

    fn unexamined_primary(&self) -> Option<usize> {
        let replicas = self
            .nodes
            .iter()
            .filter(|node| self.kind != Kind::Group || node.is_member() && node.is_following());
        let mut followed = replicas.filter_map(|node| self.at(&node.primary_address()?));
        followed.find(|place| self.nodes[*place].failure.is_some())
    }

    fn sentinel_shards(&self) -> Vec<Shard> {
        let monitored = self.nodes.iter().flat_map(|node| &node.monitored).map(|it| it.name.as_str());
        let announced = self.nodes.iter().flat_map(|node| &node.hellos).map(|(_, name)| name.as_str());
        let names: BTreeSet<&str> = monitored.chain(announced).collect();
        names.into_iter().map(|name| self.sentinel_shard(name)).collect()
    }

    fn sentinel_shard(&self, name: &str) -> Shard {
        let views: Vec<&Monitored> = self.views_of(name).map(|(_, view)| view).collect();
        let place = |fields: &Fields| self.at(&fields.address("ip", "port")?);
        let latest = views.iter().max_by_key(|view| view.primary.number::<u64>("config-epoch"));
        let own_primary = || self.places(|node| node.role() == Role::Primary).first().copied();
        let primary = latest.map_or_else(own_primary, |view| place(&view.primary));
        let listed =
            views.iter().flat_map(|view| view.replicas.iter().chain([&view.primary])).filter_map(place);
        let mut replicas = self.with_followers(listed.chain(primary).collect());
        replicas.retain(|place| Some(*place) != primary);
        let mut sentinels = self.announced(name);
        sentinels.extend(views.iter().flat_map(|view| &view.sentinels).filter_map(place));
        sentinels.extend(self.views_of(name).filter_map(|(node, _)| self.at(&node.address)));
        Shard {
            name: name.into(),
            slots: Slots::new(),
            primary,
            replicas,
            sentinels: Vec::from_iter(sentinels),
        }
    }

    /// The sentinels whose messages name this primary.
    fn announced(&self, name: &str) -> BTreeSet<usize> {
        let hellos = self.nodes.iter().flat_map(|node| &node.hellos).filter(|(_, of)| of == name);
        hellos.filter_map(|(sentinel, _)| self.at(sentinel)).collect()
    }

    /// These servers, their replicas, and the replicas of those.
    fn with_followers(&self, mut all: BTreeSet<usize>) -> Vec<usize> {
        let mut open = Vec::from_iter(all.clone());
        while let Some(place) = open.pop() {
            let replicas = self.nodes[place].info.numbered("slave");
            open.extend(
                replicas.filter_map(|it| self.at(&it.address("ip", "port")?)).filter(|it| all.insert(*it)),
            );
        }
        Vec::from_iter(all)
    }

    fn cluster_shards(&self) -> Vec<Shard> {
        let (view, nodes) = (self.cluster_view(), self.nodes.iter().enumerate());
        let by_id: BTreeMap<&str, usize> =
            nodes.filter_map(|(at, it)| Some((&*it.myself()?.id, at))).collect();
        // An address can have passed to another node.
        let by_address = |line: &ClusterNode| {
            self.at(line.address.as_ref()?).filter(|at| self.nodes[*at].cluster.is_empty())
        };
        let place = |line: &ClusterNode| by_id.get(&*line.id).copied().or_else(|| by_address(line));
        let shard = |primary: &ClusterNode| Shard {
            name: primary.id.clone(),
            slots: primary.slots.clone(),
            primary: place(primary),
            replicas: view
                .iter()
                .filter(|it| it.primary.as_ref() == Some(&primary.id))
                .filter_map(place)
                .collect(),
            sentinels: Vec::new(),
        };
        let mut shards: Vec<Shard> = view.iter().filter(|line| line.primary.is_none()).map(shard).collect();
        if self.is_strong_cluster() {
            shards = shards.into_iter().map(|it| self.confirmed(it)).collect();
        }
        shards.sort_by_key(|shard| shard.slots.first().map_or(u16::MAX, |range| *range.start()));
        shards
    }
}

fn kind_of(nodes: &[Node]) -> Kind {
    // A replica of a member has no part in the group, but the group is what holds its data.
    match nodes {
        _ if nodes.iter().any(Node::is_in_shard) => Kind::Cluster,
        _ if nodes.iter().any(Node::is_member) => Kind::Group,
        _ if nodes.iter().any(|node| node.role() == Role::Sentinel || !node.hellos.is_empty()) => {
            Kind::Sentinel
        }
        [_] => Kind::Single,
        _ => Kind::Replicas,
    }
}
