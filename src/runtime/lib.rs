//! The only access to time, random numbers, network, disk and tasks.
//!
//! [`Runtime`] has only static functions, so no handle is passed around, and a node with this type parameter
//! costs no more than one that calls tokio directly. Production uses [`tokio::Tokio`]; the simulated world of
//! `sim/` implements the same trait. Futures need not be `Send`, because each stays on its thread.
//!
//! Reading and writing a file are plain calls. Only syncs and `append_aside` are awaited. A file's name is
//! durable only when its directory has been synced.
//!
//! Every implementation must guarantee:
//!
//! - A future that is dropped has no further effect, except that bytes already given to the network may
//!   arrive.
//! - Errors of the outside world are returned and cause no panic.

#[doc(hidden)]
pub mod direct;
mod program;
pub mod tokio;

pub use program::Program;
pub use seawall_base::address::Address;
pub use seawall_base::process::{Ended, ProcessCpu, ProcessMemory};
pub use seawall_base::time::{Monotonic, Now, UnixTime};

use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::task::{Context, Poll};
use std::time::Duration;

use ::tokio::io::{AsyncRead, AsyncWrite};

/// A connected byte stream, TCP or Unix.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + 'static {
    /// Reads available bytes without waiting. Returns `WouldBlock` if there are none, `Ok(0)` at the end of
    /// the stream.
    fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize>;
    /// Writes as many bytes as the socket takes without waiting. Returns `WouldBlock` if it takes none.
    fn try_write(&self, bytes: &[u8]) -> io::Result<usize>;
    /// Ready when `try_read` may succeed. Otherwise the task is woken when it may.
    fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>>;
    /// Ready when `try_write` may succeed. Otherwise the task is woken when it may.
    fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>>;
    /// The address of the other end.
    fn peer_address(&self) -> io::Result<Address>;
    /// The address of this end.
    fn local_address(&self) -> io::Result<Address>;
    /// The number of its file descriptor, which stays the same on another thread. 0 in a runtime that has none.
    fn descriptor(&self) -> i32 {
        0
    }

    /// Sets TCP_NODELAY. No effect on Unix sockets.
    fn set_nodelay(&self, nodelay: bool) -> io::Result<()>;
    /// Sends TCP keep-alive probes after each idle `interval`; `None` disables them. No effect on Unix
    /// sockets.
    fn set_keepalive(&self, interval: Option<Duration>) -> io::Result<()>;

    /// [`Stream::try_read`] for several streams. The count of each must be 0, and stays so at an error or an end: the
    /// next read of that stream shows either.
    #[doc(hidden)]
    fn read_together(reads: &mut [(&Self, &mut [u8])], counts: &mut [usize])
    where
        Self: Sized,
    {
        reads
            .iter_mut()
            .zip(counts)
            .for_each(|((stream, buffer), count)| *count = stream.try_read(buffer).unwrap_or(0));
    }

    /// The same for [`Stream::try_write`].
    #[doc(hidden)]
    fn write_together(writes: &[(&Self, &[u8])], counts: &mut [usize])
    where
        Self: Sized,
    {
        write_each(writes, counts);
    }
}

/// The limit for [`Stream::read_together`] and [`Stream::write_together`].
#[doc(hidden)]
pub const STREAMS_TOGETHER_MAX: usize = 64;

fn write_each(writes: &[(&impl Stream, &[u8])], counts: &mut [usize]) {
    writes
        .iter()
        .zip(counts)
        .for_each(|((stream, bytes), count)| *count = stream.try_write(bytes).unwrap_or(0));
}

/// Gives the number of bytes that [`Runtime::send_aside`] has written. An error of the stream shows at its next write.
#[doc(hidden)]
pub type SentAside = std::pin::Pin<Box<dyn Future<Output = io::Result<usize>>>>;

/// Returns the bytes up to the first piece that was not taken whole.
fn write_while_taken<'a>(
    mut pieces: impl Iterator<Item = &'a [u8]>,
    write: impl Fn(&[u8]) -> io::Result<usize>,
) -> usize {
    let mut sent = 0;
    pieces.all(|piece| write(piece).inspect(|taken| sent += taken).is_ok_and(|taken| taken == piece.len()));
    sent
}

/// A stream that belongs to no event loop, on its way to another thread. Dropping it closes the stream.
pub type Detached = Box<dyn std::any::Any + Send>;

/// A socket that accepts streams.
pub trait Listener: 'static {
    /// The type of accepted connections.
    type Stream: Stream;
    /// Waits for the next connection.
    fn accept(&self) -> impl Future<Output = io::Result<Self::Stream>>;
    /// The address on which it listens. If port 0 was requested, it has the port that the system chose.
    fn local_address(&self) -> io::Result<Address>;
}

