//! How handoffs change owners and roles, and which requests wait for them.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use tracing::{info, warn};

use super::progress::Progress;
use super::record::Handoff;
use super::rules::{Owner, Stage, Step};
use crate::cluster::id::NodeId;
use crate::cluster::slots::SlotSet;
use crate::cluster::state::{Cluster, Import};

#[doc(hidden)]
impl Cluster {
    /// The records that nodes.conf had at the start, if this node still owns their slots.
    pub fn take_loaded_handoffs(&mut self) -> Vec<Handoff> {
        let loaded = std::mem::take(&mut self.handoffs.loaded);
        let (owned, gone): (Vec<_>, _) =
            loaded.into_iter().partition(|record| self.myself().slots.overlaps(&record.slots));
        gone.iter().for_each(|record| self.handoffs.note_ended(record));
        owned
    }

    /// The slots that this shard has handed over. Any keys that it has in them are outdated copies.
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
            self.imported.retain(|slot, _| record.stage == Stage::Ready || !record.slots.contains(*slot));
        }
        if saved != self.handoffs.variables() {
            self.handoffs.change = self.saves.note();
        }
        self.handoffs.views.clear();
        self.due.rerouting = true;
        true
    }

    /// Takes note of whether the data are those of a primary, and whether the AOF has reached the last mark.
    pub fn observe_data(&mut self, has_data: bool, is_synced: bool) {
        (self.handoffs.has_data, self.handoffs.is_synced) = (has_data, is_synced);
        if self.handoffs.position.0 != self.local.stream {
            self.mark_position();
        }
    }

    /// From now on, the position is safe only if replicas have all of the replication stream so far.
    pub fn mark_position(&mut self) {
        self.handoffs.position = (self.local.stream, self.local.offset.unwrap_or(0));
    }

    /// A job has got its connection.
    pub fn link_job(&mut self, name: NodeId) {
        self.handoffs.linked.insert(name);
    }

    /// Whether a job's connection is in use. That ends when this node becomes a replica.
    pub fn is_linked(&self, name: NodeId) -> bool {
        self.handoffs.linked.contains(&name)
    }

    /// A job's connection decides nothing any more. Only the first call counts.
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

    /// Since when this primary has had a handoff whose keys must not change. With `None`, any slot counts.
    pub fn undecided_since(&self, slot: Option<u16>) -> Option<Monotonic> {
        let open = self.handoffs.open.values().filter(|it| !it.is_served && self.myself().is_primary());
        open.filter(|it| slot.is_none_or(|slot| it.record.slots.contains(slot))).map(|it| it.since).min()
    }

    /// The time of the last step in any handoff of this primary.
    pub fn last_handoff_step(&self) -> Option<Monotonic> {
        self.handoffs
            .open
            .values()
            .map(|progress| progress.since)
            .max()
            .filter(|_| self.myself().is_primary())
    }

    /// Draws the conclusions from a change of slots or roles.
    pub(in crate::cluster) fn update_handoffs(&mut self) {
        self.handoffs.exported = self.exported_slots();
        let (myself, handoffs) = (self.members.myself(), &mut self.handoffs);
        handoffs.held = SlotSet::default();
        for progress in handoffs.open.values_mut() {
            progress.is_served &= progress.record.slots.without(&myself.slots).is_empty();
            if !myself.is_primary() {
                *progress = Progress::new(progress.record.clone(), self.now.mono);
            } else if !progress.is_served {
                handoffs.held = handoffs.held.or(&progress.record.slots.and(&myself.slots));
            }
        }
        if !myself.is_primary() {
            handoffs.linked.clear();
        }
    }

    /// Lets a target claim and serve. Returns the records that the caller has to end, each with its last step.
    pub fn advance_handoffs(&mut self, may_claim: bool) -> Vec<(Handoff, Step)> {
        let records: Vec<Handoff> = self.handoffs.records().cloned().collect();
        records
            .into_iter()
            .filter_map(|record| self.advance_handoff(&record, may_claim).map(|step| (record, step)))
            .collect()
    }

    fn advance_handoff(&mut self, record: &Handoff, may_claim: bool) -> Option<Step> {
        let party = self.party(record.name);
        let progress = self.handoffs.open.get_mut(&record.name)?;
        if party.serves() && !std::mem::replace(&mut progress.is_served, true) {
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
        match party.step(self.valid_answer(&self.handoffs.open[&record.name])?)? {
            Step::Claim if !may_claim || self.must_keep_epoch() => {}
            Step::Claim if party.owner == Owner::Me && self.gives_before(record.name) => {}
            Step::Claim => self.claim_handoff(record),
            Step::Abandon
                if record.stage == Stage::Given
                    && party.owner != Owner::Me
                    && !self.is_unclaimed(&self.handoffs.open[&record.name]) => {}
            last => return Some(last),
        }
        None
    }

    /// Whether this node is the source of a job with a smaller name. Two nodes that exchange slots would overtake each
    /// other's epoch for ever, so that job ends first.
    fn gives_before(&self, name: NodeId) -> bool {
        self.handoffs.records().any(|record| record.stage == Stage::Given && record.name < name)
    }

    /// Whether this node lets a source overtake it, so that its own export can end. READY keeps the keys meanwhile.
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
        let source = self.primary_of_shard(record.shard).map_or(record.partner, |source| source.id);
        let ended_at = self.now.mono;
        self.imported.extend(record.slots.iter().map(|slot| (slot, Import { source, ended_at })));
        self.handoffs.open.entry(record.name).and_modify(|progress| progress.ask_again(ended_at));
    }

    fn take_slots(&mut self, slots: &SlotSet) {
        self.raise_config_epoch();
        self.assign(slots, Some(self.id));
        self.handoffs.views.clear();
    }

    /// Whether a new epoch could take given slots back from a Redis or a Valkey, which would delete their keys.
    pub fn must_keep_epoch(&self) -> bool {
        self.unclaimed_grants().any(|(name, _)| self.owner_in(&self.handoffs.open[&name].record) == Owner::Me)
    }

    /// The caller has ended a record after this step.
    pub fn on_handoff_ended(&mut self, record: &Handoff, step: Step) {
        let partner = self.primary_of_shard(record.shard).map(|it| (it.id, it.config_epoch));
        let is_idle = self.handoffs.open.is_empty() && self.handoffs.linked.is_empty();
        match (record.stage, step, partner) {
            (Stage::Given, Step::Abandon, _) if injected!("migration-resumes-by-timer") => {}
            (Stage::Given, Step::Abandon, _) => self.take_slots(&record.slots),
            (Stage::Given, _, Some((target, _))) if is_idle => self.give_up(&record.slots, target, false),
            // A former primary of the source may have a claim on disk that no node has heard.
            (Stage::Ready, Step::Complete, Some((_, epoch)))
                if epoch >= self.myself().config_epoch && !self.must_keep_epoch() =>
            {
                self.raise_config_epoch();
            }
            _ => {}
        }
    }

    /// A node has become a primary in a later epoch. In a shard that has no slots beside those of handoffs, no loss of
    /// slots shows that as a failover.
    pub(in crate::cluster) fn follow_if_successor(&mut self, id: NodeId, former: Option<NodeId>) {
        let (head, elected) = (self.my_head(), &self.members[&id]);
        let is_later = elected.shard == head.shard && elected.config_epoch > head.config_epoch;
        let is_successor =
            former == Some(head.id) || is_later && (former.is_some() || !self.handoffs.open.is_empty());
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
