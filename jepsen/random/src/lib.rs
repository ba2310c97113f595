//! Random streams. Each consumer of a run (a link, a disk, a node, a workload) has its own stream, derived
//! from the run's seed and the consumer's name and number.
//!
//! So a consumer that draws one number more changes nothing for the others. A failing seed keeps failing in
//! the same way while the code around it is changed.

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

/// The seed of a run, from which every stream is derived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seeds(pub u64);

impl Seeds {
    /// The stream of one consumer. The same name and number always give the same stream.
    pub fn stream(self, consumer: &str, number: u64) -> Random {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&self.0.to_le_bytes());
        key[8..16].copy_from_slice(&number.to_le_bytes());
        key[16..24].copy_from_slice(&name_hash(consumer).to_le_bytes());
        key[24..].copy_from_slice(&(consumer.len() as u64).to_le_bytes());
        Random { generator: ChaCha8Rng::from_seed(key), is_fixed: false }
    }
}

thread_local!(static SALT: Cell<u64> = const { Cell::new(0) });

/// From now on all streams of this thread give other numbers. A simulated run branches that way.
#[doc(hidden)]
pub fn add_salt(salt: u64) {
    SALT.set(Seeds(salt).stream("salt", SALT.get()).generator.next_u64());
}

/// The hash function FNV-1a.
fn name_hash(name: &str) -> u64 {
    name.bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}

/// The random stream of one consumer.
#[derive(Clone, Debug)]
pub struct Random {
    generator: ChaCha8Rng,
    is_fixed: bool,
}

impl Random {
    /// The same stream, but no salt changes it. Use it for what holds for a whole run, and is drawn again when it is needed.
    #[doc(hidden)]
    pub fn fixed(self) -> Random {
        Random { is_fixed: true, ..self }
    }

    /// 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.generator.next_u64() ^ if self.is_fixed { 0 } else { SALT.get() }
    }

    /// A number below `limit`; 0 if `limit` is 0 or 1.
    pub fn below(&mut self, limit: u64) -> u64 {
        if limit <= 1 {
            return 0;
        }
        ((u128::from(self.bits()) * u128::from(limit)) >> 64) as u64
    }

    /// Nanoseconds within a range; the range's start if it is empty.
    pub fn nanos(&mut self, range: &Range<Duration>) -> u64 {
        let start = range.start.as_nanos() as u64;
        start + self.below((range.end.as_nanos() as u64).saturating_sub(start))
    }

    /// A duration within a range; the range's start if it is empty.
    pub fn duration(&mut self, range: &Range<Duration>) -> Duration {
        Duration::from_nanos(self.nanos(range))
    }

    /// A random element. Panics if there is none.
    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.below(from.len() as u64) as usize]
    }

    /// Shuffles the elements.
    pub fn shuffle<T>(&mut self, all: &mut [T]) {
        for last in (1..all.len()).rev() {
            all.swap(last, self.below(last as u64 + 1) as usize);
        }
    }

    /// True with this probability. Draws nothing if the probability is 0 or 1.
    pub fn chance(&mut self, probability: f64) -> bool {
        if probability <= 0.0 || probability >= 1.0 {
            return probability >= 1.0;
        }
        ((self.bits() >> 11) as f64) < probability * (1u64 << 53) as f64
    }

    /// True with a probability of `percent` / 100.
    pub fn percent(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    /// A random length from 1 to `length`, for an operation that is cut short; 0 if `length` is 0.
    pub fn shorter(&mut self, length: usize) -> usize {
        if length == 0 { 0 } else { 1 + self.below(length as u64) as usize }
    }
}
