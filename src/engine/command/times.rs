//! The time of a command, for expiry and access clocks.

use rand_chacha::ChaCha8Rng;
use rand_core::Rng;
use seawall_base::time::Now;
use seawall_data::keyspace::{Access, EntryRef};

/// The time of a command, in the forms that lookups need. They are computed once for many commands.
#[derive(Clone, Copy)]
pub(crate) struct Times {
    /// The wall clock in milliseconds. What expires before it does not exist.
    pub now_ms: i64,
    /// The time to store in data, in Unix milliseconds.
    pub stamp_ms: i64,
    /// The access clock of a new entry.
    pub new_clock: u32,
}

impl Times {
    /// `replaying_ms` is the real time while commands are applied that have already happened.
    #[inline]
    pub fn at(now: Now, replaying_ms: Option<i64>, access: Access) -> Times {
        let now_ms = now.wall.millis();
        let stamp_ms = replaying_ms.unwrap_or(now_ms);
        Times { now_ms, stamp_ms, new_clock: access.clock_on_create(stamp_ms) }
    }

    /// Sets the access clock of an entry that is used at this time.
    #[inline(always)]
    pub fn touch(&self, entry: EntryRef<'_>, access: &Access, random: &mut ChaCha8Rng) {
        entry.set_clock(match access {
            Access::Lru => self.new_clock,
            Access::Lfu { .. } => access.clock_on_access(entry.clock(), self.stamp_ms, || random.next_u64()),
        });
    }
}