/// How a file is opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenMode {
    /// For reading only. The file must exist.
    Read,
    /// For reading, appending and writing at a position. The file is created if it does not exist.
    ReadWrite,
    /// For reading, appending and writing at a position. The file must not exist.
    CreateNew,
}

/// The result of appending. An error comes with the number of bytes that were appended before it.
pub type Appended = Result<(), (usize, io::Error)>;

/// Appends all bytes with a function that may append fewer.
pub fn append_counted(bytes: &[u8], append: impl Fn(&[u8]) -> io::Result<usize>) -> Appended {
    let mut done = 0;
    while done < bytes.len() {
        match append(&bytes[done..]) {
            Ok(0) => return Err((done, io::ErrorKind::WriteZero.into())),
            Ok(appended) => done += appended,
            Err(e) => return Err((done, e)),
        }
    }
    Ok(())
}

/// Blocks the thread for at most the given time, and gives the result of [`File::begin_append`] once, if that has ended.
#[doc(hidden)]
pub type Appending = Box<dyn FnMut(Duration) -> Option<Appended>>;

/// Gives the bytes of [`File::read_later`].
#[doc(hidden)]
pub type LaterRead = Box<dyn FnOnce() -> io::Result<Vec<u8>> + Send>;

/// Reads once into a new buffer of this size.
fn read_new(bytes: usize, read: impl FnOnce(&mut [u8]) -> io::Result<usize>) -> io::Result<Vec<u8>> {
    let mut buffer = vec![0; bytes];
    let length = read(&mut buffer)?;
    buffer.truncate(length);
    Ok(buffer)
}

/// An open file. Reads and writes use the operating system's cache and do not wait for the disk. Only
/// [`File::sync`] makes writes durable. The file's name is durable only after [`Runtime::sync_directory`].
pub trait File: 'static {
    /// Appends bytes. May write fewer than given; returns their number.
    fn append(&self, bytes: &[u8]) -> io::Result<usize>;
    /// Appends all bytes outside the event loop, and then syncs if `sync` is set. So only the caller waits
    /// for a busy disk. Until it has ended, the file must not be used otherwise.
    fn append_aside(&self, bytes: Vec<u8>, sync: bool) -> impl Future<Output = io::Result<()>> + 'static {
        let appended = append_all(self, &bytes);
        let synced = (sync && appended.is_ok()).then(|| self.sync());
        async move {
            appended?;
            match synced {
                Some(synced) => synced.await.map(drop),
                None => Ok(()),
            }
        }
    }

    /// Appends all bytes on a thread of normal priority, for a write that clients wait for. Until it has ended, nothing else
    /// may be appended.
    fn append_on_pool(&self, bytes: Vec<u8>) -> impl Future<Output = Appended> + 'static {
        std::future::ready(append_counted(&bytes, |rest| self.append(rest)))
    }

    /// [`File::append_on_pool`] for a caller that cannot await.
    #[doc(hidden)]
    fn begin_append(&self, bytes: Vec<u8>) -> Appending {
        let mut appended = Some(append_counted(&bytes, |rest| self.append(rest)));
        Box::new(move |_| appended.take())
    }

    /// Reads at a position. May read fewer bytes than requested; returns 0 at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
    /// A read of at most `bytes` that any thread can complete. The file must not change meanwhile.
    #[doc(hidden)]
    fn read_later(&self, bytes: usize, offset: u64) -> LaterRead {
        let read = read_new(bytes, |buffer| self.read_at(buffer, offset));
        Box::new(move || read)
    }
    /// Writes at a position, after zeros if that is beyond the end. May write fewer bytes than given.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize>;
    /// The file's length in bytes.
    fn length(&self) -> io::Result<u64>;
    /// When it was last written, renamed or given other attributes, if that is known. No copy can keep this time.
    fn changed_at(&self) -> Option<UnixTime> {
        None
    }
    /// When it was created, if that is known. A copy is created later, while a rename or another owner changes nothing.
    fn created_at(&self) -> Option<UnixTime> {
        None
    }
    /// False if the path is known to lead to no file, or to another one.
    #[doc(hidden)]
    fn is_at(&self, _: &Path) -> bool {
        true
    }
    /// Lets the system drop its cached pages up to this position. The first page stays, since the event loop reads and
    /// rewrites the headers of files.
    #[doc(hidden)]
    fn drop_pages(&self, _end: u64) {}
    /// Truncates the file, or extends it with zeros.
    fn set_length(&self, length: u64) -> io::Result<()>;
    /// Makes content and length durable. Runs outside the event loop, where it may have to wait for a free
    /// thread. Returns how many bytes were appended between the call and the start of the sync: they are
    /// durable too. After an error, any bytes that were not durable before may be lost.
    fn sync(&self) -> impl Future<Output = io::Result<u64>> + 'static;
}

