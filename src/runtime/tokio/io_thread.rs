//! I/O threads, each with an event loop of its own, and sockets that move between event loops.
#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "src/runtime is where the operating system may be used"
)]

use std::io;
use std::path::PathBuf;

use ::tokio::net::{TcpStream, UnixStream};
use ::tokio::runtime::{Builder, LocalOptions};
use ::tokio::task::unconstrained;

use super::network::Socket;
use crate::Detached;

/// The cores that affinity and cgroup allow.
pub(super) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// In the line of a core in /proc/stat, the fourth and fifth figures are idle times in hundredths of a second. Some
/// sandboxes show only zeros.
#[cfg(not(portable))]
pub(super) fn idle_time() -> Option<std::time::Duration> {
    let allowed = nix::sched::sched_getaffinity(nix::unistd::Pid::this()).ok()?;
    let idle = |line: &str| {
        let (core, figures) = line.strip_prefix("cpu")?.split_once(' ')?;
        let ticks = figures.split(' ').skip(3).take(2).flat_map(str::parse::<u64>);
        allowed.is_set(core.parse().ok()?).ok()?.then(|| ticks.sum::<u64>())
    };
    let ticks: u64 = std::fs::read_to_string("/proc/stat").ok()?.lines().filter_map(idle).sum();
    (ticks > 0).then(|| std::time::Duration::from_millis(10 * ticks))
}

/// Returns when the thread has its event loop, so that a lack of file descriptors is an error of this call.
pub(super) fn start<F: Future<Output = ()> + 'static>(
    name: String,
    main: impl FnOnce() -> F + Send + 'static,
) -> io::Result<()> {
    let (tell, outcome) = std::sync::mpsc::channel();
    let run = move || match Builder::new_current_thread().enable_all().build_local(LocalOptions::default()) {
        // A task that its own thread wakes needs no system call. The main future would. It serves many
        // sockets and yields by itself, so tokio must not ration its reads.
        Ok(runtime) => {
            tell.send(Ok(())).map(|()| _ = runtime.block_on(runtime.spawn_local(unconstrained(main()))))
        }
        Err(e) => tell.send(Err(e)),
    };
    std::thread::Builder::new().name(name).spawn(run)?;
    outcome.recv().map_err(io::Error::other)?
}

enum Loose {
    Tcp(std::net::TcpStream),
    Unix(std::os::unix::net::UnixStream, PathBuf),
}

pub(super) fn detach(socket: Socket) -> io::Result<Detached> {
    Ok(Box::new(match socket {
        Socket::Tcp(stream) => Loose::Tcp(stream.into_std()?),
        Socket::Unix(stream, path) => Loose::Unix(stream.into_std()?, path),
    }))
}

pub(super) fn attach(detached: Detached) -> io::Result<Socket> {
    Ok(match *detached.downcast().map_err(|_| io::ErrorKind::InvalidInput)? {
        Loose::Tcp(stream) => Socket::Tcp(TcpStream::from_std(stream)?),
        Loose::Unix(stream, path) => Socket::Unix(UnixStream::from_std(stream)?, path),
    })
}
