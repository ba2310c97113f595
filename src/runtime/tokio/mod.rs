//! The production runtime. One thread runs the event loop on tokio's `LocalRuntime`. Blocking work runs on a
//! small pool of threads.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this is the door that the rule points to"
)]

#[cfg(not(portable))]
mod aio;
pub mod allocator;
mod crash;
#[doc(hidden)]
pub mod descriptors;
mod direct;
mod disk;
#[doc(hidden)]
pub mod for_tests;
mod giving_way;
pub mod host;
pub mod input;
mod io_thread;
pub mod log;
mod log_line;
mod memory_limit;
mod names;
mod network;
pub mod oom;
mod permissions;
mod pool;
#[cfg(portable)]
mod portable;
mod process;
mod program;
#[cfg(portable)]
mod relayed;
mod stopwatch;
pub mod supervisor;
mod sync;
#[cfg_attr(portable, path = "no_together.rs")]
mod together;

pub use disk::DiskFile;
pub use network::{Socket, SocketListener};
#[doc(hidden)]
pub use together::combine_system_calls;

use super::direct::{DirectFile, FileSystem};
use super::{
    Detached, Monotonic, OpenMode, Phase, ProcessCpu, ProcessMemory, Program, Runtime, SentAside, UnixTime,
};

use std::future::Future;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::{Duration, Instant};

use nix::sys::time::TimeSpec;
use nix::time::{ClockId, clock_gettime};

/// The [`Runtime`] for production, on tokio.
#[derive(Debug)]
pub struct Tokio;

/// A clock that goes on while the machine is suspended, so that a lease ends in time.
#[cfg(not(portable))]
const MONOTONIC_CLOCK: ClockId = ClockId::CLOCK_BOOTTIME;
#[cfg(portable)]
const MONOTONIC_CLOCK: ClockId = ClockId::CLOCK_MONOTONIC;

/// After a longer yield a slice adds little to the clients' delay, and a second yield would halve the speed of long work.
const SHORT_YIELD: Duration = Duration::from_micros(300);

impl Tokio {
    /// Runs a node's main task to its end on this thread.
    pub fn run<T>(main: impl Future<Output = T> + 'static) -> io::Result<T>
    where
        T: 'static,
    {
        Tokio::run_with_hooks(None, main)
    }

    /// [`Tokio::run`], with functions that its thread calls before and after it sleeps.
    #[doc(hidden)]
    pub fn run_with_hooks<T: 'static>(
        hooks: Option<[fn(); 2]>,
        main: impl Future<Output = T> + 'static,
    ) -> io::Result<T> {
        process::give_memory_back_soon();
        pool::start_all()?;
        let mut builder = ::tokio::runtime::Builder::new_current_thread();
        if let Some([before, after]) = hooks {
            builder.on_thread_park(before).on_thread_unpark(after);
        }
        let runtime = builder.enable_all().build_local(::tokio::runtime::LocalOptions::default())?;
        let result = runtime.block_on(main);
        runtime.shutdown_background();
        Ok(result)
    }
}

impl Runtime for Tokio {
    type Stream = Socket;
    type Listener = SocketListener;
    type File = DiskFile;

    #[inline]
    fn now() -> Monotonic {
        // `Instant::now()` takes one and a half times as long. Every supported system has these clocks.
        let now = clock_gettime(MONOTONIC_CLOCK).unwrap_or(TimeSpec::new(0, 0));
        Monotonic(now.tv_sec() as u64 * 1_000_000_000 + now.tv_nsec() as u64)
    }

    #[inline]
    fn stopwatch() -> Monotonic {
        stopwatch::read(Self::now)
    }

    #[inline]
    fn wall_clock() -> UnixTime {
        let now = clock_gettime(ClockId::CLOCK_REALTIME).unwrap_or(TimeSpec::new(0, 0));
        // Unsigned division is cheaper.
        let micros = i64::from(now.tv_nsec() as u32 / 1000);
        UnixTime(now.tv_sec() * 1_000_000 + micros + for_tests::offset_micros())
    }

    fn has_movable_clock() -> bool {
        for_tests::is_on()
    }

    fn set_wall_clock_offset(offset: Duration) {
        for_tests::set_offset(offset);
    }

    fn random() -> u64 {
        // Each new `RandomState` has other keys, which the standard library derives from the operating
        // system's random numbers.
        RandomState::new().hash_one(0u64)
    }

    fn spawn(future: impl Future<Output = ()> + 'static) {
        ::tokio::task::spawn_local(future);
    }

