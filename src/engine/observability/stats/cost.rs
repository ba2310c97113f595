//! What commands have cost, as HOTKEYS and CLUSTER SLOT-STATS show it.

use std::ops::AddAssign;

use seawall_base::hash_slot::SLOT_COUNT;

/// The run time and the traffic of one or more commands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Cost {
    /// The run time. Most commands take less than a microsecond, which is the unit of the replies.
    pub cpu_nanos: u64,
    /// The size of the requests.
    pub request_bytes: u64,
    /// The size of the replies.
    pub reply_bytes: u64,
}

impl Cost {
    /// The run time in whole microseconds.
    pub fn cpu_micros(self) -> u64 {
        self.cpu_nanos / 1000
    }

    /// The traffic in both directions.
    pub fn net_bytes(self) -> u64 {
        self.request_bytes + self.reply_bytes
    }
}

impl AddAssign for Cost {
    fn add_assign(&mut self, other: Cost) {
        self.cpu_nanos += other.cpu_nanos;
        self.request_bytes += other.request_bytes;
        self.reply_bytes += other.reply_bytes;
    }
}

/// The cost of each hash slot. It takes memory only after the first command has been counted.
#[derive(Clone, Debug, Default)]
pub struct SlotCosts(Vec<Cost>);

impl SlotCosts {
    /// Adds to the cost of a hash slot.
    pub fn add(&mut self, slot: u16, cost: Cost) {
        self.0.resize(SLOT_COUNT.into(), Cost::default());
        self.0[usize::from(slot)] += cost;
    }

    /// The cost of a hash slot.
    pub fn of(&self, slot: u16) -> Cost {
        self.0.get(usize::from(slot)).copied().unwrap_or_default()
    }

    /// Resets the costs of all other hash slots.
    pub fn retain(&mut self, is_kept: impl Fn(u16) -> bool) {
        let others = (0..).zip(&mut self.0).filter(|(slot, _)| !is_kept(*slot));
        others.for_each(|(_, cost)| *cost = Cost::default());
    }
}
