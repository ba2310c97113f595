//! What a write may still do within the budget of its request.

use seawall_base::work::Work;
use seawall_engine::{Call, Failure};

/// Rules multiply what a request stores. After this many changes of destinations it needs room for more.
const UNCHECKED_CHANGES: usize = 10_000;

/// The work that is left to a command.
pub struct Allowance {
    work: Work,
    changes: usize,
}

impl Allowance {
    pub fn of(call: &Call<'_>) -> Allowance {
        Allowance { work: Work::of_slices(call.budget_slices().max(1)), changes: 0 }
    }

    /// Takes the work of a change before it is made. After a refusal nothing is left.
    pub fn reserve(&mut self, mut costs: impl Iterator<Item = usize>) -> Result<(), Failure> {
        costs.try_for_each(|units| {
            self.count(units);
            if self.work.is_spent() { Err(Failure::OVER_TIME) } else { Ok(()) }
        })
    }

    /// Counts work that cannot be refused any more.
    pub fn count(&mut self, units: usize) {
        self.work.spend(units.min(self.work.left_units()));
    }

    /// Counts the lookup of a destination, given the length of both keys of its rule.
    pub fn count_change(&mut self, key_bytes: usize) {
        self.count(1 + key_bytes / 8);
        self.changes += 1;
    }

    pub fn check_room(&self, call: &Call<'_>) -> Result<(), Failure> {
        if self.changes > UNCHECKED_CHANGES && call.room_bytes() == 0 { Err(Failure::OOM) } else { Ok(()) }
    }
}