    fn blocking<T: Send + 'static>(
        f: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = io::Result<T>> + 'static {
        pool::IO.run(f)
    }

    fn run_aside<T: Send + 'static>(
        f: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = io::Result<T>> + 'static {
        pool::for_snapshots().run(f)
    }

    fn give_way() {
        giving_way::give_way();
    }

    fn send_aside<B: AsRef<[u8]> + Send + 'static>(stream: &Socket, pieces: Vec<B>) -> SentAside {
        let socket = stream.duplicate();
        Box::pin(Self::run_aside(move || {
            socket.map_or(0, |socket| network::send_giving_way(&socket, &pieces))
        }))
    }

    fn without_budget<F: Future + 'static>(future: F) -> impl Future<Output = F::Output> + 'static {
        ::tokio::task::coop::unconstrained(future)
    }

    fn yield_now() -> impl Future<Output = ()> + 'static {
        // If the task woke itself instead, tokio would run it dozens of times before it polls the network.
        ::tokio::task::yield_now()
    }

    async fn yield_between_slices() {
        let began = Self::stopwatch();
        Self::yield_now().await;
        // tokio queues this task behind those with network events, but before their second run.
        if Self::stopwatch() - began < SHORT_YIELD {
            super::yield_to_ready().await;
        }
    }

    fn cores() -> usize {
        io_thread::cores()
    }

    #[cfg(not(portable))]
    fn idle_time() -> Option<Duration> {
        io_thread::idle_time()
    }

    fn start_io_thread<F: Future<Output = ()> + 'static>(
        name: String,
        main: impl FnOnce() -> F + Send + 'static,
    ) -> io::Result<()> {
        io_thread::start(name, main)
    }

    async fn sleep_briefly(duration: Duration) {
        // tokio's timers count milliseconds.
        std::thread::sleep(duration);
        Self::yield_now().await;
    }

    fn start_lane<F: Future<Output = ()> + 'static>(
        name: String,
        main: impl FnOnce() -> F + Send + 'static,
    ) -> io::Result<()> {
        Self::start_io_thread(name, main)
    }

    fn nap(duration: Duration) -> impl Future<Output = ()> + 'static {
        Self::sleep_briefly(duration)
    }

    fn detach(stream: Socket) -> io::Result<Detached> {
        io_thread::detach(stream)
    }

    fn attach(stream: Detached) -> io::Result<Socket> {
        io_thread::attach(stream)
    }

    fn sleep_until(deadline: Monotonic) -> impl Future<Output = ()> + 'static {
        // tokio's clock stands still while the machine is suspended, so only a duration can be passed to it. It
        // cannot wait longer than about thirty years.
        let (now, instant) = (Self::now(), Instant::now());
        let wait = (deadline.max(now) - now).min(Duration::from_secs(30 * 365 * 86400));
        ::tokio::time::sleep_until((instant + wait).into())
    }

    fn connect(address: SocketAddr) -> impl Future<Output = io::Result<Socket>> + 'static {
        network::connect(address)
    }

    fn connect_from(
        source: IpAddr,
        address: SocketAddr,
    ) -> impl Future<Output = io::Result<Socket>> + 'static {
        network::connect_from(source, address)
    }

    async fn resolve(host: String, port: u16) -> io::Result<Vec<SocketAddr>> {
        match host.parse() {
            Ok(ip) => Ok(vec![SocketAddr::new(ip, port)]),
            Err(_) => names::look_up(host, port).await,
        }
    }

    fn look_up(host: &str) -> io::Result<IpAddr> {
        network::look_up(host)
    }

    fn listen(address: SocketAddr, backlog: u32) -> io::Result<SocketListener> {
        network::listen(address, backlog)
    }

    fn listen_unix(path: &Path, mode: Option<u32>) -> io::Result<SocketListener> {
        network::listen_unix(path, mode)
    }

    fn open(path: &Path, mode: OpenMode) -> io::Result<DiskFile> {
        disk::open(path, mode)
    }

    fn open_locked(path: &Path) -> io::Result<DiskFile> {
        disk::open_locked(path)
    }

    fn open_with_mode(path: &Path, mode: Option<u32>) -> io::Result<DiskFile> {
        mode.map_or_else(|| disk::open(path, OpenMode::ReadWrite), |mode| disk::open_with_mode(path, mode))
    }

    fn open_private(path: &Path) -> io::Result<DiskFile> {
        disk::open_private(path)
    }

    fn open_direct(path: &Path, threads: usize) -> io::Result<Box<dyn DirectFile>> {
        Ok(Box::new(direct::Threaded::open(&disk::reachable(path), threads)?))
    }

    fn file_system(directory: &Path) -> Option<FileSystem> {
        let id = std::os::unix::fs::MetadataExt::dev(&std::fs::metadata(directory).ok()?);
        Some(FileSystem { id, is_in_memory: direct::system::is_in_memory(directory) })
    }

    fn read_file(path: &Path) -> io::Result<Vec<u8>> {
        input::read_without_waiting(path)
    }

    fn rename(from: &Path, to: &Path) -> io::Result<()> {
        disk::rename(from, to)
    }

    fn remove(path: &Path) -> io::Result<()> {
        disk::remove(path)
    }

    fn list(directory: &Path) -> io::Result<Vec<String>> {
        disk::list(directory)
    }

    fn create_directory(path: &Path) -> io::Result<()> {
        disk::create_directory(path)
    }

    fn is_missing(path: &Path) -> bool {
        disk::is_missing(path)
    }

    fn is_writable(path: &Path) -> bool {
        nix::unistd::access(path, nix::unistd::AccessFlags::W_OK).is_ok()
    }

    fn free_bytes(directory: &Path) -> Option<u64> {
        disk::free_bytes(directory, rustix::process::geteuid().is_root())
    }

    fn available_bytes(directory: &Path) -> Option<u64> {
        disk::free_bytes(directory, false)
    }

    fn sync_directory(path: &Path) -> impl Future<Output = io::Result<()>> + 'static {
        disk::sync_directory(path)
    }

    fn copy_permissions(from: &Path, to: &Path) {
        disk::copy_permissions(from, to);
    }

    fn is_executable(path: &Path) -> bool {
        host::is_executable(path)
    }

    fn start_program(words: &[String]) -> io::Result<Box<dyn Program>> {
        program::start(words)
    }

    fn process_memory() -> ProcessMemory {
        process::memory()
    }

    fn memory_limit_bytes() -> Option<u64> {
        memory_limit::update_limit_bytes()
    }

    fn process_cpu() -> ProcessCpu {
        process::cpu()
    }

    fn purge_memory() {
        process::purge();
    }

    fn return_large_buffers() {
        allocator::return_large_buffers();
    }

    fn without_allocation_cache<T>(work: impl FnOnce() -> T) -> T {
        process::without_thread_cache(work)
    }

    fn tell_role(is_replica: bool) {
        log::tell_role(is_replica);
        oom::tell_role(is_replica);
    }

    fn tell_phase(phase: Phase) {
        supervisor::tell(phase);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::io::Write;
    use std::rc::Rc;
    use std::task::Poll;

    use ::tokio::io::AsyncReadExt;

    use super::*;

    #[test]
    fn a_task_that_comes_back_runs_after_those_that_are_ready() {
        let turns = Tokio::run(async {
            let (mut far, near) = std::os::unix::net::UnixStream::pair()?;
            near.set_nonblocking(true)?;
            let mut near = ::tokio::net::UnixStream::from_std(near)?;
            let heard = Rc::new(Cell::new(false));
            let hears = heard.clone();
            Tokio::spawn(async move { hears.set(near.read_u8().await.is_ok()) });
            Tokio::sleep(Duration::from_millis(1)).await;
            // A task that is always ready, like that of a client that sends without end.
            let (told, turns) = ::tokio::sync::oneshot::channel();
            far.write_all(b"x")?;
            Tokio::spawn(async move {
                let mut turns = 0;
                std::future::poll_fn(|cx| {
                    turns += 1;
                    if heard.get() {
                        return Poll::Ready(());
                    }
                    Tokio::come_back(cx);
                    Poll::Pending
                })
                .await;
                let _ = told.send(turns);
            });
            turns.await.map_err(io::Error::other)
        });
        assert!(turns.unwrap().unwrap() <= 3);
    }

    /// Whether a slice of long work runs between the two runs of a connection for one request.
    async fn slice_delays_reply() -> io::Result<bool> {
        let (mut far, near) = std::os::unix::net::UnixStream::pair()?;
        near.set_nonblocking(true)?;
        let mut near = ::tokio::net::UnixStream::from_std(near)?;
        let slices = Rc::new(Cell::new(0));
        let counted = slices.clone();
        let work = ::tokio::task::spawn_local(async move {
            loop {
                counted.set(counted.get() + 1);
                Tokio::yield_between_slices().await;
            }
        });
        let connection = ::tokio::task::spawn_local(async move {
            far.write_all(b"x")?;
            near.read_u8().await?;
            let before = slices.get();
            crate::yield_to_ready().await;
            work.abort();
            Ok(slices.get() > before)
        });
        connection.await?
    }

    #[test]
    fn a_reply_is_sent_before_the_next_slice() {
        // If the thread is preempted, the yield counts as long. So one of many requests is enough.
        assert!((0..1000).any(|_| !Tokio::run(slice_delays_reply()).unwrap().unwrap()));
    }
}
