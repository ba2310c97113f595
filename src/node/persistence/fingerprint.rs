//! Distinguishes RDB files without reading them completely.

use std::io;
use std::path::Path;

use seawall_runtime::{File, OpenMode, Runtime};
use sha1_smol::Sha1;

/// Number of bytes that are read at each end. The first bytes contain the time of the save, the last ones the
/// checksum.
pub(super) const END_BYTES: u64 = 256;

/// The length of an RDB file, and a digest of its first and last bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Fingerprint {
    bytes: u64,
    pub ends: u64,
}

impl Fingerprint {
    pub fn of(file: &impl File) -> io::Result<Fingerprint> {
        let bytes = file.length()?;
        let mut ends = read_exactly(file, 0, bytes.min(END_BYTES))?;
        ends.extend(read_exactly(file, bytes.saturating_sub(END_BYTES), bytes.min(END_BYTES))?);
        Ok(Fingerprint { bytes, ends: digest(&ends) })
    }

    /// The fingerprint of the file at this path; `None` if there is no file.
    pub fn at<R: Runtime>(path: &Path) -> io::Result<Option<Fingerprint>> {
        match R::open(path, OpenMode::Read) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            opened => Fingerprint::of(&opened?).map(Some),
        }
    }

    /// The fingerprint as text, for the note in the AOF's lock file.
    pub fn text(self) -> String {
        format!("{}:{:016x}", self.bytes, self.ends)
    }
}

/// A digest that is not a CRC. The RDB file ends with its own CRC, and the CRC of such a file is the same for
/// all files.
pub(super) fn digest(bytes: &[u8]) -> u64 {
    let digest = Sha1::from(bytes).digest().bytes();
    digest.iter().take(8).fold(0, |sum, byte| sum << 8 | u64::from(*byte))
}

/// Reads `length` bytes from an offset. Fails if there are fewer.
pub(super) fn read_exactly(file: &impl File, offset: u64, length: u64) -> io::Result<Vec<u8>> {
    let (mut bytes, mut filled) = (vec![0; length as usize], 0);
    while filled < bytes.len() {
        match file.read_at(&mut bytes[filled..], offset + filled as u64)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            read => filled += read,
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::digest;
    use seawall_data::dump::footer::checksum;

    #[test]
    fn files_that_end_with_their_checksum_differ() {
        let sealed = |text: &[u8]| [text, &checksum(text).to_le_bytes()].concat();
        assert_ne!(digest(&sealed(b"one")), digest(&sealed(b"two")));
    }
}
