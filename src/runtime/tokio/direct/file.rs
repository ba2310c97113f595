//! Reads and writes past the page cache, which counts against a cgroup and would hold values twice.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use std::fs::{File, Permissions, TryLockError};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use seawall_base::disk::{Operation, Outcome, WRITE_ALIGNMENT};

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
        self.alignment = system::set_direct(&self.file, true).ok().map(|()| SECTOR_BYTES);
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

    pub fn read(&self, offset: u64, length: usize) -> Outcome {
        let alignment = self.alignment.unwrap_or(WRITE_ALIGNMENT);
        let before = (offset % alignment as u64) as usize;
        let (offset, bytes) = (offset - before as u64, (before + length).next_multiple_of(alignment));
        let (mut buffer, start) = aligned(bytes, alignment);
        self.file.read_exact_at(&mut buffer[start..][..bytes], offset)?;
        if self.alignment.is_none() {
            system::drop_pages(&self.file, offset, bytes as u64);
        }
        buffer.truncate(start + before + length);
        buffer.drain(..start + before);
        Ok(buffer)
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
            self.file.sync_data()?;
            system::drop_pages(&self.file, offset, bytes.len() as u64);
        }
        Ok(())
    }
}
