//! CLUSTER MIGRATESLOTS, GETSLOTMIGRATIONS and CANCELSLOTMIGRATIONS.

use seawall_base::protocol::reply::Reply;
use seawall_engine::slot_jobs::{Direction, JobState, SlotJob};
use seawall_engine::strong::Strong;
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{Cluster, NodeId, OpenSlot, SlotSet};

use super::access::{DISABLED, enabled};
use super::slots::slot;

pub(super) const NOT_PRIMARY: Failure =
    Failure::fixed("ERR Slot migration can only be used on primary nodes.");

/// What the commands need to know of a cluster, whichever kind it is.
pub(super) trait Topology {
    /// The ID by which this node owns slots. An error if it cannot take part in a job now.
    fn own_id(&self) -> Result<NodeId, Failure>;
    /// The ID of a slot's owner.
    fn owner_id(&self, slot: u16) -> Option<NodeId>;
    /// The ID by which the named target would own slots. `None` if it is unknown.
    fn target_id(&self, named: NodeId) -> Option<NodeId>;
}

impl Topology for Strong {
    fn own_id(&self) -> Result<NodeId, Failure> {
        self.epoch().ok_or(NOT_PRIMARY)?;
        let state = self.state().ok_or(Failure::fixed("ERR This group is in no cluster."))?;
        state.obstacle().map_or(Ok(state.id), |why| Err(Failure::new(format!("ERR {why}"))))
    }

    fn owner_id(&self, slot: u16) -> Option<NodeId> {
        self.owner(slot)
    }

    fn target_id(&self, named: NodeId) -> Option<NodeId> {
        self.hints()?.map().shard_named(named)
    }
}

impl Topology for Cluster {
    fn own_id(&self) -> Result<NodeId, Failure> {
        if !self.myself().is_primary() {
            Err(NOT_PRIMARY)
        } else if self.open.values().any(|open| matches!(open, OpenSlot::Importing(_))) {
            Err(Failure::fixed("ERR Slots are being manually imported"))
        } else if !self.open.is_empty() {
            Err(Failure::fixed("ERR Slots are being manually migrated"))
        } else {
            Ok(self.myself().id)
        }
    }

    fn owner_id(&self, slot: u16) -> Option<NodeId> {
        self.owner(slot).map(|owner| owner.id)
    }

    fn target_id(&self, named: NodeId) -> Option<NodeId> {
        self.member(named).map(|member| member.id)
    }
}

pub(super) fn topology<'a>(call: &'a Call<'_>) -> Result<&'a dyn Topology, Failure> {
    if call.engine.strong.is_enabled { Ok(&call.engine.strong) } else { Ok(enabled(call)?) }
}

/// Queues all jobs of the request, or none.
pub(super) fn migrateslots(call: &mut Call<'_>) -> Result<(), Failure> {
    let topology = topology(call)?;
    let source = topology.own_id()?;
    for (slots, target) in requested_exports(call, topology, source)? {
        let name = NodeId::draw(|| call.engine.random());
        call.engine.slot_jobs.add(SlotJob::new(
            name,
            Direction::Export,
            slots,
            (source, target),
            call.now.wall,
        ));
    }
    call.reply.ok();
    Ok(())
}

fn requested_exports(
    call: &Call<'_>,
    topology: &dyn Topology,
    source: NodeId,
) -> Result<Vec<(SlotSet, NodeId)>, Failure> {
    let moving = call
        .engine
        .slot_jobs
        .exports()
        .filter(|job| !job.is_cancelled)
        .fold(SlotSet::default(), |all, job| all.or(&job.slots));
    let (mut exports, mut requested, mut at) = (Vec::new(), SlotSet::default(), 2);
    while at < call.len() {
        let (slots, owner) = slots_range(call, topology, &mut at)?;
        if owner != source {
            return Err(Failure::fixed("ERR Slots are not served by this node."));
        } else if let Some(slot) = slots.and(&moving).iter().next() {
            return Err(Failure::new(format!("ERR I am already migrating slot {slot}.")));
        } else if slots.overlaps(&requested) {
            return Err(Failure::fixed("ERR Slot ranges in migrations overlap"));
        }
        requested = requested.or(&slots);
        exports.push((slots, target(call, topology, source, at)?));
        at += 2;
    }
    Ok(exports)
}

