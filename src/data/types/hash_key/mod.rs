//! Keyed hashing that withstands hash flooding: SipHash-1-3 (Aumasson and Bernstein), which Rust's and
//! Redis's own tables use too.

#[cfg(target_arch = "x86_64")]
mod four;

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

    /// [`HashKey::hash`] of four texts. It takes less than half of the time for short ones.
    #[inline]
    pub fn hash_four(&self, texts: &[&[u8]; 4]) -> [u64; 4] {
        #[cfg(target_arch = "x86_64")]
        if let Some(hashes) = four::hash(self.k0, self.k1, texts) {
            return hashes;
        }
        self.hash_each(texts)
    }

    #[inline(never)]
    fn hash_each(&self, texts: &[&[u8]; 4]) -> [u64; 4] {
        texts.map(|text| self.hash(text))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::HashKey;

    proptest! {
        #![proptest_config(ProptestConfig { cases: if cfg!(miri) { 2 } else { 2000 }, ..<_>::default() })]

        #[test]
        fn four_at_once_have_the_hashes_of_each_alone(
            (k0, k1) in any::<(u64, u64)>(),
            texts in proptest::array::uniform4(prop_oneof![vec(any::<u8>(), 0..20), vec(any::<u8>(), 0..140)]),
        ) {
            let (key, texts) = (HashKey::new(k0, k1), texts.each_ref().map(Vec::as_slice));
            prop_assert_eq!(key.hash_four(&texts), texts.map(|text| key.hash(text)));
        }
    }
}
