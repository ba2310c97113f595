//! The records of atomic slot migrations over the bus. They belong to the data: replicas, the AOF and snapshots have them.
//!
//! A primary that imports slots passes their keys on before it owns them. They are hidden until the job ends.
//! The primary also deletes the keys of a job that fails, and of slots that it has given away. A node that
//! takes its place before that has to delete them itself.
//!
//! Only keys that a job or a lost slot explains are deleted. Replicas of Redis are not told of slots that are
//! open for MIGRATE, and may have the only copy of their keys.

mod trimming;

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::time::Monotonic;
use seawall_data::keyspace::SLOT_COUNT;
use seawall_ha::cluster::handoff::{Handoff, Stage};
use seawall_ha::cluster::{NodeId, SlotSet};

use super::slot_jobs::ranges_text;

/// The imports and handoffs of this node's shard, and the keys that it may still have to delete.
#[derive(Debug, Default)]
pub struct Imports {
    /// The slots of the jobs that have not ended, by the job's name.
    jobs: BTreeMap<Vec<u8>, SlotSet>,
    /// Slots with keys, which the bus may yet show in this shard: after a successful import, or a start with old files.
    unconfirmed: SlotSet,
    /// Slots that still have keys after a failed import, or after the shard has lost them.
    untrimmed: SlotSet,
    /// The slots of this replica's primary at the last tick.
    slots_of_primary: SlotSet,
    primary_since: Option<Monotonic>,
    /// READY and GIVEN. The import of a READY is in `jobs` too.
    handoffs: Vec<Handoff>,
    /// The imports that this process has begun, and of whose keys nothing else has deleted any.
    intact: BTreeSet<Vec<u8>>,
    /// The records of the present data, while a snapshot is loaded beside them.
    replaced: Option<Box<Imports>>,
}

impl Imports {
    /// The name of the AUX field for a job that has not ended. Its value is like `name:0-9 20-29`.
    pub const AUX: &str = "slot-import";

    /// A job has begun. A slot is in at most one job, which also limits their number.
    pub fn begin(&mut self, name: &[u8], slots: SlotSet) {
        self.jobs.retain(|_, earlier| !earlier.overlaps(&slots));
        self.handoffs.retain(|earlier| !earlier.slots.overlaps(&slots));
        self.jobs.insert(name.to_vec(), slots);
    }

    /// A job has ended.
    pub fn finish(&mut self, name: &[u8], has_succeeded: bool) {
        let Some(slots) = self.jobs.remove(name) else { return };
        self.handoffs.retain(|record| record.name.as_bytes() != name);
        self.intact.remove(name);
        let set = if has_succeeded { &mut self.unconfirmed } else { &mut self.untrimmed };
        *set = set.or(&slots);
    }

    /// Takes the state of a task of Redis: `id:source:target:operation:state:ranges`. `None` if it is malformed.
    pub fn note_task(&mut self, task: &[u8]) -> Option<()> {
        let fields: Vec<&str> = str::from_utf8(task).ok()?.split(':').collect();
        let &[id, _, _, operation, state, ranges, ..] = &fields[..] else { return None };
        if operation == "import" {
            self.begin(id.as_bytes(), parse_ranges(ranges)?);
            if matches!(state, "completed" | "failed" | "canceled") {
                self.finish(id.as_bytes(), state == "completed");
            }
        }
        Some(())
    }

    /// Takes the value of an [AUX field](Imports::AUX). `None` if it is malformed.
    pub fn load_job(&mut self, value: &[u8]) -> Option<()> {
        if let Some(record) = Handoff::parse(value) {
            self.begin_handoff(record);
            return Some(());
        }
        let colon = value.iter().rposition(|byte| *byte == b':')?;
        self.begin(&value[..colon], parse_ranges(str::from_utf8(&value[colon + 1..]).ok()?)?);
        Some(())
    }

    /// The values of the [AUX fields](Imports::AUX).
    pub fn saved_jobs(&self) -> Vec<Vec<u8>> {
        let value = |(name, slots): (&Vec<u8>, _)| [name, &b":"[..], ranges_text(slots).as_bytes()].concat();
        self.copying()
            .map(value)
            .chain(self.handoffs.iter().map(|record| record.to_string().into_bytes()))
            .collect()
    }

    /// A snapshot begins, which names all jobs that are under way. It may be loaded beside the present data.
    #[doc(hidden)]
    pub fn begin_snapshot(&mut self, is_beside: bool) {
        let mut present = std::mem::take(self);
        self.replaced = is_beside.then(|| present.replaced.take().unwrap_or_else(|| Box::new(present)));
    }

