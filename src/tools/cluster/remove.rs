//! Removes shards without slots, or replicas with the bus.
//!
//! A shard leaves first, and is forgotten then. So after an interruption the others still list it.

use super::access::Cluster;
use super::bus::{self, View};
use super::servers::{Final, Result, Transient};
use super::steps::Step;
use super::topology::{Kind, Member, Shard, Topology};
use super::{jobs, naming, strong};
use crate::replies::counted;
use crate::storage::terminal::note;

pub fn plan(cluster: &Cluster, names: &[String]) -> Result<Vec<Step>> {
    let (topology, mut all) = (cluster.read_settled()?, Vec::<Shard>::new());
    for name in names {
        match naming::find(&cluster.servers, &topology, name)? {
            None => note(&format!("{name} is not in this cluster.")),
            Some((_, id)) if all.iter().any(|it| it.id == id || it.has_member(&id)) => {}
            Some((shard, id)) if id == shard.id => all.push(check_drained(shard, name)?.clone()),
            Some((shard, id)) => {
                let members = shard.members.iter().filter(|it| it.id == id).cloned().collect();
                all.push(Shard { id, members, ..Shard::default() });
            }
        }
    }
    Ok(plan_shards(&topology, &all))
}

fn check_drained<'a>(shard: &'a Shard, name: &str) -> Result<&'a Shard> {
    match shard.slots.len().max(shard.open.len()) {
        0 => Ok(shard),
        count => Err(Final(format!(
            "{name} has {}. Run seawall rebalance with --drain {name} first.",
            counted(count, "slot")
        ))),
    }
}

/// With the bus, replicas go before their primary, which they cannot forget.
pub fn plan_shards(topology: &Topology, all: &[Shard]) -> Vec<Step> {
    let of_group = |it: Shard| {
        Step::retried(format!("Remove the shard {} at {}", it.id, it.address), move |cluster| {
            remove_group(cluster, &it)
        })
    };
    let of_node = |it: Member| {
        Step::retried(format!("Remove the node {} at {}", it.id, it.address), move |cluster| {
            remove_node(cluster, &it)
        })
    };
    match topology.kind {
        Kind::Strong => all.iter().cloned().map(of_group).collect(),
        Kind::Bus => all.iter().flat_map(|it| it.members.iter().rev()).cloned().map(of_node).collect(),
    }
}

fn remove_group(cluster: &Cluster, shard: &Shard) -> Result<()> {
    let topology = cluster.read()?;
    topology.check_answering()?;
    if let Some(now) = topology.find(shard) {
        check_unused(&topology, check_drained(now, &now.address)?)?;
        cluster.servers.tell(&now.address, &["SHARD", "LEAVE"])?;
    }
    strong::forget(&cluster.servers, &topology, &shard.id)
}

/// A source that has given slots to this shard still needs its answer.
fn check_unused(topology: &Topology, shard: &Shard) -> Result<()> {
    let mut jobs = topology.shards.iter().flat_map(|it| &it.state).flat_map(|it| &it.job);
    match jobs.any(|it| it.partner().to_string() == shard.id) {
        true => Err(Transient(format!("A move of slots from or to {} has not ended.", shard.address))),
        false => Ok(()),
    }
}

/// The others refuse a forgotten ID for a minute. With a new one, the node can be added again at once.
fn remove_node(cluster: &Cluster, node: &Member) -> Result<()> {
    let (servers, topology) = (&cluster.servers, cluster.read()?);
    topology.check_whole()?;
    for shard in topology.shards.iter().filter(|it| it.id == node.id) {
        if jobs::is_copying(servers, check_drained(shard, &node.address)?)? {
            return Err(Transient(format!("{} is moving slots.", node.address)));
        }
    }
    let reset = |how| match View::of_member(servers, node) {
        Err(Transient(_)) => Ok(false),
        found => found.and_then(|_| servers.tell(&node.address, &["CLUSTER", "RESET", how])).map(|()| true),
    };
    reset("SOFT").and_then(|_| bus::forget(servers, &topology, &node.id))?;
    if !reset("HARD")? {
        note(&format!("{} does not answer. Delete its files before it starts again.", node.address));
    }
    Ok(())
}
