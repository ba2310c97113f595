//! PSYNC and SYNC: a replica asks for the replication stream.

use seawall_engine::activity::Activity;
use seawall_engine::command::{Command, Flag, Group};
use seawall_engine::regions::commands::check_replica;
use seawall_engine::session::ClientRole;
use seawall_engine::{Call, Failure, Flow, address_text};
use seawall_ha::replication::{Answer, Refusal, ReplicationId};
use tracing::{info, warn};

const BASE: Command = Command {
    flags: &[Flag::Admin, Flag::NoScript, Flag::NoAsyncLoading, Flag::NoMulti],
    group: Group::Server,
    ..Command::DEFAULT
};

pub(in crate::server) const PSYNC: Command = Command {
    name: "psync",
    arity: -3,
    since: "2.8.0",
    summary: "Requests a partial resync from a replication offset, or a full resync (internal command).",
    syntax: "replicationid offset",
    handler: psync,
    ..BASE
};

pub(in crate::server) const SYNC: Command = Command {
    name: "sync",
    arity: 1,
    summary: "Requests a full resync (internal command of old replicas).",
    handler: sync,
    ..BASE
};

const LINK_DOWN: Failure = Failure::fixed("NOMASTERLINK Can't SYNC while not connected with my master");
const FILTER_NEEDS_EOF: Failure = Failure::fixed("ERR Filtered replica requires EOF capability");

/// Whether the client may request the replication stream now. `false` means that it already receives data, so
/// the request is ignored.
fn may_ask(call: &mut Call<'_>) -> Result<bool, Failure> {
    if call.session().role == ClientRole::Replica || call.session().monitor {
        return Ok(false);
    }
    let replication = &call.engine.replication;
    if replication.upstream.as_ref().is_some_and(|upstream| !upstream.is_connected()) {
        return Err(LINK_DOWN);
    }
    if call.engine.cluster.as_ref().is_some_and(|cluster| cluster.awaits_successor()) {
        return Err(Failure::fixed(
            "NOMASTERLINK Can't SYNC after a start without data while a replica may take over",
        ));
    }
    // Without a backlog a full resync begins a new replication stream, whose ID would not be in the files.
    if replication.backlog.is_none() && !call.engine.may_run(Activity::NewStreamId, call.now.mono) {
        return Err(Failure::fixed("NOMASTERLINK Can't SYNC while shutting down"));
    }
    let replica = replication.replicas.get(&call.client);
    if replica.is_some_and(|replica| !replica.parts.is_all() && !replica.capabilities.eof) {
        return Err(FILTER_NEEDS_EOF);
    }
    check_can_follow(call, false)?;
    Ok(true)
}

/// Fails if the client could not keep all that this server's data have.
fn check_can_follow(call: &Call<'_>, hands_over: bool) -> Result<(), Failure> {
    call.check_replica_takes_triggers()?;
    call.check_replica_takes_feed()?;
    check_replica(call, hands_over)
}

/// Handles `PSYNC ... FAILOVER`: a primary asks this replica to take over its role, and then becomes its
/// replica (see [`seawall_ha::replication::Failover`]).
fn take_over(call: &mut Call<'_>) -> Result<(), Failure> {
    call.refuse_in_cluster("ERR FAILOVER not allowed in cluster mode.")?;
    if !call.engine.replication.is_replica() {
        return Err(Failure::fixed("ERR PSYNC FAILOVER can't be sent to a master."));
    }
    let id = call.engine.replication.stream.id();
    if !call.arg(1).eq_ignore_ascii_case(id.as_bytes()) {
        return Err(Failure::fixed("ERR PSYNC FAILOVER replid must match my replid."));
    }
    call.engine.may_be_promoted()?;
    // A refusal after the promotion would make the old primary go on too.
    check_can_follow(call, true)?;
    warn!("Failover request received for replid {id}.");
    // Promotion disconnects all replicas, so that they learn of the new replication ID. The old primary knows
    // of it already, so its connection is kept.
    let asking = call.engine.replication.replicas.remove(&call.client);
    call.engine.promote(call.now);
    info!("MASTER MODE enabled (failover request from '{}')", address_text(&call.session().peer));
    call.engine.replication.replicas.extend(asking.map(|replica| (call.client, replica)));
    Ok(())
}

