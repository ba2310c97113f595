//! Keys with their hash. A key is hashed once, when a request arrives.

use super::crc16::sum_and_find;
use crate::types::HashKey;

/// The number of hash slots in a cluster.
pub const SLOT_COUNT: u16 = 16384;

/// A key with its hash and, in a cluster, its hash slot.
#[derive(Clone, Copy)]
pub struct Key<'a> {
    /// The bytes of the key.
    pub bytes: &'a [u8],
    /// The hash of the key, under the secret of the keyspace.
    pub hash: u64,
    /// The hash slot; 0 outside a cluster.
    pub slot: u16,
}

/// The hash and hash slot of a key, without its bytes. It can be kept without a borrow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Place {
    hash: u64,
    slot: u16,
}

impl Place {
    /// Makes the key again. `bytes` must be those of the key that this place [came from](Key::place).
    #[inline]
    pub fn key(self, bytes: &[u8]) -> Key<'_> {
        Key { bytes, hash: self.hash, slot: self.slot }
    }
}

impl Key<'_> {
    /// The hash and hash slot of this key.
    #[inline]
    pub fn place(&self) -> Place {
        Place { hash: self.hash, slot: self.slot }
    }
}

/// Makes [`Key`]s from bytes.
#[derive(Clone, Copy)]
pub struct Hasher {
    hash_key: HashKey,
    cluster: bool,
}

impl Hasher {
    /// Creates a hasher with a 128-bit secret. `cluster` says whether keys have hash slots.
    pub fn new(k0: u64, k1: u64, cluster: bool) -> Self {
        Self { hash_key: HashKey::new(k0, k1), cluster }
    }

    /// Hashes a key.
    #[inline]
    pub fn key<'a>(&self, bytes: &'a [u8]) -> Key<'a> {
        let slot = if self.cluster { hash_slot(bytes) } else { 0 };
        Key { bytes, hash: self.hash_key.hash(bytes), slot }
    }

    /// Whether keys have hash slots.
    pub fn is_cluster(&self) -> bool {
        self.cluster
    }

    /// The secret, for tables that hold keys made by this hasher.
    pub fn hash_key(&self) -> HashKey {
        self.hash_key
    }
}

/// The hash slot of a key: CRC-16/XMODEM of its hash tag, modulo [`SLOT_COUNT`].
#[inline]
pub fn hash_slot(key: &[u8]) -> u16 {
    let (sum, may_have_tag) = sum_and_find(key, b'{');
    (if may_have_tag { sum_of_tag(key) } else { sum }) % SLOT_COUNT
}

#[inline(never)]
fn sum_of_tag(key: &[u8]) -> u16 {
    sum_and_find(hash_tag(key), b'{').0
}

/// The part of a key between the first `{` and the next `}`. If there is none or it is empty, the whole key.
pub fn hash_tag(key: &[u8]) -> &[u8] {
    let Some(open) = key.iter().position(|byte| *byte == b'{') else { return key };
    let tag = &key[open + 1..];
    match tag.iter().position(|byte| *byte == b'}') {
        None | Some(0) => key,
        Some(close) => &tag[..close],
    }
}

#[cfg(test)]
mod tests {
    use super::hash_slot;

    #[test]
    fn slots_are_those_that_cluster_keyslot_answers() {
        let answers: [(&[u8], u16); 6] = [
            (b"foo", 12182),
            (b"{user1000}.following", 3443),
            (b"user1000", 3443),
            (b"foo{}{bar}", 8363),
            (b"foo{{bar}}zap", 4015),
            (b"", 0),
        ];
        for (key, slot) in answers {
            assert_eq!(hash_slot(key), slot, "{}", String::from_utf8_lossy(key));
        }
    }
}
