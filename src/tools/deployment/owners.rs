//! Decides which shards a deployment has, and which node owns the data of each. Pure.

use seawall_ha::shard::ShardState;

use super::failover::{self, Obstacle};
use super::history::{self, has_keys, has_other_data};
use super::{Denied, Deployment, Failure, Kind, Node, Role, Shard, Slots, copies, missing_slots, slots_text};

const OTHER_SERVER: &str = "Through a tunnel or NAT, an address that a node announces can lead elsewhere. Give --address-map, or name the primary.";

/// The shards that hold data. Fails unless that is one deployment whose slots are not being moved.
pub fn shards(found: &Deployment) -> Result<Vec<&Shard>, String> {
    Ok(agreed_shards(found)?)
}

/// [`shards`], with an error that says whether waiting helps.
pub fn agreed_shards(found: &Deployment) -> Result<Vec<&Shard>, Obstacle> {
    if found.kind == Kind::Cluster {
        found.nodes.iter().try_for_each(check_no_copy)?;
        copies::check(&found.nodes).map_err(Obstacle::Transient)?;
        check_no_open_slot(found)?;
        check_no_handoff(found)?;
        let owners: Vec<&Shard> = found.shards.iter().filter(|shard| !shard.slots.is_empty()).collect();
        owners.iter().try_for_each(|shard| check_own_slots(found, shard)).map_err(Obstacle::Transient)?;
        return if owners.is_empty() {
            Err(no_shard(found, "No node of this cluster has slots."))
        } else {
            Ok(owners)
        };
    }
    let names: Vec<&str> = found.shards.iter().map(|shard| shard.name.as_str()).collect();
    match &found.shards[..] {
        [shard] => check_no_empty_outsider(found, shard).map(|()| vec![shard]),
        [] => Err(no_shard(found, "This sentinel monitors no primary.")),
        _ => {
            Err(format!("The sentinels monitor {}. Choose one with --primary-name.", names.join(", ")).into())
        }
    }
}

/// Says so if the deployment is a group that is set up for a cluster, and is in none.
pub(crate) fn outside_cluster(found: &Deployment) -> Option<String> {
    let members =
        found.nodes.iter().filter(|it| found.kind == Kind::Group && it.shard.get("shard_state").is_some());
    let node = members.max_by_key(|it| it.rank_in_group())?;
    let why = match &node.former_cluster {
        Some(member) => format!("was removed from the cluster of {member}"),
        None => "has cluster-enabled yes, and is in no cluster".into(),
    };
    Some(format!("The group of {} {why}.", found.nodes.first()?.entry()))
}

/// Members that have just started may not know their cluster or their keys until they have a primary.
fn check_no_empty_outsider(found: &Deployment, shard: &Shard) -> Result<(), Obstacle> {
    let Some(why) = outside_cluster(found).filter(|_| holder_of(found, shard).is_none()) else {
        return Ok(());
    };
    let why = format!("{why} It has no keys, and takes none. Name a member of the cluster.");
    Err(if primary_of(found, shard).is_some() { Obstacle::Final(why) } else { obstacle(found, shard, &why) })
}

/// The node may have refused the question, or may have failed while it was asked.
fn no_shard(found: &Deployment, otherwise: &str) -> Obstacle {
    match found.nodes.iter().flat_map(|node| &node.denied).next() {
        Some(Denied { command, error }) if error.starts_with("NOPERM") || error.starts_with("ERR") => {
            Obstacle::Final(format!("{command} is refused: {error}"))
        }
        Some(Denied { command, error }) => Obstacle::Transient(format!("{command} has failed: {error}")),
        None => Obstacle::Final(otherwise.into()),
    }
}

/// A copy of a shard has all of its IDs, and other data. Its own state shows that once it hears another shard.
fn check_no_copy(node: &Node) -> Result<(), Obstacle> {
    let address = &node.address;
    match node.shard.get("shard_state") {
        Some("superseded") => Err(Obstacle::Final(format!("{address}: {}", ShardState::SUPERSEDED))),
        Some("unconfirmed") => Err(Obstacle::Transient(format!(
            "{address} may be a copy of its shard: no other shard has confirmed it."
        ))),
        _ => Ok(()),
    }
}

fn check_no_open_slot(found: &Deployment) -> Result<(), String> {
    let open = |node: &Node| Some((*node.myself()?.open_slots.first()?, node.address.clone()));
    found.nodes.iter().find_map(open).map_or(Ok(()), |(slot, address)| {
        Err(format!("Slot {slot} is being moved at {address}. Try again when that has ended."))
    })
}

