//! What operators change about nodes, roles and epochs. Errors are the texts for the client.

use std::time::Duration;

use tracing::{info, warn};

use super::id::NodeId;
use super::member::{Member, Role};
use super::message::Claim;
use super::slots::SlotSet;
use super::state::{Cluster, Service};

impl Cluster {
    /// The node that a command names.
    pub fn named(&self, id: &[u8]) -> Result<&Member, String> {
        let member = NodeId::parse(id).and_then(|id| self.member(id));
        member.ok_or_else(|| format!("ERR Unknown node {}", String::from_utf8_lossy(id)))
    }

    /// CLUSTER FORGET. Gossip may have been faster than the command, which is no error.
    pub fn forget(&mut self, id: &[u8]) -> Result<(), String> {
        let forgotten = NodeId::parse(id).filter(|id| self.forgotten.contains_key(id));
        let id = forgotten.map_or_else(|| self.named(id).map(|member| member.id), Ok)?;
        if id == self.id {
            return Err("ERR I tried hard but I can't forget myself...".into());
        }
        if self.myself().primary() == Some(id) {
            return Err("ERR Can't forget my master!".into());
        }
        self.ban(id, Duration::from_secs(self.settings.blacklist_ttl_seconds));
        Ok(())
    }

    /// CLUSTER REPLICATE.
    pub fn replicate(&mut self, id: &[u8], has_keys: bool) -> Result<(), String> {
        let primary = self.named(id)?;
        let myself = self.myself();
        if primary.id == self.id {
            return Err("ERR Can't replicate myself".into());
        }
        if !primary.is_primary() {
            return Err("ERR I can only replicate a master, not a replica.".into());
        }
        if myself.is_primary() && (myself.is_voter() || has_keys) {
            return Err("ERR To set a master the node must be empty and without assigned slots.".into());
        }
        if myself.primary() != Some(primary.id) {
            self.follow(primary.id, false);
        }
        Ok(())
    }

    /// CLUSTER RESET. The caller empties a replica.
    pub fn reset(&mut self, is_hard: bool) {
        self.others(|_| true).into_iter().for_each(|id| self.remove(id));
        self.set_role(self.id, Role::Primary);
        self.assign(&self.myself().slots.clone(), None);
        self.candidacy = None;
        self.request = None;
        self.handover = None;
        self.in_step_at = None;
        self.open.clear();
        self.imported.clear();
        self.handoffs.exported = SlotSet::default();
        self.forgotten.clear();
        self.has_foreign_data = false;
        self.service = Service::default();
        self.last_replaced = None;
        self.members.edit(self.id, |myself| myself.shard = NodeId::random(&mut self.random));
        if is_hard {
            self.change_identity();
        }
    }

    fn change_identity(&mut self) {
        let id = NodeId::random(&mut self.random);
        self.members.restart_as(Member { id, config_epoch: 0, ..self.myself().clone() });
        self.id = id;
        self.current_epoch = 0;
        self.vote_epoch = 0;
        self.vote = None;
        self.saved_claim = Claim::default();
        self.saving_claim = Claim::default();
        warn!("Node hard reset, now I'm {id}");
    }

    /// CLUSTER SET-CONFIG-EPOCH.
    pub fn set_first_epoch(&mut self, epoch: u64) -> Result<(), String> {
        if self.members.len() > 1 {
            return Err(
                "ERR The user can assign a config epoch only when the node does not know any other node."
                    .into(),
            );
        }
        if self.myself().config_epoch != 0 {
            return Err("ERR Node config epoch is already non-zero".into());
        }
        self.note_epoch(epoch);
        self.set_config_epoch(self.id, epoch);
        Ok(())
    }

    /// CLUSTER BUMPEPOCH. False if this node's epoch is higher than all others already.
    pub fn bump_epoch(&mut self) -> bool {
        let own = self.myself().config_epoch;
        let is_tied = self
            .members()
            .any(|other| other.id != self.id && other.is_primary() && other.config_epoch >= own);
        let is_needed = own == 0 || own < self.current_epoch || is_tied;
        if is_needed {
            self.raise_config_epoch();
            info!("New configEpoch set to {}", self.current_epoch);
        }
        is_needed
    }

    /// CLUSTER ADDSLOTS: all or none.
    pub fn add_slots(&mut self, slots: impl Iterator<Item = u16>) -> Result<(), String> {
        let slots = self.checked(slots, false)?;
        if !self.myself().is_primary() {
            return Err("ERR Please use ADDSLOTS only with masters.".into());
        }
        self.open.retain(|slot, _| !slots.contains(*slot));
        self.assign(&slots, Some(self.id));
        Ok(())
    }

    /// CLUSTER DELSLOTS: all or none.
    pub fn delete_slots(&mut self, slots: impl Iterator<Item = u16>) -> Result<(), String> {
        let slots = self.checked(slots, true)?;
        self.assign(&slots, None);
        Ok(())
    }

    fn checked(&self, slots: impl Iterator<Item = u16>, must_have_owner: bool) -> Result<SlotSet, String> {
        let mut set = SlotSet::default();
        for slot in slots {
            if self.owner(slot).is_some() != must_have_owner {
                return Err(format!(
                    "ERR Slot {slot} is already {}",
                    if must_have_owner { "unassigned" } else { "busy" }
                ));
            }
            if !set.insert(slot) {
                return Err(format!("ERR Slot {slot} specified multiple times"));
            }
        }
        Ok(set)
    }
}
