//! Fetches the base of another member's AOF. The reply to GROUP BASE is `+LENGTH HEADER`, and then the file.

use std::io;
use std::path::Path;
use std::time::Duration;

use seawall_base::protocol::client::Greeting;
use seawall_base::tuned;
use seawall_ha::group::{Address, Header};
use seawall_runtime::{File, Runtime};

use crate::peer::{Connection, Peer};
use crate::persistence::behind::Behind;
use crate::persistence::files::data_file_mode;
use crate::replication::following::checksum::Seal;
use crate::shared::Shared;

/// The size of one write.
const CHUNK_BYTES: usize = 256 << 10;

/// Afterwards the base is on disk at this path, and its checksum is right. Returns what it contains.
pub(crate) async fn fetch_base<R: Runtime>(
    shared: &Shared<R>,
    from: Address,
    path: &Path,
) -> io::Result<Header> {
    let (peer, wait) = (peer(shared, from), shared.engine.borrow().config.group.timeout_ms / 20);
    let addresses =
        shared.group.names.look_up::<R>(&peer.host, peer.port, Duration::from_millis(wait)).await?;
    let mut connection = peer.connect_at::<R>(addresses).await?;
    connection.send(greeting(shared, b"BASE").bytes()).await?;
    let (length, header) = read_head(&mut connection).await?;
    super::room::check::<R>(path, length)?;
    receive(&mut connection, length, create(shared, path)?).await.map(|()| header)
}

/// A write to an earlier file of this name may still be under way.
pub(super) fn create<R: Runtime>(shared: &Shared<R>, path: &Path) -> io::Result<Behind<R>> {
    match R::remove(path) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e),
        _ => Ok(Behind::new(R::open_with_mode(path, data_file_mode(&shared.engine.borrow()))?, true)),
    }
}

async fn read_head<R: Runtime>(connection: &mut Connection<R>) -> io::Result<(u64, Header)> {
    let mut line = connection.line().await?;
    if line == b"+OK" {
        line = connection.line().await?;
    }
    let parts = str::from_utf8(&line).ok().and_then(|line| line.strip_prefix('+')?.split_once(' '));
    let head = parts.and_then(|(length, header)| length.parse().ok().zip(Header::parse(header.as_bytes())));
    head.ok_or_else(|| io::Error::other(format!("it replies {}", line.escape_ascii())))
}

async fn receive<R: Runtime>(
    connection: &mut Connection<R>,
    mut left: u64,
    mut file: Behind<R>,
) -> io::Result<()> {
    let (mut seal, mut gathered) = (Seal::default(), Vec::new());
    while left > 0 {
        if connection.bytes().is_empty() {
            connection.fill().await?;
        }
        let piece =
            &connection.bytes()[..connection.bytes().len().min(usize::try_from(left).unwrap_or(usize::MAX))];
        seal.add(piece);
        gathered.extend_from_slice(piece);
        left -= piece.len() as u64;
        connection.pass(piece.len());
        if gathered.len() >= tuned!(CHUNK_BYTES, 100..=8192) || left == 0 {
            file.write(std::mem::take(&mut gathered)).await?;
        }
    }
    seal.check_recent()?;
    file.end().await?.sync().await.map(drop)
}

/// AUTH as for a primary, and a subcommand of GROUP.
pub(crate) fn greeting<R: Runtime>(shared: &Shared<R>, subcommand: &[u8]) -> Greeting {
    let (config, mut greeting) = (&shared.engine.borrow().config, Greeting::default());
    greeting.authenticate(&config.masteruser, &config.masterauth.0);
    greeting.add("GROUP", &[b"GROUP", subcommand]);
    greeting
}

/// Another member, for a connection that is no link.
pub(crate) fn peer<R: Runtime>(shared: &Shared<R>, Address { host, port }: Address) -> Peer {
    let config = &shared.engine.borrow().config;
    let timeout = Duration::from_millis(2 * config.group.timeout_ms);
    let (source, dialler) = (config.bind_source_addr.clone(), shared.tls.dialler(config.tls.replication));
    Peer { host, port, source, known: None, timeout, dialler }
}
