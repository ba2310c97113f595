//! Expiry of keys: when a command looks up an expired key, and in a cycle for keys that are not looked up.
//!
//! The removal of an expired key adds a DEL to the effects (UNLINK with `lazyfree-lazy-expire`), so replicas
//! and the AOF do not depend on a clock. While CLIENT PAUSE delays writes, expired keys are hidden but not
//! removed. Fields of hashes have their own expiry: see [`super::fields`].

mod removing;
mod tick;

use seawall_data::keyspace::ExpireStep;

pub(crate) use removing::is_due;
pub use tick::ExpiryTick;

/// The position of the expiry cycle, and what it has seen.
#[derive(Debug, Default)]
pub(crate) struct ExpiryCycle {
    /// The database of the next step.
    db: usize,
    /// For each database, where its walk over the keys goes on.
    cursors: Vec<u64>,
    /// The average TTL of the keys in each database, in milliseconds (`avg_ttl` in INFO).
    average_ttl_ms: Vec<f64>,
}

/// The weight of a step in that average, as in Redis.
const TTL_WEIGHT: f64 = 0.02;

impl ExpiryCycle {
    fn cursor(&mut self, db: usize) -> &mut u64 {
        if self.cursors.len() <= db {
            self.cursors.resize(db + 1, 0);
        }
        &mut self.cursors[db]
    }

    fn note_ttl(&mut self, db: usize, step: &ExpireStep) {
        let alive = step.volatile - step.expired;
        if alive == 0 {
            return;
        }
        if self.average_ttl_ms.len() <= db {
            self.average_ttl_ms.resize(db + 1, 0.0);
        }
        let (seen, mean) = (step.left_ms as f64 / alive as f64, &mut self.average_ttl_ms[db]);
        *mean = if *mean == 0.0 { seen } else { *mean + (seen - *mean) * TTL_WEIGHT };
    }
}

/// The result of one step of the expiry cycle.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ExpiryProgress {
    /// The number of keys with a TTL that were checked.
    pub examined: usize,
    /// The number of keys that had expired and were removed.
    pub expired: usize,
    /// The step has finished a database. The next step continues with the next one.
    pub wrapped: bool,
}
