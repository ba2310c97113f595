//! Atomic slot migrations of Valkey and Redis, as a replica or an AOF shows them.
//!
//! A primary that imports slots passes their keys on before it owns them. They are hidden until the job ends.
//! The primary also deletes the keys of a job that fails, and of slots that it has given away. A node that
//! takes its place before that has to delete them itself.
//!
//! Only keys that a job or a lost slot explains are deleted. Replicas of Redis are not told of slots that are
//! open for MIGRATE, and may have the only copy of their keys.

mod trimming;

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;
use seawall_data::keyspace::SLOT_COUNT;
use seawall_ha::cluster::SlotSet;

/// The imports of this node's primary, and the keys that it may still have to delete.
#[derive(Debug, Default)]
pub struct Imports {
    /// The slots of the jobs that have not ended, by the job's name.
    jobs: BTreeMap<Vec<u8>, SlotSet>,
    /// Slots whose import has succeeded, but which the bus does not show in this shard yet.
    unconfirmed: SlotSet,
    /// Slots that still have keys after a failed import, or after the shard has lost them.
    untrimmed: SlotSet,
    /// The slots of this replica's primary at the last tick.
    slots_of_primary: SlotSet,
    primary_since: Option<Monotonic>,
}

impl Imports {
    /// The name of the AUX field for a job that has not ended. Its value is like `name:0-9 20-29`.
    pub const AUX: &str = "slot-import";

    /// A job has begun. A slot is in at most one job, which also limits their number.
    pub fn begin(&mut self, name: &[u8], slots: SlotSet) {
        self.jobs.retain(|_, earlier| !earlier.overlaps(&slots));
        self.jobs.insert(name.to_vec(), slots);
    }

    /// A job has ended.
    pub fn finish(&mut self, name: &[u8], has_succeeded: bool) {
        let Some(slots) = self.jobs.remove(name) else { return };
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
        let colon = value.iter().rposition(|byte| *byte == b':')?;
        self.begin(&value[..colon], parse_ranges(str::from_utf8(&value[colon + 1..]).ok()?)?);
        Some(())
    }

    /// The values of the [AUX fields](Imports::AUX).
    pub fn saved_jobs(&self) -> Vec<Vec<u8>> {
        let value = |(name, slots): (&Vec<u8>, &SlotSet)| {
            let ranges: Vec<_> =
                slots.ranges().map(|range| format!("{}-{}", range.start(), range.end())).collect();
            [name, &b":"[..], ranges.join(" ").as_bytes()].concat()
        };
        self.jobs.iter().map(value).collect()
    }

    pub(crate) fn has_jobs(&self) -> bool {
        !self.jobs.is_empty()
    }

    pub(crate) fn has_job_for(&self, slot: u16) -> bool {
        self.jobs.values().any(|slots| slots.contains(slot))
    }

    pub(crate) fn slots_of_jobs(&self) -> impl Iterator<Item = u16> {
        self.jobs.values().flat_map(SlotSet::iter)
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
