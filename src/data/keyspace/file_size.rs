//! Lean listpacks are longer in a file than in memory: with shared names, several times.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

use super::database::Database;
use super::databases::Keyspace;

const SAMPLES: usize = 32;

impl Keyspace {
    /// An estimate of what a snapshot of the hot values takes at most. The same tables give the same one.
    #[doc(hidden)]
    pub fn snapshot_bytes(&self) -> usize {
        let (keys, mut random) =
            (self.databases.iter().map(Database::len).sum(), ChaCha8Rng::seed_from_u64(0));
        let saved_bytes = |database: &Database| {
            let samples = (SAMPLES * database.len()).div_ceil(keys);
            let entries = (0..samples).filter_map(|_| database.random(|| random.next_u64()));
            entries.map(|entry| entry.saved_bytes()).sum::<usize>() * database.len() / samples
        };
        self.memory_bytes()
            + self.databases.iter().filter(|it| !it.is_empty()).map(saved_bytes).sum::<usize>()
    }
}