/// Appends all bytes.
pub fn append_all(file: &(impl File + ?Sized), bytes: &[u8]) -> io::Result<()> {
    append_counted(bytes, |rest| file.append(rest)).map_err(|(_, e)| e)
}

/// What a node is doing. The supervisor of its process is notified of it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// The node loads its data.
    Loading,
    /// The node has loaded its data and serves clients.
    Serving,
    /// The node saves its data and then ends.
    Stopping,
}

/// Everything that a node does outside its own memory, and everything that is not deterministic.
pub trait Runtime: Sized + 'static {
    /// The type of connected streams.
    type Stream: Stream;
    /// The type of listening sockets.
    type Listener: Listener<Stream = Self::Stream>;
    /// The type of open files.
    type File: File;

    /// Reads this node's monotonic clock.
    fn now() -> Monotonic;
    /// Reads a clock that measures how long commands take, and may be cheaper than [`Runtime::now`]. Its readings
    /// can only be compared with each other.
    fn stopwatch() -> Monotonic {
        Self::now()
    }
    /// Reads this node's wall clock.
    fn wall_clock() -> UnixTime;
    /// Whether this node was started for tests, so that [`Runtime::set_wall_clock_offset`] may be called.
    #[doc(hidden)]
    fn has_movable_clock() -> bool {
        false
    }
    /// From now on the wall clock is this far ahead of the real one.
    #[doc(hidden)]
    fn set_wall_clock_offset(_offset: Duration) {}
    /// Returns 64 random bits, unpredictable enough for seeds and secrets.
    fn random() -> u64;

    /// Starts a task on this node. It ends with the node.
    fn spawn(future: impl Future<Output = ()> + 'static);
    /// Runs `f` outside the event loop.
    fn blocking<T: Send + 'static>(
        f: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = io::Result<T>> + 'static;
    /// [`Runtime::blocking`] for a piece of a save or a load, on a thread that no client waits for.
    #[doc(hidden)]
    fn run_aside<T: Send + 'static>(
        f: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = io::Result<T>> + 'static {
        Self::blocking(f)
    }

    /// Work of [`Runtime::run_aside`] calls it often, so that the event loop need not wait for its core.
    #[doc(hidden)]
    fn give_way() {}

    /// Writes what the stream takes of these pieces, on that thread. Nothing else may write to it meanwhile.
    #[doc(hidden)]
    fn send_aside<B: AsRef<[u8]> + Send + 'static>(stream: &Self::Stream, pieces: Vec<B>) -> SentAside {
        let sent = write_while_taken(pieces.iter().map(B::as_ref), |bytes| stream.try_write(bytes));
        Box::pin(Self::run_aside(move || sent))
    }

    /// For a task that serves many streams, and yields by itself. The runtime does not limit its operations in one poll.
    #[doc(hidden)]
    fn without_budget<F: Future + 'static>(future: F) -> impl Future<Output = F::Output> + 'static {
        future
    }

    /// Lets other tasks run and handles new network events before this task continues.
    fn yield_now() -> impl Future<Output = ()> + 'static {
        yield_to_ready()
    }

    /// Like [`Runtime::yield_now`], for long work. A connection runs twice for a request: it executes it, and sends
    /// the reply after the other connections have executed theirs. The next slice should not come in between.
    fn yield_between_slices() -> impl Future<Output = ()> + 'static {
        Self::yield_now()
    }

    /// For a `poll` function that has more to do. Its task is polled again after other tasks and new network
    /// events.
    fn come_back(cx: &mut Context<'_>) {
        let _ = std::pin::pin!(Self::yield_now()).poll(cx);
    }

    /// The number of cores that the process may use.
    fn cores() -> usize {
        1
    }

    /// How long these cores have been idle, all together. `None` if that is not known.
    fn idle_time() -> Option<Duration> {
        None
    }

    /// Starts a thread with an event loop of its own, which runs the task that `main` makes. A runtime that can do so must
    /// also implement [`Runtime::detach`] and [`Runtime::attach`].
    fn start_io_thread<F: Future<Output = ()> + 'static>(
        name: String,
        main: impl FnOnce() -> F + Send + 'static,
    ) -> io::Result<()> {
        #[allow(deprecated, reason = "an implementation may override only the old name")]
        Self::start_lane(name, main)
    }

    /// The earlier name of [`Runtime::start_io_thread`], which calls it unless it is overridden.
    #[deprecated(note = "use `start_io_thread`")]
    fn start_lane<F: Future<Output = ()> + 'static>(
        name: String,
        main: impl FnOnce() -> F + Send + 'static,
    ) -> io::Result<()> {
        let _ = (name, main);
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Takes a stream out of this thread's event loop.
    fn detach(stream: Self::Stream) -> io::Result<Detached> {
        drop(stream);
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Puts a stream into this thread's event loop.
    fn attach(stream: Detached) -> io::Result<Self::Stream> {
        drop(stream);
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Lets microseconds pass, in which nothing wakes this thread. It may hold up the thread's other tasks,
    /// so it is only for I/O threads.
    fn sleep_briefly(duration: Duration) -> impl Future<Output = ()> + 'static {
        #[allow(deprecated, reason = "an implementation may override only the old name")]
        Self::nap(duration)
    }

    /// The earlier name of [`Runtime::sleep_briefly`], which calls it unless it is overridden.
    #[deprecated(note = "use `sleep_briefly`")]
    fn nap(duration: Duration) -> impl Future<Output = ()> + 'static {
        Self::sleep(duration)
    }

    /// Awaited before a task handles what another thread has sent. A simulation lets time pass here, as a scheduler may.
    fn be_preempted() -> impl Future<Output = ()> + 'static {
        std::future::ready(())
    }

    /// Waits until this node's monotonic clock reads `deadline` or later.
    fn sleep_until(deadline: Monotonic) -> impl Future<Output = ()> + 'static;
    /// Waits for `duration` by this node's monotonic clock.
    fn sleep(duration: Duration) -> impl Future<Output = ()> + 'static {
        Self::sleep_until(Self::now() + duration)
    }

    /// Returns the result of `future`, or an error of kind `TimedOut` after `duration`.
    fn timeout<T>(
        duration: Duration,
        future: impl Future<Output = T>,
    ) -> impl Future<Output = io::Result<T>> {
        async move {
            let mut future = std::pin::pin!(future);
            let mut sleep = std::pin::pin!(Self::sleep(duration));
            std::future::poll_fn(|cx| {
                if let Poll::Ready(value) = future.as_mut().poll(cx) {
                    return Poll::Ready(Ok(value));
                }
                sleep.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
            })
            .await
        }
    }

    /// Opens a TCP connection.
    fn connect(address: SocketAddr) -> impl Future<Output = io::Result<Self::Stream>> + 'static;
    /// Opens a TCP connection from the local address `source`. If the machine does not have it, the system
    /// chooses one.
    fn connect_from(
        source: IpAddr,
        address: SocketAddr,
    ) -> impl Future<Output = io::Result<Self::Stream>> + 'static {
        let _ = source;
        Self::connect(address)
    }

    /// The addresses of a host. Names are looked up outside the event loop. A runtime without name resolution
    /// accepts only numeric addresses.
    fn resolve(host: String, port: u16) -> impl Future<Output = io::Result<Vec<SocketAddr>>> + 'static {
        let literal = host.parse().map(|ip| vec![SocketAddr::new(ip, port)]);
        async move { literal.map_err(|_| io::ErrorKind::NotFound.into()) }
    }

    /// The address of a host name, IPv4 if there is one. Blocks until the name server has answered. So it may
    /// only be called before the node serves, or through [`Runtime::blocking`].
    fn look_up(host: &str) -> io::Result<IpAddr> {
        host.parse().map_err(|_| io::ErrorKind::NotFound.into())
    }

    /// Listens on a TCP address. Up to `backlog` connections can wait to be accepted.
    fn listen(address: SocketAddr, backlog: u32) -> io::Result<Self::Listener>;
    /// Listens on a Unix domain socket and replaces a stale one. `mode` sets the permissions of its file.
    fn listen_unix(path: &Path, mode: Option<u32>) -> io::Result<Self::Listener>;

    /// Opens a file.
    fn open(path: &Path, mode: OpenMode) -> io::Result<Self::File>;
    /// Opens a file, which is created if it does not exist, and locks it until it is closed. Returns
    /// `WouldBlock` if another process holds the lock. On a file system without locks the file is only
    /// opened.
    fn open_locked(path: &Path) -> io::Result<Self::File> {
        Self::open(path, OpenMode::ReadWrite)
    }

    /// Opens a file for reading and appending. If it has to be created, only this user may read it.
    #[doc(hidden)]
    fn open_private(path: &Path) -> io::Result<Self::File> {
        Self::open(path, OpenMode::ReadWrite)
    }

    /// Opens a file as [`OpenMode::ReadWrite`] does, and gives it these permissions, whatever the umask is.
    #[doc(hidden)]
    fn open_with_mode(path: &Path, mode: Option<u32>) -> io::Result<Self::File> {
        let _ = mode;
        Self::open(path, OpenMode::ReadWrite)
    }

    /// Opens a file for direct I/O, which only this user may read. It is locked as by [`Runtime::open_locked`], and emptied.
    #[doc(hidden)]
    fn open_direct(_: &Path, _threads: usize) -> io::Result<Box<dyn direct::DirectFile>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// [`Runtime::free_bytes`] without the part that is reserved for root.
    #[doc(hidden)]
    fn available_bytes(directory: &Path) -> Option<u64> {
        Self::free_bytes(directory)
    }

    /// The file system of a directory, if that is known.
    #[doc(hidden)]
    fn file_system(_: &Path) -> Option<direct::FileSystem> {
        None
    }

    /// Renames a file. An existing target is replaced.
    fn rename(from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove(path: &Path) -> io::Result<()>;
    /// The names in a directory, sorted.
    fn list(directory: &Path) -> io::Result<Vec<String>>;
    /// Creates a directory and its missing parents.
    fn create_directory(path: &Path) -> io::Result<()>;
    /// The bytes that can still be written to the file system of this directory, if that is known.
    fn free_bytes(directory: &Path) -> Option<u64> {
        let _ = directory;
        None
    }
    /// Whether this file exists and may be written. A runtime without permissions does not look.
    fn is_writable(_: &Path) -> bool {
        true
    }
    /// Whether it is known that nothing has this name. A runtime whose files only the node removes need not look.
    #[doc(hidden)]
    fn is_missing(_: &Path) -> bool {
        false
    }
    /// Makes the names in a directory durable.
    fn sync_directory(path: &Path) -> impl Future<Output = io::Result<()>> + 'static;

    /// Gives a new file the owner and the permissions of another one, as far as this process may do so.
    fn copy_permissions(from: &Path, to: &Path) {
        let _ = (from, to);
    }

    /// Starts the program at this path with these arguments, without a shell. Of this node's open files it
    /// gets only the standard output. A runtime without programs returns an error.
    fn start_program(words: &[String]) -> io::Result<Box<dyn Program>> {
        let _ = words;
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Whether there is a program at this path. A runtime without programs does not look.
    fn is_executable(path: &Path) -> bool {
        let _ = path;
        true
    }

    /// Ends this node's process at once with this exit status. Nothing is saved, and no reply is sent.
    fn exit(status: i32) {
        std::process::exit(status)
    }

    /// Reports the memory of the process.
    fn process_memory() -> ProcessMemory;
    /// Reads what its container or `ulimit -v` allows the process now, in bytes.
    #[doc(hidden)]
    fn memory_limit_bytes() -> Option<u64> {
        None
    }
    /// Reports the CPU time of the process.
    fn process_cpu() -> ProcessCpu;
    /// Returns freed memory to the operating system (MEMORY PURGE).
    fn purge_memory();
    /// From now on, the large buffers of C libraries return to the operating system when they are freed.
    #[doc(hidden)]
    fn return_large_buffers() {}
    /// Runs `work` so that its allocations fill holes in pages, instead of reusing what it has just freed.
    #[doc(hidden)]
    fn without_allocation_cache<T>(work: impl FnOnce() -> T) -> T {
        work()
    }

    /// Reports whether the node is a replica. The log shows it, and `oom_score_adj` may depend on it.
    fn tell_role(is_replica: bool) {
        let _ = is_replica;
    }

    /// Reports what the node is doing, for the supervisor of its process.
    fn tell_phase(phase: Phase) {
        let _ = phase;
    }

    /// Reads a whole file, or fails. It never waits for another process, such as the writer of a pipe.
    fn read_file(path: &Path) -> io::Result<Vec<u8>> {
        let file = Self::open(path, OpenMode::Read)?;
        let mut bytes = vec![0; file.length()? as usize];
        let mut filled = 0;
        while filled < bytes.len() {
            match file.read_at(&mut bytes[filled..], filled as u64)? {
                0 => break,
                n => filled += n,
            }
        }
        bytes.truncate(filled);
        Ok(bytes)
    }
}

/// Puts this task behind those that are ready to run.
#[doc(hidden)]
pub fn yield_to_ready() -> impl Future<Output = ()> + 'static {
    let mut yielded = false;
    std::future::poll_fn(move |cx| {
        if std::mem::replace(&mut yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
}
