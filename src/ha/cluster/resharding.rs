//! CLUSTER SETSLOT: a slot is opened at both ends, its keys are moved, and then it gets its new owner.

use seawall_base::sometimes;
use tracing::warn;

use super::id::NodeId;
use super::member::Member;
use super::slots::{OpenSlot, SlotSet};
use super::state::{Cluster, Import};

/// The forms of CLUSTER SETSLOT, with the ID as the client has sent it.
#[derive(Clone, Copy, Debug)]
pub enum SlotChange<'a> {
    /// MIGRATING
    Migrating(&'a [u8]),
    /// IMPORTING
    Importing(&'a [u8]),
    /// NODE
    Node(&'a [u8]),
    /// STABLE
    Stable,
}

impl Cluster {
    /// CLUSTER SETSLOT, from a client or from this node's primary. `has_keys` is about this slot.
    pub fn set_slot(&mut self, slot: u16, change: SlotChange<'_>, has_keys: bool) -> Result<(), String> {
        // The bus may not have told a replica yet what its primary owns.
        let is_own = self.myself().is_primary().then(|| self.myself().slots.contains(slot));
        match change {
            SlotChange::Migrating(_) if is_own == Some(false) => {
                return Err(format!("ERR I'm not the owner of hash slot {slot}"));
            }
            SlotChange::Importing(_) if is_own == Some(true) => {
                return Err(format!("ERR I'm already the owner of hash slot {slot}"));
            }
            SlotChange::Migrating(id) => _ = self.open.insert(slot, OpenSlot::Migrating(self.partner(id)?)),
            SlotChange::Importing(id) => _ = self.open.insert(slot, OpenSlot::Importing(self.partner(id)?)),
            SlotChange::Stable => _ = self.open.remove(&slot),
            SlotChange::Node(id) => return self.set_owner(slot, self.as_primary(self.named(id)?)?, has_keys),
        }
        sometimes!("cluster: slot is opened", !matches!(change, SlotChange::Stable));
        self.imported.remove(&slot);
        self.changed();
        Ok(())
    }

    /// Whether this node was a primary until its last slot was moved. A tool that moves more slots still tells it of
    /// their owners.
    pub fn is_drained(&self) -> bool {
        self.is_drained && !self.myself().is_primary()
    }

    /// Whether a change only tells this node what the new owner of a slot announces too. Then a crash before the save
    /// loses nothing: a source comes back as migrating, and sends clients to the owner.
    pub fn is_only_news(&self, slot: u16, change: SlotChange<'_>) -> bool {
        let SlotChange::Node(id) = change else { return false };
        NodeId::parse(id).is_some_and(|owner| match self.open.get(&slot) {
            Some(open) => *open == OpenSlot::Migrating(owner) && self.myself().slots.len() > 1,
            None => owner != self.id && !self.myself().slots.contains(slot),
        })
    }

    fn partner(&self, id: &[u8]) -> Result<NodeId, String> {
        let unknown = |_| format!("ERR I don't know about node {}", String::from_utf8_lossy(id));
        self.as_primary(self.named(id).map_err(unknown)?)
    }

    /// A replica may know of a failover sooner or later than its primary, so to it the name stands for a shard.
    fn as_primary(&self, member: &Member) -> Result<NodeId, String> {
        let member = if self.myself().is_primary() { member } else { self.head_of(member) };
        member.is_primary().then_some(member.id).ok_or_else(|| "ERR Target node is not a master".into())
    }

    fn set_owner(&mut self, slot: u16, owner: NodeId, has_keys: bool) -> Result<(), String> {
        let slots = SlotSet::from_iter([slot]);
        if owner == self.my_head().id {
            self.end_import(slot, has_keys)?;
            self.assign(&slots, Some(owner));
            return Ok(());
        }
        let lost = self.my_head().slots.and(&slots);
        if !lost.is_empty() && has_keys {
            return Err(format!(
                "ERR Can't assign hashslot {slot} to a different node while I still hold keys for this hash slot."
            ));
        }
        self.imported.remove(&slot);
        self.assign(&slots, Some(owner));
        self.give_up(&lost, owner, false);
        Ok(())
    }

    fn end_import(&mut self, slot: u16, has_keys: bool) -> Result<(), String> {
        match self.open.get(&slot).copied() {
            // With a new epoch, a primary that has been replaced would take all its slots back.
            Some(OpenSlot::Importing(_)) if !self.has_lease(self.now.mono) => {
                sometimes!("cluster: import cannot end without a lease");
                return Err("CLUSTERDOWN The cluster is down".into());
            }
            Some(OpenSlot::Importing(source)) => {
                self.imported.insert(slot, Import { source, ended_at: self.now.mono });
                sometimes!("cluster: import of a slot ends");
                if self.myself().is_primary() {
                    self.bump_epoch();
                }
            }
            _ if has_keys => return Ok(()),
            _ => {}
        }
        self.open.remove(&slot);
        Ok(())
    }

    /// The source of an imported slot may raise its epoch before it learns that the slot has gone. It would get the
    /// slot back without the keys, so this node raises its own epoch once more.
    pub(super) fn defend_imports(&mut self, claimant: NodeId, epoch: u64, claimed: &SlotSet) {
        let myself = self.myself();
        let mut imported = self
            .imported
            .iter()
            .filter(|(slot, _)| claimed.contains(**slot) && myself.slots.contains(**slot));
        if epoch >= myself.config_epoch
            && imported
                .any(|(slot, import)| import.source == claimant && !self.yields_import(*slot, claimant))
            && self.has_lease(self.now.mono)
        {
            warn!("Node {claimant} still claims a slot that was imported from it. Taking a new epoch");
            self.raise_config_epoch();
            sometimes!("cluster: imported slot is defended");
        }
    }

    /// Whether this node lets that source overtake it. A new epoch for a collision would race the source's defence for ever.
    pub(super) fn yields_to(&self, claimant: NodeId, claimed: &SlotSet) -> bool {
        self.imported.iter().any(|(slot, import)| {
            import.source == claimant && claimed.contains(*slot) && self.yields_import(*slot, claimant)
        })
    }

    /// Forgets imports of which the source's shard must have heard by now.
    pub(super) fn expire_imports(&mut self) {
        let now = self.now.mono;
        let limit = self.election_time();
        self.imported.retain(|_, Import { source, ended_at }| {
            let answered_at =
                self.members.get(*source).map_or(Some(now), |source| source.contact.answered_at);
            answered_at.is_none_or(|at| at - *ended_at < limit)
        });
    }

    /// A primary of another shard has been replaced. Migrations continue with its successor.
    pub(super) fn pass_migrations(&mut self, former: NodeId, successor: NodeId) {
        if successor == self.my_head().id {
            return;
        }
        let partners = self.open.values_mut().map(|(OpenSlot::Migrating(id) | OpenSlot::Importing(id))| id);
        let sources = self.imported.values_mut().map(|import| &mut import.source);
        partners.chain(sources).filter(|id| **id == former).for_each(|id| *id = successor);
    }

    /// Whether CLUSTER SETSLOT goes into the replication stream. Replicas of Redis would take it for an error.
    pub fn replicates_slots(&self) -> bool {
        !self.faults.hides_open_slots && self.replicas_of(self.id).all(|replica| replica.replicates_slots)
    }
}
