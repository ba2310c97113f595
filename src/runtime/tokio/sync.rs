//! Makes what was written to a file durable.
//!
//! On macOS `fsync` leaves the data in the cache of the drive, so the standard library uses `F_FULLFSYNC` there. Some file
//! systems, such as network shares, refuse that. Then `fsync` is the most that can be done.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use std::fs::File;
use std::io;

use nix::errno::Errno;

/// Syncs the content, and the metadata that are needed to read it.
pub(super) fn data(file: &File) -> io::Result<()> {
    file.sync_data().or_else(|e| after_failure(file, e))
}

/// Syncs the content and all metadata.
pub(super) fn all(file: &File) -> io::Result<()> {
    file.sync_all().or_else(|e| after_failure(file, e))
}

/// A sync that has really failed is not repeated: a second one may succeed although the data are lost.
fn after_failure(file: &File, error: io::Error) -> io::Result<()> {
    let code = error.raw_os_error().map(Errno::from_raw);
    let is_refused = matches!(code, Some(Errno::ENOTSUP | Errno::ENOTTY | Errno::EINVAL));
    if cfg!(portable) && is_refused { Ok(nix::unistd::fsync(file)?) } else { Err(error) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refused_sync_is_replaced_and_only_on_the_portable_path() {
        let file = File::open(std::env::current_exe().unwrap()).unwrap();
        let is_replaced = |code: Errno| after_failure(&file, code.into()).is_ok();
        assert_eq!(is_replaced(Errno::ENOTSUP), cfg!(portable));
        assert!(!is_replaced(Errno::EIO) && !is_replaced(Errno::ENOSPC));
    }
}