/// In a strong cluster, slots have no owner from the source's decision until the target has heard of it.
fn check_no_handoff(found: &Deployment) -> Result<(), Obstacle> {
    if !found.is_strong_cluster() {
        return Ok(());
    }
    if found
        .shards
        .iter()
        .filter_map(|it| primary_of(found, it))
        .any(|it| it.shard.get("shard_revision").is_none())
    {
        return Err(no_shard(found, "A primary has not answered SHARD INFO."));
    }
    let unowned = unowned_slots(found);
    match unowned.is_empty() || unowned == missing_slots(found.cluster_view().iter().map(|it| &it.slots)) {
        true => Ok(()),
        false => {
            Err(Obstacle::Transient(format!("The slots {} are between two shards.", slots_text(&unowned))))
        }
    }
}

/// If the news of a move has not spread yet, the keys of that slot would count for the wrong shard.
fn check_own_slots(found: &Deployment, shard: &Shard) -> Result<(), String> {
    let differs = |node: &&Node| node.myself().is_some_and(|own| own.slots != shard.slots);
    primary_of(found, shard).filter(differs).map_or(Ok(()), |node| {
        Err(format!("The nodes disagree on the slots of {}. Try again when they agree.", node.address))
    })
}

/// A key that moves between the snapshots of two shards would be in neither. Epochs, or the revisions of a
/// strong cluster, show a slot that has come back.
pub fn check_same_slots(before: &Deployment, after: &Deployment) -> Result<(), String> {
    match claims(before)? == claims(after)? {
        true => Ok(()),
        false => Err("Slots have changed their owner during the backup, so it could lack keys.".into()),
    }
}

fn claims(found: &Deployment) -> Result<Vec<(&Slots, Option<u64>)>, String> {
    let told = |shard: &Shard| found.cluster_view().iter().find(|line| line.id == shard.name);
    let epoch = |shard| Some(primary_of(found, shard).and_then(Node::myself).or_else(|| told(shard))?.epoch);
    let revision =
        |shard: &Shard| shard.servers().filter_map(|it| found.nodes[it].shard.number("shard_revision")).max();
    Ok(shards(found)?
        .into_iter()
        .map(|shard| (&shard.slots, revision(shard).or_else(|| epoch(shard))))
        .collect())
}

/// The slots of a cluster that no node has.
pub fn unowned_slots(found: &Deployment) -> Slots {
    let all = found.shards.iter().map(|shard| &shard.slots);
    if found.kind == Kind::Cluster { missing_slots(all) } else { Slots::new() }
}

/// The primaries of a cluster that have no slots, and answer. Any keys that they had have moved to other shards.
pub fn drained_primaries(found: &Deployment) -> impl Iterator<Item = &Node> {
    let empty = found.shards.iter().filter(|shard| found.kind == Kind::Cluster && shard.slots.is_empty());
    // One that a failover has replaced still claims its slots.
    empty
        .filter_map(|shard| primary_of(found, shard))
        .filter(|it| it.myself().is_some_and(|own| own.slots.is_empty()))
}

/// Why the data of this node may be those of another deployment.
pub fn identity_doubt(node: &Node) -> Option<String> {
    node.doubt.as_ref().map(|why| format!("{}: {why}. {OTHER_SERVER}", node.address))
}

pub fn refuses_primary(replica: &Node) -> bool {
    replica.info.get("master_sync_refused").is_some_and(|why| !why.is_empty())
}

/// No failover replaces a primary that runs and refuses the login.
pub fn obstacle(found: &Deployment, shard: &Shard, why: &str) -> Obstacle {
    let why = format!("{why}{}", failures(found, shard));
    let is_refused =
        shard.primary.is_some_and(|it| matches!(found.nodes[it].failure, Some(Failure::Refused(_))));
    if is_refused { Obstacle::Final(why) } else { Obstacle::Transient(why) }
}

/// Whether a replica has writes that its primary lacks. After a failover that is usual, and they are given up. So it
/// counts only if the operator has named it, if it refuses the primary, or if the primary has nothing or has
/// restarted from a snapshot.
pub fn has_lost_writes(found: &Deployment, replica: &Node, primary: &Node) -> bool {
    let is_named = found.at(&replica.address) == Some(0);
    let is_set_back = (!has_keys(&primary.info) || history::has_restarted(&replica.info, &primary.info))
        && replica.primary_address().is_some_and(|it| primary.is_at(&it));
    has_other_data(&replica.info, &primary.info)
        && !primary.is_member()
        && (is_named || refuses_primary(replica) || is_set_back)
}

/// The primary of each shard. Fails while one is missing, may be another server, or may have been replaced.
pub fn primaries(found: &Deployment) -> Result<Vec<&Node>, Obstacle> {
    let settled = |shard| {
        let none = || obstacle(found, shard, "The target has a shard without a primary.");
        let primary = primary_of(found, shard).ok_or_else(none)?;
        let doubt = identity_doubt(primary).or_else(|| failover::doubt(found, shard, primary));
        doubt.map_or(Ok(primary), |why| Err(Obstacle::Transient(why)))
    };
    agreed_shards(found)?.into_iter().map(settled).collect()
}

