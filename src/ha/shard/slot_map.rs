//! A value for each hash slot. Neighbouring slots mostly have the same value, so the map keeps *runs*: ranges of slots
//! with one value. So most operations take time for each run, and not for each of the 16,384 slots.

use crate::cluster::SlotSet;
use seawall_base::hash_slot::SLOT_COUNT;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

/// The first slot of each run, with its value. The first run begins at 0. Each change joins neighbouring runs that are equal.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "Vec<(u16, T)>")]
pub struct SlotMap<T>(Vec<(u16, T)>);

impl<T: Default> Default for SlotMap<T> {
    fn default() -> Self {
        SlotMap(vec![(0, T::default())])
    }
}

impl<T> TryFrom<Vec<(u16, T)>> for SlotMap<T> {
    type Error = &'static str;

    /// Checks runs that come from a file or another node. A lookup needs a run at slot 0, and rising first slots.
    fn try_from(runs: Vec<(u16, T)>) -> Result<Self, Self::Error> {
        let begins_at_zero = runs.first().is_some_and(|(slot, _)| *slot == 0);
        let ends_in_range = runs.last().is_some_and(|(slot, _)| *slot < SLOT_COUNT);
        if begins_at_zero && ends_in_range && runs.is_sorted_by(|a, b| a.0 < b.0) {
            Ok(SlotMap(runs))
        } else {
            Err("slots out of order")
        }
    }
}

impl<T: Copy + PartialEq> SlotMap<T> {
    /// Builds a map from the slots at which the value may change, in any order. They must include slot 0. Equal
    /// neighbours are joined, so that maps with the same values compare as equal.
    fn of_starts(starts: impl Iterator<Item = u16>, value: impl Fn(u16) -> T) -> SlotMap<T> {
        let mut starts: Vec<u16> = starts.filter(|slot| *slot < SLOT_COUNT).collect();
        starts.sort_unstable();
        let mut runs: Vec<_> = starts.into_iter().map(|slot| (slot, value(slot))).collect();
        runs.dedup_by_key(|(_, value)| *value);
        SlotMap(runs)
    }

    /// The first slot of each run.
    fn starts(&self) -> impl Iterator<Item = u16> {
        self.0.iter().map(|(slot, _)| *slot)
    }

    /// The value of a slot.
    pub fn get(&self, slot: u16) -> T {
        self.0[self.0.partition_point(|(first, _)| *first <= slot) - 1].1
    }

    /// The runs of slots with equal values, in rising order.
    pub fn runs(&self) -> impl Iterator<Item = (RangeInclusive<u16>, T)> {
        let ends = self.starts().skip(1).chain([SLOT_COUNT]);
        self.0.iter().zip(ends).map(|((first, value), end)| (*first..=end - 1, *value))
    }

    /// The values that these slots have. One may come more than once.
    pub fn values_of(&self, slots: &SlotSet) -> impl Iterator<Item = T> {
        // Each value shows at the start of a range of `slots`, or at the start of a run within one.
        let inner = self.starts().filter(|slot| slots.contains(*slot));
        slots.ranges().map(|range| *range.start()).chain(inner).map(|slot| self.get(slot))
    }

    /// The slots whose values pass a test.
    pub fn slots_where(&self, test: impl Fn(T) -> bool) -> SlotSet {
        self.runs().filter(|(_, value)| test(*value)).flat_map(|(range, _)| range).collect()
    }

    /// Changes the values of some slots.
    pub fn update(&mut self, slots: &SlotSet, change: impl Fn(T) -> T) {
        // A new run may begin at the first slot of each range, and behind its last.
        let edges = slots.ranges().flat_map(|range| [*range.start(), *range.end() + 1]);
        let value = |slot| if slots.contains(slot) { change(self.get(slot)) } else { self.get(slot) };
        *self = SlotMap::of_starts(self.starts().chain(edges), value);
    }

    /// For each slot, a function of its value.
    pub fn map<U: Copy + PartialEq>(&self, convert: impl Fn(T) -> U) -> SlotMap<U> {
        SlotMap::of_starts(self.starts(), |slot| convert(self.get(slot)))
    }

    /// For each slot, a function of its values in both maps.
    pub fn zip<U: Copy + PartialEq, V: Copy + PartialEq>(
        &self,
        other: &SlotMap<U>,
        join: impl Fn(T, U) -> V,
    ) -> SlotMap<V> {
        SlotMap::of_starts(self.starts().chain(other.starts()), |slot| join(self.get(slot), other.get(slot)))
    }
}
