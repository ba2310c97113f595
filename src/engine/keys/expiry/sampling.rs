//! Looks at a few keys with a TTL now and then, only for `avg_ttl` and `expired_stale_perc` in INFO.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_data::keyspace::{ExpireLimits, ExpireStep};

use super::state::{Sampled, Samples, of_database};
use crate::Engine;
use crate::roles::transfer::state::hidden;

const PERIOD: Duration = Duration::from_secs(1);
const KEYS_MAX: usize = 20;
const BUCKETS_MAX: usize = 400;
/// The weight of a sample in the average TTL. Redis gives a tenth of it to ten times as many samples.
const TTL_WEIGHT: f64 = 0.2;

impl Engine {
    /// The average TTL of a database's keys in milliseconds, as far as samples have shown. 0 if they have shown none.
    pub fn average_ttl_ms(&self, db: usize) -> u64 {
        let sampled = self
            .background
            .expiry
            .samples
            .databases
            .get(db)
            .filter(|_| self.keyspace.databases[db].volatile_len() > 0);
        sampled.map_or(0, |it| it.average_ttl_ms as u64)
    }
}

/// Samples each database once in a period, and at once if its average is not known.
pub(super) fn tick(engine: &mut Engine, now: Now) {
    let is_due = now.mono >= engine.background.expiry.samples.due_at;
    if is_due {
        (engine.background.expiry.samples.due_at, engine.background.expiry.samples.last) =
            (now.mono + PERIOD, (0, 0));
    }
    for db in 0..engine.keyspace.databases.len() {
        if engine.keyspace.databases[db].volatile_len() > 0 && (is_due || engine.average_ttl_ms(db) == 0) {
            sample(engine, db, now);
        }
    }
    let (examined, expired) = engine.background.expiry.samples.last;
    engine.stats.note_expire_cycle(examined, expired);
}

pub(super) fn sample(engine: &mut Engine, db: usize, now: Now) -> ExpireStep {
    let limits = ExpireLimits { buckets: tuned!(BUCKETS_MAX, 4..=16), entries: tuned!(KEYS_MAX, 1..=3) };
    let (cursor, database) = (
        of_database(&mut engine.background.expiry.samples.databases, db).cursor,
        &engine.keyspace.databases[db],
    );
    let step = database.expire_step_outside(
        (cursor, now.wall.millis()),
        limits,
        |slot| hidden!(engine).spares(slot),
        |entry| {
            debug_assert!(database.is_expiry_indexed(engine.keyspace.hasher().key(entry.key()).slot, entry))
        },
    );
    let Samples { databases, last, .. } = &mut engine.background.expiry.samples;
    *last = (last.0 + step.volatile, last.1 + step.expired);
    databases[db].note(&step);
    step
}

impl Sampled {
    fn note(&mut self, step: &ExpireStep) {
        self.cursor = step.cursor;
        let alive = step.volatile - step.expired;
        if alive > 0 {
            let (seen, mean) = (step.left_ms as f64 / alive as f64, self.average_ttl_ms);
            self.average_ttl_ms = if mean == 0.0 { seen } else { mean + (seen - mean) * TTL_WEIGHT };
        }
    }
}
