//! Keyed hashing that withstands hash flooding: SipHash-1-3 (Aumasson and Bernstein), which Rust's and
//! Redis's own tables use too.

use siphasher::sip::SipHasher13;

/// The 128-bit secret of a table's hash function. Without it, an attacker cannot choose keys that fall into
/// the same bucket.
#[derive(Clone, Copy)]
pub struct HashKey {
    k0: u64,
    k1: u64,
}

impl HashKey {
    /// Makes a secret from two random numbers.
    pub fn new(k0: u64, k1: u64) -> Self {
        Self { k0, k1 }
    }

    /// The hash of `bytes` with this secret.
    #[inline]
    pub fn hash(&self, bytes: &[u8]) -> u64 {
        SipHasher13::new_with_keys(self.k0, self.k1).hash(bytes)
    }
}
