//! Gives each slot one owner again. No timer gives a shard up: only the operator knows that it will not return.

use seawall_ha::cluster::{NodeId, SlotSet};
use seawall_ha::shard::ShardMember;
use seawall_ha::shard::repair::{self, Assignment, Plan};

use super::access::Cluster;
use super::bus::{self, View};
use super::options::Repair;
use super::servers::{Final, Result, Servers, Transient};
use super::steps::Step;
use super::topology::{Kind, Member, Shard, Topology};
use super::{jobs, key_by_key, naming, sizes, strong};
use crate::deployment::set_text;
use crate::replies::counted;
use crate::storage::terminal::note;

pub fn plan(cluster: &Cluster, wanted: &Repair) -> Result<Vec<Step>> {
    let (topology, mut lost) = (cluster.read()?, Vec::new());
    for name in &wanted.lost {
        match naming::find(&cluster.servers, &topology, name)? {
            Some((shard, _)) => {
                lost.push(check_lost(&cluster.servers, topology.kind, shard).map(|()| shard.clone())?)
            }
            None => note(&format!("{name} is not in this cluster.")),
        }
    }
    let (slots, steps) = if topology.kind == Kind::Strong {
        plan_strong(cluster, &lost, wanted.accept_loss)?
    } else {
        plan_bus(cluster, &lost)?
    };
    check_accepted(&slots, &lost, wanted).map(|()| steps)
}

/// A member that still runs may have all keys.
fn check_lost(servers: &Servers, kind: Kind, shard: &Shard) -> Result<()> {
    let runs = |it: &&Member| match kind {
        Kind::Strong => {
            servers.fields(&it.address, &["SHARD", "INFO"]).is_ok_and(|it| it.is("shard_id", &shard.id))
        }
        Kind::Bus => View::of_member(servers, it).is_ok(),
    };
    let remedy = if kind == Kind::Strong { "GROUP FORCE" } else { "CLUSTER FAILOVER TAKEOVER" };
    shard.members.iter().find(runs).map_or(Ok(()), |Member { address, .. }| {
        Err(Final(format!(
            "The shard {} is not lost: {address} answers. If it has no primary, see {remedy}.",
            shard.id
        )))
    })
}

fn check_accepted(slots: &SlotSet, lost: &[Shard], wanted: &Repair) -> Result<()> {
    let loss = match lost {
        _ if !slots.is_empty() => format!("No shard has the latest keys of the slots {}.", set_text(slots)),
        [shard, ..] => format!("What only the shard {} has is lost if it is given up.", shard.id),
        [] => return Ok(()),
    };
    if !wanted.accept_loss {
        return Err(Final(format!("{loss} --accept-loss goes on without that.")));
    }
    note(&loss);
    Ok(())
}

/// The cluster without the lost shards. All others must answer.
fn read_rest(cluster: &Cluster, lost: &[Shard]) -> Result<Topology> {
    let mut topology = cluster.read()?;
    let mut given_up = topology.shards.extract_if(.., |shard| lost.iter().any(|it| it.id == shard.id));
    if let Some(it) = given_up.find(|it| it.silence.is_none()) {
        return Err(Final(format!("The shard at {} has come back.", it.address)));
    }
    drop(given_up);
    let hint = |why| {
        Transient(format!(
            "{}\nIf it is lost for good, name it with --lost, and add --accept-loss.",
            String::from(why)
        ))
    };
    topology.check_answering().map_err(hint).map(|()| topology)
}

/// Two equal readings show the states of one moment.
fn decide(cluster: &Cluster, lost: &[Shard]) -> Result<(Topology, Plan)> {
    let states = |it: &Topology| Vec::from_iter(it.shards.iter().filter_map(|it| it.state.clone()));
    let revisions = |it: &Topology| Vec::from_iter(states(it).iter().map(|it| (it.id, it.revision)));
    let (before, now) = (read_rest(cluster, lost)?, read_rest(cluster, lost)?);
    if revisions(&before) != revisions(&now) {
        return Err(Transient("Slots are moving.".into()));
    }
    now.shards.iter().try_for_each(|it| check_original(&now, it))?;
    let given_up = lost.iter().chain(&now.departed).filter_map(|it| NodeId::parse(it.id.as_bytes()));
    repair::plan(&states(&now), &Vec::from_iter(given_up)).map(|plan| (now, plan)).map_err(Transient)
}

/// A copy of a shard's files has its ID. After a repair it would serve the same slots as the original.
fn check_original(topology: &Topology, shard: &Shard) -> Result<()> {
    let Some(id) = shard.state.as_ref().filter(|it| it.needs_repair).map(|it| it.id) else { return Ok(()) };
    let others = topology.shards.iter().flat_map(|it| &it.state).filter(|it| it.id != id);
    // After GROUP FORCE a copy still lists the members of the original.
    let is_primary = |known: &ShardMember| known.address.to_string() == shard.address;
    match others.filter_map(|it| it.map.shards.get(&id)).all(|known| known.iter().any(is_primary)) {
        true => Ok(()),
        false => Err(Transient(format!(
            "Other shards know the shard {id} at other addresses, so this may be a copy. If the original is gone for \
             good, send each of them SHARD JOIN with the SHARD STATE of this one."
        ))),
    }
}

fn address_of(topology: &Topology, id: NodeId) -> &str {
    topology.shards.iter().find(|it| it.id.as_bytes() == id.as_bytes()).map_or("", |it| &it.address)
}

