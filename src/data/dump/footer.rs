//! The footer of a payload that a client carries from server to server (DUMP and RESTORE, FUNCTION DUMP and
//! RESTORE). It consists of the version of the format, and a checksum over everything before it.

use crc_fast::CrcAlgorithm::Crc64Redis;

use super::form::{VERSION_MIN, Version};
use super::format::{Format, Numbering};

const VERSION_BYTES: usize = 2;
const CHECKSUM_BYTES: usize = 8;
/// The length of a footer in bytes.
pub const FOOTER_BYTES: usize = VERSION_BYTES + CHECKSUM_BYTES;

/// The checksum of payloads and RDB files: CRC-64 with the polynomial of Jones.
pub fn checksum(bytes: &[u8]) -> u64 {
    crc_fast::checksum(Crc64Redis, bytes)
}

/// Computes the [`checksum`] of bytes that come in parts.
#[derive(Clone, Debug)]
pub struct Checksum {
    digest: crc_fast::Digest,
    bytes: u64,
}

impl Default for Checksum {
    fn default() -> Checksum {
        Checksum { digest: crc_fast::Digest::new(Crc64Redis), bytes: 0 }
    }
}

impl Checksum {
    /// Appends bytes.
    pub fn add(&mut self, bytes: &[u8]) {
        self.digest.update(bytes);
        self.bytes += bytes.len() as u64;
    }

    /// Appends bytes whose checksum is already known.
    pub fn join(&mut self, other: &crc_fast::Digest) {
        self.digest.combine(other);
        self.bytes += other.get_amount();
    }

    /// The number of bytes so far.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The checksum of all bytes so far.
    pub fn value(&self) -> u64 {
        self.digest.finalize()
    }

    /// The checksum of all bytes so far followed by `tail`. Nothing is appended.
    pub fn value_with(&self, tail: &[u8]) -> u64 {
        crc_fast::checksum_combine(Crc64Redis, self.digest.finalize(), checksum(tail), tail.len() as u64)
    }

    /// The checksum of `head` followed by all bytes so far.
    pub fn value_after(&self, head: &[u8]) -> u64 {
        crc_fast::checksum_combine(Crc64Redis, checksum(head), self.digest.finalize(), self.bytes)
    }
}

/// Appends the footer to a payload.
pub fn seal(payload: &mut Vec<u8>, version: Version) {
    payload.extend(version.to_le_bytes());
    let checksum = checksum(payload);
    payload.extend(checksum.to_le_bytes());
}

/// The version in the footer of a payload. Call it only after [`open`] has accepted the payload.
pub fn version(payload: &[u8]) -> Version {
    let end = payload.len().saturating_sub(CHECKSUM_BYTES);
    payload[..end].last_chunk::<VERSION_BYTES>().map_or(0, |bytes| Version::from_le_bytes(*bytes))
}

/// Whose numbers a payload has.
#[doc(hidden)]
pub fn numbering(payload: &[u8]) -> Numbering {
    Numbering::of_version(version(payload))
}

/// The format of the value in a payload. `None` if it is unknown.
#[doc(hidden)]
pub fn format(payload: &[u8]) -> Option<Format> {
    Format::of_code(*payload.first()?, numbering(payload))
}

/// Whether a payload has a checksum. Zero means that there is none: Redis sends such payloads to its peers.
pub(super) fn has_checksum(payload: &[u8]) -> bool {
    !payload.ends_with(&[0; CHECKSUM_BYTES])
}

/// The header of a file has room for three digits.
const VERSION_POSSIBLE_MAX: Version = 999;

/// Whether every server since Redis 7.0 accepts this footer.
pub fn is_for_all(payload: &[u8]) -> bool {
    version(payload) <= VERSION_MIN && has_checksum(payload)
}

/// The payload without its footer. `None` if the checksum is wrong, or the version cannot be one.
pub fn open(payload: &[u8]) -> Option<&[u8]> {
    let (signed, given) = payload.split_last_chunk::<CHECKSUM_BYTES>()?;
    // One in 256 payloads that lack their last byte still ends with a right checksum, but its version is absurd.
    let is_intact = !has_checksum(payload) || checksum(signed) == u64::from_le_bytes(*given);
    if is_intact && version(payload) <= VERSION_POSSIBLE_MAX { open_unverified(payload) } else { None }
}

/// The payload without its footer, without checking the checksum. `None` if it is too short to have one.
pub fn open_unverified(payload: &[u8]) -> Option<&[u8]> {
    payload.split_last_chunk::<FOOTER_BYTES>().map(|(body, _)| body)
}
