//! What the committed logs must say at every moment.

use seawall_ha::shard::Stage;

use super::cluster::Cluster;
use super::shard::{Entry, SLOTS, keys_of};
use crate::moves::search::{Checked, demand};

impl Cluster {
    pub fn check(&self) -> Checked {
        let is_alarmed = self.shards.iter().any(|shard| shard.end().state.needs_repair);
        demand(self.repair.is_damaged || !is_alarmed, "a shard asks for a repair although nothing is lost")?;
        SLOTS.into_iter().try_for_each(|slot| self.check_slot(slot))
    }

    fn check_slot(&self, slot: u16) -> Checked {
        let mut owners = self.living().map(|shard| shard.committed).filter(|entry| entry.serves(slot));
        match (owners.next(), owners.next()) {
            (Some(_), Some(_)) => Err("a slot has two owners"),
            (Some(owner), None) => self.check_keys(slot, owner),
            _ if self.repair.is_damaged => Ok(()),
            _ => {
                let ends =
                    self.handoff_of(slot).ok_or("a slot without an owner is not both given and sealed")?;
                ends.into_iter().try_for_each(|end| self.check_keys(slot, end))
            }
        }
    }

    /// A repair may bring back a write that was never committed.
    fn check_keys(&self, slot: u16, Entry { keys, .. }: Entry) -> Checked {
        demand(self.acknowledged & !keys & keys_of(slot) == 0, "an acknowledged write is lost")?;
        demand(
            self.repair.is_damaged || keys & !self.acknowledged & keys_of(slot) == 0,
            "a write that was not committed has moved",
        )
    }

    /// The source that has given a slot, and the target that has sealed the same move.
    fn handoff_of(&self, slot: u16) -> Option<[Entry; 2]> {
        let entries = || self.shards.iter().map(|shard| shard.committed);
        entries().find_map(|source| {
            let given = source.state.move_at(Stage::Given).filter(|moved| moved.slots.contains(slot))?;
            Some([source, entries().find(|target| target.state.move_at(Stage::Sealed) == Some(given))?])
        })
    }
}
