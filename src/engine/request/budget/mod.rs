//! The budget of requests, in bytes and in time.

use crate::{Call, Engine};

impl Engine {
    /// The bytes that one request may take if no other takes any.
    pub(crate) fn whole_budget_bytes(&self) -> usize {
        match self.config.maxmemory_bytes as usize {
            0 => 1 << 30,
            limit => limit.max(64 << 20),
        }
    }
}

impl Call<'_> {
    /// The bytes that this command may take for its reply and its intermediate results.
    #[doc(hidden)]
    pub fn budget_bytes(&self) -> usize {
        if self.is_applying() { usize::MAX } else { self.engine.whole_budget_bytes() }
    }

    /// The work that this command may do at once, in slices of a quarter of a millisecond.
    #[doc(hidden)]
    pub fn budget_slices(&self) -> u64 {
        if self.is_applying() { u64::MAX } else { 24_000 }
    }
}
