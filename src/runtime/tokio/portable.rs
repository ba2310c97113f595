//! Calls that macOS has, but for which `nix` offers a safe function only on Linux.
#![allow(unsafe_code)]
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use std::io;

use nix::libc;
use nix::unistd::{ForkResult, dup2_stderr, dup2_stdin, dup2_stdout, fork, setsid};

/// Goes on as a child in a session of its own, while the parent ends. The process must have no other thread yet.
pub(super) fn leave_terminal() -> io::Result<()> {
    let null = std::fs::File::options().read(true).write(true).open("/dev/null")?;
    // SAFETY: no other thread can hold a lock, except that of jemalloc, which prepares for a fork.
    if let ForkResult::Parent { .. } = unsafe { fork() }? {
        // SAFETY: it needs nothing. Buffers and destructors belong to the child now.
        unsafe { libc::_exit(0) }
    }
    setsid()?;
    Ok(dup2_stdin(&null).and(dup2_stdout(&null)).and(dup2_stderr(&null))?)
}

/// Physical memory in bytes; 0 if it is not known.
pub(super) fn system_memory_bytes() -> u64 {
    // SAFETY: it takes only a number.
    let value = |name| u64::try_from(unsafe { libc::sysconf(name) }).unwrap_or(0);
    value(libc::_SC_PHYS_PAGES) * value(libc::_SC_PAGESIZE)
}
