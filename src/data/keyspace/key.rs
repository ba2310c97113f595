//! Keys with their hash. A key is hashed once, when a request arrives.

pub use seawall_base::hash_slot::{SLOT_COUNT, hash_slot, hash_tag};

use crate::types::HashKey;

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
        Key { bytes, hash: self.hash_key.hash(bytes), slot: self.slot(bytes) }
    }

    #[inline]
    fn slot(&self, bytes: &[u8]) -> u16 {
        if self.cluster { hash_slot(bytes) } else { 0 }
    }

    /// Whether keys have hash slots.
    #[inline]
    pub fn is_cluster(&self) -> bool {
        self.cluster
    }

    /// The secret, for tables that hold keys made by this hasher.
    #[inline]
    pub fn hash_key(&self) -> HashKey {
        self.hash_key
    }
}

/// Collects keys to hash four at a time. Each comes with an index, and is passed on with it, in their order.
#[derive(Default)]
pub struct Unhashed<'a> {
    indexes: [usize; 4],
    texts: [&'a [u8]; 4],
    count: usize,
}

impl<'a> Unhashed<'a> {
    /// Adds a key. `each` gets it and those before it if there are four.
    #[inline(always)]
    pub fn push(
        &mut self,
        index: usize,
        bytes: &'a [u8],
        hasher: &Hasher,
        mut each: impl FnMut(usize, Key<'a>),
    ) {
        (self.indexes[self.count % 4], self.texts[self.count % 4]) = (index, bytes);
        self.count += 1;
        if self.count.is_multiple_of(4) {
            let hashes = hasher.hash_key.hash_four(&self.texts);
            for (i, hash) in hashes.into_iter().enumerate() {
                each(self.indexes[i], Key { bytes: self.texts[i], hash, slot: hasher.slot(self.texts[i]) });
            }
        }
    }

    /// Passes the last keys to `each`.
    #[inline(always)]
    pub fn finish(self, hasher: &Hasher, mut each: impl FnMut(usize, Key<'a>)) {
        (0..self.count % 4).for_each(|i| each(self.indexes[i], hasher.key(self.texts[i])));
    }
}
