//! Plans the moves that drain some shards and even out the others.

use std::collections::btree_map::{BTreeMap, Entry};
use std::time::Duration;

use seawall_base::text::size::human;

use super::access::Cluster;
use super::jobs::{Protocol, is_any_copying};
use super::moving::{Move, interference};
use super::options::{Balance, Measure};
use super::planner::{self, Job, Share, sum};
use super::servers::{Final, Result, Servers, Transient};
use super::sizes::{self, Sizes};
use super::steps::Step;
use super::topology::{Kind, Shard, Topology};
use super::{differences, key_by_key, libraries, naming, triggers};
use crate::deployment::set_text;
use crate::replies::counted;
use crate::storage::terminal::note;

pub fn plan(cluster: &Cluster, drain: &[String], balance: &Balance) -> Result<Vec<Step>> {
    let topology = cluster.read_settled()?;
    let drained = drain.iter().map(|name| naming::to_drain(&cluster.servers, &topology, name));
    let drained = drained.collect::<Result<Vec<_>>>()?;
    plan_moves(&cluster.servers, topology, &drained, balance)
}

/// The topology may have shards that earlier steps will add. `drained` has IDs.
pub fn plan_moves(
    servers: &Servers,
    mut topology: Topology,
    drained: &[String],
    balance: &Balance,
) -> Result<Vec<Step>> {
    let mut steps = key_by_key::plan_open_slots(&mut topology)?;
    let (shards, sizes) = (&topology.shards, Sizes::read(servers, &topology.shards)?);
    let jobs =
        planner::plan(&shares(shards, drained)?, &weights(servers, shards, &sizes, balance)?, &sizes.bytes);
    check_room(shards, &jobs, &sizes)?;
    check_disks(shards, &jobs, &sizes)?;
    steps.extend(libraries::plan(servers, shards, &Vec::from_iter(shards))?);
    let protocols = protocols(servers, &topology, &jobs, balance)?;
    let moves = Vec::from_iter(protocols.keys().map(|(source, target)| (&shards[*source], &shards[*target])));
    differences::check(servers, &moves, balance.accept_differences)?;
    if !balance.accept_differences {
        steps.extend(differences::plan_wait_for_users(servers, &moves)?);
    }
    let mut planned = shards.clone();
    for job in &jobs {
        planned[job.source].slots = planned[job.source].slots.without(&job.slots);
        planned[job.target].slots = planned[job.target].slots.or(&job.slots);
    }
    steps.extend(jobs.into_iter().map(|Job { source, target, slots }| {
        let (protocol, is_drain) = (protocols[&(source, target)], drained.contains(&shards[source].id));
        let target =
            Shard { slots: shards[target].slots.and(&planned[target].slots), ..shards[target].clone() };
        step(Move { source: shards[source].clone(), target, slots, protocol, is_drain }, &sizes)
    }));
    steps.push(Step::goal(move |cluster| check_goal(cluster, &planned)));
    Ok(steps)
}

/// Each shard must have as many slots as planned, and no move may be about to change that.
fn check_goal(cluster: &Cluster, planned: &[Shard]) -> Result<()> {
    if is_any_copying(&cluster.servers, cluster.read()?.answering())? {
        return Err(Transient("Slots are still moving.".into()));
    }
    let now = cluster.read().and_then(|it| it.check_whole().map(|()| it))?;
    planned.iter().try_for_each(|shard| {
        match (now.find(shard).map_or(0, |it| it.slots.len()), shard.slots.len()) {
            (count, due) if count == due => Ok(()),
            (count, due) => Err(interference(format!(
                "{} has {} instead of {due}",
                shard.address,
                counted(count, "slot")
            ))),
        }
    })
}

fn shares(shards: &[Shard], drained: &[String]) -> Result<Vec<Share>> {
    let all = Vec::from_iter(
        shards.iter().map(|it| Share { slots: it.slots.clone(), is_drained: drained.contains(&it.id) }),
    );
    match all.iter().all(|it| it.is_drained) {
        true => Err(Final("All shards are to be drained, so none could take the slots.".into())),
        false => Ok(all),
    }
}

