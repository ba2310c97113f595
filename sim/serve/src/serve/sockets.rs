//! The real side: the ports, the real clock, and signals. It knows nothing of what it passes on.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "this side is not simulated")]

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc as blocking};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{Notify, Semaphore, mpsc, oneshot};
use tokio::task::JoinHandle;

use super::Options;
use super::frames::{Frame, Requests};
use super::kernel::{self, FailedConnections};
use super::login::{Access, Login};
use super::messages::{Accepted, Inward, Notice, Outward, Reach};
use super::owners::{Owner, Owners};
use crate::session::Words;

/// How often the simulation is told the time.
const TICK: Duration = Duration::from_millis(1);
/// The most chunks under way between the threads, for each direction of a connection.
const CHUNKS_MAX: usize = 8;
const CHUNK_BYTES: usize = 16 * 1024;
const BACKLOG: u32 = 511;
/// The most bytes in a request to the control port.
const ORDER_BYTES_MAX: usize = 64 * 1024;
/// The pause after a failed accept, such as for a lack of file descriptors; the longest wait for a local connection.
const PAUSE: Duration = Duration::from_millis(100);
/// How often it is checked which processes have ended.
const PROCESS_PERIOD: Duration = Duration::from_millis(20);

/// The times between the attempts to read the keepalive of a new connection.
const KEEPALIVE_PAUSES_MS: [u64; 9] = [5, 15, 30, 70, 130, 270, 530, 1100, 0];

/// The local port of one server or sentinel.
struct Port {
    number: usize,
    address: SocketAddr,
    /// It owns the port's socket.
    task: JoinHandle<()>,
}

/// What the tasks of all ports share. Cheap to clone.
#[derive(Clone)]
struct Shared {
    inward: blocking::Sender<Inward>,
    owners: Arc<Mutex<Owners>>,
}

impl Shared {
    /// False if the simulation has ended.
    fn send(&self, message: Inward) -> bool {
        self.inward.send(message).is_ok()
    }

    fn owners(&self) -> MutexGuard<'_, Owners> {
        self.owners.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn owner_of(&self, stream: &TcpStream, peer: SocketAddr) -> (Owner, String) {
        self.owners().find(peer, stream.local_addr().unwrap_or(peer))
    }

    fn tell_ended_processes(&self) {
        self.owners().take_ended().into_iter().for_each(|owner| _ = self.send(Inward::Gone(owner)));
    }
}

/// The real side of a run.
pub(super) struct Sockets<'a> {
    options: &'a Options,
    shared: Shared,
    notify: &'a dyn Fn(Notice),
}

impl<'a> Sockets<'a> {
    pub fn new(
        options: &'a Options,
        inward: blocking::Sender<Inward>,
        notify: &'a dyn Fn(Notice),
    ) -> Sockets<'a> {
        Sockets { options, shared: Shared { inward, owners: Arc::default() }, notify }
    }

    /// Works until the simulation has ended.
    pub fn run(self, outward: mpsc::UnboundedReceiver<Outward>) -> Result<(), String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let serve = async {
            let (interrupt, terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
            tokio::select! {
                biased;
                ended = self.serve(outward) => ended,
                _ = async { tokio::join!(self.pass_on(interrupt), self.pass_on(terminate)) } => Ok(()),
            }
        };
        runtime.and_then(|runtime| runtime.block_on(serve)).map_err(|error| error.to_string())
    }

    async fn serve(&self, mut outward: mpsc::UnboundedReceiver<Outward>) -> io::Result<()> {
        let mut ports = Vec::new();
        while let Some(message) = outward.recv().await {
            match message {
                Outward::Formed(names) => ports = self.open(&names)?,
                Outward::Reach(number, reach) => ports[number].change(reach, &self.shared).await?,
                Outward::Reply(to, reply) => _ = to.send(reply),
                Outward::Notice(notice) => (self.notify)(notice),
                Outward::Ended => break,
            }
        }
        // The reply to SHUTDOWN has yet to be written.
        tokio::time::sleep(TICK).await;
        Ok(())
    }

    async fn pass_on(&self, mut signal: Signal) {
        while signal.recv().await.is_some() {
            (self.notify)(Notice::Signal);
        }
    }

    /// Binds all ports, prints them, and starts the clock.
    fn open(&self, names: &[String]) -> io::Result<Vec<Port>> {
        let (control, mut ports) = (self.listen(0)?, Vec::new());
        let mut lines = vec![format!("control  {}", control.local_addr()?)];
        for (number, name) in names.iter().enumerate() {
            let listener = self.listen(1 + number)?;
            let address = listener.local_addr()?;
            ports.push(Port {
                number,
                address,
                task: tokio::spawn(relay_all(listener, number, self.shared.clone())),
            });
            lines.push(format!("{name:<8} {address}"));
        }
        let unix = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
        self.shared.send(Inward::Bound(
            control.local_addr()?.port(),
            ports.iter().map(|port| port.address.port()).collect(),
            unix,
        ));
        tokio::spawn(take_orders(control, self.shared.clone(), self.options.login.clone()));
        tokio::spawn(watch_processes(self.shared.clone()));
        tokio::spawn(tell_time(self.shared.clone()));
        lines.into_iter().map(Notice::Line).for_each(self.notify);
        Ok(ports)
    }

    fn listen(&self, offset: usize) -> io::Result<TcpListener> {
        let port = self.options.port.map_or(Ok(0), |base| u16::try_from(usize::from(base) + offset));
        let port = port.map_err(|_| io::Error::other("--port leaves too few ports below 65536"))?;
        bind((self.options.bind.unwrap_or(Ipv4Addr::LOCALHOST), port).into())?.listen(BACKLOG)
    }
}

fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address).map_err(|error| io::Error::other(format!("cannot listen on {address}: {error}")))?;
    Ok(socket)
}

impl Port {
    /// The port stays bound in each state, so that the kernel gives it to no other program.
    async fn change(&mut self, reach: Reach, shared: &Shared) -> io::Result<()> {
        self.task.abort();
        _ = (&mut self.task).await;
        let socket = match bind(self.address) {
            Ok(socket) => socket,
            // A child that another thread is starting has the old socket until its exec.
            Err(_) => {
                tokio::time::sleep(PAUSE).await;
                bind(self.address)?
            }
        };
        self.task = match reach {
            Reach::Open => tokio::spawn(relay_all(socket.listen(BACKLOG)?, self.number, shared.clone())),
            Reach::Refusing => {
                tokio::spawn(tell_refusals(socket, self.address.port(), self.number, shared.clone()))
            }
            Reach::Silent => {
                // Linux drops the packets for a listener whose backlog is full. One connection fills this one.
                let listener = socket.listen(0)?;
                let kept = (tokio::time::timeout(PAUSE, TcpStream::connect(self.address)).await, listener);
                tokio::spawn(tell_refusals(kept, self.address.port(), self.number, shared.clone()))
            }
        };
        Ok(())
    }
}

/// Keeps the sockets of a port that accepts nothing, and tells of the attempts to connect to it.
async fn tell_refusals<T>(_kept: T, port: u16, number: usize, shared: Shared) {
    let Some(failed) = FailedConnections::watch() else { return std::future::pending().await };
    loop {
        tokio::time::sleep(PROCESS_PERIOD).await;
        (0..failed.take(port)).for_each(|_| _ = shared.send(Inward::Refused(number)));
    }
}

async fn tell_time(shared: Shared) {
    let began = Instant::now();
    while shared.send(Inward::Time(began.elapsed())) {
        tokio::time::sleep(TICK / 2).await;
    }
}

