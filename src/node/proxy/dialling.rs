//! A proxy's connections to members. They log in and use TLS as the links between members do.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::Greeting;
use seawall_config::Config;
use seawall_ha::group::Address;
use seawall_runtime::{Runtime, Stream};

use crate::peer::{Connection, Peer};
use crate::persistence::group::fetching::peer;
use crate::shared::Shared;
use crate::wire::Wire;

/// More than the remembered frames of a connection, or the slots of a cluster, can take.
const BULK_BYTES_MAX: usize = 256 << 20;

/// An error that a member has sent.
#[derive(Debug)]
pub(super) struct Refusal(pub String);

impl std::fmt::Display for Refusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let advice = if self.is_of_login() {
            " (a proxy logs in with masteruser and masterauth, and needs +proxy)"
        } else if self.0.starts_with("ERR unknown command") {
            " (this server is in no group, or is too old for a proxy)"
        } else {
            ""
        };
        write!(f, "{}{advice}", self.0)
    }
}

impl std::error::Error for Refusal {}

impl Refusal {
    /// `None` if the connection has failed instead.
    pub fn of(error: &io::Error) -> Option<&Refusal> {
        error.get_ref()?.downcast_ref()
    }

    pub fn has_code(error: &io::Error, code: &str) -> bool {
        Refusal::of(error).is_some_and(|refusal| refusal.code() == code)
    }

    pub fn is_of_login(&self) -> bool {
        matches!(self.code(), "NOAUTH" | "NOPERM" | "WRONGPASS")
    }

    pub fn code(&self) -> &str {
        self.0.split(' ').next().unwrap_or_default()
    }
}

/// Opens a connection, and logs in. `timeout` limits each wait for the member.
pub(super) async fn dial<R: Runtime>(
    shared: &Shared<R>,
    member: &Address,
    known: Option<SocketAddr>,
    timeout: Duration,
) -> io::Result<Connection<R>> {
    let found = match known {
        Some(address) => vec![address],
        None => shared.group.names.look_up::<R>(&member.host, member.port, timeout / 40).await?,
    };
    let mut connection =
        Peer { timeout, ..peer(shared, member.clone()) }.connect_at::<R>(found).await?.with_small_reads();
    let greeting = greeting(shared);
    if !greeting.names().is_empty() {
        connection.send(greeting.bytes()).await?;
        // A server without a password answers with ERR, and serves all the same.
        text_of(connection.line().await?)
            .map(drop)
            .or_else(|e| if Refusal::has_code(&e, "ERR") { Ok(()) } else { Err(e) })?;
    }
    Ok(connection)
}

fn greeting<R: Runtime>(shared: &Shared<R>) -> Greeting {
    let (config, mut greeting) = (&shared.engine.borrow().config, Greeting::default());
    greeting.authenticate(&config.masteruser, &config.masterauth.0);
    greeting
}

/// Sends a request whose reply has one line, and returns its text.
pub(super) async fn ask<R: Runtime>(connection: &mut Connection<R>, words: &[&[u8]]) -> io::Result<String> {
    text_of(connection.ask(words).await?)
}

/// Sends a request whose reply is a bulk string, and returns that.
pub(super) async fn ask_for_bytes<R: Runtime>(
    connection: &mut Connection<R>,
    words: &[&[u8]],
) -> io::Result<Vec<u8>> {
    let length = ask(connection, words).await?.parse().ok().filter(|length| *length <= BULK_BYTES_MAX);
    let length: usize = length.ok_or_else(unreadable)?;
    while connection.bytes().len() < length + 2 {
        connection.fill().await?;
    }
    let bytes = connection.bytes()[..length].to_vec();
    connection.pass(length + 2);
    Ok(bytes)
}

fn text_of(line: Vec<u8>) -> io::Result<String> {
    let text = String::from_utf8_lossy(line.get(1..).unwrap_or_default()).replace(char::is_control, " ");
    match line.first() {
        Some(b'+' | b':' | b'$') => Ok(text),
        Some(b'-') => Err(io::Error::other(Refusal(text))),
        _ => Err(unreadable()),
    }
}

pub(super) fn unreadable() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "its reply cannot be read")
}

/// For the socket of a client or of a link.
pub(super) fn set_options(wire: &Wire<impl Stream>, config: &Config) {
    if let Ok(socket) = wire.socket() {
        let keepalive = Duration::from_secs(config.tcp_keepalive_seconds.into());
        let _ = socket.set_nodelay(true);
        let _ = socket.set_keepalive(Some(keepalive).filter(|it| !it.is_zero()));
    }
}
