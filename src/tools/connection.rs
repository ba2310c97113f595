//! A blocking connection to a server.

use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, TcpStream, ToSocketAddrs};
use std::time::Duration;

use seawall_base::protocol::client::{DecodeLimits, Decoder, Value, encode};
use socket2::{Domain, SockAddr, Type};

use crate::address::AddressMap;
use crate::platform;
use crate::replies::{Fields, host_of, printable};
use crate::tls::{self, Tls};

/// The text of the error if a server closes the connection.
pub const CLOSED: &str = "the server has closed the connection";
const READ_BYTES: usize = 64 * 1024;

/// How a tool connects and logs in. The options for the login are those of redis-cli.
#[derive(clap::Args, Clone, Default)]
pub struct Login {
    /// The user to log in as
    #[arg(long)]
    pub user: Option<String>,
    /// The password. Other users of the machine can see it here, but not in the variable REDISCLI_AUTH
    #[arg(short = 'a', long, visible_alias = "pass", allow_hyphen_values = true)]
    pub password: Option<String>,
    #[command(flatten)]
    pub tls: Tls,
    #[command(flatten)]
    pub address_map: AddressMap,
}

impl Login {
    /// The password of the option, or else of the environment.
    pub fn secret(&self) -> Option<String> {
        let variable = |name: &str| std::env::var(name).ok().filter(|it| !it.is_empty());
        self.password.clone().or_else(|| ["REDISCLI_AUTH", "VALKEYCLI_AUTH"].into_iter().find_map(variable))
    }
}

/// What a connection shows of its server.
#[derive(Clone, Copy, Debug, Default)]
pub struct Peer {
    pub ip: Option<IpAddr>,
    /// The Unix time at which its certificate expires.
    pub certificate_expiry_seconds: Option<i64>,
    /// Whether this end has a certificate, which the server may have needed.
    pub has_own_certificate: bool,
}

/// A socket, with or without TLS.
pub trait Socket: Read + Write + Send {}
impl<T: Read + Write + Send> Socket for T {}

pub struct Connection {
    socket: Box<dyn Socket>,
    decoder: Decoder,
    buffer: Vec<u8>,
    peer: Peer,
}

impl Connection {
    /// Connects to `HOST:PORT` or a Unix socket, and sends no password.
    pub fn anonymous(address: &str, login: &Login, timeout: Duration) -> io::Result<Connection> {
        let socket = connect(address, login, timeout)?;
        // At a machine that has vanished, each partial write and the next read would otherwise wait in full.
        #[cfg(all(target_os = "linux", not(feature = "portable")))]
        let _ = socket.set_tcp_user_timeout(Some(timeout));
        Connection::begin(socket, address, login)
    }

    /// Does the handshake of TLS on a socket from [`connect`]. No server has TLS on a Unix socket.
    pub fn begin(socket: socket2::Socket, address: &str, login: &Login) -> io::Result<Connection> {
        if is_unix_socket(address) {
            let peer = Peer { ip: Some(Ipv4Addr::LOCALHOST.into()), ..Peer::default() };
            return Ok(Connection { peer, ..Connection::over(socket) });
        }
        let (socket, tls) = (TcpStream::from(socket), &login.tls);
        // The near end of a tunnel is not the server's machine, and its certificate is not for that name.
        let far_end = socket.peer_addr().ok().filter(|_| login.address_map.get(address).is_none());
        let mut peer = Peer { ip: far_end.map(|it| it.ip()), ..Peer::default() };
        if !tls.is_on {
            return Ok(Connection { peer, ..Connection::over(socket) });
        }
        let stream = tls.connect(host_of(address), socket).map_err(explained)?;
        peer.certificate_expiry_seconds = tls::expiry_seconds(&stream);
        peer.has_own_certificate = tls.cert.is_some();
        Ok(Connection { peer, ..Connection::over(stream) })
    }

    pub fn peer(&self) -> Peer {
        self.peer
    }

    /// Uses a socket that is connected already.
    pub fn over(socket: impl Socket + 'static) -> Connection {
        let decoder = Decoder::new(DecodeLimits::default());
        Connection { socket: Box::new(socket), decoder, buffer: vec![0; READ_BYTES], peer: Peer::default() }
    }

