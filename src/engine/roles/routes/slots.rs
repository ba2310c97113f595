//! Which slots this node's shard has.

use seawall_ha::cluster::{Cluster, SlotSet};

use crate::roles::group::GroupState;
use crate::roles::strong::Strong;

/// This node's place in a cluster of either kind.
#[derive(Clone, Copy)]
pub struct Routes<'a> {
    slots: &'a SlotSet,
    is_primary: bool,
    bus: Option<&'a Cluster>,
}

impl<'a> Routes<'a> {
    pub(crate) fn of(
        bus: Option<&'a Cluster>,
        strong: &'a Strong,
        group: Option<&GroupState>,
    ) -> Option<Routes<'a>> {
        let (slots, is_primary) = match bus {
            Some(cluster) => (&cluster.my_head().slots, cluster.myself().is_primary()),
            None if strong.is_enabled => (strong.owned(), group.is_some_and(GroupState::is_serving)),
            None => return None,
        };
        Some(Routes { slots, is_primary, bus })
    }

    /// The slots of this node's shard.
    pub fn slots(self) -> &'a SlotSet {
        self.slots
    }

    /// Whether this node is the primary of its shard.
    pub fn is_primary(self) -> bool {
        self.is_primary
    }

    /// Whether this node is the primary of a shard that has slots.
    pub fn owns_slots(self) -> bool {
        self.is_primary && !self.slots.is_empty()
    }

    /// Whether clients may use keys of a slot in this shard: it has the slot, or MIGRATE is bringing its keys.
    pub fn serves(self, slot: u16) -> bool {
        self.slots.contains(slot) || self.is_open(slot)
    }

    /// Whether MIGRATE may be moving the keys of a slot from or to this shard.
    pub fn is_open(self, slot: u16) -> bool {
        self.bus.is_some_and(|cluster| cluster.open.contains_key(&slot))
    }

    /// Whether any slot [is open](Routes::is_open).
    pub fn has_open_slots(self) -> bool {
        self.bus.is_some_and(|cluster| !cluster.open.is_empty())
    }

    /// The state machine of a cluster with the bus.
    pub fn bus(self) -> Option<&'a Cluster> {
        self.bus
    }
}
