//! The real side: ports on the loopback address, the real clock, and signals. It knows nothing of what it passes on.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "this side is not simulated")]

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc as blocking};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::JoinHandle;

use super::frames::Requests;
use super::messages::{Inward, Outward, Reach};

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

type Sender = blocking::Sender<Inward>;

/// The local port of one server or sentinel.
struct Port {
    number: usize,
    address: SocketAddr,
    /// It owns the port's socket.
    task: JoinHandle<()>,
}

/// The real side of a run.
pub(super) struct Sockets<'a> {
    /// The control port. The others follow it. `None` takes free ones.
    pub base: Option<u16>,
    pub inward: Sender,
    pub outward: mpsc::UnboundedReceiver<Outward>,
    pub print: &'a dyn Fn(&str),
}

impl Sockets<'_> {
    /// Works until the simulation has ended.
    pub fn run(self) -> Result<(), String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.and_then(|runtime| runtime.block_on(self.serve())).map_err(|error| error.to_string())
    }

    async fn serve(mut self) -> io::Result<()> {
        self.end_on(SignalKind::interrupt())?;
        self.end_on(SignalKind::terminate())?;
        let mut ports = Vec::new();
        while let Some(message) = self.outward.recv().await {
            match message {
                Outward::Formed(names) => ports = self.open(&names)?,
                Outward::Reach(number, reach) => ports[number].change(reach, &self.inward).await?,
                Outward::Reply(to, reply) => _ = to.send(reply),
                Outward::Line(line) => (self.print)(&line),
                Outward::Ended => break,
            }
        }
        // The reply to SHUTDOWN has yet to be written.
        tokio::time::sleep(TICK).await;
        Ok(())
    }

    fn end_on(&self, kind: SignalKind) -> io::Result<()> {
        let (mut signal, inward) = (signal(kind)?, self.inward.clone());
        tokio::spawn(async move { signal.recv().await.map(|()| inward.send(Inward::End).is_ok()) });
        Ok(())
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
                task: tokio::spawn(relay_all(listener, number, self.inward.clone())),
            });
            lines.push(format!("{name:<8} {address}"));
        }
        let unix = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
        _ = self.inward.send(Inward::Bound(ports.iter().map(|port| port.address.port()).collect(), unix));
        tokio::spawn(take_orders(control, self.inward.clone()));
        tokio::spawn(tell_time(self.inward.clone()));
        lines.iter().for_each(|line| (self.print)(line));
        Ok(ports)
    }

    fn listen(&self, offset: usize) -> io::Result<TcpListener> {
        let port = self.base.map_or(Ok(0), |base| u16::try_from(usize::from(base) + offset));
        let port = port.map_err(|_| io::Error::other("--port leaves too few ports below 65536"))?;
        bind((Ipv4Addr::LOCALHOST, port).into())?.listen(BACKLOG)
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
    async fn change(&mut self, reach: Reach, inward: &Sender) -> io::Result<()> {
        self.task.abort();
        _ = (&mut self.task).await;
        let socket = bind(self.address)?;
        self.task = match reach {
            Reach::Open => tokio::spawn(relay_all(socket.listen(BACKLOG)?, self.number, inward.clone())),
            Reach::Refusing => tokio::spawn(keep(socket)),
            Reach::Silent => {
                // Linux drops the packets for a listener whose backlog is full. One connection fills this one.
                let listener = socket.listen(0)?;
                tokio::spawn(keep((
                    tokio::time::timeout(PAUSE, TcpStream::connect(self.address)).await,
                    listener,
                )))
            }
        };
        Ok(())
    }
}

async fn keep<T>(_kept: T) {
    std::future::pending().await
}

async fn tell_time(inward: Sender) {
    let began = Instant::now();
    while inward.send(Inward::Time(began.elapsed())).is_ok() {
        tokio::time::sleep(TICK / 2).await;
    }
}

async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await.and_then(|(stream, _)| stream.set_nodelay(true).map(|()| stream)) {
            Ok(stream) => return stream,
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

async fn relay_all(listener: TcpListener, server: usize, inward: Sender) {
    loop {
        tokio::spawn(relay(accept(&listener).await, server, inward.clone()));
    }
}

/// Passes on the bytes of one connection, until the simulated one ends.
async fn relay(mut stream: TcpStream, server: usize, inward: Sender) {
    static CONNECTIONS: AtomicU64 = AtomicU64::new(0);
    let (number, (sender, receiver)) =
        (CONNECTIONS.fetch_add(1, Ordering::Relaxed), mpsc::channel(CHUNKS_MAX));
    _ = inward.send(Inward::Opened(number, server, sender));
    let (reader, writer) = stream.split();
    let ended = tokio::select! {
        biased;
        ended = write_all(writer, receiver) => ended,
        ended = read_all(reader, number, &inward) => ended,
    };
    _ = inward.send(Inward::Closed(number));
    if ended.is_err() {
        _ = stream.set_zero_linger();
    }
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
async fn read_all(mut reader: ReadHalf<'_>, number: u64, inward: &Sender) -> io::Result<()> {
    let (window, mut buffer) = (Arc::new(Semaphore::new(CHUNKS_MAX)), vec![0; CHUNK_BYTES]);
    while let length @ 1.. = reader.read(&mut buffer).await? {
        let permit = window.clone().acquire_owned().await.map_err(io::Error::other)?;
        _ = inward.send(Inward::Bytes(number, (buffer[..length].to_vec(), permit)));
    }
    _ = inward.send(Inward::Closed(number));
    std::future::pending().await
}

async fn take_orders(listener: TcpListener, inward: Sender) {
    loop {
        tokio::spawn(pass_orders(accept(&listener).await, inward.clone()));
    }
}

/// Serves one connection to the control port. It is closed after anything that is no request in RESP.
async fn pass_orders(mut stream: TcpStream, inward: Sender) -> Option<()> {
    let (mut requests, mut buffer, mut unanswered) = (Requests::default(), [0; 1024], 0);
    while !requests.is_broken && unanswered < ORDER_BYTES_MAX {
        let length = stream.read(&mut buffer).await.ok().filter(|length| *length > 0)?;
        unanswered += length;
        for order in requests.feed(&buffer[..length]) {
            // A web page can make a browser send a request with orders in its body.
            (!order[0].eq_ignore_ascii_case(b"POST") && !order[0].eq_ignore_ascii_case(b"Host:"))
                .then_some(())?;
            let ((sender, reply), mut bytes) = (oneshot::channel(), Vec::new());
            inward.send(Inward::Order(order, sender)).ok()?;
            reply.await.ok()?.write(&mut bytes);
            stream.write_all(&bytes).await.ok()?;
            unanswered = 0;
        }
    }
    None
}
