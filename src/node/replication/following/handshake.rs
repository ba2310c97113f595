//! The handshake of a replica: PING, AUTH, REPLCONF and PSYNC. Each is answered with a line.

use std::io;
use std::rc::Rc;

use seawall_base::codec::Codec;
use seawall_base::protocol::client::Greeting;
use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::feed::Feed;
use seawall_engine::replication::following::is_never_promoted;
use seawall_ha::replication::{Failover, ReplicationId, Resync};
use seawall_runtime::Runtime;
use tracing::{info, warn};

use crate::clock::now;
use crate::log_text::excerpt;
use crate::peer::Connection;
use crate::shared::Shared;

/// How the primary answers PSYNC.
#[derive(Debug)]
pub(super) enum Agreed {
    /// With a full resync, at this replication ID and offset if it has sent them.
    Full(Option<(ReplicationId, u64)>),
    /// With a partial resync. The replication ID may have changed.
    Continue(Option<ReplicationId>),
}

/// The Valkey version that we announce. A primary with Valkey writes its snapshot for this version, and sends
/// none if its data cannot be written for it.
const READS_DUMPS_OF: &[u8] = b"9.2.0";
/// For this version, Valkey writes no commands between the keys of a snapshot.
const READS_PLAIN_DUMPS_OF: &[u8] = b"9.0.0";
/// The RDB version that this node reads. A Seawall primary uses it for its snapshot.
const READS_RDB: &[u8] = b"rdb-17";
/// The answer to PSYNC with FAILOVER from a node that is not a replica.
const NO_REPLICA: &[u8] = b"-ERR PSYNC FAILOVER can't be sent to a master.";
/// The REPLCONF option that a replica sends if its data have a change feed.
const FEED: &str = "feed";

fn refused(what: String) -> io::Error {
    io::Error::other(what)
}

/// Does the handshake and requests the replication stream. An error ends the link.
pub(super) async fn greet<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: &mut Connection<R>,
) -> io::Result<Agreed> {
    let answer = connection.ask(&[b"PING"]).await?;
    let is_alive = [&b"+"[..], b"-NOAUTH", b"-NOPERM", b"-ERR operation not permitted"]
        .iter()
        .any(|start| answer.starts_with(start));
    if !is_alive {
        return Err(refused(format!("Error reply to PING from master: '{}'", excerpt(&answer))));
    }
    info!("Master replied to PING, replication can continue...");
    sometimes!("replica: primary has answered PING");
    let introduction = introduction(&shared.engine.borrow());
    connection.offered_codec = shared.engine.borrow().config.link_codec();
    let not_understood = introduce(connection, &introduction).await?;
    // A primary without change feeds would continue the data, and leave the feed behind unnoticed.
    ask(shared, connection, !not_understood.contains(&FEED)).await
}

/// AUTH and all REPLCONF options.
fn introduction(engine: &Engine) -> Greeting {
    let Engine { config, cluster, .. } = engine;
    let mut greeting = Greeting::default();
    greeting.authenticate(&config.masteruser, &config.masterauth.0);
    let port = match config.replica_announce_port {
        0 => config.port_for(config.tls.replication),
        port => port,
    };
    greeting.add("listening-port", &[b"REPLCONF", b"listening-port", port.to_string().as_bytes()]);
    if !config.replica_announce_ip.is_empty() {
        greeting.add("ip-address", &[b"REPLCONF", b"ip-address", config.replica_announce_ip.as_bytes()]);
    }
    if super::full_sync::loads_from_socket(engine) {
        greeting.add("rdb-no-compress", &[b"REPLCONF", b"rdb-no-compress", b"1"]);
    }
    let capabilities: [&[u8]; 7] = [b"REPLCONF", b"capa", b"eof", b"capa", b"psync2", b"capa", b"refusal"];
    greeting.add("capa", &capabilities[..if engine.would_refuse() { 7 } else { 5 }]);
    for codec in Codec::ALL.into_iter().filter(|it| Some(*it) <= config.link_codec()) {
        greeting.add("capa", &[b"REPLCONF", b"capa", codec.name().as_bytes()]);
    }
    let version =
        if engine.following.needs_plain_snapshot(config) { READS_PLAIN_DUMPS_OF } else { READS_DUMPS_OF };
    greeting.add(
        "version",
        &[b"REPLCONF", b"version", version, b"capa", READS_RDB, b"capa", b"triggers", b"capa", b"feed"],
    );
    if Feed::of(engine).inspect().is_some() {
        greeting.add(FEED, &[b"REPLCONF", b"feed", b"yes"]);
    }
    if is_never_promoted(engine) {
        greeting.add("capa", &[b"REPLCONF", b"capa", b"priority-0"]);
    }
    if config.shares_users() {
        greeting.add("capa", &[b"REPLCONF", b"capa", b"shared-users"]);
    }
    if config.region.is_enabled() {
        let name = config.region.name.as_bytes();
        greeting.add(
            "region",
            &[b"REPLCONF", b"region", name, b"capa", b"region-format-2", b"capa", b"region-format-3"],
        );
    }
    if let Some(cluster) = cluster {
        // With this, Valkey can name this node as its successor when it shuts down. After a start the bus has not
        // told yet what the primary runs, so all get it.
        greeting.add(
            "set-cluster-node-id",
            &[b"REPLCONF", b"set-cluster-node-id", cluster.myself().id.as_bytes()],
        );
    }
    greeting
}

