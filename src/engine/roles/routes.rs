//! Which slots this node's shard has, and who has the others, for both kinds of cluster. Code that is not about one
//! of the kinds asks here.

use seawall_ha::cluster::{Cluster, SlotSet};

use crate::Engine;

/// The source of what a node knows about slots.
#[derive(Clone, Copy)]
pub enum Routes<'a> {
    /// A cluster with the bus.
    Bus(&'a Cluster),
}

impl<'a> Routes<'a> {
    /// The slots of this node's shard.
    pub fn slots(self) -> &'a SlotSet {
        match self {
            Routes::Bus(cluster) => &cluster.my_head().slots,
        }
    }

    /// Whether this node is the primary of its shard.
    pub fn is_primary(self) -> bool {
        match self {
            Routes::Bus(cluster) => cluster.myself().is_primary(),
        }
    }

    /// Whether this node is the primary of a shard that has slots.
    pub fn owns_slots(self) -> bool {
        self.is_primary() && !self.slots().is_empty()
    }

    /// Whether clients may use keys of a slot in this shard: it has the slot, or MIGRATE is bringing its keys.
    pub fn serves(self, slot: u16) -> bool {
        self.slots().contains(slot) || self.is_open(slot)
    }

    /// Whether MIGRATE may be moving the keys of a slot from or to this shard.
    pub fn is_open(self, slot: u16) -> bool {
        self.bus().is_some_and(|cluster| cluster.open.contains_key(&slot))
    }

    /// Whether any slot [is open](Routes::is_open).
    pub fn has_open_slots(self) -> bool {
        self.bus().is_some_and(|cluster| !cluster.open.is_empty())
    }

    /// The state machine of a cluster with the bus.
    pub fn bus(self) -> Option<&'a Cluster> {
        match self {
            Routes::Bus(cluster) => Some(cluster),
        }
    }
}

#[doc(hidden)]
impl Engine {
    /// `None` outside a cluster.
    #[inline]
    pub fn routes(&self) -> Option<Routes<'_>> {
        self.cluster.as_deref().map(Routes::Bus)
    }

    /// Whether this node is part of a cluster of either kind.
    #[inline]
    pub fn is_in_cluster(&self) -> bool {
        self.routes().is_some()
    }
}
