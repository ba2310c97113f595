//! How handoffs change owners and roles, and which requests wait for them.
//!
//! A *handoff* ends an atomic slot migration, a *job*. Each side has a *record* of it, which is stored and replicated
//! with the keys: the target READY, and the source GIVEN. The *link* is the job's connection, over which the source
//! *grants* the slots. When that has ended, the primaries exchange reports on the cluster bus, and each takes *steps*:
//!
//! - `Claim`: the target announces the slots as its own, in a new epoch. On the bus the higher epoch wins.
//! - `Complete`: the slots have moved. The record ends, and the source deletes its keys.
//! - `Abandon`: the slots stay. The record ends, and the target deletes its keys.
//!
//! What must hold: while a node has a record, it runs no request for those slots, unless it is the target and its claim
//! is known. Otherwise the other shard could serve them too, and the writes of one would be lost.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use tracing::{info, warn};

use super::progress::{Position, Progress};
use super::record::Handoff;
use super::rules::{Owner, Party, Stage, Step};
use crate::cluster::id::NodeId;
use crate::cluster::slots::SlotSet;
use crate::cluster::state::{Cluster, Import};

#[doc(hidden)]
impl Cluster {
    /// Removes and returns the GIVEN records that nodes.conf had at the start. The caller writes those again that the
    /// loaded data lack. A record whose slots this node no longer owns counts as ended.
    pub fn take_loaded_handoffs(&mut self) -> Vec<Handoff> {
        let loaded = std::mem::take(&mut self.handoffs.loaded);
        let (owned, gone): (Vec<_>, Vec<_>) =
            loaded.into_iter().partition(|record| self.myself().slots.overlaps(&record.slots));
        for record in &gone {
            self.handoffs.note_ended(record);
        }
        owned
    }

    /// The slots that this shard has handed over. Any keys that it has in them are outdated copies, and may be deleted.
    /// So slots that it owns again, or has opened for MIGRATE, are left out.
    pub fn exported_slots(&self) -> SlotSet {
        self.handoffs.exported.without(&self.my_head().slots).without(&self.open.keys().copied().collect())
    }

    /// Takes note of the records that the data have, and returns whether they have changed. Call it before each input.
    pub fn observe_handoffs(&mut self, records: &[Handoff]) -> bool {
        let open = &self.handoffs.open;
        if records.len() == open.len() && self.handoffs.records().all(|record| records.contains(record)) {
            return false;
        }
        let saved = self.handoffs.variables();
        self.replace_records(records);
        // GIVEN is not safe until nodes.conf has it too.
        if saved != self.handoffs.variables() {
            self.handoffs.change = self.saves.note();
        }
        // The replicas' views date from before these records, and must not count as agreement.
        self.handoffs.views.clear();
        self.due.rerouting = true;
        true
    }

    /// Makes these records the open ones. One that was open before keeps its progress.
    fn replace_records(&mut self, records: &[Handoff]) {
        let ended: Vec<_> = self.handoffs.records().filter(|it| !records.contains(it)).cloned().collect();
        for record in ended {
            self.handoffs.open.remove(&record.name);
            self.handoffs.note_ended(&record);
        }
        for record in records {
            self.handoffs
                .open
                .entry(record.name)
                .or_insert_with(|| Progress::new(record.clone(), self.now.mono));
            // A node defends a slot that it has just imported with a new epoch. It must not do that for one that it is
            // giving away.
            if record.stage == Stage::Given {
                self.imported.retain(|slot, _| !record.slots.contains(*slot));
            }
        }
    }

    /// Takes note of whether the data are those of a primary, and whether the AOF has reached the last mark.
    pub fn observe_data(&mut self, has_data: bool, is_synced: bool) {
        (self.handoffs.has_data, self.handoffs.is_synced) = (has_data, is_synced);
        // No replica would ever reach a mark in a replication stream that has ended.
        if self.handoffs.position.stream != self.local.stream {
            self.mark_position();
        }
    }

    /// Marks the present end of the replication stream. From now on the records count as safe only if the replicas have
    /// all of the stream up to here.
    pub fn mark_position(&mut self) {
        self.handoffs.position =
            Position { stream: self.local.stream, offset: self.local.offset.unwrap_or(0) };
    }

    /// Notes that a job has got its connection. While that is in use, this node neither reports on the job nor acts on
    /// reports.
    pub fn link_job(&mut self, name: NodeId) {
        self.handoffs.linked.insert(name);
    }

    /// Whether a job's connection is in use. That ends when this node becomes a replica.
    pub fn is_linked(&self, name: NodeId) -> bool {
        self.handoffs.linked.contains(&name)
    }

