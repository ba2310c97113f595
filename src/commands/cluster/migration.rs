//! CLUSTER MIGRATION: Redis's commands for the jobs that CLUSTER GETSLOTMIGRATIONS shows too.

use seawall_base::protocol::reply::Reply;
use seawall_engine::slot_jobs::{Direction, JobState, SlotJob};
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{NodeId, SlotSet};

use super::access::routes;
use super::slot_jobs::{Topology, topology};
use super::slots::range;

const UNKNOWN: Failure = Failure::fixed("ERR unknown argument");

pub(super) fn migration(call: &mut Call<'_>) -> Result<(), Failure> {
    routes(call)?;
    match &call.arg(2).to_ascii_lowercase()[..] {
        b"import" => import(call),
        b"status" => status(call),
        b"cancel" => cancel(call),
        _ => Err(UNKNOWN),
    }
}

fn wrong_arity() -> Failure {
    Failure::arity("cluster|migration")
}

/// Queues an import. The node asks the source for it.
fn import(call: &mut Call<'_>) -> Result<(), Failure> {
    let slots = slots(call)?;
    let topology = topology(call)?;
    let (target, source) = (own_id(call, topology)?, owner(topology, &slots)?);
    if source == target {
        return Err(Failure::fixed("ERR this node is already the owner of the slot range"));
    }
    refuse_overlap(call, &slots)?;
    let name = NodeId::draw(|| call.engine.random());
    let job = SlotJob::new(name, Direction::Import, slots, (source, target), call.now.wall);
    call.engine.slot_jobs.add(SlotJob { state: JobState::Queued, ..job });
    call.reply.bulk(name.as_bytes());
    Ok(())
}

fn slots(call: &Call<'_>) -> Result<SlotSet, Failure> {
    if call.len().is_multiple_of(2) {
        return Err(wrong_arity());
    }
    let mut slots = SlotSet::default();
    for at in (3..call.len()).step_by(2) {
        if let Some(slot) = range(call, at, at + 1)?.find(|slot| !slots.insert(*slot)) {
            return Err(Failure::new(format!("ERR Slot {slot} specified multiple times")));
        }
    }
    Ok(slots)
}

fn own_id(call: &Call<'_>, topology: &dyn Topology) -> Result<NodeId, Failure> {
    match routes(call)? {
        it if !it.is_primary() => Err(Failure::fixed("ERR slot migration not allowed on replica.")),
        it if it.has_open_slots() => {
            Err(Failure::fixed("ERR all slot states must be STABLE to start a slot migration task."))
        }
        _ => topology.own_id(),
    }
}

fn owner(topology: &dyn Topology, slots: &SlotSet) -> Result<NodeId, Failure> {
    let mut common = None;
    for slot in slots.iter() {
        let owner =
            topology.owner_id(slot).ok_or_else(|| Failure::new(format!("ERR slot has no owner: {slot}")))?;
        if owner != *common.get_or_insert(owner) {
            return Err(Failure::fixed("ERR slots belong to different source nodes"));
        }
    }
    common.ok_or_else(wrong_arity)
}

fn refuse_overlap(call: &Call<'_>, slots: &SlotSet) -> Result<(), Failure> {
    let imports = call.engine.slot_jobs.active().filter(|job| job.direction == Direction::Import);
    let coming = imports.fold(SlotSet::default(), |all, job| all.or(&job.slots));
    match slots.ranges().find(|range| range.clone().any(|slot| coming.contains(slot))) {
        Some(it) => Err(Failure::new(format!(
            "ERR overlapping import exists for slot range: {}-{}",
            it.start(),
            it.end()
        ))),
        None => Ok(()),
    }
}

/// Reads `ALL` or `ID id`.
fn choice<'a>(call: &Call<'a>) -> Result<impl Fn(&SlotJob) -> bool + use<'a>, Failure> {
    let id = match (&call.arg(3).to_ascii_lowercase()[..], call.len()) {
        (b"all", 4) => None,
        (b"id", 5) => Some(call.arg(4)),
        (b"all" | b"id", _) => return Err(wrong_arity()),
        _ => return Err(UNKNOWN),
    };
    Ok(move |job: &SlotJob| id.is_none_or(|id| id == job.name.as_bytes() || id == job.shown_name.as_bytes()))
}

fn cancel(call: &mut Call<'_>) -> Result<(), Failure> {
    let is_chosen = choice(call)?;
    let may_end = |job: &SlotJob| {
        !job.is_cancelled && job.state != JobState::OnPrimary && job.state < JobState::Requested
    };
    let count = call.engine.slot_jobs.cancel(|job| is_chosen(job) && may_end(job), call.now.wall);
    call.reply.integer(count as i64);
    Ok(())
}

fn status(call: &mut Call<'_>) -> Result<(), Failure> {
    let is_chosen = choice(call)?;
    let jobs: Vec<&SlotJob> = call.engine.slot_jobs.all().filter(|job| is_chosen(job)).collect();
    call.reply.array(jobs.len());
    jobs.into_iter().for_each(|job| describe(job, &mut call.reply));
    Ok(())
}

fn describe(job: &SlotJob, reply: &mut Reply<'_>) {
    reply.map(12);
    reply.text_field("id", job.shown_name.as_bytes());
    reply.text_field("slots", job.ranges());
    reply.text_field("source", job.source.as_bytes());
    reply.text_field("dest", job.target.as_bytes());
    reply.text_field("operation", if job.direction == Direction::Export { "migrate" } else { "import" });
    reply.text_field("state", state_name(job));
    reply.text_field(
        "last_error",
        if job.state == JobState::Cancelled { "Cancelled due to user request" } else { &job.message },
    );
    reply.integer_field("retries", 0);
    reply.integer_field("create_time", job.created_at.millis());
    reply.integer_field(
        "start_time",
        if job.state == JobState::Queued { -1 } else { job.created_at.millis() },
    );
    reply.integer_field("end_time", if job.state.is_final() { job.updated_at.millis() } else { -1 });
    reply.integer_field("write_pause_ms", job.pause.as_millis() as i64);
}

fn state_name(job: &SlotJob) -> &'static str {
    match job.state {
        JobState::Queued | JobState::OnPrimary => "none",
        JobState::Connecting => "connecting",
        JobState::Snapshotting => "send-bulk-and-stream",
        JobState::Replicating => "send-stream",
        JobState::WaitingToPause => "handoff-prep",
        JobState::Paused => "handoff",
        JobState::ReceivingSnapshot => "accumulate-buffer",
        JobState::ReceivingChanges => "wait-stream-eof",
        JobState::Granted if job.direction == Direction::Export => "stream-eof",
        JobState::Requested | JobState::Granted => "takeover",
        JobState::Success => "completed",
        JobState::Cancelled => "canceled",
        JobState::Failed => "failed",
    }
}
