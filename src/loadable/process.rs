//! Child processes: those of snapshots, and those that modules ask for.

use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::task::{Context, Poll, ready};

use nix::libc;
use nix::sys::signal::{SigHandler, Signal, kill, signal};
use nix::sys::socket::{SockaddrStorage, getsockname};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, Pid};
use seawall_engine::Engine;
use seawall_engine::host::{Child, ChildWork};
use seawall_runtime::tokio::log;

use crate::ffi::Errno;
use crate::scope::Scope;
use crate::{lock, wake};

const READ_BYTES: usize = 256 << 10;

/// Returns `None` in the child.
pub fn fork() -> Result<Option<Pid>, Errno> {
    let parent = Pid::this();
    // SAFETY: the allocators prepare for it, and the child takes no other lock that a thread may hold.
    if let ForkResult::Parent { child } = unsafe { nix::unistd::fork() }? {
        return Ok(Some(child));
    }
    wake::become_child();
    log::tell_child();
    for number in [Signal::SIGTERM, Signal::SIGINT] {
        // SAFETY: the default is no handler.
        let _ = unsafe { signal(number, SigHandler::SigDfl) };
    }
    end_with(parent);
    close_sockets();
    Ok(None)
}

/// If memory runs out, the system should end the child and not the server.
fn end_with(parent: Pid) {
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    {
        let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
        // The signal comes when the forking thread ends, which a module's may do early.
        if lock::is_node_thread() {
            let _ = nix::sys::prctl::set_pdeathsig(Signal::SIGKILL);
        }
    }
    if Pid::parent() != parent {
        exit(1);
    }
}

/// Otherwise clients would not notice that the parent has closed theirs. A pair of sockets has no address, and stays.
fn close_sockets() {
    let names = std::fs::read_dir("/dev/fd").into_iter().flatten().flatten();
    let descriptors =
        Vec::from_iter(names.filter_map(|entry| entry.file_name().to_str()?.parse::<RawFd>().ok()));
    for descriptor in descriptors
        .into_iter()
        .filter(|it| *it > libc::STDERR_FILENO && getsockname(*it).is_ok_and(has_address))
    {
        // SAFETY: its owner is a task of the node, which never runs in a child.
        unsafe { libc::close(descriptor) };
    }
}

/// For a socket without a name, macOS reports a path that consists of zero bytes.
fn has_address(address: SockaddrStorage) -> bool {
    let is_name = |path: &Path| path.as_os_str().as_encoded_bytes().iter().any(|byte| *byte != 0);
    address.as_unix_addr().is_none_or(|unix| unix.path().is_some_and(is_name))
}

/// Ends the process without the handlers of the C library and of modules.
pub fn exit(code: i32) -> ! {
    // SAFETY: it needs nothing.
    unsafe { libc::_exit(code) }
}

/// Waits for a child on another thread, and passes on its exit code and its signal.
pub fn on_exit(child: Pid, then: impl FnOnce(i32, i32) + Send + 'static) {
    let wait =
        move || match std::iter::repeat_with(|| waitpid(child, None)).find(|it| *it != Err(Errno::EINTR)) {
            Some(Ok(WaitStatus::Exited(_, code))) => then(code, 0),
            Some(Ok(WaitStatus::Signaled(_, signal, _))) => then(-1, signal as i32),
            _ => then(-1, 0),
        };
    if let Err(e) = std::thread::Builder::new().name("child".into()).spawn(wait) {
        tracing::warn!("Can't wait for the child process {child}: {e}");
    }
}

/// After a fork, a write to a huge page copies all of it.
pub fn prepare_for_forks() {
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    let _ = nix::sys::prctl::set_thp_disable(true);
}

struct SnapshotChild {
    pid: Pid,
    socket: tokio::net::UnixStream,
}

pub fn fork_snapshot(engine: &mut Engine, work: ChildWork<'_>) -> io::Result<Box<dyn Child>> {
    if !lock::is_node_thread() || wake::is_child() {
        return Err(io::Error::other("a module's thread can't begin a snapshot"));
    }
    let (reader, mut writer) = UnixStream::pair()?;
    reader.set_nonblocking(true)?;
    let socket = tokio::net::UnixStream::from_std(reader)?;
    // Modules have handlers that run around a fork.
    match Scope::of(None, false).enter(engine, fork)? {
        Some(pid) => {
            tracing::info!("The child process {pid} makes the snapshot");
            Ok(Box::new(SnapshotChild { pid, socket }))
        }
        None => {
            // Then a write fails once the parent has ended. Only Linux would kill the child.
            // SAFETY: the child exits without using or dropping the socket.
            unsafe { libc::close(socket.as_raw_fd()) };
            exit(work(engine, &mut writer).is_err().into())
        }
    }
}

impl Child for SnapshotChild {
    fn poll_read(&mut self, cx: &mut Context<'_>, to: &mut Vec<u8>) -> Poll<io::Result<usize>> {
        to.reserve(READ_BYTES);
        loop {
            ready!(self.socket.poll_read_ready(cx))?;
            match self.socket.try_read_buf(to) {
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => {}
                read => return Poll::Ready(read),
            }
        }
    }
}

impl Drop for SnapshotChild {
    fn drop(&mut self) {
        let _ = kill(self.pid, Signal::SIGKILL);
        on_exit(self.pid, |_, _| ());
    }
}