/// Returns the slots that lose keys, too.
fn plan_strong(cluster: &Cluster, lost: &[Shard], is_accepted: bool) -> Result<(SlotSet, Vec<Step>)> {
    let (topology, plan) = decide(cluster, lost)?;
    let mut steps = Vec::from_iter(lost.iter().map(|it| giving_up(it, lost)));

    let owners = plan
        .steps
        .iter()
        .map(|it| describe(&cluster.servers, &topology, it, is_accepted))
        .collect::<Result<Vec<_>>>()?;
    let (lost, accepted) = (lost.to_vec(), plan.lost.clone());
    let step = Step::retried(format!("Record that {}", owners.join(", and ")), move |it| {
        assign(it, &lost, &accepted)
    });
    steps.extend((!owners.is_empty()).then_some(step));
    if steps.is_empty() && topology.check_handed_off().is_err() {
        steps.push(Step::retried("Wait for the handoff of slots".into(), |it| it.read()?.check_handed_off()));
    }
    Ok((plan.lost, steps))
}

/// Says what a shard gets, and what it deletes. Keys of a slot in which no other shard has any may be the last ones.
fn describe(servers: &Servers, topology: &Topology, step: &Assignment, is_accepted: bool) -> Result<String> {
    let address = address_of(topology, step.shard);
    let (own, others): (Vec<_>, Vec<_>) = topology.shards.iter().partition(|it| it.address == address);
    let dropped = own.first().map(|it| it.slots.without(&step.slots)).unwrap_or_default();
    let (slots, keys) = slots_with_keys(servers, &own, &dropped)?;
    let last = slots.without(&slots_with_keys(servers, &others, &slots)?.0);
    if !last.is_empty() && !is_accepted {
        return Err(Final(format!(
            "{address} has old keys in {} that it has given away, and their owner has none there. If they matter, copy its \
             files. --accept-loss deletes them.",
            counted(last.len(), "slot")
        )));
    }
    let deletion =
        (keys > 0).then(|| format!(" (it deletes {} of {})", counted(keys, "old key"), set_text(&dropped)));
    let owned = if step.slots.is_empty() { "no slots".into() } else { set_text(&step.slots) };
    Ok(format!("{address} has {owned}{}", deletion.unwrap_or_default()))
}

/// Those of the slots in which one of the shards has keys, and the number of these keys.
fn slots_with_keys(servers: &Servers, shards: &[&Shard], slots: &SlotSet) -> Result<(SlotSet, u64)> {
    let counts = shards
        .iter()
        .map(|it| sizes::count_keys(servers, &Shard { slots: slots.clone(), ..Shard::clone(it) }));
    let counts = counts.collect::<Result<Vec<_>>>()?.concat();
    Ok((counts.iter().filter(|it| it.1 > 0).map(|it| it.0).collect(), counts.iter().map(|it| it.1).sum()))
}

/// A plan holds only for the states that it has seen, so each attempt makes its own.
fn assign(cluster: &Cluster, lost: &[Shard], accepted: &SlotSet) -> Result<()> {
    let (topology, plan) = decide(cluster, lost)?;
    match plan.lost.without(accepted) {
        more if !more.is_empty() => {
            Err(Final(format!("The slots {} would lose keys, too.", set_text(&more))))
        }
        _ => plan
            .steps
            .iter()
            .try_for_each(|it| cluster.servers.tell(address_of(&topology, it.shard), &it.request())),
    }
}

fn giving_up(shard: &Shard, lost: &[Shard]) -> Step {
    let (shard, lost) = (shard.clone(), lost.to_vec());
    Step::retried(format!("Give up the shard {} at {}", shard.id, shard.address), move |cluster| {
        let rest = read_rest(cluster, &lost)?;
        match rest.kind {
            Kind::Strong => strong::forget(&cluster.servers, &rest, &shard.id),
            Kind::Bus => {
                shard.members.iter().rev().try_for_each(|it| bus::forget(&cluster.servers, &rest, &it.id))
            }
        }
    })
}

/// Slots without an owner go to the shard with the fewest.
fn plan_bus(cluster: &Cluster, lost: &[Shard]) -> Result<(SlotSet, Vec<Step>)> {
    let mut rest = read_rest(cluster, lost)?;
    if lost.is_empty() {
        check_no_move(cluster, &rest)?;
    }
    let (mut steps, unowned) = (Vec::from_iter(lost.iter().map(|it| giving_up(it, lost))), rest.unowned());
    if let Some(smallest) = rest.shards.iter().min_by_key(|it| it.slots.len()).filter(|_| !unowned.is_empty())
    {
        steps.push(covering(smallest.clone(), unowned.clone()));
    }
    // A node closes the slots whose other end it forgets.
    rest.shards
        .iter_mut()
        .for_each(|it| it.open.retain(|(_, target)| !lost.iter().any(|it| it.has_member(target))));
    steps.extend(key_by_key::plan_open_slots(&mut rest)?);
    Ok((unowned, steps))
}

fn check_no_move(cluster: &Cluster, topology: &Topology) -> Result<()> {
    let is_moving = jobs::is_any_copying(&cluster.servers, &topology.shards)?;
    if is_moving { Err(Transient("Slots are moving.".into())) } else { Ok(()) }
}

fn covering(shard: Shard, slots: SlotSet) -> Step {
    Step::retried(format!("Give the slots {} to {}", set_text(&slots), shard.address), move |cluster| {
        let topology = cluster.read()?;
        topology.check_answering()?;
        // A source whose target was given up takes its slots back, with their keys.
        check_no_move(cluster, &topology)?;
        let address = &topology.current(&shard)?.address;
        bus::add_slots(&cluster.servers, address, &slots.and(&topology.unowned()))?;
        cluster.servers.tell(address, &["CLUSTER", "BUMPEPOCH"])
    })
}
