//! What a primary does after its start. If it has lost its data or its last writes, it lets a replica take over that still
//! has them.

use std::time::Duration;

use seawall_base::sometimes;
use tracing::warn;

use super::member::{Health, Member};
use super::message::{Body, Status};
use super::slots::{OpenSlot, SlotSet};
use super::state::{Cluster, OldSnapshot};

/// How long a primary waits for news of a successor after its start.
pub(super) const START_DELAY: Duration = Duration::from_secs(2);
/// A replica of another kind gets three node timeouts to take over, but at least this time.
const SUCCESSION_MIN: Duration = Duration::from_secs(5);

/// No replica gets longer than this.
const SUCCESSION_MAX: Duration = Duration::from_secs(60);
/// A replica refuses an older snapshot only if it connects within this time of the start.
const REFUSAL_BEGINS_WITHIN: Duration = Duration::from_secs(10);

impl Cluster {
    /// The data have been loaded, and have keys in these slots.
    pub fn start(&mut self, with_keys: &SlotSet) {
        let now = self.now.mono;
        self.changed();
        if !self.myself().is_primary() {
            return;
        }
        if self.members.len() > 1 {
            self.service.lease_until = Some(now);
            self.service.rejoins_at = now + START_DELAY;
        }
        let is_empty = with_keys.is_empty() && self.myself().offset == 0 && self.myself().is_voter();
        self.service.empty_since = is_empty.then_some(now);
        sometimes!("cluster: primary starts without data", is_empty);
        self.keep_strays(&with_keys.without(&self.myself().slots).without(&self.handoffs.slots()));
    }

    /// The data come from this node's AOF. If they are empty, their keys were deleted, and nothing is lost.
    pub fn note_loaded(&mut self) {
        self.service.empty_since = None;
    }

    /// The data come from this node's last save, and it may have acknowledged writes after that. Only a replica can tell
    /// whether it has those, when it is offered the data. Whatever this node served until then could be stale, or be lost.
    pub fn note_own_snapshot(&mut self) {
        if self.myself().is_voter() && !self.awaits_successor() {
            self.service.old_snapshot =
                Some(OldSnapshot { started_at: self.now.mono, offset: self.myself().offset });
        }
    }

    /// No key is deleted at the start. `redis-cli --cluster fix` moves those of open slots to their owner.
    fn keep_strays(&mut self, strays: &SlotSet) {
        let mut unowned = SlotSet::default();
        for slot in strays.without(&self.open.keys().copied().collect()).iter() {
            let Some(owner) = self.owner(slot).map(|owner| owner.id) else {
                unowned.insert(slot);
                continue;
            };
            warn!(
                "I have keys for slot {slot}, but the slot is assigned to another node. Setting it to importing state."
            );
            self.open.insert(slot, OpenSlot::Importing(owner));
            sometimes!("cluster: has keys of another node at its start");
        }
        if !unowned.is_empty() {
            warn!("I have keys for {} unassigned slots. Taking responsibility for them.", unowned.len());
            self.assign(&unowned, Some(self.id));
        }
    }

    /// Whether replicas must not copy this node, because they may have data that it has lost.
    pub fn awaits_successor(&self) -> bool {
        self.service.empty_since.is_some()
    }

    pub(super) fn is_resigning(&self, primary: &Member) -> bool {
        if primary.id == self.id { self.awaits_successor() } else { primary.says(Status::EMPTY) }
    }

    pub(super) fn has_keys_of_primary(&self) -> bool {
        self.local.keeps_keys_in.is_some_and(|slot| self.is_slot_of_primary(slot))
    }

    /// Whether this node's primary has a slot, or is moving it. A replica that is cut off keeps keys of other slots too.
    #[doc(hidden)]
    pub fn is_slot_of_primary(&self, slot: u16) -> bool {
        self.my_primary().is_some_and(|it| it.slots.contains(slot) || self.handoffs.slots().contains(slot))
    }

    pub(super) fn continue_restart(&mut self) {
        self.continue_empty_start();
        self.continue_start_from_snapshot();
    }

    fn continue_start_from_snapshot(&mut self) {
        let Some(OldSnapshot { started_at, offset }) = self.service.old_snapshot else { return };
        let age = self.age(started_at);
        let may_succeed = |replica: &Member| match replica.status {
            _ if replica.never_fails_over || age > SUCCESSION_MAX => false,
            _ if replica.contact.answered_at.is_none() => age < self.timeout().min(REFUSAL_BEGINS_WITHIN),
            Some(status) if replica.health == Health::Up && replica.says(Status::HAS_KEYS) => {
                let may_refuse = replica.offset > offset && status.stream != self.local.stream;
                replica.says(Status::REFUSES) || may_refuse && age < REFUSAL_BEGINS_WITHIN
            }
            _ => false,
        };
        if !self.myself().is_voter() || !self.replicas_of(self.id).any(may_succeed) {
            self.service.old_snapshot = None;
        }
    }

    fn continue_empty_start(&mut self) {
        let Some(since) = self.service.empty_since else { return };
        let is_early = self.age(since) < SUCCESSION_MIN.max(3 * self.timeout());
        let may_succeed = |replica: &Member| match replica.status {
            _ if replica.never_fails_over || self.age(since) > SUCCESSION_MAX => false,
            _ if replica.contact.answered_at.is_none() => self.age(since) < self.timeout(),
            Some(_) => replica.says(Status::HAS_KEYS) && replica.health == Health::Up,
            None => replica.offset > 0 && is_early,
        };
        // It has taken its role back with another node's data, and its old file does not name its replicas.
        let awaits_replicas =
            self.in_step_at.is_some_and(|at| at <= since) && self.age(since) < self.timeout();
        if !self.myself().is_voter() || !(awaits_replicas || self.replicas_of(self.id).any(may_succeed)) {
            if self.replicas_of(self.id).next().is_some() {
                sometimes!("cluster: primary serves its slots empty");
                warn!(
                    "This primary has started without data, and no replica has taken over. It serves its slots empty"
                );
            }
            self.service.empty_since = None;
        }
    }

    /// Replicas of other kinds take over only from a primary that is marked FAIL.
    pub(super) fn resign_if_empty(&mut self) {
        let needs_mark = |replica: &Member| replica.status.is_none() && replica.offset > 0;
        if self.awaits_successor() && self.replicas_of(self.id).any(needs_mark) {
            self.broadcast(Body::Fail(self.id));
        }
    }
}
