//! [`SimRuntime`]: the simulated world as a node sees it. Each static function asks the world of the current
//! thread, on behalf of the process whose code runs. Handles of a process that has ended do nothing.

mod direct;
mod file;
mod listener;
mod program;
mod sleep;
mod stream;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::Path;

pub use file::SimFile;
pub use listener::SimListener;
pub use sleep::Sleep;
pub use stream::SimStream;

use crate::clock::Nanos;
use crate::cpu::Work;
use crate::disk::Held;
use crate::environment::{Environment, Life};
use crate::probe;
use crate::random::Random;
use crate::world::World;
use seawall_runtime::direct::{DirectFile, FileSystem};
use seawall_runtime::{Detached, Monotonic, OpenMode, ProcessCpu, ProcessMemory, Program, Runtime, UnixTime};
use send_wrapper::SendWrapper;

/// The runtime that connects nodes with the simulated world.
#[derive(Clone, Copy, Debug)]
pub struct SimRuntime;

/// How long a task outside the event loop takes, in nanoseconds.
const BLOCKING: std::ops::Range<u64> = 10_000..2_000_000;

/// The longest times for which a thread stands still, in nanoseconds. One is drawn each time.
const PREEMPTED: [u64; 4] = [20_000, 200_000, 1_000_000, 5_000_000];

/// Lets the work of a process take time, unless an observer does it.
fn charge(env: &mut Environment, life: Life, work: Work) {
    if !probe::is_observing() {
        env.charge(life, work);
    }
}

/// Lets work of the running process take time.
pub(crate) fn work(work: Work) {
    let world = World::current();
    world.on_env(|env| charge(env, world.life(), work));
}

/// Keeps the thread of the running process busy, unless an observer uses it.
pub(crate) fn block(lasting: Nanos) {
    let world = World::current();
    world.on_env(|env| {
        let now = env.now;
        env.node_mut(world.life().node).cpu.block(now, if probe::is_observing() { 0 } else { lasting });
    });
}

/// The thread of the running process waits for its disk.
fn wait_for_disk(lasting: Nanos) {
    block(lasting);
    if !probe::is_observing() {
        let world = World::current();
        world.on_env(|env| env.node_mut(world.life().node).cpu.note_cold_poll());
    }
}

/// Runs a job of another thread after a drawn number of nanoseconds.
fn run_after<T>(
    delay: fn(&mut Random) -> u64,
    job: impl FnOnce() -> T,
) -> impl Future<Output = io::Result<T>> {
    let world = World::current();
    let delay = world.on_env(|env| delay(&mut env.node_mut(world.life().node).delays));
    let held = world.on_disk(world.life().node, |disk, env| disk.hold.delay(Held::Job, env.now));
    let sleep = Sleep::for_nanos(world, delay + held);
    async move {
        sleep.await;
        Ok(job())
    }
}

impl Runtime for SimRuntime {
    type Stream = SimStream;
    type Listener = SimListener;
    type File = SimFile;

    fn now() -> Monotonic {
        let world = World::current();
        world.on_env(|env| {
            charge(env, world.life(), Work::Reading);
            env.read_monotonic(world.life().node)
        })
    }

    fn wall_clock() -> UnixTime {
        let world = World::current();
        world.on_env(|env| {
            let node = env.node(world.life().node);
            node.clock.wall(node.cpu.time(env.now))
        })
    }

    fn random() -> u64 {
        let world = World::current();
        world.on_env(|env| env.node_mut(world.life().node).random.bits())
    }

    fn spawn(future: impl Future<Output = ()> + 'static) {
        let world = World::current();
        world.spawn(world.life(), Box::pin(future));
    }

