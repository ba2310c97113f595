//! The state of a cluster in figures.

use seawall_base::time::Monotonic;
use seawall_ha::cluster::{Cluster, Health};
use seawall_ha::shard::{Hints, Recognition};

use super::views::{NodeHealth, ShardView};
use crate::Engine;
use crate::roles::strong::members;

/// What CLUSTER INFO and the metrics begin with.
#[derive(Clone, Copy, Debug)]
pub struct Summary {
    /// `cluster_state`
    pub is_ok: bool,
    /// The slots whose owner answers, is suspected, and has failed.
    slots: [usize; 3],
    nodes: usize,
    shards_with_slots: usize,
    highest_epoch: u64,
    own_epoch: u64,
}

impl Summary {
    /// The name, the description and the value of each number.
    pub fn figures(&self) -> [(&'static str, &'static str, u64); 8] {
        let [ok, suspected, failed] = self.slots.map(|count| count as u64);
        [
            ("cluster_slots_assigned", "Slots with an owner.", ok + suspected + failed),
            ("cluster_slots_ok", "Slots whose owner answers.", ok),
            ("cluster_slots_pfail", "Slots of a suspected owner.", suspected),
            ("cluster_slots_fail", "Slots of a failed owner.", failed),
            ("cluster_known_nodes", "All nodes.", self.nodes as u64),
            ("cluster_size", "Primaries with slots.", self.shards_with_slots as u64),
            ("cluster_current_epoch", "The highest epoch.", self.highest_epoch),
            ("cluster_my_epoch", "The epoch of this shard.", self.own_epoch),
        ]
    }

    /// The number of slots for which a request would succeed.
    pub fn served_slots(&self) -> usize {
        self.slots[0]
    }

    fn of_bus(cluster: &Cluster) -> Summary {
        let count = |is: fn(&Health) -> bool| {
            cluster.voters().filter(|it| is(&it.health)).map(|it| it.slots.len()).sum()
        };
        Summary {
            is_ok: cluster.down().is_none(),
            slots: [
                count(|it| *it == Health::Up),
                count(|it| *it == Health::Suspected),
                count(|it| matches!(it, Health::Failed(_))),
            ],
            nodes: cluster.members().count(),
            shards_with_slots: cluster.voters().count(),
            highest_epoch: cluster.current_epoch,
            own_epoch: cluster.my_head().config_epoch,
        }
    }

    fn of_groups(shards: &[ShardView<'_>], hints: Option<&Hints>, is_ok: bool) -> Summary {
        let assigned = |shard: &ShardView<'_>| shard.ranges.iter().map(|range| range.len()).sum::<usize>();
        let serves = |shard: &&ShardView<'_>| {
            shard.primary.health == NodeHealth::Online
                && (is_ok || hints.is_some_and(|it| it.shard != shard.id))
        };
        let untaken = |shard: &ShardView<'_>| hints.map_or(0, |hints| hints.untaken_slots(shard.id).len());
        let served = shards.iter().filter(serves).map(|it| assigned(it).saturating_sub(untaken(it))).sum();
        Summary {
            is_ok,
            slots: [served, 0, shards.iter().map(assigned).sum::<usize>() - served],
            nodes: shards.iter().flat_map(ShardView::nodes).count(),
            shards_with_slots: shards.iter().filter(|it| !it.ranges.is_empty()).count(),
            highest_epoch: shards.iter().map(|it| it.epoch).max().unwrap_or(0),
            own_epoch: shards.iter().find(|it| it.nodes().any(|node| node.is_self)).map_or(0, |it| it.epoch),
        }
    }
}

#[doc(hidden)]
impl Engine {
    /// `None` outside a cluster.
    pub fn cluster_summary(&self) -> Option<Summary> {
        let of_groups =
            || Summary::of_groups(&self.shard_views(), self.strong.hints(), self.shard_outage().is_none());
        Some(self.routes()?.bus().map_or_else(of_groups, Summary::of_bus))
    }

    /// Why requests for the slots of this node's shard get CLUSTERDOWN now.
    pub fn cluster_outage(&self, now: Monotonic) -> Option<&'static str> {
        self.routes()?.bus().map_or_else(|| self.shard_outage(), |cluster| cluster.outage(now))
    }

    /// Other shards do not count: this one serves without them, and some libraries do not connect to a failed cluster.
    fn shard_outage(&self) -> Option<&'static str> {
        let Some(hints) = self.strong.hints() else { return Some("this member is in no cluster yet") };
        match hints.status(hints.shard) {
            _ if hints.map().removed.contains(&hints.shard) => Some("this shard has been removed"),
            _ if self.strong.is_superseded() => Some("this group is a superseded copy of its shard"),
            _ if members::recognition(self) == Recognition::Denied => Some(members::DENIED),
            Some(status) => status.needs_repair.then_some("this shard needs 'seawall cluster repair'"),
            None => Some("this shard has no primary"),
        }
    }
}