fn weights(servers: &Servers, shards: &[Shard], sizes: &Sizes, balance: &Balance) -> Result<Vec<u64>> {
    if balance.by == Measure::Memory && !sizes.estimated.is_empty() {
        note(&format!("The memory of slots is estimated from their keys at {}.", sizes.estimated.join(", ")));
    }
    match balance.by {
        Measure::Slots => Ok(sizes::zeros()),
        Measure::Keys => Ok(sizes.keys.clone()),
        Measure::Memory => Ok(sizes.bytes.clone()),
        Measure::Cpu => sizes::cpu_micros(servers, shards, Duration::from_secs(balance.sample)),
    }
}

/// What a target gives away is not counted, since it is freed later.
fn check_room(shards: &[Shard], jobs: &[Job], sizes: &Sizes) -> Result<()> {
    sizes.room_bytes.iter().enumerate().try_for_each(|(at, room)| {
        match jobs.iter().filter(|it| it.target == at).map(|it| sum(&it.slots, &sizes.bytes)).sum::<u64>() {
            needed if needed > *room => Err(Final(format!(
                "{} is too small: it would get {}, and its {} room for {}.",
                shards[at].address,
                human(needed),
                if sizes.has_flex[at] { "maxmemory and flex-max-storage leave" } else { "maxmemory leaves" },
                human(*room)
            ))),
            _ => Ok(()),
        }
    })
}

/// Keys take room in the log, and again in the next base.
fn check_disks(shards: &[Shard], jobs: &[Job], sizes: &Sizes) -> Result<()> {
    let on_disk =
        |job: &Job| (2.0 * sum(&job.slots, &sizes.bytes) as f64 * sizes.disk_shares[job.source]) as u64;
    sizes.spare_disk_bytes.iter().enumerate().try_for_each(|(at, spare)| {
        match jobs.iter().filter(|it| it.target == at).map(on_disk).sum::<u64>() {
            needed if needed > *spare => Err(Final(format!(
                "The disks of {} are too small: the slots need {}, and they have {} beside the room for a rewrite of the AOF.",
                shards[at].address,
                human(needed),
                human(*spare)
            ))),
            _ => Ok(()),
        }
    })
}

/// By source and target.
type Protocols = BTreeMap<(usize, usize), Option<Protocol>>;

fn protocols(servers: &Servers, topology: &Topology, jobs: &[Job], balance: &Balance) -> Result<Protocols> {
    let mut all = Protocols::new();
    for Job { source, target, .. } in jobs {
        let Entry::Vacant(entry) = all.entry((*source, *target)) else { continue };
        entry.insert(match (topology.kind, balance.key_by_key) {
            (Kind::Strong, true) => return Err(Final("A strong cluster moves no slot key by key.".into())),
            (Kind::Strong, false) => Some(Protocol::Valkey),
            (Kind::Bus, true) => None,
            (Kind::Bus, false) => {
                Protocol::between(servers, &topology.shards[*source], &topology.shards[*target])?
            }
        });
    }
    if all.values().any(Option::is_none) {
        // All shards get the libraries of any one before slots move.
        topology.shards.iter().try_for_each(|it| triggers::check_key_by_key(servers, it))?;
    }
    Ok(all)
}

fn step(order: Move, sizes: &Sizes) -> Step {
    let Move { source, target, slots, .. } = &order;
    let (keys, size) = (counted(sum(slots, &sizes.keys), "key"), human(sum(slots, &sizes.bytes)));
    let (count, how) =
        (counted(slots.len(), "slot"), if order.protocol.is_none() { ", key by key" } else { "" });
    let text = format!(
        "Move {count} ({keys}, {size}) from {} to {}{how}: {}",
        source.address,
        target.address,
        set_text(slots)
    );
    Step::new(text, move |cluster| order.run(cluster))
}