fn psync(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 3 && call.arg_is(3, "failover") {
        take_over(call)?;
    }
    if !may_ask(call)? {
        return Ok(());
    }
    let offset = call.integer(2)?;
    let asked = ReplicationId::parse(&call.arg(1).to_ascii_lowercase());
    // The protocol counts offsets from 1. The request names the first byte that the replica lacks.
    let from = offset.checked_sub(1).and_then(|from| u64::try_from(from).ok());
    let (client, now) = (call.client, call.now);
    call.engine.replication.check_foreign_replica(client, asked, now.mono)?;
    may_load(call, asked, from)?;
    info!("Replica {} asks for synchronization", name(call));
    let answer = call.engine.serve_replica(client, asked, from, now);
    match answer {
        Answer::Continue { from } => {
            info!("Partial resynchronization request from {} accepted, from offset {from}.", name(call));
            go_on(call);
        }
        Answer::Full(why) => {
            // A replica that wants a full resync sends `?` instead of a replication ID. That does not count
            // as a failed partial resync.
            call.engine.stats.sync_partial_err += u64::from(call.arg(1).first() != Some(&b'?'));
            explain(call, why, offset);
        }
    }
    call.then(Flow::Replica);
    Ok(())
}

/// Fails if the replica needs a full resync but is too old to read our snapshot. After this error, Redis
/// replicas ask again later.
fn may_load(call: &mut Call<'_>, asked: Option<ReplicationId>, from: Option<u64>) -> Result<(), Failure> {
    let (client, now) = (call.client, call.now.mono);
    if let Answer::Continue { .. } = call.engine.replication.answer(asked, from) {
        return Ok(());
    }
    match call.engine.cannot_read(client, now) {
        // The replica logs this error. This server has logged it when its last snapshot for the replica
        // failed.
        Some((needs, wait)) => Err(Failure::new(format!(
            "NOMASTERLINK This replica is probably too old to support {needs}. Retry in {} seconds",
            wait.as_secs() + 1
        ))),
        None => Ok(()),
    }
}

fn go_on(call: &mut Call<'_>) {
    let replication = &call.engine.replication;
    let knows_names =
        replication.replicas.get(&call.client).is_some_and(|replica| replica.capabilities.psync2);
    match knows_names {
        true => call.reply.simple(&format!("CONTINUE {}", replication.stream.id())),
        false => call.reply.simple("CONTINUE"),
    }
}

fn explain(call: &mut Call<'_>, why: Refusal, offset: i64) {
    let name = name(call);
    match why {
        Refusal::NotAsked => info!("Full resync requested by replica {name}"),
        Refusal::UnknownId => info!(
            "Partial resynchronization not accepted: replica {name} asked for an unknown replication ID"
        ),
        Refusal::BeyondEnd { end } => info!(
            "Partial resynchronization not accepted: replica {name} asked for offset {offset}, but its \
             replication ID is only valid up to {end}"
        ),
        Refusal::NotKept { kept_from, kept_to } => info!(
            "Unable to partial resync with replica {name} for lack of backlog: it asked for offset \
             {offset}, the backlog has {kept_from} to {kept_to}"
        ),
    }
}

fn sync(call: &mut Call<'_>) -> Result<(), Failure> {
    if !may_ask(call)? {
        return Ok(());
    }
    let (client, now) = (call.client, call.now);
    may_load(call, None, None)?;
    info!("Replica {} asks for synchronization", name(call));
    call.engine.serve_replica(client, None, None, now);
    call.engine.replica_mut(client, now).is_old = true;
    call.then(Flow::Replica);
    Ok(())
}

/// The replica's name in log messages.
fn name(call: &mut Call<'_>) -> String {
    let client = call.client;
    match call.engine.replication.replicas.get(&client) {
        Some(replica) if replica.port != 0 => format!("{}:{}", replica.address(), replica.port),
        _ => address_text(&call.session().peer),
    }
}
