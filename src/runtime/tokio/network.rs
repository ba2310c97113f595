//! TCP and Unix sockets as one type, so that a node treats both in the same way.
#![allow(clippy::disallowed_types, reason = "src/runtime is where the operating system may be used")]

use super::super::{Address, Listener, Stream, write_each, write_while_taken};
use super::descriptors::{note, note_client};
use super::giving_way::{PIECE_BYTES, give_way};
use super::together;

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use nix::errno::Errno;

use ::tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use ::tokio::net::{TcpListener, TcpSocket, TcpStream, UnixListener, UnixStream};

/// A connected socket.
#[derive(Debug)]
pub enum Socket {
    /// A TCP connection.
    Tcp(TcpStream),
    /// A Unix domain socket with the path of its listener, because the client's end has no name.
    Unix(UnixStream, PathBuf),
}

/// Calls the same method on either kind of socket.
macro_rules! either {
    ($socket:expr, $inner:ident => $call:expr) => {
        match $socket {
            Socket::Tcp($inner) => $call,
            Socket::Unix($inner, _) => $call,
        }
    };
}

impl Socket {
    /// After a read that has not filled its buffer, the next one can wait for an event.
    #[inline]
    fn note_read(&self, bytes: usize, buffer_bytes: usize) {
        if (1..buffer_bytes).contains(&bytes) {
            let _: io::Result<()> =
                either!(self, s => s.try_io(Interest::READABLE, || Err(io::ErrorKind::WouldBlock.into())));
        }
    }

    /// A second descriptor, which another thread can use even if this one is closed meanwhile.
    pub(super) fn duplicate(&self) -> io::Result<socket2::Socket> {
        either!(self, s => socket2::SockRef::from(s).try_clone()).inspect(note_client)
    }
}

pub(super) fn send_giving_way(socket: &socket2::Socket, pieces: &[impl AsRef<[u8]>]) -> usize {
    let parts = pieces.iter().flat_map(|piece| piece.as_ref().chunks(PIECE_BYTES));
    write_while_taken(parts.inspect(|_| give_way()), |bytes| socket.send(bytes))
}

impl Stream for Socket {
    fn read_together(reads: &mut [(&Socket, &mut [u8])], counts: &mut [usize]) {
        if !together::read(reads, counts) {
            reads
                .iter_mut()
                .zip(&mut *counts)
                .for_each(|((socket, buffer), count)| *count = socket.try_read(buffer).unwrap_or(0));
        }
        reads.iter().zip(counts).for_each(|((socket, buffer), count)| socket.note_read(*count, buffer.len()));
    }

    fn write_together(writes: &[(&Socket, &[u8])], counts: &mut [usize]) {
        if !together::write(writes, counts) {
            write_each(writes, counts);
        }
    }

