//! Opens the connections of a playground's node through its relay, so that the playground can cut them.
//!
//! On Linux each node has an address of its own, which shows where a connection comes from. macOS has only 127.0.0.1.
//! There each node has a relay for its outgoing connections. The node sends it the wanted port as two bytes, the high one
//! first. The relay answers with one byte when it has connected, or closes the connection.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{LazyLock, Mutex};

use ::tokio::io::{AsyncReadExt, AsyncWriteExt};
use ::tokio::net::TcpStream;

use super::pool::lock;

/// The wanted port of the newest connection from each local port.
static WANTED_PORTS: Mutex<BTreeMap<u16, u16>> = Mutex::new(BTreeMap::new());
/// Only the playground sets the variable.
static RELAY_PORT: LazyLock<Option<u16>> =
    LazyLock::new(|| std::env::var("SEAWALL_PLAYGROUND_RELAY_PORT").ok()?.parse().ok());

/// `None` if the connection needs no relay.
pub(super) async fn connect(address: SocketAddr) -> Option<io::Result<TcpStream>> {
    let relay_port = RELAY_PORT.filter(|_| address.ip() == Ipv4Addr::LOCALHOST)?;
    Some(connect_through(relay_port, address.port()).await)
}

async fn connect_through(relay_port: u16, port: u16) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, relay_port)).await?;
    stream.write_u16(port).await?;
    stream.read_u8().await.map_err(|_| nix::errno::Errno::ECONNREFUSED)?;
    lock(&WANTED_PORTS).insert(stream.local_addr()?.port(), port);
    Ok(stream)
}

/// For a relayed connection, the address that was wanted. A proxy opens further connections to it.
pub(super) fn peer_address(stream: &TcpStream) -> io::Result<SocketAddr> {
    let mut peer = stream.peer_addr()?;
    if Some(peer.port()) == *RELAY_PORT
        && let Some(wanted) = lock(&WANTED_PORTS).get(&stream.local_addr()?.port())
    {
        peer.set_port(*wanted);
    }
    Ok(peer)
}
