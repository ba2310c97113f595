//! Files. The event loop writes to the page cache, as in Redis. Syncing files and freeing large ones happens
//! on other threads.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use super::super::{Appended, Appending, File, LaterRead, OpenMode, append_counted, read_new};
use super::giving_way::{PIECE_BYTES, give_way};
use super::{permissions, pool, sync};

use std::future::Future;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, PoisonError, RwLock};

use nix::errno::Errno;

/// An open file.
#[derive(Debug)]
pub struct DiskFile {
    /// The file, opened in append mode, or only for reading.
    append: Arc<std::fs::File>,
    /// The same file, opened for writing at a position: in append mode the position would be ignored.
    positioned: Option<std::fs::File>,
    /// Number of bytes that the event loop has appended.
    appended: Arc<AtomicU64>,
}

impl File for DiskFile {
    fn append(&self, bytes: &[u8]) -> io::Result<usize> {
        let written = uninterrupted(|| (&*self.append).write(bytes))?;
        // A thread that reads this sum also sees the write, so its sync covers it.
        self.appended.fetch_add(written as u64, Ordering::Release);
        Ok(written)
    }

    fn append_aside(
        &self,
        bytes: Vec<u8>,
        needs_sync: bool,
    ) -> impl Future<Output = io::Result<()>> + 'static {
        let file = self.append.clone();
        let job = pool::BACKGROUND.run(move || {
            bytes
                .chunks(PIECE_BYTES)
                .inspect(|_| give_way())
                .try_for_each(|piece| (&*file).write_all(piece))?;
            if needs_sync { sync::data(&file) } else { Ok(()) }
        });
        async move { job.await? }
    }

    fn append_on_pool(&self, bytes: Vec<u8>) -> impl Future<Output = Appended> + 'static {
        let file = self.append.clone();
        let job = pool::IO.run(move || append_counted(&bytes, |rest| uninterrupted(|| (&*file).write(rest))));
        async move { job.await.map_err(|e| (0, e))? }
    }

    fn begin_append(&self, bytes: Vec<u8>) -> Appending {
        let (file, (tell, told)) = (self.append.clone(), mpsc::sync_channel(1));
        let append = move || append_counted(&bytes, |rest| uninterrupted(|| (&*file).write(rest)));
        drop(pool::IO.run(move || tell.send(append())));
        Box::new(move |timeout| match told.recv_timeout(timeout) {
            Ok(appended) => Some(appended),
            Err(RecvTimeoutError::Timeout) => None,
            Err(e) => Some(Err((0, io::Error::other(e)))),
        })
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        uninterrupted(|| self.append.read_at(buffer, offset))
    }

    fn read_later(&self, bytes: usize, offset: u64) -> LaterRead {
        let file = self.append.clone();
        Box::new(move || read_new(bytes, |buffer| uninterrupted(|| file.read_at(buffer, offset))))
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        let Some(file) = &self.positioned else { return Err(io::ErrorKind::PermissionDenied.into()) };
        uninterrupted(|| file.write_at(bytes, offset))
    }

    fn length(&self) -> io::Result<u64> {
        self.append.metadata().map(|m| m.len())
    }

    fn changed_at(&self) -> Option<crate::UnixTime> {
        let status = self.append.metadata().ok()?;
        Some(crate::UnixTime(status.ctime().checked_mul(1_000_000)?.checked_add(status.ctime_nsec() / 1000)?))
    }

    fn created_at(&self) -> Option<crate::UnixTime> {
        let age = self.append.metadata().ok()?.created().ok()?.duration_since(std::time::UNIX_EPOCH).ok()?;
        age.as_micros().try_into().ok().map(crate::UnixTime)
    }

    fn is_at(&self, path: &Path) -> bool {
        match (self.append.metadata(), std::fs::metadata(reachable(path))) {
            (Ok(open), Ok(named)) => (open.dev(), open.ino()) == (named.dev(), named.ino()),
            _ => !is_missing(path),
        }
    }

    fn drop_pages(&self, end: u64) {
        // The system keeps a page of which only a part is named. To it, a length of 0 would mean the whole file.
        let Some(length @ 1..) = end.checked_sub(1) else { return };
        let file = self.append.clone();
        drop(pool::BACKGROUND.run(move || super::direct::system::drop_pages(&file, 1, length)));
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.append.set_len(length)
    }

    fn sync(&self) -> impl Future<Output = io::Result<u64>> + 'static {
        let (file, appended) = (self.append.clone(), self.appended.clone());
        let before = appended.load(Ordering::Relaxed);
        let job = pool::IO.run(move || {
            // More may have been appended while this job waited for a thread.
            let since = appended.load(Ordering::Acquire) - before;
            sync::data(&file).map(|()| since)
        });
        async move { job.await? }
    }
}

