//! Finds copies of a strong cluster's shards. A copy has the shard's IDs, and while it is cut off also its state. Pure.

use super::{ClusterNode, Node, Role};

/// The ID of a member begins with that of its disk. The rest is the same in the whole shard.
const DISK_DIGITS: usize = 16;

/// Each member that may belong to a copy, and why. Those that know that they are superseded are left out.
pub fn suspects<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Vec<(&'a Node, String)> {
    let counts =
        |it: &&Node| it.is_member() && it.doubt.is_none() && !it.shard.is("shard_state", "superseded");
    let all = Vec::from_iter(
        nodes.into_iter().filter(counts).filter_map(|node| Some(Member { node, own: node.myself()? })),
    );
    let unlisted = |it: &Member<'a>| {
        let other = &all.iter().find(|other| other.disputes(it))?.node.address;
        Some((it.node, format!("{other}, the primary of another shard, does not list it at this address.")))
    };
    let doubled = |it: &Member<'a>| {
        let is_doubled = all.iter().any(|other| other.own.id == it.own.id && !other.node.is_same(it.node));
        is_doubled.then(|| (it.node, "another process has its node ID.".into()))
    };
    all.iter().filter_map(unlisted).chain(all.iter().filter_map(doubled)).collect()
}

/// Fails if there is a suspect. That may pass, since the shards hear of new addresses a moment later.
pub fn check<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Result<(), String> {
    suspects(nodes).first().map_or(Ok(()), |(Node { address, .. }, why)| {
        Err(format!("{address} may be a copy of its shard: {why} Stop the copy, and keep its files. seawall doctor tells more."))
    })
}

struct Member<'a> {
    node: &'a Node,
    own: &'a ClusterNode,
}

impl Member<'_> {
    /// The addresses that it has for the shard of this member.
    fn addresses_of(&self, member: &Member) -> Vec<&Option<String>> {
        let is_in_shard = |it: &&ClusterNode| it.id.get(DISK_DIGITS..) == member.own.id.get(DISK_DIGITS..);
        self.node.cluster.iter().filter(is_in_shard).map(|it| &it.address).collect()
    }

    /// Whether both are primaries, and this one does not know the other's shard at that address.
    fn disputes(&self, other: &Member) -> bool {
        if self.node.group_id() == other.node.group_id()
            || [self, other].iter().any(|it| it.node.role() != Role::Primary)
        {
            return false;
        }
        let known = self.addresses_of(other);
        let is_joining = known.is_empty() && other.own.slots.is_empty();
        // After all addresses of a cluster have changed, no shard knows where any other is.
        let has_stayed = || other.addresses_of(self).iter().any(|it| self.addresses_of(self).contains(it));
        !known.contains(&&other.own.address) && !is_joining && has_stayed()
    }
}
