//! What the tools do differently on macOS.

use std::fs::File;
use std::io;

use nix::errno::Errno;

/// Whether nothing of Linux's own may be used: on other systems, and in a build that tests their code on Linux.
pub const IS_PORTABLE: bool = cfg!(any(not(target_os = "linux"), feature = "portable"));

/// Makes a file durable. On macOS the standard library uses `F_FULLFSYNC`, which some file systems refuse, such as network
/// shares. Then `fsync` is the most that can be done.
pub fn sync(file: &File) -> io::Result<()> {
    file.sync_all().or_else(|e| match e.raw_os_error().map(Errno::from_raw) {
        Some(Errno::ENOTSUP | Errno::ENOTTY | Errno::EINVAL) if IS_PORTABLE => Ok(nix::unistd::fsync(file)?),
        _ => Err(e),
    })
}

/// For the error of setting an option of a socket. On macOS that is EINVAL if the other end has reset the connection.
pub fn as_reset(error: io::Error) -> io::Error {
    let is_reset = IS_PORTABLE && error.raw_os_error() == Some(Errno::EINVAL as i32);
    if is_reset { Errno::ECONNRESET.into() } else { error }
}