/// Repeats an operation that a signal has interrupted. Some network file systems return this error, although
/// files should not. For other operations the standard library repeats them.
fn uninterrupted<T>(mut operation: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match operation() {
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            done => return done,
        }
    }
}

/// Ignores the errors of file systems that cannot sync a directory, such as shared folders of virtual
/// machines. Names are as durable there as they can be.
fn passable(synced: io::Result<()>) -> io::Result<()> {
    let code = synced.as_ref().err().and_then(io::Error::raw_os_error).map(Errno::from_raw);
    if matches!(code, Some(Errno::EINVAL | Errno::EBADF)) { Ok(()) } else { synced }
}

/// The working directory, as an absolute path.
static HERE: RwLock<PathBuf> = RwLock::new(PathBuf::new());

/// Changes the working directory.
pub(super) fn change_directory(path: &Path) -> io::Result<()> {
    std::env::set_current_dir(path)?;
    let now = std::env::current_dir()?;
    *HERE.write().unwrap_or_else(PoisonError::into_inner) = now;
    Ok(())
}

/// A path relative to the working directory, if the file is in it. So the file is found even if the directory
/// was moved, or if this process may not enter one of its parents.
pub(super) fn reachable(path: &Path) -> PathBuf {
    let here = HERE.read().unwrap_or_else(PoisonError::into_inner);
    match path.strip_prefix(&*here) {
        Ok(rest) if path.is_absolute() && here.is_absolute() => Path::new(".").join(rest),
        _ => path.to_owned(),
    }
}

pub(super) fn is_missing(path: &Path) -> bool {
    std::fs::metadata(reachable(path))
        .is_err_and(|e| matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory))
}

/// Does not wait for a writer if the file is a named pipe.
pub(super) fn open_for_reading(path: &Path) -> io::Result<std::fs::File> {
    std::fs::OpenOptions::new().read(true).custom_flags(nix::libc::O_NONBLOCK).open(path)
}

pub(super) fn open(path: &Path, mode: OpenMode) -> io::Result<DiskFile> {
    let path = &reachable(path);
    if mode == OpenMode::Read {
        return Ok(DiskFile {
            append: Arc::new(open_for_reading(path)?),
            positioned: None,
            appended: Arc::default(),
        });
    }
    let mut options = std::fs::OpenOptions::new();
    let append =
        options.read(true).append(true).create(true).create_new(mode == OpenMode::CreateNew).open(path)?;
    let positioned = std::fs::OpenOptions::new().write(true).open(path)?;
    Ok(DiskFile { append: Arc::new(append), positioned: Some(positioned), appended: Arc::default() })
}

/// It also opens a file with the attribute `a`, which allows only appending.
pub(super) fn open_private(path: &Path) -> io::Result<DiskFile> {
    let file =
        std::fs::OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(reachable(path));
    let file = file.or_else(|e| standard_stream(path).ok_or(e))?;
    Ok(DiskFile { append: Arc::new(file), positioned: None, appended: Arc::default() })
}

