//! Finds the keys with the largest sum of weights, in memory of a fixed size.
//!
//! A key's hash chooses a bucket of a few counters. If all of them belong to other keys, the new weight and the
//! smallest counter cancel each other, as in the algorithm of Misra and Gries. Only the heaviest keys have their
//! names kept, and are counted exactly from then on.
//!
//! What must hold, unless two keys have the same hash of 64 bits:
//!
//! - No weight is reported too high. So a key that is rarely used never looks hot.
//! - A weight is too low by at most the weights of the other keys in its bucket. In the mean that is the total
//!   divided by [`BUCKETS`].

const BUCKETS: usize = 4096;
/// So many counters fill a cache line.
const BUCKET_COUNTERS: usize = 4;

/// A counter with the weight 0 is free.
#[derive(Clone, Copy, Debug, Default)]
struct Counter {
    hash: u64,
    weight: u64,
}

/// A weighted top-k sketch.
#[derive(Debug)]
pub struct TopKeys {
    buckets: Vec<[Counter; BUCKET_COUNTERS]>,
    /// The heaviest keys, in no order. `names` has their names at the same places.
    top: Vec<Counter>,
    names: Vec<Vec<u8>>,
    count: usize,
}

impl TopKeys {
    /// A longer name is cut to this length.
    pub const NAME_BYTES_MAX: usize = 4096;

    /// A sketch that names up to `count` keys.
    pub fn new(count: usize) -> TopKeys {
        TopKeys { buckets: vec![Default::default(); BUCKETS], top: Vec::new(), names: Vec::new(), count }
    }

    /// Adds to the weight of a key. Clients must not be able to predict `hash`.
    pub fn add(&mut self, name: &[u8], hash: u64, weight: u64) {
        let counted = add_to_bucket(&mut self.buckets[hash as usize % BUCKETS], Counter { hash, weight });
        match self.top.iter_mut().find(|listed| listed.hash == hash) {
            Some(listed) => listed.weight = listed.weight.saturating_add(weight),
            None if counted > 0 => self.offer(name, Counter { hash, weight: counted }),
            None => {}
        }
    }

    /// Lists a key if there is room, or in the place of a lighter one.
    fn offer(&mut self, name: &[u8], counter: Counter) {
        let name = &name[..name.len().min(Self::NAME_BYTES_MAX)];
        if self.top.len() < self.count {
            self.top.push(counter);
            return self.names.push(name.to_vec());
        }
        let lightest = self.top.iter_mut().zip(&mut self.names).min_by_key(|(listed, _)| listed.weight);
        if let Some((listed, listed_name)) = lightest.filter(|(listed, _)| listed.weight < counter.weight) {
            *listed = counter;
            name.clone_into(listed_name);
        }
    }

    /// The names and weights of the heaviest keys, the heaviest first.
    pub fn ranking(&self) -> Vec<(&[u8], u64)> {
        let weights = self.top.iter().map(|listed| listed.weight);
        let mut ranking: Vec<_> = self.names.iter().map(Vec::as_slice).zip(weights).collect();
        ranking.sort_unstable_by_key(|(name, weight)| (std::cmp::Reverse(*weight), *name));
        ranking
    }
}

/// Returns the weight that the bucket has for the key afterwards.
fn add_to_bucket(bucket: &mut [Counter], added: Counter) -> u64 {
    if let Some(own) = bucket.iter_mut().find(|counter| counter.hash == added.hash) {
        own.weight = own.weight.saturating_add(added.weight);
        return own.weight;
    }
    let Some(smallest) = bucket.iter_mut().min_by_key(|counter| counter.weight) else { return 0 };
    if smallest.weight >= added.weight {
        smallest.weight -= added.weight;
        return 0;
    }
    *smallest = Counter { hash: added.hash, weight: added.weight - smallest.weight };
    smallest.weight
}
