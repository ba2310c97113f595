//! Reads whole files: configuration, users, certificates and keys.
//!
//! The length that the system reports is only a hint: it is 0 for pipes and for the files in /proc. A pipe gives its
//! content once, and may keep its reader waiting. So pipes and devices are read only before the node runs.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::disk;

/// Limit on what a source gives beyond its reported length, because some never end.
const STREAM_MEGABYTES_MAX: u64 = 64;

/// What [`keep`] has read.
static KEPT: Mutex<BTreeMap<PathBuf, Vec<u8>>> = Mutex::new(BTreeMap::new());

fn kept() -> MutexGuard<'static, BTreeMap<PathBuf, Vec<u8>>> {
    KEPT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Reads a file of any kind to its end. It waits for the writer of a pipe, so it is only for the start.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    read_opened(std::fs::File::open(disk::reachable(path))?)
}

/// Reads standard input to its end.
pub fn read_standard_input() -> io::Result<Vec<u8>> {
    read_to_end(io::stdin(), 0)
}

/// Whether this is a pipe or a device other than /dev/null, so that its content cannot be read again.
pub fn is_stream(path: &Path) -> bool {
    let found = std::fs::metadata(disk::reachable(path));
    path != Path::new("/dev/null") && found.is_ok_and(|found| !found.is_file() && !found.is_dir())
}

/// Reads a pipe now, and keeps its content for each later `Runtime::read_file`. Does nothing for a regular file.
pub fn keep(path: &Path) -> io::Result<()> {
    // A process in the background loses its standard input, whatever kind of file that is.
    if (is_stream(path) || path == Path::new("/dev/stdin")) && !kept().contains_key(path) {
        let bytes = read(path)?;
        kept().insert(path.to_owned(), bytes);
    }
    Ok(())
}

/// Reads a file for a running node, without waiting for another process. A pipe is refused unless it was kept: it
/// would look like an empty file.
pub(super) fn read_without_waiting(path: &Path) -> io::Result<Vec<u8>> {
    if is_stream(path) {
        let refusal = || io::Error::other("it is not a regular file, and can only be read at the start");
        return kept().get(path).cloned().ok_or_else(refusal);
    }
    read_opened(disk::open_for_reading(&disk::reachable(path))?)
}

fn read_opened(file: std::fs::File) -> io::Result<Vec<u8>> {
    let reported_bytes = file.metadata()?.len();
    read_to_end(file, reported_bytes)
}

fn read_to_end(source: impl Read, reported_bytes: u64) -> io::Result<Vec<u8>> {
    let limit = reported_bytes.saturating_add(STREAM_MEGABYTES_MAX << 20);
    let (mut source, mut bytes) = (source.take(limit), Vec::new());
    source.read_to_end(&mut bytes)?;
    if source.limit() == 0 && source.into_inner().read(&mut [0])? > 0 {
        let text = format!("it does not end within {STREAM_MEGABYTES_MAX} MB");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
    }
    Ok(bytes)
}