/// Reads `SLOTSRANGE first last ...`, and moves `at` past it. Returns the slots and their one owner.
pub(super) fn slots_range(
    call: &Call<'_>,
    topology: &dyn Topology,
    at: &mut usize,
) -> Result<(SlotSet, NodeId), Failure> {
    // valkey-cli 9.1 sends the word with its terminating zero.
    if !call.arg_is(*at, "slotsrange") && !call.arg_is(*at, "slotsrange\0") {
        return Err(Failure::SYNTAX);
    }
    *at += 1;
    let (mut slots, mut ranges, mut owner) = (SlotSet::default(), Vec::new(), None);
    while *at < call.len() && call.integer(*at).is_ok() {
        let (first, last) = bounds(call, *at)?;
        (first..=last).try_for_each(|slot| note_owner(topology, slot, &mut owner))?;
        if !(first..=last).all(|slot| slots.insert(slot)) {
            let (start, end) =
                ranges.into_iter().find(|&(start, end)| start <= last && first <= end).unwrap_or_default();
            return Err(Failure::new(format!(
                "ERR Slot range {first}-{last} overlaps with previous range {start}-{end}."
            )));
        }
        ranges.push((first, last));
        *at += 2;
    }
    Ok((slots, owner.ok_or(Failure::fixed("ERR No slot ranges specified"))?))
}

fn bounds(call: &Call<'_>, at: usize) -> Result<(u16, u16), Failure> {
    let first = slot(call, at)?;
    if at + 1 == call.len() {
        return Err(Failure::fixed("ERR No end slot for final slot range"));
    }
    match slot(call, at + 1)? {
        last if first <= last => Ok((first, last)),
        last => Err(Failure::new(format!(
            "ERR Start slot number {first} is greater than end slot number {last}."
        ))),
    }
}

fn note_owner(topology: &dyn Topology, slot: u16, common: &mut Option<NodeId>) -> Result<(), Failure> {
    match topology.owner_id(slot) {
        None => Err(Failure::new(format!("ERR Slot {slot} has no node served."))),
        Some(owner) if owner == *common.get_or_insert(owner) => Ok(()),
        Some(_) => Err(Failure::fixed("ERR Requested slots span multiple shards")),
    }
}

/// Reads `NODE id`.
fn target(call: &Call<'_>, topology: &dyn Topology, source: NodeId, at: usize) -> Result<NodeId, Failure> {
    if at + 1 >= call.len() || !call.arg_is(at, "node") {
        return Err(Failure::SYNTAX);
    }
    let name = call.arg(at + 1);
    match NodeId::parse(name).and_then(|id| topology.target_id(id)) {
        Some(target) if target == source => Err(Failure::fixed("ERR Target node can not be this node.")),
        Some(target) => Ok(target),
        None if name.len() == NodeId::BYTES => Err(Failure::new([b"ERR Unknown node name: ", name].concat())),
        None => Err(Failure::new([b"ERR Invalid node name: ", name].concat())),
    }
}

pub(super) fn getslotmigrations(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.config.cluster.enabled.then_some(()).ok_or(DISABLED)?;
    let jobs = &call.engine.slot_jobs;
    call.reply.array(jobs.all().count());
    jobs.all().for_each(|job| describe(job, &mut call.reply));
    Ok(())
}

fn describe(job: &SlotJob, reply: &mut Reply<'_>) {
    let has_nodes = job.state != JobState::OnPrimary;
    reply.map(if has_nodes { 12 } else { 10 });
    reply.text_field("name", job.shown_name.as_bytes());
    reply.text_field("operation", if job.direction == Direction::Export { "EXPORT" } else { "IMPORT" });
    reply.text_field("slot_ranges", job.ranges());
    if has_nodes {
        reply.text_field("target_node", job.target.as_bytes());
        reply.text_field("source_node", job.source.as_bytes());
    }
    reply.integer_field("create_time", job.created_at.seconds());
    reply.integer_field("last_update_time", job.updated_at.seconds());
    reply.integer_field("last_ack_time", job.heard_at.seconds());
    reply.text_field("state", job.state.name());
    reply.text_field("message", &job.message);
    reply.integer_field("cow_size", 0);
    reply.integer_field("remaining_repl_size", job.unsent_bytes as i64);
}

pub(super) fn cancelslotmigrations(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.config.cluster.enabled.then_some(()).ok_or(DISABLED)?;
    if call.engine.slot_jobs.cancel(|job| job.direction == Direction::Export, call.now.wall) == 0 {
        return Err(Failure::fixed("ERR No migrations ongoing"));
    }
    call.reply.ok();
    Ok(())
}
