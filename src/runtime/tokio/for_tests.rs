//! What only a server has that `seawall test-server` has started: a wall clock that can be moved, and a socket to that tool.
//!
//! The socket is the standard input. The server writes one byte to it when it listens, and ends when the socket does. So
//! it does not outlast the tool, even if that is killed.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

static IS_ON: AtomicBool = AtomicBool::new(false);
static OFFSET_MICROS: AtomicI64 = AtomicI64::new(0);

/// Makes this process a server for tests. Call it before the node starts.
pub fn begin() -> io::Result<()> {
    IS_ON.store(true, Relaxed);
    // A thread of its own also ends a server that is busy with an endless script.
    let end_with_input = || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        // Nothing is worth saving, and `exit` would run the handlers of libraries beside the other threads.
        let _ = kill(Pid::this(), Signal::SIGKILL);
    };
    std::thread::Builder::new().name("seawall-parent".into()).spawn(end_with_input).map(drop)
}

/// Tells the tool that the ports are this server's. It has no effect in other servers.
pub fn tell_listening() {
    if is_on() {
        // After an error the tool has ended, and so will this process.
        let _ = nix::unistd::write(io::stdin(), b"\n");
    }
}

pub(super) fn is_on() -> bool {
    IS_ON.load(Relaxed)
}

#[inline]
pub(super) fn offset_micros() -> i64 {
    OFFSET_MICROS.load(Relaxed)
}

pub(super) fn set_offset(offset: Duration) {
    assert!(is_on(), "only the clock of a server for tests moves");
    OFFSET_MICROS.store(offset.as_micros() as i64, Relaxed);
}
