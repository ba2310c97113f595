//! CLUSTER SYNCSLOTS ESTABLISH, by which a source turns its connection into that of an import.

use seawall_engine::slot_jobs::{Direction, SlotJob};
use seawall_engine::{Call, Failure, Flow};
use seawall_ha::cluster::{Cluster, NodeId, SlotSet};

use super::access::enabled;
use super::slot_jobs::{Topology, slots_range};

/// The subcommands that only the connection of a job may carry.
const OF_JOBS: [&str; 7] =
    ["ACK", "SNAPSHOT-EOF", "REQUEST-PAUSE", "PAUSED", "REQUEST-FAILOVER", "FAILOVER-GRANTED", "FINISH"];

/// CLUSTER SYNCSLOTS on a connection that has no job.
pub(super) fn from_client(call: &mut Call<'_>) -> Result<(), Failure> {
    enabled(call)?;
    if call.arg_is(2, "establish") {
        return establish(call);
    } else if call.arg_is(2, "capa") {
        call.reply.ok();
        return Ok(());
    }
    let name = OF_JOBS
        .iter()
        .find(|name| call.arg(2).eq_ignore_ascii_case(name.as_bytes()))
        .ok_or(Failure::SYNTAX)?;
    Err(Failure::new(format!("ERR CLUSTER SYNCSLOTS {name} should only be used by slot migration clients")))
}

/// The node replies, when the import has begun.
fn establish(call: &mut Call<'_>) -> Result<(), Failure> {
    let cluster = enabled(call)?;
    let target = cluster.own_id()?;
    let (name, source, slots) = options(call, cluster)?;
    if !call.may_block() {
        return Err(Failure::fixed("ERR Command not allowed inside a transaction"));
    }
    let (session, job) =
        (call.session().id, SlotJob::new(name, Direction::Import, slots, (source, target), call.now.wall));
    call.engine.handoff.offers.insert(session, job);
    call.then(Flow::Replica);
    Ok(())
}

/// NAME, SOURCE and SLOTSRANGE, in any order.
fn options(call: &Call<'_>, cluster: &Cluster) -> Result<(NodeId, NodeId, SlotSet), Failure> {
    let (mut name, mut source, mut ranges, mut at) = (None, None, None, 3);
    while at < call.len() {
        let id = call.request.get(at + 1).and_then(NodeId::parse).ok_or(Failure::SYNTAX);
        match &call.arg(at).to_ascii_lowercase()[..] {
            b"name" if name.is_none() => (name, at) = (Some(id?), at + 2),
            b"source" if source.is_none() => (source, at) = (Some(known_source(cluster, id?)?), at + 2),
            b"slotsrange" if ranges.is_none() => ranges = Some(slots_range(call, cluster, &mut at)?),
            _ => return Err(Failure::SYNTAX),
        }
    }
    match name.zip(source).zip(ranges).ok_or(Failure::SYNTAX)? {
        ((name, source), (slots, owner)) if owner == source => Ok((name, source, slots)),
        _ => Err(Failure::fixed("ERR Target node does not agree about current slot ownership")),
    }
}

fn known_source(cluster: &Cluster, id: NodeId) -> Result<NodeId, Failure> {
    match cluster.member(id) {
        None => Err(Failure::fixed("ERR Target node does not know the source node")),
        Some(_) if id == cluster.myself().id => Err(Failure::fixed("ERR Source node is target node itself")),
        Some(_) => Ok(id),
    }
}