    pub(crate) fn begin_load(&mut self) {
        self.replaced = None;
    }

    /// The present data stay.
    pub(crate) fn fail_snapshot(&mut self) {
        if let Some(present) = self.replaced.take() {
            *self = *present;
        }
    }

    pub(crate) fn begin_own(&mut self, name: NodeId, slots: SlotSet) {
        self.forget(&slots);
        self.begin(name.as_bytes(), slots);
        self.intact.insert(name.as_bytes().to_vec());
    }

    /// The keys of some slots were deleted, or with `None` those of a database.
    pub(crate) fn note_deletion(&mut self, slots: Option<&SlotSet>) {
        self.intact.retain(|name| {
            slots.zip(self.jobs.get(name)).is_some_and(|(deleted, own)| !deleted.overlaps(own))
        });
    }

    pub(crate) fn is_intact(&self, name: NodeId) -> bool {
        self.intact.contains(name.as_bytes())
    }

    pub(crate) fn begin_handoff(&mut self, record: Handoff) {
        self.end_handoff(record.name);
        self.begin(record.name.as_bytes(), record.slots.clone());
        if record.stage == Stage::Given {
            self.jobs.remove(record.name.as_bytes());
        }
        self.handoffs.push(record);
    }

    /// Ends READY or GIVEN. The import of a READY stays until it is finished.
    #[doc(hidden)]
    pub fn end_handoff(&mut self, name: NodeId) {
        self.handoffs.retain(|record| record.name != name);
    }

    /// The records READY and GIVEN.
    #[doc(hidden)]
    pub fn handoffs(&self) -> &[Handoff] {
        &self.handoffs
    }

    pub(crate) fn handoff(&self, name: NodeId) -> Option<&Handoff> {
        self.handoffs.iter().find(|record| record.name == name)
    }

    /// The imports without READY.
    fn copying(&self) -> impl Iterator<Item = (&Vec<u8>, &SlotSet)> {
        self.jobs
            .iter()
            .filter(|(name, _)| self.handoffs.iter().all(|record| record.name.as_bytes() != *name))
    }

    /// The names and slots of all records.
    pub(crate) fn names(&self) -> impl Iterator<Item = (NodeId, &SlotSet)> {
        let imports = self.copying().filter_map(|(name, slots)| Some((NodeId::parse(name)?, slots)));
        imports.chain(self.handoffs.iter().map(|record| (record.name, &record.slots)))
    }

    #[doc(hidden)]
    pub fn has_record(&self, name: NodeId) -> bool {
        self.names().any(|(recorded, _)| recorded == name)
    }

    pub(crate) fn has_jobs(&self) -> bool {
        !self.jobs.is_empty() || !self.handoffs.is_empty()
    }

    fn slot_sets(&self) -> impl Iterator<Item = &SlotSet> {
        let given = self.handoffs.iter().filter(|record| record.stage == Stage::Given);
        self.jobs.values().chain(given.map(|record| &record.slots))
    }

    pub(crate) fn has_job_for(&self, slot: u16) -> bool {
        self.slot_sets().any(|slots| slots.contains(slot))
    }

    pub(crate) fn slots_of_jobs(&self) -> impl Iterator<Item = u16> {
        self.slot_sets().flat_map(SlotSet::iter)
    }

    pub(crate) fn slots(&self) -> SlotSet {
        self.slot_sets().fold(SlotSet::default(), |all, slots| all.or(slots))
    }

    /// Has the keys of these slots deleted, once other nodes have had time to correct an outdated nodes.conf.
    pub(crate) fn trim_unless_owned(&mut self, slots: &SlotSet) {
        self.unconfirmed = self.unconfirmed.or(slots);
    }

    /// Stops watching these slots.
    fn forget(&mut self, slots: &SlotSet) {
        (self.unconfirmed, self.untrimmed) = (self.unconfirmed.without(slots), self.untrimmed.without(slots));
    }
}

/// The slots from `first` to `last`. `None` if that is not a range of slots.
pub fn slot_range(first: &[u8], last: &[u8]) -> Option<SlotSet> {
    let slot = |text| str::from_utf8(text).ok()?.parse().ok().filter(|slot| *slot < SLOT_COUNT);
    let (first, last): (u16, u16) = (slot(first)?, slot(last)?);
    (first <= last).then(|| (first..=last).collect())
}

fn parse_ranges(text: &str) -> Option<SlotSet> {
    text.split(' ').try_fold(SlotSet::default(), |slots, range| {
        let (first, last) = range.split_once('-')?;
        Some(slots.or(&slot_range(first.as_bytes(), last.as_bytes())?))
    })
}
