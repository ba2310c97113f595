//! The connection of a job in Valkey's protocol. Both ends send subcommands of CLUSTER SYNCSLOTS, and no replies.

use std::future::poll_fn;
use std::io::ErrorKind;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use seawall_base::protocol::client::{Greeting, encode};
use seawall_base::time::Monotonic;
use seawall_engine::slot_jobs::{Direction, SlotJob};
use seawall_engine::transfer;
use seawall_ha::cluster::NodeId;
use seawall_runtime::Runtime;

use super::steps::timeout;
use crate::clock::now;
use crate::peer::{Connection, Peer};
use crate::shared::Shared;

/// Each end sends something at least this often.
const ACK_INTERVAL: Duration = Duration::from_millis(500);

const SILENT: &str = "Timed out after too long with no interaction";
pub(super) const UNEXPECTED: &str = "Unexpected state machine transition";

/// Connects to the client port of a node, with the credentials of replication.
pub(super) async fn dial<R: Runtime>(shared: &Shared<R>, node: NodeId) -> Result<Connection<R>, String> {
    let unable = |why: String| format!("Unable to connect to target node: {why}");
    let (peer, greeting) = peer(shared, node).ok_or_else(|| unable("target node not found".into()))?;
    let mut connection = peer.connect::<R>().await.map_err(|e| unable(e.to_string()))?;
    if !greeting.names().is_empty() {
        let reply = request(&mut connection, greeting.bytes()).await;
        reply.map_err(|why| format!("Failed to AUTH to target node: {why}"))?;
    }
    Ok(connection)
}

pub(super) fn peer<R: Runtime>(shared: &Shared<R>, node: NodeId) -> Option<(Peer, Greeting)> {
    let engine = shared.engine.borrow();
    let (cluster, config) = (engine.cluster.as_ref()?, &engine.config);
    let member = cluster.member(node)?;
    let (host, port) = (member.address.host.clone(), cluster.port_for(member, config.tls.replication));
    let (source, dialler) = (config.bind_source_addr.clone(), shared.tls.dialler(config.tls.replication));
    let mut greeting = Greeting::default();
    greeting.authenticate(&config.masteruser, &config.masterauth.0);
    Some((Peer { host, port, source, known: None, timeout: timeout(shared), dialler }, greeting))
}

/// Sends a request whose reply should be OK.
pub(super) async fn request<R: Runtime>(connection: &mut Connection<R>, bytes: &[u8]) -> Result<(), String> {
    connection.send(bytes).await.map_err(|e| e.to_string())?;
    let line = connection
        .line()
        .await
        .map_err(|e| if e.kind() == ErrorKind::TimedOut { SILENT.into() } else { e.to_string() })?;
    if line == b"+OK" { Ok(()) } else { Err(String::from_utf8_lossy(&line).into_owned()) }
}

/// Discards what arrives, until the connection ends.
pub(super) async fn wait_for_close<R: Runtime>(connection: &mut Connection<R>) {
    while connection.fill().await.is_ok() {
        connection.pass(connection.bytes().len());
    }
}

/// Encodes a subcommand of CLUSTER SYNCSLOTS.
pub(super) fn message(words: &[impl AsRef<str>]) -> Vec<u8> {
    let all: Vec<&str> =
        ["CLUSTER", "SYNCSLOTS"].into_iter().chain(words.iter().map(AsRef::as_ref)).collect();
    let mut bytes = Vec::new();
    encode(&mut bytes, &all);
    bytes
}

/// The subcommand of CLUSTER SYNCSLOTS in capitals, and its last argument if that is a number.
pub(super) fn parse<'a>(
    mut words: impl Iterator<Item = &'a [u8]>,
) -> Result<(Vec<u8>, Option<usize>), &'static str> {
    match std::array::from_fn(|_| words.next().map(<[u8]>::to_ascii_uppercase)) {
        [Some(first), Some(second), Some(name)] if first == b"CLUSTER" && second == b"SYNCSLOTS" => {
            Ok((name, words.last().and_then(|word| str::from_utf8(word).ok()?.parse().ok())))
        }
        _ => Err("The other node has sent a command that is not allowed in a slot migration"),
    }
}

/// One end of the connection.
pub(super) struct Link<'a, R: Runtime> {
    pub shared: &'a Rc<Shared<R>>,
    pub job: &'a SlotJob,
    pub connection: Connection<R>,
    pub sent_bytes: usize,
    sent_at: Monotonic,
    heard_at: Monotonic,
}

impl<'a, R: Runtime> Link<'a, R> {
    pub fn new(shared: &'a Rc<Shared<R>>, job: &'a SlotJob, connection: Connection<R>) -> Self {
        Link { shared, job, connection, sent_bytes: 0, sent_at: R::now(), heard_at: R::now() }
    }

    pub async fn send(&mut self, bytes: &[u8]) -> Result<(), String> {
        if !bytes.is_empty() {
            self.connection.send(bytes).await.map_err(|_| self.lost())?;
            (self.sent_bytes, self.sent_at) = (self.sent_bytes + bytes.len(), R::now());
        }
        Ok(())
    }

    pub async fn say(&mut self, words: &[&str]) -> Result<(), String> {
        self.send(&message(words)).await
    }

    pub async fn keep_alive(&mut self) -> Result<(), String> {
        if R::now() - self.sent_at < ACK_INTERVAL { Ok(()) } else { self.say(&["ACK"]).await }
    }

    /// Reads what comes within this time. Other tasks get a turn first.
    pub async fn receive(&mut self, longest: Duration) -> Result<(), String> {
        R::yield_now().await;
        self.shared.wait_while_frozen().await;
        let mut read = poll_fn(|cx| Poll::Ready(self.connection.poll_fill(0, cx))).await;
        if read.is_pending() && !longest.is_zero() {
            read = R::timeout(longest, poll_fn(|cx| self.connection.poll_fill(0, cx)))
                .await
                .map_or(Poll::Pending, Poll::Ready);
        }
        match read {
            Poll::Ready(read) => read.map(|_| self.note_heard()).map_err(|_| self.lost()),
            Poll::Pending => self.check_silence(),
        }
    }

    /// Fails if nothing has been read for `repl-timeout`.
    pub fn check_silence(&self) -> Result<(), String> {
        if R::now() - self.heard_at > timeout(self.shared) { Err(SILENT.into()) } else { Ok(()) }
    }

    fn note_heard(&mut self) {
        self.heard_at = R::now();
        self.shared.engine.borrow_mut().slot_jobs.update(self.job.name, |job| job.heard_at = now::<R>().wall);
    }

    pub fn lost(&self) -> String {
        let other = if self.job.direction == Direction::Export { "target" } else { "source" };
        let is_redis = self.shared.engine.borrow().peer_kind(self.job.partner()) == transfer::Peer::Redis;
        let list = if is_redis { "MIGRATION STATUS" } else { "GETSLOTMIGRATIONS" };
        format!("Connection lost to {other}. Check CLUSTER {list} on the {other} node for more information.")
    }
}
