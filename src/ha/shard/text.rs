//! The formats of states, records and reports. They are JSON, so that a later version can add fields.

use crate::cluster::{NodeId, SlotSet};
use crate::group::Address;
use seawall_base::hash_slot::SLOT_COUNT;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::ops::RangeInclusive;

/// Writes slots as ranges, such as `0-99,200-200`.
pub fn slots_text(slots: &SlotSet) -> String {
    slots.ranges().map(|range| format!("{}-{}", range.start(), range.end())).collect::<Vec<_>>().join(",")
}

/// Reads what [`slots_text`] has written. `None` unless the ranges rise and do not overlap, so no text names a slot
/// twice.
pub fn parse_slots(text: &str) -> Option<SlotSet> {
    let ranges: Vec<_> = text.split_terminator(',').map(parse_range).collect::<Option<_>>()?;
    if !ranges.is_sorted_by(|a, b| a.end() < b.start()) {
        return None;
    }
    Some(ranges.into_iter().flatten().collect())
}

/// Reads a range of slots such as `0-99`. `None` if it is empty, or goes beyond the last slot.
fn parse_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-')?;
    let (first, last): (u16, u16) = (first.parse().ok()?, last.parse().ok()?);
    if first <= last && last < SLOT_COUNT { Some(first..=last) } else { None }
}

/// Makes a type a string in JSON.
macro_rules! as_string {
    ($type:ty, $write:expr, $read:expr) => {
        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&$write(self))
            }
        }

        impl<'a> Deserialize<'a> for $type {
            fn deserialize<D: Deserializer<'a>>(deserializer: D) -> Result<Self, D::Error> {
                let read: fn(&str) -> Option<$type> = $read;
                read(<&str>::deserialize(deserializer)?).ok_or_else(|| D::Error::custom(stringify!(invalid $type)))
            }
        }
    };
}

as_string!(SlotSet, slots_text, parse_slots);
as_string!(NodeId, NodeId::to_string, |text| NodeId::parse(text.as_bytes()));
as_string!(Address, Address::to_string, |text| text.parse().ok());

/// Lets types be printed and parsed as JSON.
macro_rules! as_json {
    ($($type:ty),*) => {$(
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&serde_json::to_string(self).map_err(|_| std::fmt::Error)?)
            }
        }

        impl std::str::FromStr for $type {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                serde_json::from_str(text).map_err(|e| format!("not understood at byte {}", e.column()))
            }
        }
    )*};
}

pub(super) use as_json;