/// The primary of a shard, if it has answered. Behind NAT or a tunnel, its address can lead to another server.
pub fn primary_of<'a>(found: &'a Deployment, shard: &Shard) -> Option<&'a Node> {
    let belongs = |node: &&Node| match named_stream(found) {
        Some(stream) => stream_of(node) == Some(stream),
        None => found.kind != Kind::Cluster || node.is_in_cluster(),
    };
    shard.primary.map(|place| &found.nodes[place]).filter(|node| node.role() == Role::Primary).filter(belongs)
}

/// If the operator has named a plain replica, the ID of the replication stream that it follows.
fn named_stream(found: &Deployment) -> Option<&str> {
    found.nodes.first().filter(|node| found.kind == Kind::Replicas && node.is_following()).and_then(stream_of)
}

pub fn stream_of(node: &Node) -> Option<&str> {
    node.info.get("master_replid")
}

/// One line for each node of the shard that has not answered, or may be another server.
pub fn failures(found: &Deployment, shard: &Shard) -> String {
    let nodes = || shard.servers().map(|place| &found.nodes[place]);
    let why = |node: &Node| node.doubt.clone().or_else(|| Some(node.failure.as_ref()?.to_string()));
    let lines: String =
        nodes().filter_map(|node| Some(format!("\n  {}: {}", node.address, why(node)?))).collect();
    match () {
        () if lines.contains("NOAUTH") => lines + "\nGive the password with -a, or in REDISCLI_AUTH.",
        () if nodes().any(|node| node.doubt.is_some()) => format!("{lines}\n{OTHER_SERVER}"),
        () if nodes().all(|node| node.failure.is_some()) => {
            lines + "\nIf you reach the nodes at other addresses, give --address-map."
        }
        () => lines,
    }
}

/// For each shard with keys, a node that has them.
pub fn holders(found: &Deployment) -> impl Iterator<Item = &Node> {
    found.shards.iter().filter_map(|shard| holder_of(found, shard))
}

/// The primary, or without one the replica that is furthest behind: any later primary must have its writes.
fn holder_of<'a>(found: &'a Deployment, shard: &Shard) -> Option<&'a Node> {
    let has_keys = |node: &&Node| history::has_keys(&node.info);
    let replicas = shard.replicas.iter().map(|place| &found.nodes[*place]).filter(has_keys);
    let replica = replicas.min_by_key(|node| node.info.number::<u64>("master_repl_offset"));
    let is_served = found.kind != Kind::Cluster || !shard.slots.is_empty();
    primary_of(found, shard).or(replica).filter(|node| is_served && has_keys(node))
}

/// [`primaries`], if they have all slots and none may have lost its data.
pub fn complete_primaries(found: &Deployment) -> Result<Vec<&Node>, Obstacle> {
    let (shards, unowned) = (shards(found).map_err(Obstacle::Transient)?, unowned_slots(found));
    if !unowned.is_empty() {
        return Err(Obstacle::Transient(format!("No node has the slots {}.", slots_text(&unowned))));
    }
    shards.iter().try_for_each(|shard| check_no_loss(found, shard)).and_then(|()| primaries(found))
}

fn check_no_loss(found: &Deployment, shard: &Shard) -> Result<(), Obstacle> {
    let primary = primary_of(found, shard).ok_or_else(|| obstacle(found, shard, "No primary answers."))?;
    let mut replicas = shard.replicas.iter().map(|place| &found.nodes[*place]);
    let Some(replica) = replicas.find(|it| has_lost_writes(found, it, primary)) else { return Ok(()) };
    Err(Obstacle::Transient(format!(
        "{} has other data than its primary {}, which may have lost them.",
        replica.address, primary.address
    )))
}

/// For a tool that overwrites or deletes keys. A forgotten REPLICAOF must not turn it against a server that the
/// operator has not named. A node of a cluster or a group does stand for the whole.
pub fn check_named_owner(first: &Deployment) -> Result<(), String> {
    let is_plain = |it: &&Node| it.role() == Role::Replica && !it.is_member() && !it.is_in_cluster();
    let leads_to_primary = first.nodes.iter().any(|it| it.balancer.is_some() && it.role() == Role::Primary);
    first.nodes.first().filter(|it| is_plain(it) && !leads_to_primary).map_or(Ok(()), |named| {
        Err(format!(
            "{} is a replica of {}, whose keys would be overwritten or deleted. If you mean that, name the primary \
             or a sentinel. Otherwise detach the replica with REPLICAOF NO ONE.",
            named.entry(),
            named.primary_address().unwrap_or_default(),

        ))
    })
}

/// Whether a later primary has an address of the first search. A cluster may gain others.
pub fn is_offered(first: &Deployment, primary: &Node) -> bool {
    let mut addresses =
        first.nodes.iter().flat_map(|it| it.aliases.iter().chain([&it.address]).chain(&it.balancer));
    primary.is_in_cluster() || addresses.any(|it| primary.is_at(it) || primary.entry() == it)
}