    /// Notes that a job's connection has ended, so that reports on the bus decide from now on. A source that has GIVEN
    /// and has not granted the slots withdraws. Only the first call counts, since a source must not withdraw after a
    /// grant.
    pub fn unlink_job(&mut self, name: NodeId, is_granted: bool) {
        if self.handoffs.linked.remove(&name)
            && let Some(progress) = self.handoffs.open.get_mut(&name)
        {
            progress.is_withdrawn = !is_granted && progress.record.stage == Stage::Given;
            sometimes!("migration: source withdraws", progress.is_withdrawn);
            progress.ask_again(self.now.mono);
        }
    }

    /// Whether requests for a slot wait for a handoff.
    #[inline]
    pub fn holds(&self, slot: u16) -> bool {
        self.handoffs.held.contains(slot)
    }

    /// If this primary has an undecided handoff of this slot: the time of its last step. All requests for the slot wait
    /// meanwhile, since the other shard may own it already, and they get TRYAGAIN a node timeout after that time. With
    /// `None` for the slot, any handoff counts, as for scripts and for writes without keys.
    pub fn undecided_since(&self, slot: Option<u16>) -> Option<Monotonic> {
        if self.handoffs.open.is_empty() || !self.myself().is_primary() {
            return None;
        }
        let undecided = self.handoffs.open.values().filter(|it| !it.is_served);
        undecided.filter(|it| slot.is_none_or(|slot| it.record.slots.contains(slot))).map(|it| it.since).min()
    }

    /// The time of the last step in any handoff. `None` if this node has no record, or is a replica, which takes no
    /// steps.
    pub fn last_handoff_step(&self) -> Option<Monotonic> {
        let last = self.handoffs.open.values().map(|progress| progress.since).max()?;
        if self.myself().is_primary() { Some(last) } else { None }
    }

    /// Works out again which slots' requests wait. Call it after a change of slots, roles or records.
    pub(in crate::cluster) fn update_handoffs(&mut self) {
        self.handoffs.exported = self.exported_slots();
        let (myself, handoffs) = (self.members.myself(), &mut self.handoffs);
        handoffs.held = SlotSet::default();
        for progress in handoffs.open.values_mut() {
            // A target that has lost a slot has to claim it again, and must not serve before that claim is known.
            progress.is_served &= progress.record.slots.without(&myself.slots).is_empty();
            if !myself.is_primary() {
                // Another primary may take steps meanwhile. If this node is elected later, it must not act on what it
                // knew before.
                *progress = Progress::new(progress.record.clone(), self.now.mono);
            } else if !progress.is_served {
                handoffs.held = handoffs.held.or(&progress.record.slots.and(&myself.slots));
            }
        }
        if !myself.is_primary() {
            handoffs.linked.clear();
        }
    }

    /// Lets a target claim and serve. Returns the records that the caller has to end, each with its last step. Only
    /// tests pass false for `may_claim`.
    pub fn advance_handoffs(&mut self, may_claim: bool) -> Vec<(Handoff, Step)> {
        let mut ending = Vec::new();
        for record in self.handoffs.records().cloned().collect::<Vec<_>>() {
            if let Some(step) = self.advance_handoff(&record, may_claim) {
                ending.push((record, step));
            }
        }
        ending
    }

    /// Does what the last answer allows for one record. Returns the step that ends the record, if that is due.
    fn advance_handoff(&mut self, record: &Handoff, may_claim: bool) -> Option<Step> {
        let party = self.party(record.name);
        let progress = self.handoffs.open.get_mut(&record.name)?;
        if party.serves() && !progress.is_served {
            progress.is_served = true;
            sometimes!("migration: target serves");
            self.due.rerouting = true;
        }
        let is_late = self.now.mono - progress.since > Duration::from_millis(500);
        if injected!("migration-resumes-by-timer")
            && is_late
            && record.stage == Stage::Given
            && party.owner == Owner::Me
        {
            return Some(Step::Abandon);
        }
        let progress = &self.handoffs.open[&record.name];
        match party.step(self.valid_answer(progress)?)? {
            Step::Claim => {
                if may_claim && !self.must_delay_claim(record, party) {
                    self.claim_handoff(record);
                }
                None
            }
            // The source takes the slots back in a new epoch. If they have moved on to a shard that it has not heard
            // yet, that shard would delete its keys.
            Step::Abandon
                if record.stage == Stage::Given
                    && party.owner != Owner::Me
                    && !self.is_unclaimed(progress) =>
            {
                None
            }
            last => Some(last),
        }
    }

    /// Whether the new epoch of a claim would disturb a job in which this node is the source. A first claim does not
    /// wait for a job with a smaller name, only a repeated one does.
    fn must_delay_claim(&self, record: &Handoff, party: Party) -> bool {
        self.must_keep_epoch() || party.owner == Owner::Me && self.gives_before(record.name)
    }

