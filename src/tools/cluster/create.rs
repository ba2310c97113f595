//! Plans the way from any state to a cluster of exactly the named groups or nodes.

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_ha::cluster::SlotSet;

use super::access::Cluster;
use super::candidate::Candidate;
use super::options::Create;
use super::servers::{Final, Result};
use super::steps::Step;
use super::topology::{Kind, Member, Shard, Topology, all_slots};
use super::{add, bus, rebalance, remove, strong};
use crate::deployment::set_text;
use crate::replies::host_of;

pub fn plan(cluster: &Cluster, wanted: &Create) -> Result<Vec<Step>> {
    let all = Candidate::examine_all(&cluster.servers, &wanted.addresses)?;
    let (primaries, replicas) = all.split_at(primary_count(&all, wanted.replicas)?);
    let (mut steps, mut topology) = begin(cluster, &all, primaries)?;
    let others = others(&topology, &all, wanted)?;
    steps.extend(add::plan_shards(&mut topology, primaries)?);
    steps.extend(plan_replicas(&mut topology, primaries, replicas)?);
    let removals = remove::plan_shards(&topology, &others);
    let drained = Vec::from_iter(others.into_iter().map(|it| it.id));
    steps.extend(rebalance::plan_moves(&cluster.servers, topology, &drained, &wanted.balance)?);
    Ok(steps.into_iter().chain(removals).collect())
}

fn primary_count(all: &[Candidate], replicas: u8) -> Result<usize> {
    match usize::from(replicas) + 1 {
        2.. if all[0].kind == Kind::Strong => Err(Final(add::NO_REPLICAS.into())),
        size if all.len().is_multiple_of(size) => Ok(all.len() / size),
        size => Err(Final(format!(
            "With --replicas {replicas}, the number of nodes must be a multiple of {size}."
        ))),
    }
}

/// The steps after which each slot has an owner, and the cluster after them.
fn begin(cluster: &Cluster, all: &[Candidate], primaries: &[Candidate]) -> Result<(Vec<Step>, Topology)> {
    let first = &all[0];
    match first.kind {
        Kind::Bus if is_forming(all, primaries) => {
            cluster.enter_node(Member {
                id: first.shard.id.clone(),
                address: first.name.clone(),
                is_log_only: false,
            });
            begin_bus(primaries)
        }
        _ if first.is_in_cluster => {
            Ok((Vec::new(), cluster.enter(&first.name).and_then(|()| cluster.read_settled())?))
        }
        Kind::Strong => begin_strong(first),
        Kind::Bus => {
            let foreign = all.iter().find(|it| it.is_in_cluster).unwrap_or(first);
            Err(Final(format!("{} belongs to another cluster.", foreign.name)))
        }
    }
}

fn begin_strong(first: &Candidate) -> Result<(Vec<Step>, Topology)> {
    first.check_no_keys(1, "A strong cluster has only database 0")?;
    let group = first.shard.clone();
    let step =
        Step::retried(format!("Create a strong cluster, with all slots at {}", first.name), move |cluster| {
            let now = strong::read_again(&cluster.servers, &group)?;
            if now.membership().is_none() {
                cluster.servers.tell(&now.address, &["SHARD", "CREATE"])?;
            }
            cluster.enter_group(&strong::read_again(&cluster.servers, &group)?)
        });
    let shard = Shard { slots: all_slots(), ..first.shard.clone() };
    Ok((vec![step], Topology::new(Kind::Strong, vec![shard], Vec::new())))
}

/// The slots with which the primary at this place begins.
fn share(at: usize, count: usize) -> SlotSet {
    let bound = |at: usize| (at * usize::from(SLOT_COUNT)).div_ceil(count) as u16;
    (bound(at)..bound(at + 1)).collect()
}

