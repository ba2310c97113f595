//! What members send each other to compare their data.

use bytes::Bytes;
use xxhash_rust::xxh3::Xxh3Default;

use super::entry::Position;

/// Some of the primary's keys, as they are at one position of the log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Sample {
    /// Where in the log it was taken.
    pub position: Position,
    /// Checksums can be compared only if they are made in the same way.
    pub method: u64,
    /// A checksum of the functions and of the number of keys in each database. It shows keys that the primary lacks.
    pub totals: u64,
    /// Perhaps none.
    pub keys: Vec<SampledKey>,
}

/// One key of a [`Sample`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SampledKey {
    /// Its database.
    pub db: u64,
    /// Its name.
    pub name: Bytes,
    /// The checksum leaves out the elements, since reading them would delay clients.
    pub is_large: bool,
    /// The checksum of its value and its expiry.
    pub checksum: u64,
}

impl Sample {
    pub(super) fn digest(&self) -> u64 {
        let mut hasher = Xxh3Default::new();
        let checksums = self.keys.iter().map(|key| key.checksum).chain([self.totals]);
        checksums.for_each(|checksum| hasher.update(&checksum.to_le_bytes()));
        hasher.digest()
    }
}

/// The messages about one comparison. Each is sent with that comparison's number.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Check {
    /// From the primary.
    Sample(Sample),
    /// From a follower: the digest that this sample has there.
    Digest(u64),
    /// From the primary: the majority has another digest.
    Outvoted,
}
