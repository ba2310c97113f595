//! The shards and nodes of a cluster, as clients and operators are told of them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use seawall_ha::cluster::{Cluster, Health, Member, NodeId};
use seawall_ha::group::Address;
use seawall_ha::shard::{Hints, ShardMember, Status};

use crate::Engine;

/// A shard, as far as this node knows.
pub struct ShardView<'a> {
    /// Its ID.
    pub id: NodeId,
    /// Its slots, in rising order.
    pub ranges: Vec<RangeInclusive<u16>>,
    /// Changes with its primary and with its slots; 0 if it is not known. A scan is complete if it stays the same.
    pub epoch: u64,
    /// Its last known primary.
    pub primary: NodeView<'a>,
    /// Its other nodes.
    pub replicas: Vec<NodeView<'a>>,
}

/// A node, as far as this node knows.
pub struct NodeView<'a> {
    /// Its ID.
    pub id: NodeId,
    /// Where other nodes reach it.
    pub host: &'a str,
    /// A further name for clients. It may be empty.
    pub hostname: &'a str,
    /// The host that redirections name.
    pub endpoint: &'a str,
    /// Its port without TLS, and that with TLS. It has at least one.
    pub ports: [Option<u16>; 2],
    /// Its replication offset; 0 if that is not known.
    pub offset: u64,
    /// Whether clients can use it.
    pub health: NodeHealth,
    /// Whether it is this node.
    pub is_self: bool,
}

/// Whether clients can use a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeHealth {
    /// They can.
    Online,
    /// It has no data to offer.
    Loading,
    /// It is not heard, but not known to have failed.
    Suspected,
    /// They cannot.
    Failed,
}

impl<'a> ShardView<'a> {
    /// The primary, and then the others.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeView<'a>> {
        [&self.primary].into_iter().chain(&self.replicas)
    }

    /// Its ranges, as in CLUSTER NODES.
    pub fn slot_words(&self) -> Vec<String> {
        let word = |range: &RangeInclusive<u16>| match (range.start(), range.end()) {
            (first, last) if first == last => first.to_string(),
            (first, last) => format!("{first}-{last}"),
        };
        self.ranges.iter().map(word).collect()
    }

    /// All shards of a cluster with the bus.
    pub fn all_of_bus(cluster: &'a Cluster) -> Vec<ShardView<'a>> {
        let shard = |primary: &'a Member| ShardView {
            id: primary.shard,
            ranges: primary.slots.ranges().collect(),
            epoch: primary.config_epoch,
            primary: NodeView::of_bus(cluster, primary),
            replicas: cluster.replicas_of(primary.id).map(|it| NodeView::of_bus(cluster, it)).collect(),
        };
        cluster.members().filter(|member| member.is_primary()).map(shard).collect()
    }
}

impl<'a> NodeView<'a> {
    /// The port for a client with TLS, or for one without.
    pub fn port_for(&self, uses_tls: bool) -> u16 {
        self.ports[usize::from(uses_tls)].or(self.ports[usize::from(!uses_tls)]).unwrap_or_default()
    }

    fn of_bus(cluster: &Cluster, member: &'a Member) -> NodeView<'a> {
        NodeView {
            id: member.id,
            host: &member.address.host,
            hostname: &member.hostname,
            endpoint: cluster.endpoint(member),
            ports: [false, true].map(|uses_tls| cluster.port_of(member, uses_tls)),
            offset: member.offset,
            health: match member.health {
                Health::Failed(_) => NodeHealth::Failed,
                _ if !member.is_primary() && member.offset == 0 => NodeHealth::Loading,
                Health::Suspected => NodeHealth::Suspected,
                Health::Up => NodeHealth::Online,
            },
            is_self: member.id == cluster.myself().id,
        }
    }
}

#[doc(hidden)]
impl Engine {
    /// All shards that this node knows. A member of a group outside the cluster shows itself as a primary without slots.
    pub fn shard_views(&self) -> Vec<ShardView<'_>> {
        if let Some(cluster) = &self.cluster {
            return ShardView::all_of_bus(cluster);
        }
        let mut all = self.strong.hints().map(|hints| self.strong_shards(hints)).unwrap_or_default();
        let (id, primary) = (self.shard_id(), self.own_view(NodeHealth::Online));
        if all.iter().all(|shard| shard.id != id) {
            all.push(ShardView { id, ranges: Vec::new(), epoch: 0, primary, replicas: Vec::new() });
        }
        all
    }