    /// Sends AUTH, if there is a password or a user. A user with `nopass` takes any password.
    pub fn log_in(&mut self, login: &Login) -> io::Result<()> {
        let password = login.secret().or_else(|| login.user.as_ref().map(|_| String::new()));
        let Some(password) = password else { return Ok(()) };
        let words: Vec<&str> =
            ["AUTH"].into_iter().chain(login.user.as_deref()).chain([&*password]).collect();
        self.ask_ok(&words).map(drop)
    }

    /// Sends a request and waits for its reply, which may be an error.
    pub fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> io::Result<Value> {
        let mut request = Vec::new();
        encode(&mut request, words);
        self.send(&request)?;
        self.receive()
    }

    /// Sends a request and waits for its reply. An error reply becomes an error with its text.
    pub fn ask_ok<A: AsRef<[u8]>>(&mut self, words: &[A]) -> io::Result<Value> {
        match self.ask(words)? {
            Value::Error(text) => Err(io::Error::other(printable(&text))),
            reply => Ok(reply),
        }
    }

    /// INFO SAFETY. `info` is the server's INFO: only Seawall has that section, so no other server is asked.
    pub fn safety(&mut self, info: &Fields) -> io::Result<Fields> {
        match info.get("seawall_version") {
            Some(_) => self.ask(&["INFO", "safety"]).map(|reply| Fields::of_lines(&reply)),
            None => Ok(Fields::default()),
        }
    }

    /// Sends encoded requests.
    pub fn send(&mut self, requests: &[u8]) -> io::Result<()> {
        self.socket.write_all(requests).and_then(|()| self.socket.flush()).map_err(explained)
    }

    /// Waits for the next reply.
    pub fn receive(&mut self) -> io::Result<Value> {
        loop {
            if let Some(reply) =
                self.decoder.next().map_err(|e| io::Error::other(format!("its reply is not RESP: {e}")))?
            {
                return Ok(reply);
            }
            match self.socket.read(&mut self.buffer).map_err(explained)? {
                0 => return Err(explained(io::ErrorKind::UnexpectedEof.into())),
                count => self.decoder.feed(&self.buffer[..count]),
            }
        }
    }

    /// The socket, for what is not RESP. No reply may be outstanding.
    pub fn into_socket(self) -> Box<dyn Socket> {
        self.socket
    }
}

/// The same kind of error, in words for an operator.
pub fn explained(error: io::Error) -> io::Error {
    let text = match (error.kind(), error.get_ref().and_then(|inner| inner.downcast_ref())) {
        (_, Some(cause)) => tls::explain(cause),
        (io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut, _) => {
            "the server has not answered in time".into()
        }
        (io::ErrorKind::UnexpectedEof, _) => CLOSED.into(),
        _ => return error,
    };
    io::Error::new(error.kind(), text)
}

/// Whether an error comes from what the server has said, and not from the connection.
pub fn is_refusal(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::Other
}

/// Whether the text of an error says that the other end has closed the connection.
pub fn has_broken_off(why: &str) -> bool {
    why.contains(CLOSED) || why.contains("reset by peer")
}

pub fn is_unix_socket(address: &str) -> bool {
    address.contains('/')
}

/// `timeout` limits the wait for the connection, and each later read and write.
pub fn connect(address: &str, login: &Login, timeout: Duration) -> io::Result<socket2::Socket> {
    let address = &login.address_map.get(address).unwrap_or(address.into());
    match is_unix_socket(address) {
        true => connect_unix(address, timeout).map_err(explained),
        false => connect_tcp(address, timeout).map(Into::into).map_err(explained),
    }
}

/// The timeout for writes also limits the wait at a server whose backlog is full.
fn connect_unix(path: &str, timeout: Duration) -> io::Result<socket2::Socket> {
    let socket = socket2::Socket::new(Domain::UNIX, Type::STREAM, None)?;
    socket.set_read_timeout(Some(timeout))?;
    socket.set_write_timeout(Some(timeout))?;
    socket.connect(&SockAddr::unix(path)?)?;
    Ok(socket)
}

/// Connects to the first of the host's addresses that accepts.
fn connect_tcp(address: &str, timeout: Duration) -> io::Result<TcpStream> {
    let mut failure = io::ErrorKind::NotFound.into();
    for address in address.to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, timeout) {
            Ok(socket) => return limited(socket, timeout).map_err(platform::as_reset),
            Err(e) => failure = e,
        }
    }
    Err(failure)
}

fn limited(socket: TcpStream, timeout: Duration) -> io::Result<TcpStream> {
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(timeout))?;
    socket.set_write_timeout(Some(timeout))?;
    Ok(socket)
}
