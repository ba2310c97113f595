//! The scan that finds the keys which are older than a definition.

use seawall_base::tuned;
use seawall_engine::state::Data;
use seawall_search_query::work::Work;

/// A query waits for the backfill until it has scanned this many keys, so a small index is complete at once.
const AWAITED_KEYS: usize = 20_000;
const BUCKET_UNITS: usize = 5;
const KEY_UNITS: usize = 8;

#[derive(Debug)]
pub struct Backfill {
    cursor: u64,
    scanned_keys: usize,
    awaited_keys: usize,
}

impl Backfill {
    /// After FT.CREATE or FT.ALTER. Clients expect that queries see a part meanwhile.
    pub fn of_definition() -> Backfill {
        Backfill { cursor: 0, scanned_keys: 0, awaited_keys: tuned!(AWAITED_KEYS, 0..=40) }
    }

    /// Queries wait for all of it.
    pub fn awaited() -> Backfill {
        Backfill { cursor: 0, scanned_keys: 0, awaited_keys: usize::MAX }
    }

    pub fn is_awaited(&self) -> bool {
        self.scanned_keys < self.awaited_keys
    }

    pub fn is_awaited_whole(&self) -> bool {
        self.awaited_keys == usize::MAX
    }

    pub fn cursor(&self) -> u64 {
        self.cursor
    }

    /// Passes on the keys of one bucket. True if it was the last.
    pub fn step(&mut self, data: Data<'_>, work: &mut Work, mut each: impl FnMut(&[u8])) -> bool {
        work.spend(BUCKET_UNITS);
        self.cursor = data.scan(self.cursor, |entry| {
            self.scanned_keys += 1;
            work.spend(KEY_UNITS);
            each(entry.key());
        });
        self.cursor == 0
    }

    /// An estimate below 1.
    pub fn share(&self, data: Data<'_>) -> f64 {
        (self.scanned_keys as f64 / data.key_count().max(1) as f64).min(0.99)
    }
}
