//! Reads and writes past the page cache, which counts against a cgroup and would hold values twice.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use std::fs::{File, Permissions, TryLockError};
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use seawall_base::disk::{Operation, Outcome, WRITE_ALIGNMENT};

use super::super::{descriptors, sync};
use super::system;

const SECTOR_BYTES: usize = 512;
/// A write is copied to aligned memory in pieces of this size.
const PIECE_BYTES: usize = 256 << 10;

pub(super) struct Uncached {
    file: File,
    /// Of reads. `None` if the file system refuses direct I/O: then pages are dropped after their use.
    alignment: Option<usize>,
}

/// A buffer, and where its `bytes` aligned bytes begin.
fn aligned(bytes: usize, alignment: usize) -> (Vec<u8>, usize) {
    let buffer = vec![0; bytes + alignment];
    let address = buffer.as_ptr().addr();
    (buffer, address.next_multiple_of(alignment) - address)
}

/// The smallest alignment that is worth a trial, or `None` if writes cannot be direct.
///
/// Most file systems refuse a direct request that is not aligned. btrfs serves it through the page cache, so a trial
/// proves nothing there: only whole blocks are direct.
fn least_alignment(is_btrfs: bool, block_bytes: usize) -> Option<usize> {
    if is_btrfs { (block_bytes <= WRITE_ALIGNMENT).then_some(WRITE_ALIGNMENT) } else { Some(SECTOR_BYTES) }
}

/// A read that is widened to whole sectors.
pub(super) struct AlignedRead {
    offset: u64,
    length: usize,
    buffer: Vec<u8>,
    /// Where the sectors begin in the buffer, and how many of their bytes come before those that were asked for.
    start: usize,
    before: usize,
}

impl AlignedRead {
    /// From where to read, and into what.
    pub fn target(&mut self) -> (u64, &mut [u8]) {
        (self.offset - self.before as u64, &mut self.buffer[self.start..])
    }

    pub fn into_bytes(mut self) -> Vec<u8> {
        self.buffer.truncate(self.start + self.before + self.length);
        self.buffer.drain(..self.start + self.before);
        self.buffer
    }

    pub fn into_urgent(self) -> Operation {
        Operation::Read { offset: self.offset, length: self.length, is_urgent: true }
    }
}

impl Uncached {
    /// Locks the file, and only then empties it.
    pub fn open(path: &Path) -> io::Result<Uncached> {
        let mut options = File::options();
        let file = options
            .read(true)
            .write(true)
            .create(true)
            .mode(0o600)
            .custom_flags(nix::libc::O_NOFOLLOW)
            .open(path)?;
        descriptors::note(&file);
        if let Err(TryLockError::WouldBlock) = file.try_lock() {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        file.set_len(0)?;
        // Some file systems have no permissions.
        let _ = file.set_permissions(Permissions::from_mode(0o600));
        let mut opened = Uncached { file, alignment: None };
        opened.choose_alignment();
        Ok(opened)
    }

    /// Tries what the disk accepts. If it is full, that remains unknown.
    fn choose_alignment(&mut self) {
        let block_bytes = self.file.metadata().map_or(WRITE_ALIGNMENT, |it| it.blksize() as usize);
        let least = least_alignment(system::is_on_btrfs(&self.file), block_bytes);
        self.alignment = least.filter(|_| system::set_direct(&self.file, true).is_ok());
        match self.write(0, &[0; WRITE_ALIGNMENT]) {
            Err(e) if e.kind() == io::ErrorKind::InvalidInput => self.alignment = None,
            Ok(()) if self.read(SECTOR_BYTES as u64, 1).is_ok() => {}
            _ => self.alignment = self.alignment.map(|_| WRITE_ALIGNMENT),
        }
        if self.alignment.is_none() {
            let _ = system::set_direct(&self.file, false);
            tracing::warn!(
                "The file system of flex-storage-path has no direct I/O. Cold values pass through the page cache."
            );
        }
    }

    pub fn run(&self, operation: Operation) -> Outcome {
        match operation {
            Operation::Read { offset, length, .. } => return self.read(offset, length),
            Operation::Write { offset, bytes } => self.write(offset, &bytes)?,
            Operation::Allocate { offset, length } => system::allocate(&self.file, offset, length)?,
            Operation::Release { offset, length } => system::punch_hole(&self.file, offset, length)?,
        }
        Ok(Vec::new())
    }

    /// Its descriptor, if it has direct I/O.
    pub fn direct_descriptor(&self) -> Option<RawFd> {
        self.alignment.map(|_| self.file.as_raw_fd())
    }

    pub fn prepare_read(&self, offset: u64, length: usize) -> AlignedRead {
        let alignment = self.alignment.unwrap_or(WRITE_ALIGNMENT);
        let before = (offset % alignment as u64) as usize;
        let bytes = (before + length).next_multiple_of(alignment);
        let (mut buffer, start) = aligned(bytes, alignment);
        buffer.truncate(start + bytes);
        AlignedRead { offset, length, buffer, start, before }
    }

    pub fn read(&self, offset: u64, length: usize) -> Outcome {
        let mut read = self.prepare_read(offset, length);
        let (offset, buffer) = read.target();
        self.file.read_exact_at(buffer, offset)?;
        if self.alignment.is_none() {
            system::drop_pages(&self.file, offset, buffer.len() as u64);
        }
        Ok(read.into_bytes())
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let (mut buffer, start) = aligned(bytes.len().min(PIECE_BYTES), WRITE_ALIGNMENT);
        for (piece, offset) in bytes.chunks(PIECE_BYTES).zip((offset..).step_by(PIECE_BYTES)) {
            let copy = &mut buffer[start..][..piece.len()];
            copy.copy_from_slice(piece);
            self.file.write_all_at(copy, offset)?;
        }
        if self.alignment.is_none() {
            // Only now does an error show, and only clean pages can be dropped.
            sync::data(&self.file)?;
            system::drop_pages(&self.file, offset, bytes.len() as u64);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::least_alignment;

    #[test]
    fn only_whole_blocks_count_as_direct_on_btrfs() {
        assert_eq!(least_alignment(true, 4096), Some(4096));
        assert_eq!(least_alignment(true, 65536), None);
        assert_eq!(least_alignment(false, 4096), Some(512));
        assert_eq!(least_alignment(false, 65536), Some(512));
    }
}