async fn watch_processes(shared: Shared) {
    loop {
        tokio::time::sleep(PROCESS_PERIOD).await;
        shared.tell_ended_processes();
    }
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await.and_then(|accepted| accepted.0.set_nodelay(true).map(|()| accepted)) {
            Ok(accepted) => return accepted,
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

async fn relay_all(listener: TcpListener, port: usize, shared: Shared) {
    loop {
        tokio::spawn(relay(accept(&listener).await, port, shared.clone()));
    }
}

/// Passes on the bytes of one connection, until the simulated one ends.
async fn relay((mut stream, peer): (TcpStream, SocketAddr), port: usize, shared: Shared) {
    static CONNECTIONS: AtomicU64 = AtomicU64::new(0);
    let (number, (to_program, receiver)) =
        (CONNECTIONS.fetch_add(1, Ordering::Relaxed), mpsc::channel(CHUNKS_MAX));
    // In a shell script the next process follows at once, and may carry on the work of the last.
    shared.tell_ended_processes();
    let (owner, name) = shared.owner_of(&stream, peer);
    shared.send(Inward::Opened(number, Accepted { port, owner, name, to_program }));
    let (local, has_sent) = (stream.local_addr().unwrap_or(peer), Notify::new());
    let (reader, writer) = stream.split();
    let ended = tokio::select! {
        biased;
        ended = write_all(writer, receiver) => ended,
        ended = read_all(reader, number, &shared, &has_sent) => ended,
        ended = tell_keepalive((peer, local), number, &shared, &has_sent) => ended,
    };
    shared.send(Inward::Closed(number));
    if ended.is_err() {
        _ = stream.set_zero_linger();
    }
}

/// Tells of the keepalive of the program's socket, and never returns. The kernel shows only the time until its next
/// probe, and only while no segment is unacknowledged. Libraries have set its time when they send.
async fn tell_keepalive(
    ends: (SocketAddr, SocketAddr),
    number: u64,
    shared: &Shared,
    has_sent: &Notify,
) -> io::Result<()> {
    let (SocketAddr::V4(peer), SocketAddr::V4(local)) = ends else { return std::future::pending().await };
    has_sent.notified().await;
    let began = Instant::now();
    for pause_ms in KEEPALIVE_PAUSES_MS {
        if let Some(left) = kernel::socket_at(peer, local).and_then(|socket| socket.keepalive) {
            shared.send(Inward::Keepalive(number, left + began.elapsed()));
            break;
        }
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
    }
    std::future::pending().await
}

async fn write_all(
    mut writer: WriteHalf<'_>,
    mut chunks: mpsc::Receiver<io::Result<Vec<u8>>>,
) -> io::Result<()> {
    while let Some(chunk) = chunks.recv().await {
        writer.write_all(&chunk?).await?;
    }
    Ok(())
}

/// Returns only after an error: a program that sends no more may still wait for replies.
async fn read_all(
    mut reader: ReadHalf<'_>,
    number: u64,
    shared: &Shared,
    has_sent: &Notify,
) -> io::Result<()> {
    let (window, mut buffer) = (Arc::new(Semaphore::new(CHUNKS_MAX)), vec![0; CHUNK_BYTES]);
    while let length @ 1.. = reader.read(&mut buffer).await? {
        let permit = window.clone().acquire_owned().await.map_err(io::Error::other)?;
        shared.send(Inward::Bytes(number, buffer[..length].to_vec(), permit));
        has_sent.notify_one();
    }
    shared.send(Inward::Closed(number));
    std::future::pending().await
}

async fn take_orders(listener: TcpListener, shared: Shared, login: Option<Login>) {
    loop {
        let (stream, peer) = accept(&listener).await;
        let is_local = peer.ip().is_loopback() || stream.local_addr().is_ok_and(|own| own.ip() == peer.ip());
        let (access, owner) = (Access::new(login.clone(), is_local), shared.owner_of(&stream, peer).0);
        tokio::spawn(Caller { shared: shared.clone(), access, owner }.pass_orders(stream));
    }
}

/// A client of the control port.
struct Caller {
    shared: Shared,
    access: Access,
    owner: Owner,
}

impl Caller {
    /// The connection is closed after anything that is no request in RESP.
    async fn pass_orders(mut self, mut stream: TcpStream) -> Option<()> {
        let (mut requests, mut buffer, mut unanswered) = (Requests::default(), [0; 1024], 0);
        while !requests.is_broken && unanswered < ORDER_BYTES_MAX {
            let length = stream.read(&mut buffer).await.ok().filter(|length| *length > 0)?;
            unanswered += length;
            for order in requests.feed(&buffer[..length]) {
                let mut bytes = Vec::new();
                self.ask(order).await?.write(&mut bytes);
                stream.write_all(&bytes).await.ok()?;
                unanswered = 0;
            }
        }
        None
    }

    async fn ask(&mut self, mut order: Words) -> Option<Frame> {
        // A web page can make a browser send a request with orders in its body.
        (!order[0].eq_ignore_ascii_case(b"POST") && !order[0].eq_ignore_ascii_case(b"Host:")).then_some(())?;
        if let Err(error) = self.access.admit(&mut order) {
            return Some(Frame::Line(b'-', error.into()));
        }
        let (sender, reply) = oneshot::channel();
        self.shared.send(Inward::Order(order, self.owner.clone(), sender));
        reply.await.ok()
    }
}
