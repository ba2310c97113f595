//! Adds shards, or replicas with the bus.

use super::access::Cluster;
use super::bus::{self, View};
use super::candidate::Candidate;
use super::options::Add;
use super::servers::{Final, Result, Servers, Transient};
use super::steps::Step;
use super::topology::{Kind, Shard, Topology};
use super::{differences, libraries, naming, strong, triggers};

pub const NO_REPLICAS: &str = "The shards of a strong cluster are groups, which get members by GROUP JOIN.";

pub fn plan(cluster: &Cluster, wanted: &Add) -> Result<Vec<Step>> {
    let (all, mut topology) = (Candidate::examine_all(&cluster.servers, &wanted.new)?, cluster.read()?);
    topology.check_whole()?;
    if let Some(name) = &wanted.replica_of {
        let primary = naming::existing(&cluster.servers, &topology, name)?.0;
        all.iter().try_for_each(|it| triggers::check_replica(&cluster.servers, &it.shard, primary))?;
        return plan_replicas(&topology, &all, primary);
    }
    let mut steps = plan_shards(&mut topology, &all)?;
    let shards = Vec::from_iter(all.iter().map(|it| it.place(&topology).unwrap_or(&it.shard)));
    steps.extend(libraries::plan(&cluster.servers, &topology.shards, &shards)?);
    // No slot moves yet, so the differences are only named.
    let moves = Vec::from_iter(topology.shards.iter().take(1).cycle().zip(shards));
    differences::check(&cluster.servers, &moves, true).map(|()| steps)
}

/// Enters the new shards into the topology.
pub fn plan_shards(topology: &mut Topology, all: &[Candidate]) -> Result<Vec<Step>> {
    let new = Vec::from_iter(all.iter().filter(|it| it.place(topology).is_none()));
    new.iter().try_for_each(|it| it.check_may_join(topology))?;
    topology.shards.extend(new.iter().map(|it| it.shard.clone()));
    Ok(new.into_iter().map(joining).collect())
}

pub fn joining(new: &Candidate) -> Step {
    let shard = new.shard.clone();
    Step::retried(format!("Add {}", new.name), move |cluster| join(cluster, &shard))
}

fn plan_replicas(topology: &Topology, all: &[Candidate], primary: &Shard) -> Result<Vec<Step>> {
    if topology.kind == Kind::Strong {
        return Err(Final(NO_REPLICAS.into()));
    }
    let step = |it: &Candidate| {
        replicating(topology, it, primary)?
            .ok_or_else(|| Final(format!("{} belongs to another shard.", it.name)))
    };
    all.iter().filter(|it| !primary.has_member(&it.shard.id)).map(step).collect()
}

/// `None` if it has a role already. An earlier run may have left it as a primary without slots.
pub fn replicating(topology: &Topology, new: &Candidate, primary: &Shard) -> Result<Option<Step>> {
    if new.place(topology).is_some_and(|it| it.members.len() > 1 || !it.slots.is_empty()) {
        return Ok(None);
    }
    new.check_may_join(topology)?;
    let text = format!("Add {} as a replica of {}", new.name, primary.address);
    let (new, primary) = (new.shard.clone(), primary.clone());
    Ok(Some(Step::retried(text, move |cluster| {
        join(cluster, &new).and_then(|()| follow(cluster, &new, &primary))
    })))
}

/// It is done when all primaries know the new one.
fn join(cluster: &Cluster, new: &Shard) -> Result<()> {
    let topology = cluster.read()?;
    let (id, hint) = match topology.kind {
        Kind::Strong => (
            join_group(&cluster.servers, &topology, new)?,
            "The new shard's log says why. All shards need the same masterauth",
        ),
        Kind::Bus => {
            (greet_all(&cluster.servers, &topology, new)?, "Nodes must reach each other's port of the bus")
        }
    };
    let unaware = topology.shards.iter().find(|it| it.id != id && !it.knows(&id));
    unaware.map_or(Ok(()), |it| {
        Err(Transient(format!("{} has not heard of {} yet. {hint}.", it.answering()?.address, new.address)))
    })
}

/// Returns the shard's ID.
fn join_group(servers: &Servers, topology: &Topology, new: &Shard) -> Result<String> {
    let group = strong::read_again(servers, new)?;
    if let Some(state) =
        topology.shards.iter().find_map(Shard::membership).filter(|_| group.membership().is_none())
    {
        servers.tell(&group.address, &["SHARD", "JOIN", &state.to_string()])?;
    }
    Ok(group.membership().map(|it| it.id.to_string()).unwrap_or_default())
}

/// Returns the node's ID. Gossip would introduce it too, but takes seconds.
fn greet_all(servers: &Servers, topology: &Topology, new: &Shard) -> Result<String> {
    let mut unaware = topology.answering().filter(|it| !it.knows(&new.id));
    unaware.try_for_each(|it| bus::meet(servers, &new.address, &it.address))?;
    match topology.departed.iter().any(|it| it.id == new.id) {
        true => Err(Transient(format!(
            "{} is down, or half removed. seawall cluster remove finishes that.",
            new.address
        ))),
        false => Ok(new.id.clone()),
    }
}

fn follow(cluster: &Cluster, new: &Shard, primary: &Shard) -> Result<()> {
    let topology = cluster.read()?;
    let primary = topology.current(primary)?;
    if primary.has_member(&new.id) {
        return Ok(());
    } else if View::of(&cluster.servers, &new.address)?.own.primary.is_none() {
        cluster.servers.tell(&new.address, &["CLUSTER", "REPLICATE", &primary.id])?;
    }
    Err(Transient(format!("{} is not known as a replica yet.", new.address)))
}
