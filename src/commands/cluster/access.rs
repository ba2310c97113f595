//! How handlers reach the state machine.

use seawall_base::protocol::reply::Reply;
use seawall_data::keyspace::SLOT_COUNT;
use seawall_engine::{Call, Engine, Failure, Flow, Job, Routes};
use seawall_ha::cluster::{Change, Cluster, NO_CHANGE};

/// Clients and tools find out by this error that a server is not in a cluster.
pub(super) const DISABLED: Failure = Failure::fixed("ERR This instance has cluster support disabled");

/// For subcommands of both kinds of cluster.
pub(super) fn routes<'a>(call: &'a Call<'_>) -> Result<Routes<'a>, Failure> {
    call.engine.routes().ok_or(DISABLED)
}

/// For subcommands that need the bus.
pub(super) fn enabled<'a>(call: &'a Call<'_>) -> Result<&'a Cluster, Failure> {
    routes(call)?.bus().ok_or_else(|| without_bus(call.request.get(1).unwrap_or_default()))
}

/// The error of a strong cluster for a subcommand that needs the bus.
fn without_bus(subcommand: &[u8]) -> Failure {
    let advice = match subcommand.to_ascii_lowercase().as_slice() {
        b"meet" => "Use 'seawall cluster add'.",
        b"addslots" | b"addslotsrange" | b"set-config-epoch" => "Use 'seawall cluster create'.",
        b"setslot" | b"delslots" | b"delslotsrange" | b"flushslots" | b"migration" => {
            "Use CLUSTER MIGRATESLOTS, or 'seawall rebalance'."
        }
        b"replicate" => "Start the server with the 'group' line of the shard, and use GROUP JOIN.",
        b"forget" | b"reset" => "Use 'seawall cluster remove' for a shard, or GROUP REMOVE for a member.",
        b"flushslot" => "Use CLUSTERSCAN with SLOT, and UNLINK.",
        b"failover" => "Use FAILOVER at the primary of the shard.",
        _ => "It has no bus and no nodes.conf.",
    };
    Failure::new(format!("ERR This command is not allowed in a strong cluster. {advice}"))
}

/// Replies with something that is known about the cluster.
pub(super) fn show(call: &mut Call<'_>, write: impl FnOnce(&Engine, &mut Reply<'_>)) -> Result<(), Failure> {
    routes(call)?;
    call.engine.refresh_cluster(call.now);
    write(call.engine, &mut call.reply);
    Ok(())
}

/// Changes the cluster, and replies with OK when the change is on disk.
pub(super) fn change(
    call: &mut Call<'_>,
    input: impl FnOnce(&mut Cluster) -> Result<(), String>,
) -> Result<(), Failure> {
    change_and_reply(call, |cluster| input(cluster).map(|()| "OK".into()))
}

/// Changes the cluster, and replies with the returned status when the change is on disk.
pub(super) fn change_and_reply(
    call: &mut Call<'_>,
    input: impl FnOnce(&mut Cluster) -> Result<String, String>,
) -> Result<(), Failure> {
    let before = enabled(call)?.saves.last();
    let status = call.engine.with_cluster(call.now, input).ok_or(DISABLED)?.map_err(Failure::new)?;
    let change = enabled(call)?.saves.last();
    reply_after(call, Some(change).filter(|change| *change != before), status);
    Ok(())
}

/// Changes the cluster, and replies with OK as soon as the save has begun.
pub(super) fn change_at_once(
    call: &mut Call<'_>,
    input: impl FnOnce(&mut Cluster) -> Result<(), String>,
) -> Result<(), Failure> {
    call.engine.with_cluster(call.now, input).ok_or(DISABLED)?.map_err(Failure::new)?;
    reply_after(call, Some(NO_CHANGE), "OK".into());
    Ok(())
}

/// Transactions, scripts and the replication stream cannot wait. Their changes are saved at the next tick.
fn reply_after(call: &mut Call<'_>, change: Option<Change>, status: String) {
    match change.filter(|_| call.may_block()) {
        Some(change) => call.then(Flow::Job(Job::ClusterSaved(change, status))),
        None => call.reply.simple(&status),
    }
}

/// Refuses a request with more arguments than this.
pub(super) fn at_most(call: &Call<'_>, arguments: usize) -> Result<(), Failure> {
    enabled(call)?;
    if call.len() > arguments { Err(Failure::subcommand("cluster", call.arg(1))) } else { Ok(()) }
}

pub(super) fn as_slot(number: i64) -> Option<u16> {
    u16::try_from(number).ok().filter(|slot| *slot < SLOT_COUNT)
}
