//! Which shard of a strong cluster has which slots, as a member has told it with PROXY SLOTS.
//!
//! No promise rests on this map. A shard that gets a request for another's slot redirects it.

use std::fmt::Write;
use std::ops::RangeInclusive;

use crate::group::Address;

/// Identifies a shard. It is made of the shard's ID.
pub type Shard = u64;
/// Stands for a group that is no part of a strong cluster.
pub const ONLY_GROUP: Shard = 0;

/// More than any cluster has. A map cannot make a proxy open connections without end.
const MEMBERS_MAX: usize = 16_384;

/// The shards of a strong cluster, also those without slots.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SlotMap {
    shards: Vec<(Shard, Vec<Address>)>,
    /// Sorted by their first slots.
    ranges: Vec<(RangeInclusive<u16>, Shard)>,
}

impl SlotMap {
    /// Adds a shard with the data ports of its members.
    pub fn add(
        &mut self,
        shard: Shard,
        members: Vec<Address>,
        ranges: impl IntoIterator<Item = RangeInclusive<u16>>,
    ) {
        self.shards.push((shard, members));
        self.ranges.extend(ranges.into_iter().map(|range| (range, shard)));
        self.ranges.sort_by_key(|(range, _)| *range.start());
    }

    /// The shard that has a slot.
    pub fn owner(&self, slot: u16) -> Option<Shard> {
        let (range, shard) =
            self.ranges[..self.ranges.partition_point(|(range, _)| *range.start() <= slot)].last()?;
        range.contains(&slot).then_some(*shard)
    }

    /// All shards.
    pub fn shards(&self) -> impl Iterator<Item = Shard> {
        self.shards.iter().map(|(shard, _)| *shard)
    }

    /// Whether a shard is part of the cluster.
    pub fn has(&self, shard: Shard) -> bool {
        self.shards().any(|other| other == shard)
    }

    /// The data ports of the members of all shards.
    pub fn members(&self) -> impl Iterator<Item = &Address> {
        self.shards.iter().flat_map(|(_, members)| members)
    }

    /// A line for each shard: its number, its ranges with commas, and its members.
    pub fn text(&self) -> String {
        let mut text = String::new();
        for (shard, members) in &self.shards {
            let ranges = self.ranges.iter().filter(|(_, owner)| owner == shard);
            let ranges =
                Vec::from_iter(ranges.map(|(range, _)| format!("{}-{}", range.start(), range.end())));
            let members = String::from_iter(members.iter().map(|member| format!(" {member}")));
            // Writing to a string cannot fail.
            let _ = writeln!(text, "{shard} {}{members}", ranges.join(","));
        }
        text
    }

    /// `None` if the text is no map.
    pub fn parse(text: &str) -> Option<SlotMap> {
        let mut map = SlotMap::default();
        for line in text.lines().take(MEMBERS_MAX) {
            let mut words = line.split(' ');
            let shard = words.next()?.parse().ok()?;
            let ranges = words.next()?.split_terminator(',').map(parse_range).collect::<Option<Vec<_>>>()?;
            map.shards.push((shard, words.map(|word| word.parse().ok()).collect::<Option<_>>()?));
            map.ranges.extend(ranges.into_iter().map(|range| (range, shard)));
        }
        map.ranges.sort_by_key(|(range, _)| *range.start());
        (!map.shards.is_empty() && map.members().count() <= MEMBERS_MAX).then_some(map)
    }
}

fn parse_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-')?;
    Some(first.parse().ok()?..=last.parse().ok()?)
}
