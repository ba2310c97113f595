//! Connections to other servers.
//!
//! A [`Peer`] says where the other server is. [`Peer::connect`] resolves its name and opens a [`Connection`],
//! which sends requests and keeps received bytes until they are used. [`reconnect`] opens a new connection
//! whenever one has ended.
//!
//! A connection does not know what the bytes mean. Replies of one line are read with [`Connection::line`].
//! Other formats are read from [`Connection::bytes`].
//!
//! A state machine, such as Sentinel or Cluster, cannot wait for a connection. Each of its connections is a [`link`],
//! with a task and a queue of its own.

mod connection;
mod decompressing;
pub(super) mod link;
mod names;
mod opening;
mod wake_ups;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

pub(super) use connection::Connection;
pub(super) use names::Names;
pub(super) use wake_ups::WakeUps;

use super::wire::{Dialler, Wire};
use seawall_base::protocol::client::Greeting;
use seawall_runtime::{Runtime, Stream};

/// A handshake of TLS gets at least this time. It needs two round trips, and a busy server lets it wait.
const HANDSHAKE_MIN: Duration = Duration::from_secs(3);

/// Another server, and how to reach it.
#[derive(Clone)]
pub(super) struct Peer {
    /// Its host name or IP address.
    pub host: String,
    /// Its TCP port.
    pub port: u16,
    /// The host name or IP address to connect from (`bind-source-addr`). If it is empty, the system chooses.
    pub source: String,
    /// An IP address at which it was found before. It is used if the name server does not answer in time.
    pub known: Option<IpAddr>,
    /// The limit on opening a connection, and then on each wait for the other server.
    pub timeout: Duration,
    /// Whether TLS is used.
    pub dialler: Dialler,
}

impl Peer {
    /// Sends these requests on a connection of their own. Each has a reply of one line, and the last is returned.
    pub async fn last_answer<R: Runtime>(self, requests: &Greeting) -> io::Result<Vec<u8>> {
        let mut connection = self.connect::<R>().await?;
        connection.send(requests.bytes()).await?;
        let mut answer = Vec::new();
        for _ in requests.names() {
            answer = connection.line().await?;
        }
        Ok(answer)
    }

    /// Looks up the host, and connects to the first of its addresses that accepts.
    pub async fn connect<R: Runtime>(self) -> io::Result<Connection<R>> {
        self.connect_at(Vec::new()).await
    }

    /// [`Peer::connect`] for a caller that has looked up the host.
    pub async fn connect_at<R: Runtime>(self, addresses: Vec<SocketAddr>) -> io::Result<Connection<R>> {
        Ok(Connection::new(self.wire::<R>(addresses).await?, self.timeout))
    }

    /// Connects, for a caller with buffers of its own.
    async fn wire<R: Runtime>(&self, addresses: Vec<SocketAddr>) -> io::Result<Wire<R::Stream>> {
        let socket = self.open::<R>(addresses).await?;
        // Messages are small, and clients of the other server may wait for them.
        let _ = socket.set_nodelay(true);
        self.dialler.wire::<R>(socket, &self.host, self.timeout.max(HANDSHAKE_MIN)).await
    }
}

/// Keeps a connection. `attempt` opens one and uses it until it ends, and returns how long to wait before the
/// next attempt.
pub(super) async fn reconnect<R: Runtime>(mut attempt: impl AsyncFnMut() -> Duration) -> ! {
    loop {
        let wait = attempt().await;
        if !wait.is_zero() {
            R::sleep(wait).await;
        }
    }
}
