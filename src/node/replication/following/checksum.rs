//! Verifies the checksum at the end of a snapshot.

use std::io;

use seawall_data::dump::footer::Checksum;
use tracing::warn;

use super::invalid;

/// Length of the checksum, and the first RDB version that has one.
const CHECKSUM_BYTES: usize = 8;
const CHECKSUM_SINCE: u16 = 5;

/// Computes the checksum of a snapshot while it is received, and compares it at the end.
#[derive(Default)]
pub(crate) struct Seal {
    checksum: Checksum,
    /// The last received bytes. At the end they are the checksum.
    tail: Vec<u8>,
}

impl Seal {
    pub fn add(&mut self, piece: &[u8]) {
        self.tail.extend_from_slice(piece);
        let done = self.tail.len().saturating_sub(CHECKSUM_BYTES);
        self.checksum.add(&self.tail[..done]);
        self.tail.drain(..done);
    }

    /// For a file that a version with checksums has written.
    pub fn check_recent(&self) -> io::Result<()> {
        self.check(Some(CHECKSUM_SINCE), true)
    }

    pub fn check(&self, version: Option<u16>, verifies: bool) -> io::Result<()> {
        let Ok(given) = <[u8; CHECKSUM_BYTES]>::try_from(&self.tail[..]) else {
            return Err(invalid("the snapshot ends too early"));
        };
        let given = u64::from_le_bytes(given);
        let has_one = version.is_some_and(|version| version >= CHECKSUM_SINCE) && given != 0;
        if has_one && verifies && self.checksum.value_with(&[]) != given {
            warn!("The snapshot was damaged during the transfer");
            return Err(invalid("the checksum of the snapshot is wrong"));
        }
        Ok(())
    }
}
