//! Replication IDs, which name replication streams.

use std::fmt;

/// A replication ID: 40 random hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReplicationId([u8; ReplicationId::LENGTH]);

impl ReplicationId {
    /// A short form that tells IDs apart, for messages without room for the whole.
    pub fn digest(&self) -> u32 {
        xxhash_rust::xxh3::xxh3_64(&self.0) as u32
    }

    /// The length of an ID in bytes.
    pub const LENGTH: usize = 40;

    /// Makes an ID from random numbers.
    pub fn from_random(numbers: [u64; 3]) -> ReplicationId {
        let digits: Vec<u8> =
            numbers.iter().flat_map(|number| format!("{number:016x}").into_bytes()).collect();
        let mut id = [0; Self::LENGTH];
        id.copy_from_slice(&digits[..Self::LENGTH]);
        ReplicationId(id)
    }

    /// Reads an ID from text. Only the length is checked.
    pub fn parse(text: &[u8]) -> Option<ReplicationId> {
        Some(ReplicationId(text.try_into().ok()?))
    }

    /// The ID as text.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl std::str::FromStr for ReplicationId {
    type Err = ();

    fn from_str(text: &str) -> Result<ReplicationId, ()> {
        ReplicationId::parse(text.as_bytes()).ok_or(())
    }
}

impl fmt::Display for ReplicationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.0))
    }
}

impl fmt::Debug for ReplicationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
