//! Child processes: those of snapshots, and those that modules ask for.

use std::ffi::{c_long, c_uint};
use std::hash::BuildHasher;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::task::{Context, Poll, ready};

use nix::fcntl::{FcntlArg, OFlag, fcntl, open};
use nix::libc;
use nix::sys::signal::{SigHandler, Signal, kill, signal};
use nix::sys::stat::Mode;
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, Pid};
use seawall_engine::Engine;
use seawall_engine::host::{Child, ChildWork};
use seawall_runtime::tokio::{descriptors, log};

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
    give_up_descriptors();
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

/// With the server's sockets in the child, clients would not notice that the parent has closed theirs. With its locked
/// files, no server could start while the child lives. The descriptors of modules stay.
fn give_up_descriptors() {
    for (number, identity) in descriptors::noted() {
        // SAFETY: the child has no other thread. If the number is not open, asking for its identity only fails.
        let descriptor = unsafe { BorrowedFd::borrow_raw(number) };
        if descriptors::identity(&descriptor) == Some(identity) {
            match open_again(descriptor) {
                // SAFETY: the number then stands for the same file, and keeps its owner.
                Some(file) => unsafe { libc::dup2(file.as_raw_fd(), number) },
                // SAFETY: its owner is a task of the node, which never runs in a child.
                None => unsafe { libc::close(number) },
            };
        }
    }
}

/// The same file without its lock, so that the child can still read cold values. Only Linux can do that, and not for a socket.
fn open_again(descriptor: BorrowedFd<'_>) -> Option<OwnedFd> {
    let flags = OFlag::from_bits_truncate(fcntl(descriptor, FcntlArg::F_GETFL).ok()?);
    let path = format!("/proc/self/fd/{}", descriptor.as_raw_fd());
    open(path.as_str(), flags & (OFlag::O_ACCMODE | OFlag::O_APPEND), Mode::empty()).ok()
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

/// Modules expect that the server has seeded the generators of the C library. Their tokens would repeat after each start.
pub fn seed_random_numbers() {
    unsafe extern "C" {
        safe fn srand(seed: c_uint);
        safe fn srandom(seed: c_uint);
        safe fn srand48(seed: c_long);
    }
    #[allow(
        clippy::disallowed_types,
        reason = "the seed must differ between starts, and modules are not simulated"
    )]
    let seed = std::hash::RandomState::new().hash_one(());
    srand(seed as c_uint);
    srandom(seed as c_uint);
    srand48(seed as c_long);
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