/// The standard output or error, if the path leads to it. `/dev/stdout` cannot be opened if it is a socket, as under
/// systemd, or a pipe of another user.
pub(super) fn standard_stream(path: &Path) -> Option<std::fs::File> {
    let named = std::fs::metadata(reachable(path)).ok()?;
    let streams = [io::stdout().as_fd().try_clone_to_owned(), io::stderr().as_fd().try_clone_to_owned()];
    let is_named = |open: std::fs::Metadata| (open.dev(), open.ino()) == (named.dev(), named.ino());
    streams.into_iter().flatten().map(std::fs::File::from).find(|it| it.metadata().is_ok_and(is_named))
}

/// The file is created private, so that nobody can open it before it has its mode. Its owner can always read and write it.
pub(super) fn open_with_mode(path: &Path, mode: u32) -> io::Result<DiskFile> {
    let created = open_private(path)?;
    // Some file systems have no modes, and an existing file may be another user's.
    let _ = created.append.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(mode | 0o600));
    open(path, OpenMode::ReadWrite)
}

pub(super) fn open_locked(path: &Path) -> io::Result<DiskFile> {
    let file = open(path, OpenMode::ReadWrite)?;
    super::descriptors::note(&file.append);
    match file.append.try_lock() {
        Err(std::fs::TryLockError::WouldBlock) => Err(io::ErrorKind::WouldBlock.into()),
        _ => Ok(file),
    }
}

pub(super) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    let (from, to) = (&reachable(from), &reachable(to));
    let replaced = open_for_reading(to).ok();
    let renamed = std::fs::rename(from, to);
    close_elsewhere(replaced);
    renamed
}

pub(super) fn copy_permissions(from: &Path, to: &Path) {
    permissions::copy(&reachable(from), &reachable(to));
}

pub(super) fn remove(path: &Path) -> io::Result<()> {
    let path = &reachable(path);
    let removed = open_for_reading(path).ok();
    let result = std::fs::remove_file(path);
    close_elsewhere(removed);
    result
}

/// Closes a file without a name on another thread. When the last user closes such a file, the operating
/// system frees its blocks, which takes milliseconds for each ten megabytes. Callers keep the file open while
/// they remove its name, so that this does not happen on the event loop.
fn close_elsewhere(file: Option<std::fs::File>) {
    if let Some(file) = file {
        drop(pool::BACKGROUND.run(move || drop(file)));
    }
}

pub(super) fn list(directory: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(reachable(directory))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

pub(super) fn create_directory(path: &Path) -> io::Result<()> {
    std::fs::create_dir_all(reachable(path))
}

pub(super) fn sync_directory(path: &Path) -> impl Future<Output = io::Result<()>> + 'static {
    // Opened now, because the working directory may change before the job runs.
    let opened = std::fs::File::open(reachable(path));
    let job = pool::IO.run(move || passable(sync::all(&opened?)));
    async move { job.await? }
}

/// `None` also for a file system that tells no size. Root may use the blocks that are reserved for it.
#[allow(clippy::unnecessary_cast, reason = "the types differ between systems")]
pub(super) fn free_bytes(directory: &Path, is_root: bool) -> Option<u64> {
    let figures = nix::sys::statvfs::statvfs(directory).ok().filter(|figures| figures.blocks() > 0)?;

    let blocks = if is_root { figures.blocks_free() } else { figures.blocks_available() };
    Some((blocks as u64).saturating_mul(figures.fragment_size() as u64))
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interrupted_operations_are_tried_again() {
        let mut answers =
            vec![Ok(5), Err(io::ErrorKind::Interrupted.into()), Err(io::ErrorKind::Interrupted.into())];
        let done = uninterrupted(|| answers.pop().expect("it is not tried after a success"));
        assert_eq!(done.ok(), Some(5));
    }

    #[test]
    fn only_a_directory_that_cannot_be_synced_at_all_is_passed_over() {
        let synced = |code: Errno| passable(Err(code.into())).is_ok();
        assert!(synced(Errno::EINVAL) && synced(Errno::EBADF));
        assert!(!synced(Errno::EIO) && !synced(Errno::ENOSPC));
    }
}
