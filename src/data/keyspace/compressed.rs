//! What all databases together do for compressed values.

use std::collections::BTreeSet;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

use super::database::Database;
use super::databases::Keyspace;
use crate::flex::compressed::{Compressor, saved_part};
use crate::types::table::below;

/// The keys that an estimate looks at.
const SAMPLES: usize = 4096;

#[doc(hidden)]
impl Keyspace {
    /// Frees the plain copies that readers have left with compressed values.
    pub fn close_opened(&mut self, compressor: &Compressor) {
        let mut last = 0;
        for name in compressor.take_opened() {
            let key = self.hasher().key(&name);
            // An entry does not know its database. It is most likely that of the one before.
            let has_it = |database: &Database| database.get(&key).is_some_and(|entry| entry.is_open());
            let mut numbers = std::iter::once(last).chain(0..self.databases.len());
            if let Some(number) = numbers.find(|number| has_it(&self.databases[*number])) {
                self.databases[number].close(&key);
                last = number;
            }
        }
    }

    /// An estimate of the memory that compression would free if no plain value were in use. The same tables give the same one.
    pub fn compressible_bytes(&self) -> usize {
        let filled = Vec::from_iter(self.databases.iter().filter(|database| !database.is_empty()));
        let (keys, mut random, mut seen) = (self.len(), ChaCha8Rng::seed_from_u64(0), BTreeSet::new());
        let draw = |_| {
            let number = number_with_rank(&filled, below(random.next_u64(), keys))?;
            filled[number].random(|| random.next_u64()).filter(|entry| seen.insert((number, entry.key())))
        };
        let part = saved_part(&Vec::from_iter((0..SAMPLES.min(4 * keys)).filter_map(draw)));
        let entry_bytes = |database: &&Database| {
            let (tables, indexes) = database.overhead_bytes();
            database.memory_bytes() - tables - indexes
        };
        (filled.iter().map(entry_bytes).sum::<usize>() as f64 * part) as usize
    }
}

/// The database that has the key with this rank among the keys of all.
fn number_with_rank(databases: &[&Database], mut rank: usize) -> Option<usize> {
    databases.iter().position(|database| rank.checked_sub(database.len()).map(|rest| rank = rest).is_none())
}
