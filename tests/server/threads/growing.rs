//! The default with many cores: I/O threads that start and stop by themselves.
//!
//! The node has real threads and sockets. But it is told that it has eight idle cores, and its clock advances with the requests.
//! So the load that it measures does not depend on this machine.

use std::cell::Cell;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use seawall::commands;
use seawall::config::Config;
use seawall::engine::Identity;
use seawall::node::{Faults, Node, NodeOptions};
use seawall::protocol::client::Value;
use seawall::runtime::tokio::{DiskFile, Socket, SocketListener, Tokio};
use seawall::runtime::{Detached, Monotonic, OpenMode, ProcessCpu, ProcessMemory, Runtime, UnixTime};

use crate::ports;
use crate::process::{Client, PATIENCE, TestDir};

static CLOCK_NS: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// The clock of an I/O thread. It jumps at each reading, so that the thread is busy whenever it has work.
    static OWN_CLOCK_NS: Cell<Option<u64>> = const { Cell::new(None) };
}

struct EightCores;

macro_rules! as_in_production {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name($($argument: $kind),*) -> $result { Tokio::$name($($argument),*) })*
    };
}

impl Runtime for EightCores {
    type Stream = Socket;
    type Listener = SocketListener;
    type File = DiskFile;

    fn cores() -> usize {
        8
    }

    fn idle_time() -> Option<Duration> {
        Some(8 * (Self::now() - Monotonic(0)))
    }

    fn process_cpu() -> ProcessCpu {
        ProcessCpu { thread_user: Self::now() - Monotonic(0), ..ProcessCpu::default() }
    }

    fn now() -> Monotonic {
        OWN_CLOCK_NS.set(OWN_CLOCK_NS.get().map(|ns| ns + 10_000_000));
        Monotonic(OWN_CLOCK_NS.get().unwrap_or(CLOCK_NS.load(Ordering::Relaxed)))
    }

    async fn sleep_until(deadline: Monotonic) {
        while Self::now() < deadline {
            Tokio::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Overrides and calls the released name, so that the test also shows that both still work.
    #[allow(deprecated, reason = "runtimes of earlier versions use it")]
    fn start_lane<F: Future<Output = ()> + 'static>(
        name: String,
        main: impl FnOnce() -> F + Send + 'static,
    ) -> io::Result<()> {
        Tokio::start_lane(name, || {
            OWN_CLOCK_NS.set(Some(0));
            main()
        })
    }

    fn blocking<T: Send + 'static>(
        job: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = io::Result<T>> + 'static {
        Tokio::blocking(job)
    }

    as_in_production! {
        wall_clock() -> UnixTime;
        random() -> u64;
        spawn(future: impl Future<Output = ()> + 'static) -> ();
        yield_now() -> impl Future<Output = ()> + 'static;
        sleep_briefly(duration: Duration) -> impl Future<Output = ()> + 'static;
        detach(stream: Socket) -> io::Result<Detached>;
        attach(stream: Detached) -> io::Result<Socket>;
        connect(address: SocketAddr) -> impl Future<Output = io::Result<Socket>> + 'static;
        listen(address: SocketAddr, backlog: u32) -> io::Result<SocketListener>;
        listen_unix(path: &Path, mode: Option<u32>) -> io::Result<SocketListener>;
        open(path: &Path, mode: OpenMode) -> io::Result<DiskFile>;
        rename(from: &Path, to: &Path) -> io::Result<()>;
        remove(path: &Path) -> io::Result<()>;
        list(directory: &Path) -> io::Result<Vec<String>>;
        create_directory(path: &Path) -> io::Result<()>;
        sync_directory(path: &Path) -> impl Future<Output = io::Result<()>> + 'static;
        process_memory() -> ProcessMemory;
        purge_memory() -> ();
    }
}

/// Starts a node without a line for `io-threads`, and returns when it listens.
fn start(directory: &TestDir, port: u16) {
    let text = format!("port {port}\nbind 127.0.0.1\nsave ''\ndir '{}'", directory.0.display());
    let (tell, listens) = std::sync::mpsc::channel();
    let serve = move || async move {
        let mut config = Config::default();
        config.load("redis.conf", text.as_bytes(), &mut |_| Ok(Vec::new())).unwrap();
        let (table, identity, faults) = (commands::table(), Identity::default(), Faults::default());
        let options = NodeOptions { config, table, host: Box::new(|_, _| Ok(())), identity, faults };
        let node = Node::<EightCores>::start(options).unwrap();
        tell.send(()).unwrap();
        node.stopped().await
    };
    std::thread::spawn(|| Tokio::run(serve()));
    listens.recv().unwrap();
}

/// Clients that each count up a key of their own, in step.
struct Counters {
    clients: Vec<Client>,
    count: i64,
}

impl Counters {
    /// Sends one request on each connection, checks the replies, and lets `duration` pass.
    fn round(&mut self, duration: Duration) {
        self.count += 1;
        for (key, client) in self.clients.iter_mut().enumerate() {
            client.send(&["INCR", &key.to_string()]);
        }
        self.clients.iter_mut().for_each(|client| assert_eq!(client.receive(), Value::Integer(self.count)));
        CLOCK_NS.fetch_add(duration.as_nanos() as u64, Ordering::Relaxed);
    }
}

#[test]
fn threads_come_and_go_with_the_load() {
    let (directory, port, deadline) =
        (TestDir::new("growing"), ports::free_port(), Instant::now() + PATIENCE);
    start(&directory, port);
    let connect = || Client::open(port).unwrap();
    let (mut watcher, mut counters) =
        (connect(), Counters { clients: [(); 24].map(|()| connect()).into(), count: 0 });
    let mut until_threads = |is_wanted: fn(u32) -> bool, round: Duration| {
        while !is_wanted(watcher.info("io_threads_in_use").parse().unwrap()) {
            assert!(Instant::now() < deadline, "threads in use: {}", watcher.info("io_threads_in_use"));
            (0..10).for_each(|_| counters.round(round));
        }
    };
    for _ in 0..2 {
        until_threads(|threads| threads >= 4, Duration::from_millis(2));
        until_threads(|threads| threads == 1, Duration::from_secs(1));
    }
    assert_eq!(watcher.info("io_threads_max"), "7");
    assert_ne!(watcher.info("io_threaded_reads_processed"), "0");
    watcher.send(&["SHUTDOWN"]);
}
