//! The calls for direct I/O, which only Linux has. Elsewhere the file is an ordinary one.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

pub(crate) use calls::*;

#[cfg(not(portable))]
mod calls {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    use nix::errno::Errno;
    use nix::fcntl::{FallocateFlags, FcntlArg, OFlag, PosixFadviseAdvice, fallocate, fcntl, posix_fadvise};
    use nix::sys::statfs::{BTRFS_SUPER_MAGIC, TMPFS_MAGIC, fstatfs, statfs};

    pub fn set_direct(file: &File, is_direct: bool) -> io::Result<()> {
        fcntl(file, FcntlArg::F_SETFL(if is_direct { OFlag::O_DIRECT } else { OFlag::empty() }))?;
        Ok(())
    }

    /// After a failure a part may be allocated, which other files need more.
    pub fn allocate(file: &File, offset: u64, length: usize) -> io::Result<()> {
        change(file, FallocateFlags::empty(), offset, length)
            .inspect_err(|_| _ = punch_hole(file, offset, length))
    }

    pub fn punch_hole(file: &File, offset: u64, length: usize) -> io::Result<()> {
        change(
            file,
            FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE,
            offset,
            length,
        )
    }

    fn change(file: &File, flags: FallocateFlags, offset: u64, length: usize) -> io::Result<()> {
        match fallocate(file, flags, offset as i64, length as i64) {
            Err(Errno::EOPNOTSUPP | Errno::ENOSYS) => Ok(()),
            changed => Ok(changed?),
        }
    }

    pub fn drop_pages(file: &File, offset: u64, length: u64) {
        let _ = posix_fadvise(file, offset as i64, length as i64, PosixFadviseAdvice::POSIX_FADV_DONTNEED);
    }

    pub fn is_on_btrfs(file: &File) -> bool {
        fstatfs(file).is_ok_and(|it| it.filesystem_type() == BTRFS_SUPER_MAGIC)
    }

    pub fn is_in_memory(directory: &Path) -> bool {
        statfs(directory).is_ok_and(|it| it.filesystem_type() == TMPFS_MAGIC)
    }
}

#[cfg(portable)]
mod calls {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    pub fn set_direct(_: &File, _: bool) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub fn allocate(_: &File, _: u64, _: usize) -> io::Result<()> {
        Ok(())
    }

    pub fn punch_hole(_: &File, _: u64, _: usize) -> io::Result<()> {
        Ok(())
    }

    pub fn drop_pages(_: &File, _: u64, _: u64) {}

    pub fn is_on_btrfs(_: &File) -> bool {
        false
    }

    pub fn is_in_memory(_: &Path) -> bool {
        false
    }
}