    /// Whether this node is the source of a job with a smaller name. Two nodes that exchange slots would overtake each
    /// other's epoch for ever, so that job ends first.
    fn gives_before(&self, name: NodeId) -> bool {
        self.handoffs.records().any(|record| record.stage == Stage::Given && record.name < name)
    }

    /// Whether this node lets the source of an imported slot overtake its epoch, and does not defend the slot. It does
    /// so while an export of its own has to end first, which needs the other node's epoch to be the higher one. READY
    /// keeps the keys meanwhile.
    pub(in crate::cluster) fn yields_import(&self, slot: u16, source: NodeId) -> bool {
        self.members[&source].is_seawall()
            && self.handoffs.records().any(|it| it.slots.contains(slot) && self.gives_before(it.name))
    }

    /// Takes the slots of READY. This node must be a [confirmed primary](Cluster::is_confirmed_primary), or its new epoch
    /// would take slots from its successor.
    pub fn claim_handoff(&mut self, record: &Handoff) {
        sometimes!("migration: target claims");
        sometimes!("migration: empty shard claims", !self.myself().is_voter());
        self.take_slots(&record.slots);
        info!("Slot migration {}: taking the slots with configEpoch {}", record.name, self.current_epoch);
        // The source may raise its epoch before it hears this claim. The slots count as imported, so that this node
        // then raises its own again.
        let source = self.primary_of_shard(record.shard).map_or(record.partner, |source| source.id);
        let ended_at = self.now.mono;
        self.imported.extend(record.slots.iter().map(|slot| (slot, Import { source, ended_at })));
        self.handoffs.open.entry(record.name).and_modify(|progress| progress.ask_again(ended_at));
    }

    /// Makes this node the owner of these slots in a new epoch, which beats all claims that it has heard.
    fn take_slots(&mut self, slots: &SlotSet) {
        self.raise_config_epoch();
        self.assign(slots, Some(self.id));
        self.handoffs.views.clear();
    }

    /// Whether this node must not take a new epoch now. It has granted slots to a Redis or a Valkey, and has not heard
    /// their claim yet. A new epoch could take those slots back, and the target would delete their keys.
    pub fn must_keep_epoch(&self) -> bool {
        self.unclaimed_grants().any(|(name, _)| self.owner_in(&self.handoffs.open[&name].record) == Owner::Me)
    }

    /// Changes owners, epochs and roles after the caller has ended a record with this last step.
    pub fn on_handoff_ended(&mut self, record: &Handoff, step: Step) {
        let partner = self.primary_of_shard(record.shard).map(|it| (it.id, it.config_epoch));
        let is_idle = self.handoffs.open.is_empty() && self.handoffs.linked.is_empty();
        match (record.stage, step, partner) {
            (Stage::Given, Step::Abandon, _) if injected!("migration-resumes-by-timer") => {}
            // The new epoch beats a claim that a former primary of the target may have on disk.
            (Stage::Given, Step::Abandon, _) => self.take_slots(&record.slots),
            // A source without slots may become a replica of the target. That replaces its data, so it waits until no
            // other job needs them.
            (Stage::Given, _, Some((target, _))) if is_idle => self.give_up(&record.slots, target, false),
            // A former primary of the source may have a claim on disk that no node has heard. READY no longer protects
            // the keys, so the target's epoch has to be above the source's.
            (Stage::Ready, Step::Complete, Some((_, epoch)))
                if epoch >= self.myself().config_epoch && !self.must_keep_epoch() =>
            {
                self.raise_config_epoch();
            }
            _ => {}
        }
    }

    /// Follows the node `id` if that has been elected in this node's shard. Call it when a primary shows a later epoch.
    /// `former` is the primary that it followed before.
    ///
    /// A node usually learns of a failover by losing its slots. A shard that has no slots beside those of handoffs
    /// loses none, and would keep two primaries.
    pub(in crate::cluster) fn follow_if_successor(&mut self, id: NodeId, former: Option<NodeId>) {
        let (head, elected) = (self.my_head(), &self.members[&id]);
        let is_later = elected.shard == head.shard && elected.config_epoch > head.config_epoch;
        let is_successor =
            former == Some(head.id) || is_later && (former.is_some() || !self.handoffs.open.is_empty());
        // With other slots, or with slots that are open for MIGRATE, it has keys that following would delete.
        if is_successor
            && head.id != id
            && self.open.is_empty()
            && head.slots.without(&self.handoffs.slots()).is_empty()
        {
            warn!("Configuration change detected. Reconfiguring myself as a replica of {id}");
            sometimes!("migration: shard without slots follows a new primary");
            self.follow(id, true);
        }
    }
}