/// Whether the nodes are new, or as an interrupted [`begin_bus`] leaves them. Slots that have no owner for any other
/// reason may have had keys.
fn is_forming(all: &[Candidate], primaries: &[Candidate]) -> bool {
    let is_named = |id: &String| all.iter().any(|it| it.shard.id == *id);
    let has_share = |(at, it): (usize, &Candidate)| it.shard.slots == share(at, primaries.len());
    let (given, rest) =
        primaries.split_at(primaries.iter().enumerate().take_while(|it| has_share(*it)).count());
    let is_apart = |it: &Candidate| {
        if rest.is_empty() { it.shard.known.iter().all(is_named) } else { it.shard.known.len() == 1 }
    };
    let have_met = rest.is_empty() && given.iter().all(|it| given[0].shard.knows(&it.shard.id));
    !have_met && given.iter().all(is_apart) && rest.iter().all(|it| !it.is_in_cluster)
}

/// With older servers, moving empty slots would take minutes. So each primary takes its own before they meet.
fn begin_bus(primaries: &[Candidate]) -> Result<(Vec<Step>, Topology)> {
    let (mut steps, mut shards) = (Vec::new(), Vec::new());
    for (at, it) in primaries.iter().enumerate() {
        it.check_no_keys(0, "The nodes of a new cluster must be empty")?;
        shards.push(Shard { slots: share(at, primaries.len()), ..it.shard.clone() });
        steps.extend(it.shard.slots.is_empty().then(|| assigning(shards[at].clone(), at + 1)));
    }
    steps.extend(primaries[1..].iter().map(add::joining));
    Ok((steps, Topology::new(Kind::Bus, shards, Vec::new())))
}

fn assigning(Shard { address, slots, .. }: Shard, epoch: usize) -> Step {
    Step::retried(format!("Give the slots {} to {address}", set_text(&slots)), move |cluster| {
        // A node that has an epoch refuses this. Equal epochs are resolved on the bus.
        cluster.servers.reply(&address, &["CLUSTER", "SET-CONFIG-EPOCH", &epoch.to_string()])?;
        bus::add_slots(&cluster.servers, &address, &slots)
    })
}

/// The shards that are not named.
fn others(topology: &Topology, all: &[Candidate], wanted: &Create) -> Result<Vec<Shard>> {
    let is_named =
        |shard: &Shard| all.iter().any(|it| it.shard.id == shard.id || shard.has_member(&it.shard.id));
    let departed = topology.departed.iter().filter(|_| wanted.remove_others);
    match Vec::from_iter(topology.shards.iter().chain(departed).filter(|it| !is_named(it)).cloned()) {
        others if wanted.remove_others || others.is_empty() => Ok(others),
        others => Err(Final(format!(
            "{} belongs to a cluster that also has {}. --remove-others drains and removes the shards that are not named.",
            all[0].name, others[0].address
        ))),
    }
}

/// Each goes to a shard with the fewest members, and if possible to one that has none on its host.
fn plan_replicas(
    topology: &mut Topology,
    primaries: &[Candidate],
    replicas: &[Candidate],
) -> Result<Vec<Step>> {
    let mut shards = Vec::from_iter(primaries.iter().filter_map(|it| it.place(topology)).cloned());
    let mut steps = Vec::new();
    for (at, new) in replicas.iter().enumerate() {
        let is_beside =
            |it: &Shard| it.members.iter().any(|member| host_of(&member.address) == host_of(&new.name));
        // Beginning with the next shard keeps the last replica from being left with its own host.
        let order = (0..shards.len()).map(|step| (at + 1 + step) % shards.len());
        let Some(best) = order.min_by_key(|it| (shards[*it].members.len(), is_beside(&shards[*it]))) else {
            break;
        };
        let Some(step) = add::replicating(topology, new, &shards[best])? else { continue };
        shards[best].members.extend(new.shard.members.clone());
        topology.shards.retain(|it| it.id != new.shard.id);
        steps.push(step);
    }
    Ok(steps)
}