/// Sends the introduction and reads the answers. Only AUTH has to succeed. Returns the options that were refused.
async fn introduce<R: Runtime>(
    connection: &mut Connection<R>,
    introduction: &Greeting,
) -> io::Result<Vec<&'static str>> {
    connection.send(introduction.bytes()).await?;
    let mut not_understood = Vec::new();
    for request in introduction.names() {
        let answer = connection.line().await?;
        match *request {
            _ if !answer.starts_with(b"-") => {}
            "AUTH" => return Err(refused(format!("Unable to AUTH to MASTER: {}", excerpt(&answer)))),
            what => {
                info!("(Non critical) Master does not understand REPLCONF {what}: {}", excerpt(&answer));
                not_understood.push(what);
            }
        }
    }
    Ok(not_understood)
}

/// Requests the replication stream: from this node's offset if it has one and may resume, otherwise with a full resync.
async fn ask<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: &mut Connection<R>,
    may_resume: bool,
) -> io::Result<Agreed> {
    let mut hands_over = shared.engine.borrow().replication.failover == Failover::InProgress;
    let known = shared.engine.borrow().resume_point().filter(|_| may_resume || hands_over);
    loop {
        let answer = request_stream(connection, known, hands_over).await?;
        if hands_over && answer.starts_with(NO_REPLICA) {
            sometimes!("failover: target has taken over already");
            // It has taken over already, and its answer was lost. So it is asked like any other primary.
            hands_over = false;
            continue;
        }
        if hands_over {
            check_handover(shared, &answer)?;
        }
        let agreed = understand(connection, &answer, known.is_some()).await?;
        // During a failover, nothing that the primary writes is applied here.
        shared.engine.borrow_mut().end_failover();
        return Ok(agreed);
    }
}

/// Checks the answer of the replica that is to take over in a failover. If it refuses, this node becomes the
/// primary again.
fn check_handover<R: Runtime>(shared: &Shared<R>, answer: &[u8]) -> io::Result<()> {
    if let Resync::Full { .. } | Resync::Continue { .. } = Resync::parse(answer) {
        return Ok(());
    }
    let why = format!("Failover target rejected psync request: {}", excerpt(answer));
    sometimes!("failover: target refuses");
    shared.engine.borrow_mut().abort_failover(&why, now::<R>());
    Err(refused(why))
}

/// Sends PSYNC and returns the answer. `hands_over` adds FAILOVER, which asks the other node to take over.
async fn request_stream<R: Runtime>(
    connection: &mut Connection<R>,
    known: Option<(ReplicationId, u64)>,
    hands_over: bool,
) -> io::Result<Vec<u8>> {
    let mut answer = if let Some((id, offset)) = known {
        // PSYNC takes the position of the first byte that is wanted, counted from 1.
        let next = (offset + 1).to_string();
        let mut words = vec![&b"PSYNC"[..], id.as_bytes(), next.as_bytes()];
        if hands_over {
            info!("Trying a partial resynchronization with failover (request {id}:{next}).");
            words.push(b"FAILOVER");
        } else {
            info!("Trying a partial resynchronization (request {id}:{next}).");
        }
        connection.ask(&words).await?
    } else {
        info!("Partial resynchronization not possible (no cached master)");
        connection.ask(&[&b"PSYNC"[..], b"?", b"-1"]).await?
    };
    // Empty lines only show that the primary is alive.
    while answer.is_empty() {
        sometimes!("replica: gets a newline while it waits");
        answer = connection.line().await?;
    }
    Ok(answer)
}

async fn understand<R: Runtime>(
    connection: &mut Connection<R>,
    answer: &[u8],
    was_known: bool,
) -> io::Result<Agreed> {
    sometimes!("replica: primary cannot serve PSYNC yet", matches!(Resync::parse(answer), Resync::Later));
    match Resync::parse(answer) {
        Resync::Full { id, offset } => {
            info!("Full resync from master: {id}:{offset}");
            Ok(Agreed::Full(Some((id, offset))))
        }
        Resync::Continue { id } if was_known => {
            info!("Successful partial resynchronization with master.");
            sometimes!("replica: partial resync");
            Ok(Agreed::Continue(id))
        }
        Resync::Later => Err(refused(format!(
            "Master is currently unable to PSYNC but should be in the future: {}",
            excerpt(answer)
        ))),
        Resync::Continue { .. } | Resync::Nonsense => {
            Err(refused(format!("Master replied with wrong syntax to PSYNC: {}", excerpt(answer))))
        }
        Resync::Unknown => {
            warn!("Master does not support PSYNC or is in error state (reply: {})", excerpt(answer));
            info!("Retrying with SYNC...");
            connection.send(b"SYNC\r\n").await?;
            Ok(Agreed::Full(None))
        }
    }
}