    #[inline]
    fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        either!(self, s => s.try_read(buffer))
    }

    #[inline]
    fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        either!(self, s => s.try_write(bytes))
    }

    #[inline]
    fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(self, s => s.poll_read_ready(cx))
    }

    #[inline]
    fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(self, s => s.poll_write_ready(cx))
    }

    fn peer_address(&self) -> io::Result<Address> {
        match self {
            #[cfg(portable)]
            Socket::Tcp(s) => super::relayed::peer_address(s).map(Address::Ip),
            #[cfg(not(portable))]
            Socket::Tcp(s) => s.peer_addr().map(Address::Ip),
            Socket::Unix(_, path) => Ok(Address::Unix(path.clone())),
        }
    }

    fn local_address(&self) -> io::Result<Address> {
        match self {
            Socket::Tcp(s) => s.local_addr().map(Address::Ip),
            Socket::Unix(_, path) => Ok(Address::Unix(path.clone())),
        }
    }

    fn descriptor(&self) -> i32 {
        either!(self, s => s.as_raw_fd())
    }

    fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match self {
            Socket::Tcp(s) => s.set_nodelay(nodelay),
            Socket::Unix(..) => Ok(()),
        }
    }

    fn set_keepalive(&self, interval: Option<Duration>) -> io::Result<()> {
        let Socket::Tcp(s) = self else { return Ok(()) };
        let socket = socket2::SockRef::from(s);
        let Some(interval) = interval else { return socket.set_keepalive(false) };
        // As in Redis: the first probe after `interval`, then up to three, each after a third of it.
        let probe = (interval / 3).max(Duration::from_secs(1));
        let keepalive = socket2::TcpKeepalive::new().with_time(interval).with_interval(probe).with_retries(3);
        socket.set_tcp_keepalive(&keepalive)
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        either!(&mut *self, s => Pin::new(s).poll_read(cx, buffer))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        either!(&mut *self, s => Pin::new(s).poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        either!(&mut *self, s => Pin::new(s).poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(&mut *self, s => Pin::new(s).poll_flush(cx))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(&mut *self, s => Pin::new(s).poll_shutdown(cx))
    }
}

/// A listening socket. The file of a Unix socket is removed when its listener is dropped.
#[derive(Debug)]
pub enum SocketListener {
    /// A listening TCP socket.
    Tcp(TcpListener),
    /// A Unix domain socket and its path.
    Unix(UnixListener, PathBuf),
}

impl Listener for SocketListener {
    type Stream = Socket;

    async fn accept(&self) -> io::Result<Socket> {
        let socket = match self {
            SocketListener::Tcp(l) => Socket::Tcp(l.accept().await?.0),
            SocketListener::Unix(l, path) => Socket::Unix(l.accept().await?.0, path.clone()),
        };
        either!(&socket, s => note_client(s));
        Ok(socket)
    }

    fn local_address(&self) -> io::Result<Address> {
        match self {
            SocketListener::Tcp(l) => l.local_addr().map(Address::Ip),
            SocketListener::Unix(_, path) => Ok(Address::Unix(path.clone())),
        }
    }
}

impl Drop for SocketListener {
    fn drop(&mut self) {
        if let SocketListener::Unix(_, path) = self {
            // An error is ignored: the file may be gone already.
            let _ = std::fs::remove_file(path);
        }
    }
}

pub(super) async fn connect(address: SocketAddr) -> io::Result<Socket> {
    #[cfg(portable)]
    if let Some(relayed) = super::relayed::connect(address).await {
        return relayed.inspect(note).map(Socket::Tcp);
    }
    TcpStream::connect(address).await.inspect(note).map(Socket::Tcp)
}

/// Connects from the address `source`. If that is not possible, because the machine does not have the address
/// or it is of the other IP version, the system chooses one.
pub(super) async fn connect_from(source: IpAddr, address: SocketAddr) -> io::Result<Socket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if let Err(e) = socket.bind(SocketAddr::new(source, 0)) {
        tracing::warn!("Can't connect from {source}: {e}");
        return connect(address).await;
    }
    socket.connect(address).await.inspect(note).map(Socket::Tcp)
}

pub(super) fn look_up(host: &str) -> io::Result<IpAddr> {
    let found: Vec<SocketAddr> = (host, 0).to_socket_addrs()?.collect();
    let first = found.iter().find(|address| address.is_ipv4()).or(found.first());
    first.map(SocketAddr::ip).ok_or_else(|| io::ErrorKind::NotFound.into())
}

pub(super) fn listen(address: SocketAddr, backlog: u32) -> io::Result<SocketListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
    let socket = socket.map_err(|e| match e.raw_os_error().map(Errno::from_raw) {
        // IPv6 is disabled, as in many containers.
        Some(Errno::EAFNOSUPPORT | Errno::EPFNOSUPPORT | Errno::EPROTONOSUPPORT) => {
            io::ErrorKind::Unsupported.into()
        }
        _ => e,
    })?;
    socket.set_reuseaddr(true)?;
    if address.is_ipv6() {
        // As in Redis, IPv4 has a separate listener.
        socket2::SockRef::from(&socket).set_only_v6(true)?;
    }
    socket.bind(address)?;
    socket.listen(backlog).inspect(note).map(SocketListener::Tcp)
}

pub(super) fn listen_unix(path: &Path, mode: Option<u32>) -> io::Result<SocketListener> {
    let _ = std::fs::remove_file(path);
    let listener = UnixListener::bind(path).inspect(note)?;
    if let Some(mode) = mode {
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode))?;
    }
    Ok(SocketListener::Unix(listener, path.to_owned()))
}
