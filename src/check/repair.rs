//! What `--check-aof` does before it changes a file: it takes the server's lock, and keeps what it will cut off.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use seawall::runtime::tokio::{DiskFile, Tokio, host};
use seawall::runtime::{File, OpenMode, Runtime, append_all};

use super::CHUNK_BYTES;

/// Locks the AOF to which a manifest or a file belongs, until the result is dropped. The lock of the AOF `NAME` is
/// `NAME.lock`, and the names of its files begin with `NAME.`.
pub fn lock(path: &Path) -> Result<Vec<DiskFile>, String> {
    let path = host::absolute_path(path).map_err(|e| format!("Can't read {}: {e}", path.display()))?;
    let name = format!("{}.", path.file_name().unwrap_or_default().to_string_lossy());
    let locks = name.match_indices('.').map(|(at, _)| path.with_file_name(format!("{}.lock", &name[..at])));
    // None is created: it would belong to the operator, and the server might be unable to open it.
    locks.filter(|lock| host::exists(lock)).map(|lock| lock_file(&lock)).collect()
}

fn lock_file(path: &Path) -> Result<DiskFile, String> {
    Tokio::open_locked(path).map_err(|e| match e.kind() {
        ErrorKind::WouldBlock => format!(
            "A server is using this AOF ({} is locked). Stop it first, or work on a copy. Nothing was changed.",
            path.display()
        ),
        _ => format!("Can't lock {}: {e}. Nothing was changed.", path.display()),
    })
}

/// Copies the bytes from `offset` on into a new file beside this one. Returns its path and the file, which is not synced.
pub fn copy_end(path: &Path, file: &DiskFile, offset: u64) -> io::Result<(PathBuf, DiskFile)> {
    let name = |number: u32| path.with_added_extension(format!("removed-{number}"));
    let kept = (1..=u32::MAX).map(name).find(|kept| !host::exists(kept)).ok_or(ErrorKind::AlreadyExists)?;
    let copy = Tokio::open(&kept, OpenMode::CreateNew)?;
    Tokio::copy_permissions(path, &kept);
    copy_from(file, offset, &copy).inspect_err(|_| drop(Tokio::remove(&kept)))?;
    Ok((kept, copy))
}

fn copy_from(file: &DiskFile, mut offset: u64, copy: &DiskFile) -> io::Result<()> {
    let mut chunk = vec![0; CHUNK_BYTES];
    while let read @ 1.. = file.read_at(&mut chunk, offset)? {
        append_all(copy, &chunk[..read])?;
        offset += read as u64;
    }
    Ok(())
}
