//! The subcommands about hash slots and their keys.

use std::ops::RangeInclusive;

use seawall_data::keyspace::hash_slot;
use seawall_engine::slot_jobs::Direction;
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{Cluster, SlotChange};

use super::access::{as_slot, change, change_at_once, enabled, routes};

const BAD_SETSLOT: Failure =
    Failure::fixed("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");

pub(super) fn keyslot(call: &mut Call<'_>) -> Result<(), Failure> {
    routes(call)?;
    call.reply.integer(hash_slot(call.arg(2)).into());
    Ok(())
}

pub(super) fn countkeysinslot(call: &mut Call<'_>) -> Result<(), Failure> {
    routes(call)?;
    let slot = as_slot(call.integer(2)?).ok_or(Failure::fixed("ERR Invalid slot"))?;
    let count = call.db().slot_len(slot);
    call.reply.integer(count as i64);
    Ok(())
}

pub(super) fn getkeysinslot(call: &mut Call<'_>) -> Result<(), Failure> {
    routes(call)?;
    let wanted = as_slot(call.integer(2)?).zip(usize::try_from(call.integer(3)?).ok());
    let (slot, count) = wanted.ok_or(Failure::fixed("ERR Invalid slot or number of keys"))?;
    let count = if call.engine.strong.is_enabled && call.engine.is_slot_hidden(slot) { 0 } else { count };
    let database = &call.engine.keyspace.databases[call.db_index()];
    call.reply.array(count.min(database.slot_len(slot)));
    database.slot_keys(slot, count, |entry| call.reply.bulk(entry.key()));
    Ok(())
}

/// ADDSLOTS and ADDSLOTSRANGE.
pub(super) fn add(call: &mut Call<'_>) -> Result<(), Failure> {
    let ranges = ranges(call)?;
    change(call, |cluster| cluster.add_slots(ranges.into_iter().flatten()))
}

/// DELSLOTS and DELSLOTSRANGE.
pub(super) fn delete(call: &mut Call<'_>) -> Result<(), Failure> {
    let ranges = ranges(call)?;
    change(call, |cluster| cluster.delete_slots(ranges.into_iter().flatten()))
}

fn ranges(call: &Call<'_>) -> Result<Vec<RangeInclusive<u16>>, Failure> {
    enabled(call)?;
    let name = String::from_utf8_lossy(call.arg(1)).to_ascii_lowercase();
    let step = if name.ends_with("range") { 2 } else { 1 };
    if !call.len().is_multiple_of(step) {
        return Err(Failure::arity(&format!("cluster|{name}")));
    }
    (2..call.len()).step_by(step).map(|at| range(call, at, at + step - 1)).collect()
}

/// The slots from one argument to another.
pub(super) fn range(
    call: &Call<'_>,
    first_at: usize,
    last_at: usize,
) -> Result<RangeInclusive<u16>, Failure> {
    match (slot(call, first_at)?, slot(call, last_at)?) {
        (first, last) if first <= last => Ok(first..=last),
        (first, last) => {
            Err(Failure::new(format!("ERR start slot number {first} is greater than end slot number {last}")))
        }
    }
}

/// Argument `at` as a hash slot.
pub(crate) fn slot(call: &Call<'_>, at: usize) -> Result<u16, Failure> {
    call.integer(at).ok().and_then(as_slot).ok_or(Failure::fixed("ERR Invalid or out of range slot"))
}

pub(super) fn flushslots(call: &mut Call<'_>) -> Result<(), Failure> {
    let own = enabled(call)?.myself().slots.clone();
    if !call.engine.keyspace.is_empty() {
        return Err(Failure::fixed("ERR DB must be empty to perform CLUSTER FLUSHSLOTS."));
    }
    change(call, |cluster| cluster.delete_slots(own.iter()))
}

pub(super) fn setslot(call: &mut Call<'_>) -> Result<(), Failure> {
    let cluster = enabled(call)?;
    if cluster.is_drained()
        && !call.engine.is_applying()
        && let Ok((SlotChange::Node(owner), _)) = slot_change(call)
    {
        // The bus tells it the same.
        slot(call, 2)?;
        cluster.named(owner).map_err(Failure::new)?;
        call.reply.simple("OK");
        return Ok(());
    }
    if cluster.myself().is_primary() == call.engine.is_applying() {
        return Err(Failure::fixed("ERR Please use SETSLOT only with masters."));
    }
    let is_replicated = cluster.replicates_slots();
    let slot = slot(call, 2)?;
    let (wanted, length) = slot_change(call)?;
    check_no_job(call, slot)?;
    if matches!(wanted, SlotChange::Migrating(_) | SlotChange::Importing(_)) {
        call.check_no_triggers_for_open_slot()?;
        call.check_no_feed_for_open_slot()?;
    }
    let is_only_news = cluster.is_only_news(slot, wanted);
    let has_keys = call.engine.keyspace.slot_len(slot) > 0;
    let set = |cluster: &mut Cluster| cluster.set_slot(slot, wanted, has_keys);
    if is_only_news { change_at_once(call, set) } else { change(call, set) }?;
    if is_replicated {
        let words: Vec<&[u8]> =
            [call.original_name()].into_iter().chain(call.request.iter_from(1)).take(length).collect();
        call.propagate_to_replicas(&words);
    }
    Ok(())
}

/// Refuses to change a slot that an atomic migration is moving.
fn check_no_job(call: &Call<'_>, slot: u16) -> Result<(), Failure> {
    let job =
        call.engine.slot_jobs.active().find(|job| job.slots.contains(slot) && !call.engine.is_applying());
    match job.map(|job| job.direction) {
        Some(Direction::Import) => Err(Failure::fixed("ERR Slot import in progress.")),
        Some(Direction::Export) => Err(Failure::fixed("ERR Slot export in progress.")),
        None => Ok(()),
    }
}

/// The change, and the number of arguments without Valkey's TIMEOUT. That has no effect: replicas get the change
/// in the replication stream, before any key moves, and are not waited for.
fn slot_change<'a>(call: &Call<'a>) -> Result<(SlotChange<'a>, usize), Failure> {
    let has_timeout =
        call.len() >= 6 && call.arg_is(call.len() - 2, "timeout") && call.integer(call.len() - 1)? >= 0;
    let length = call.len() - if has_timeout { 2 } else { 0 };
    let change = match (call.arg(3).to_ascii_lowercase().as_slice(), length) {
        (b"migrating", 5) => SlotChange::Migrating(call.arg(4)),
        (b"importing", 5) => SlotChange::Importing(call.arg(4)),
        (b"node", 5) => SlotChange::Node(call.arg(4)),
        (b"stable", 4) => SlotChange::Stable,
        _ => return Err(BAD_SETSLOT),
    };
    Ok((change, length))
}
