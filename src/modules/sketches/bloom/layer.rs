//! One layer of a Bloom filter: its size, and the bits of an item, in both formats.

use std::f64::consts::LN_2;
use std::hash::Hasher;

use seawall_base::work::Work;
use siphasher::sip::SipHasher13;

use crate::hash::{murmur32, murmur64};
use crate::pages::Pages;
use crate::work::PROBE_UNITS;

/// Redis's constants have only 15 digits, and its sizes depend on that.
#[allow(clippy::approx_constant)]
const REDIS_LN_2: f64 = 0.693147180559945;
const REDIS_LN_2_SQUARED: f64 = 0.480453013918201;
/// More than the smallest error rate needs.
pub const HASHES_MAX: u32 = 2048;
/// The largest prime below 2^64.
const VALKEY_PRIME: u64 = u64::MAX - 58;

/// All numbers of a layer. Those that Valkey's format does not store are 0 in it.
#[derive(Clone, Copy, Default, Debug)]
pub struct Shape {
    pub capacity: u64,
    pub items: u64,
    pub error_rate: f64,
    pub bits_per_item: f64,
    pub bits: u64,
    pub hashes: u32,
    /// If it is not 0, the layer has 2 to this power bits. Only old filters have it.
    pub exponent: u8,
}

impl Shape {
    /// A layer of Redis. Old filters round their bits up to a power of two, and use what that adds.
    pub fn of_redis(mut capacity: u64, error_rate: f64, is_rounded: bool) -> Shape {
        let bits_per_item = -libm::log(error_rate) / REDIS_LN_2_SQUARED;
        let needed = capacity as f64 * bits_per_item;
        let (mut bits, mut exponent) = ((needed as u64).clamp(1, 1 << 62), 0);
        if is_rounded {
            exponent = bits.ilog2() as u8 + 1;
            bits = 1 << exponent;
            capacity = capacity.saturating_add((libm::trunc(bits as f64 - needed) / bits_per_item) as u64);
        }
        let hashes = libm::ceil(REDIS_LN_2 * bits_per_item) as u32;
        Shape {
            capacity,
            items: 0,
            error_rate,
            bits_per_item,
            bits: bits.next_multiple_of(64),
            hashes,
            exponent,
        }
    }

    pub fn of_valkey(capacity: u64, error_rate: f64) -> Shape {
        let bytes = libm::ceil(capacity as f64 * libm::log(error_rate) / (-8.0 * (LN_2 * LN_2)));
        let bits = (bytes as u64).saturating_mul(8);
        let hashes = libm::round(bits as f64 / capacity as f64 * LN_2) as u32;
        Shape { capacity, bits, hashes: hashes.max(1), ..Shape::default() }
    }

    /// The number of bits that items can have.
    pub fn modulus(&self) -> u64 {
        if self.exponent == 0 { self.bits } else { 1 << self.exponent }
    }

    /// Whether numbers from outside describe a layer of this many bytes.
    pub fn fits(&self, bytes: u64) -> bool {
        let has_bits = self.exponent < 64 && self.modulus() > 0 && self.modulus().div_ceil(8) <= bytes;
        has_bits
            && self.capacity > 0
            && self.items <= self.capacity
            && (1..=HASHES_MAX).contains(&self.hashes)
    }
}

/// What only filters in Valkey's format have.
#[derive(Clone, Copy, Debug)]
pub struct ValkeyFormat {
    /// That of the first layer.
    pub error_rate: f64,
    /// The factor from the error rate of one layer to that of the next.
    pub tightening: f64,
    pub seed: [u8; 32],
    pub is_seed_random: bool,
}

impl ValkeyFormat {
    /// Valkey's seed with `bf.bloom-use-random-seed no`.
    pub const FIXED_SEED: [u8; 32] = [
        89, 15, 245, 34, 234, 120, 17, 218, 167, 20, 216, 9, 59, 62, 123, 217, 29, 137, 138, 115, 62, 152,
        136, 135, 48, 127, 151, 205, 40, 7, 51, 131,
    ];

    /// The error rate of a layer. The first has the number 0.
    pub fn layer_error_rate(&self, number: usize) -> f64 {
        self.error_rate * libm::pow(self.tightening, number as f64)
    }
}

/// The two hashes of an item, from which its bits in each layer follow.
#[derive(Clone, Copy, Debug)]
pub enum Hashes {
    Redis(u64, u64),
    Valkey(u64, u64),
}

impl Hashes {
    pub fn of_redis(item: &[u8]) -> Hashes {
        let first = murmur64(item, 0xc6a4_a793_5bd1_e995);
        Hashes::Redis(first, murmur64(item, first))
    }

    pub fn of_old_redis(item: &[u8]) -> Hashes {
        let first = murmur32(item, 0x9747_b28c);
        Hashes::Redis(first.into(), murmur32(item, first).into())
    }

    pub fn of_valkey(item: &[u8], seed: &[u8; 32]) -> Hashes {
        let hash = |key| {
            let mut hasher = SipHasher13::new_with_key(key);
            hasher.write(&(item.len() as u64).to_le_bytes());
            hasher.write(item);
            hasher.finish()
        };
        let (keys, _) = seed.as_chunks::<16>();
        Hashes::Valkey(hash(&keys[0]), hash(&keys[1]))
    }

    #[inline]
    fn nth(self, n: u64) -> u64 {
        match (self, n) {
            (Hashes::Redis(first, second), _) => first.wrapping_add(n.wrapping_mul(second)),
            (Hashes::Valkey(first, _), 0) => first,
            (Hashes::Valkey(_, second), 1) => second,
            (Hashes::Valkey(first, second), _) => first.wrapping_add(n.wrapping_mul(second)) % VALKEY_PRIME,
        }
    }

    /// The offset and the mask of each of the item's bits in a layer.
    #[inline]
    fn bits(self, shape: &Shape) -> impl Iterator<Item = (usize, u8)> + use<> {
        let modulus = shape.modulus();
        let bits = (0..u64::from(shape.hashes)).map(move |n| self.nth(n) % modulus);
        bits.map(|bit| ((bit / 8) as usize, 1 << (bit % 8)))
    }
}

/// A plain Bloom filter.
#[derive(Clone, Debug)]
pub struct Layer {
    pub shape: Shape,
    pub bytes: Pages,
}

impl Layer {
    pub fn contains(&self, item: Hashes, work: &mut Work) -> bool {
        item.bits(&self.shape)
            .inspect(|_| work.spend(PROBE_UNITS))
            .all(|(at, mask)| self.bytes.run(at)[0] & mask != 0)
    }

    pub fn insert(&mut self, item: Hashes, work: &mut Work) {
        work.spend_step(self.shape.hashes as usize * PROBE_UNITS);
        for (at, mask) in item.bits(&self.shape) {
            self.bytes.run_mut(at)[0] |= mask;
        }
        self.shape.items += 1;
    }
}