    /// Runs `f` on the event loop after a short delay.
    fn blocking<T: Send + 'static>(
        f: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = io::Result<T>> + 'static {
        run_after(|delays| BLOCKING.start + delays.below(BLOCKING.end - BLOCKING.start), f)
    }

    /// Pieces may have only a few bytes here, so most take less time than other jobs.
    fn run_aside<T: Send + 'static>(
        f: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = io::Result<T>> + 'static {
        let delay = |delays: &mut Random| {
            let longest = if delays.below(64) == 0 { BLOCKING.end } else { BLOCKING.start };
            delays.below(longest)
        };
        run_after(delay, f)
    }

    fn sleep_until(deadline: Monotonic) -> impl Future<Output = ()> + 'static {
        Sleep::until(World::current(), deadline)
    }

    fn connect(address: SocketAddr) -> impl Future<Output = io::Result<SimStream>> + 'static {
        stream::Connecting::begin(World::current(), address)
    }

    fn resolve(host: String, port: u16) -> impl Future<Output = io::Result<Vec<SocketAddr>>> + 'static {
        let world = World::current();
        async move {
            if let Ok(ip) = host.parse() {
                return Ok(vec![SocketAddr::new(ip, port)]);
            }
            let (lasts, found) = world.on_network(|network, env| network.names.look_up(env, &host));
            Sleep::for_nanos(world, lasts).await;
            Ok(found?.into_iter().map(|ip| SocketAddr::new(ip, port)).collect())
        }
    }

    fn listen(address: SocketAddr, backlog: u32) -> io::Result<SimListener> {
        SimListener::open(World::current(), address, backlog)
    }

    /// Unix sockets are not simulated.
    fn listen_unix(_path: &Path, _mode: Option<u32>) -> io::Result<SimListener> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn open(path: &Path, mode: OpenMode) -> io::Result<SimFile> {
        SimFile::open(World::current(), path, mode)
    }

    /// Each simulated machine runs only one process, so no other can hold the lock.
    fn open_locked(path: &Path) -> io::Result<SimFile> {
        SimFile::open(World::current(), path, OpenMode::ReadWrite)
    }

    fn open_direct(_: &Path, _threads: usize) -> io::Result<Box<dyn DirectFile>> {
        Ok(Box::new(direct::SimDirectFile::open(World::current())))
    }

    fn file_system(directory: &Path) -> Option<FileSystem> {
        direct::mounted_at(directory, |_| FileSystem { id: 1, is_in_memory: false })
    }

    fn rename(from: &Path, to: &Path) -> io::Result<()> {
        file::on_own_disk(|disk, env| disk.rename(env, from, to))
    }

    fn remove(path: &Path) -> io::Result<()> {
        file::on_own_disk(|disk, env| disk.remove(env, path))
    }

    fn list(directory: &Path) -> io::Result<Vec<String>> {
        file::on_own_disk(|disk, _| disk.list(directory))
            .or_else(|e| direct::mounted_at(directory, |_| Vec::new()).ok_or(e))
    }

    fn create_directory(path: &Path) -> io::Result<()> {
        file::on_own_disk(|disk, env| disk.create_directory(env, path))
    }

    fn free_bytes(directory: &Path) -> Option<u64> {
        if let Some(bytes) = direct::mounted_at(directory, |ssd| ssd.left_bytes()) {
            return bytes;
        }
        let world = World::current();
        let (size, used) =
            world.on_disk(world.life().node, |disk, _| (disk.capacity_bytes(), disk.used_bytes()));
        (size < u64::MAX).then(|| size.saturating_sub(used))
    }

    fn sync_directory(path: &Path) -> impl Future<Output = io::Result<()>> + 'static {
        file::sync_directory(path)
    }

    fn start_program(words: &[String]) -> io::Result<Box<dyn Program>> {
        program::start(words)
    }

    /// Ends the process like a crash. The status is lost.
    fn exit(_status: i32) {
        let world = World::current();
        world.crash(world.life().node);
    }

    /// A node has no allocator of its own. It reports holes that keep changing, so that `activedefrag` begins many passes.
    fn process_memory() -> ProcessMemory {
        let seconds = Self::now().0 / 1_000_000_000;
        ProcessMemory { active: (1 + seconds % 3) << 27, ..ProcessMemory::default() }
    }

    /// An I/O thread is a task of the node. Only the times at which it runs make it act like a thread.
    fn start_io_thread<F: Future<Output = ()> + 'static>(
        _: String,
        main: impl FnOnce() -> F + Send + 'static,
    ) -> io::Result<()> {
        Self::spawn(main());
        Ok(())
    }

    fn start_lane<F: Future<Output = ()> + 'static>(
        name: String,
        main: impl FnOnce() -> F + Send + 'static,
    ) -> io::Result<()> {
        Self::start_io_thread(name, main)
    }

    fn detach(stream: SimStream) -> io::Result<Detached> {
        World::current().on_env(|env| env.coverage.count_named("sockets moved"));
        Ok(Box::new(SendWrapper::new(stream)))
    }

    fn attach(stream: Detached) -> io::Result<SimStream> {
        Ok(stream.downcast::<SendWrapper<SimStream>>().map_err(|_| io::ErrorKind::InvalidInput)?.take())
    }

    /// Mostly not at all, sometimes for milliseconds.
    fn be_preempted() -> impl Future<Output = ()> + 'static {
        let world = World::current();
        let delay = world.on_env(|env| {
            let delays = &mut env.node_mut(world.life().node).delays;
            let longest = delays.pick(&PREEMPTED);
            delays.percent(15).then(|| delays.below(longest))
        });
        let sleep = delay.map(|nanos| Sleep::for_nanos(world, nanos));
        async move {
            if let Some(sleep) = sleep {
                sleep.await
            }
        }
    }

    fn process_cpu() -> ProcessCpu {
        ProcessCpu::default()
    }

    fn purge_memory() {}
}
