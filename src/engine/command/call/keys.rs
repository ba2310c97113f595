//! Commands with many keys. Some keys are hashed and prefetched together, so a command does not wait for the memory
//! of each.

use std::iter::StepBy;
use std::ops::Range;

use seawall_data::keyspace::{Key, Unhashed};

use crate::Call;

/// How many keys are hashed and prefetched together.
const KEYS_AHEAD: usize = 16;

type Keys<'a> = [(usize, Key<'a>); KEYS_AHEAD + 1];

impl<'a> Call<'a> {
    /// Calls `each` for every `step`th argument from 1 on, with its index and as a key.
    #[inline(always)]
    pub fn for_each_key(&mut self, step: usize, mut each: impl FnMut(&mut Self, usize, &Key<'a>)) {
        let (first, mut others) = (self.key(1), (1 + step..self.len()).step_by(step));
        if others.len() == 0 {
            return each(self, 1, &first);
        }
        // The first key has been prefetched already.
        let (mut keys, mut start) = ([(1, first); _], 0);
        while others.len() > 0 {
            let end = self.fetch_keys(&mut others, &mut keys);
            for (i, key) in &keys[start..end] {
                each(self, *i, key);
            }
            start = 1;
        }
    }

    /// Puts the next arguments into `keys`, from place 1 on. Returns where they end.
    fn fetch_keys(&self, indexes: &mut StepBy<Range<usize>>, keys: &mut Keys<'a>) -> usize {
        let (hasher, database) = (self.engine.keyspace.hasher(), &self.engine.keyspace.databases[self.db]);
        let (mut unhashed, mut end) = (Unhashed::default(), 1);
        for i in indexes.take(KEYS_AHEAD) {
            keys[end].0 = i;
            unhashed.push(end, self.request.arg(i), hasher, |place, key| keys[place].1 = key);
            end += 1;
        }
        unhashed.finish(hasher, |place, key| keys[place].1 = key);
        keys[1..end].iter().for_each(|(_, key)| database.prefetch_bucket(key));
        database.prefetch_entries(keys[1..end].iter().map(|(_, key)| *key));
        end
    }
}
