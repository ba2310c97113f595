//! One layer of a cuckoo filter: buckets of places, each of which is a fingerprint or free.

use std::ops::Range;

use seawall_base::work::Work;

use crate::hash::murmur64;
use crate::pages::Pages;
use crate::work::PROBE_UNITS;

const FREE: u8 = 0;
/// The cost of looking at both buckets of an item, or of one round of evicting.
pub const VISIT_UNITS: usize = 2 * PROBE_UNITS;
/// Searching this many places costs less than one round of evicting.
const PLACES_PER_ROUND: usize = 256;
/// Fewer places are searched faster one by one.
const VECTOR_PLACES_MIN: usize = 16;

/// A fingerprint, and a number whose lowest bits are one of its two buckets in any layer.
#[derive(Clone, Copy, Debug)]
pub struct Item {
    fingerprint: u8,
    bucket: u64,
}

impl Item {
    pub fn of(bytes: &[u8]) -> Item {
        let hash = murmur64(bytes, 0);
        Item { fingerprint: (hash % 255 + 1) as u8, bucket: hash }
    }

    /// Doing this twice leads back, so a fingerprint can be moved without its item.
    fn in_other_bucket(self) -> Item {
        Item { bucket: self.bucket ^ (u64::from(self.fingerprint) * 0x5bd1_e995), ..self }
    }
}

/// Buckets whose number is a power of two.
#[derive(Clone, Debug)]
pub struct Layer {
    pub places: Pages,
    pub buckets: u64,
    pub bucket_size: usize,
}

impl Layer {
    fn bucket_of(&self, item: Item) -> Range<usize> {
        let start = (item.bucket & (self.buckets - 1)) as usize * self.bucket_size;
        start..start + self.bucket_size
    }

    fn find_in_bucket(&self, item: Item, wanted: u8) -> Option<usize> {
        self.find_in(self.bucket_of(item), wanted)
    }

    #[inline]
    fn find_in(&self, range: Range<usize>, wanted: u8) -> Option<usize> {
        let mut end = range.start;
        self.places.runs(range).find_map(|run| {
            let offset = match run.len() {
                ..VECTOR_PLACES_MIN => run.iter().position(|place| *place == wanted),
                _ => memchr::memchr(wanted, run),
            };
            end += run.len();
            Some(end - run.len() + offset?)
        })
    }

    /// Replaces the first place with `old` in the item's two buckets.
    fn replace(&mut self, item: Item, old: u8, new: u8) -> bool {
        self.find(item, old).map(|at| self.places.run_mut(at)[0] = new).is_some()
    }

    fn find(&self, item: Item, wanted: u8) -> Option<usize> {
        self.find_in_bucket(item, wanted).or_else(|| self.find_in_bucket(item.in_other_bucket(), wanted))
    }

    pub fn contains(&self, item: Item) -> bool {
        self.find(item, item.fingerprint).is_some()
    }

    /// As in Redis, an item whose two buckets are the same counts double.
    pub fn count(&self, item: Item) -> usize {
        let places =
            [item, item.in_other_bucket()].into_iter().flat_map(|it| self.places.runs(self.bucket_of(it)));
        places.flatten().filter(|place| **place == item.fingerprint).count()
    }

    /// False if both buckets are full.
    pub fn insert(&mut self, item: Item) -> bool {
        self.replace(item, FREE, item.fingerprint)
    }

    pub fn remove(&mut self, item: Item) -> bool {
        self.replace(item, item.fingerprint, FREE)
    }

    /// Makes a place by moving other fingerprints to their other buckets. False if that fails; nothing has changed then.
    pub fn insert_by_evicting(&mut self, mut item: Item, rounds_max: usize, work: &mut Work) -> bool {
        let mut rounds = 0;
        while rounds < rounds_max && !self.is_found_full(rounds) {
            work.spend(VISIT_UNITS);
            (item, rounds) = (self.swap(item, rounds).in_other_bucket(), rounds + 1);
            if let Some(at) = self.find_in_bucket(item, FREE) {
                self.places.run_mut(at)[0] = item.fingerprint;
                return true;
            }
        }
        (0..rounds).rev().for_each(|round| item = self.swap(item.in_other_bucket(), round));
        false
    }

    /// Whether no further round can succeed. It looks once, when the rounds so far have cost more than looking does.
    fn is_found_full(&self, rounds: usize) -> bool {
        rounds == 1 + self.places.len() / PLACES_PER_ROUND
            && self.find_in(0..self.places.len(), FREE).is_none()
    }

    /// Puts an item into the place that a round evicts from, and returns what was there.
    fn swap(&mut self, item: Item, round: usize) -> Item {
        let at = self.bucket_of(item).start + round % self.bucket_size;
        Item { fingerprint: std::mem::replace(&mut self.places.run_mut(at)[0], item.fingerprint), ..item }
    }

    /// Moves each fingerprint to the first of the `older` layers that has a free place for it, while the work lasts.
    pub fn move_into(&mut self, older: &mut [Layer], work: &mut Work) -> Moved {
        let (mut moved, mut next) = (Moved { any: false, all: true }, 0);
        while let Some(at) = self.places.next_nonzero(next).filter(|_| !work.is_spent()) {
            let item = Item { fingerprint: self.places.run(at)[0], bucket: (at / self.bucket_size) as u64 };
            if older.iter_mut().inspect(|_| work.spend(VISIT_UNITS)).any(|layer| layer.insert(item)) {
                (self.places.run_mut(at)[0], moved.any) = (FREE, true);
            } else {
                moved.all = false;
            }
            next = at + 1;
        }
        moved
    }
}

/// Which fingerprints have left a layer.
#[derive(Clone, Copy, Debug)]
pub struct Moved {
    pub any: bool,
    pub all: bool,
}