    /// The ID of this node's shard. It has only zeros at a group that is in no cluster yet.
    pub fn shard_id(&self) -> NodeId {
        let of_bus = self.cluster.as_ref().map(|cluster| cluster.my_head().shard);
        of_bus.or(self.strong.hints().map(|hints| hints.shard)).unwrap_or_else(|| NodeId::draw(|| 0))
    }

    /// This node's ID in its cluster.
    pub fn node_id(&self) -> NodeId {
        let disk = self.group.as_ref().map(|state| state.group.disk()).unwrap_or_default();
        self.cluster.as_ref().map_or_else(|| ShardMember::id_of(self.shard_id(), disk), |it| it.myself().id)
    }

    /// Whether this node uses TLS for its requests to other shards.
    pub fn uses_tls_to_shards(&self) -> bool {
        if self.strong.is_enabled { self.config.tls.replication } else { self.config.cluster.tls }
    }

    fn strong_shards<'a>(&'a self, hints: &'a Hints) -> Vec<ShardView<'a>> {
        let (own, mut ranges) = (self.node_id(), BTreeMap::<_, Vec<_>>::new());
        hints.map().owners().runs().for_each(|(range, owner)| ranges.entry(owner).or_default().push(range));
        let shard = |(&id, members): (&NodeId, &'a Vec<ShardMember>)| {
            let status = hints.status(id);
            let mut nodes = members.iter().enumerate().map(|(place, it)| {
                self.member_view(
                    it.id,
                    Some((&it.address, it.other_port)),
                    health(status, it.id, place == 0),
                    it.id == own,
                )
            });
            // Clients look for `myself`, also at a learner.
            let is_unlisted = id == hints.shard && members.iter().all(|it| it.id != own);
            let (primary, unlisted) =
                (nodes.next()?, is_unlisted.then(|| self.own_view(NodeHealth::Loading)));
            // The own revision changes in the same step as the keys that a scan can see.
            let revision = self.strong.state().filter(|state| state.id == id).map(|state| state.revision);
            let epoch = status.map_or(0, |it| it.epoch.saturating_add(revision.unwrap_or(it.revision)));
            let ranges = ranges.remove(&Some(id)).unwrap_or_default();
            Some(ShardView { id, ranges, epoch, primary, replicas: nodes.chain(unlisted).collect() })
        };
        hints.map().shards.iter().filter_map(shard).collect()
    }

    fn own_view(&self, health: NodeHealth) -> NodeView<'_> {
        let listed = self.directory.as_ref().and_then(|all| all.members.iter().find(|it| it.disk == all.own));
        self.member_view(self.node_id(), listed.map(|it| (&it.address, it.other_port)), health, true)
    }

    /// A member has the address of the `group` line, and perhaps a port of the other kind.
    fn member_view<'a>(
        &self,
        id: NodeId,
        address: Option<(&'a Address, Option<u16>)>,
        health: NodeHealth,
        is_self: bool,
    ) -> NodeView<'a> {
        let uses_tls = self.uses_tls_to_shards();
        let (host, port) =
            address.map_or(("", self.config.port_for(uses_tls)), |(it, _)| (&it.host, it.port));
        let ports = [!uses_tls, uses_tls].map(|has_it| if has_it { Some(port) } else { address?.1 });
        let offset = if is_self { self.replication_offset() } else { 0 };
        NodeView { id, host, hostname: "", endpoint: host, ports, offset, health, is_self }
    }
}

/// The followers of a shard without a primary stay listed, since one of them may be the next.
fn health(status: Option<&Status>, member: NodeId, is_primary: bool) -> NodeHealth {
    match status {
        Some(status) if status.needs_repair || status.down.contains(&member) => NodeHealth::Failed,
        Some(_) => NodeHealth::Online,
        None if is_primary => NodeHealth::Failed,
        None => NodeHealth::Suspected,
    }
}
