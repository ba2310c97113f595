//! What atomic slot migrations put into a replication stream or an AOF: CLUSTER SYNCSLOTS,
//! CLUSTER FLUSHSLOT and TRIMSLOTS.

use seawall_engine::imports::slot_range;
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{NodeId, SlotSet};

use super::access::{as_slot, enabled};

const BAD_SLOT: Failure = Failure::fixed("ERR Invalid or out of range slot");

pub(super) fn syncslots(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.engine.is_applying() {
        return super::establish::from_client(call);
    }
    let words: Vec<&[u8]> = call.request.iter().collect();
    if note_record(call, &words[3..]).ok_or(Failure::SYNTAX)? {
        call.propagate_to_log(&words);
    }
    call.reply.ok();
    Ok(())
}

/// Returns whether the record is about the start or the end of a job. The others pace the source and the target,
/// and mean nothing here. `None` if it is malformed.
fn note_record(call: &mut Call<'_>, options: &[&[u8]]) -> Option<bool> {
    let after = |name: &str| {
        let at = options.iter().position(|word| word.eq_ignore_ascii_case(name.as_bytes()))?;
        options.get(at + 1..).filter(|rest| !rest.is_empty())
    };
    if call.arg_is(2, "establish") {
        let bounds = after("slotsrange")?;
        let count = bounds.iter().take_while(|word| word.iter().all(u8::is_ascii_digit)).count();
        call.engine.imports.begin(after("name")?[0], ranges(&bounds[..count])?);
        call.engine.list_import_of_primary(call.now);
    } else if call.arg_is(2, "finish") {
        let (name, has_succeeded) = (after("name")?[0], after("state")?[0].eq_ignore_ascii_case(b"success"));
        let why = String::from_utf8_lossy(after("message").map_or(b"", |words| words[0]));
        call.engine.imports.finish(name, has_succeeded);
        NodeId::parse(name)
            .into_iter()
            .for_each(|name| call.engine.finish_listed(name, has_succeeded, &why, call.now));
    } else if call.arg_is(2, "handoff") {
        call.engine.imports.load_job(options.first()?)?;
    } else if call.arg_is(2, "handoff-end") {
        call.engine.imports.end_handoff(NodeId::parse(options.first()?)?);
    } else if let Some(task) = after("asm-task") {
        call.engine.imports.note_task(task[0])?;
    } else {
        return Some(false);
    }
    Some(true)
}

/// The slots of one or more pairs of a first and a last slot.
fn ranges(bounds: &[&[u8]]) -> Option<SlotSet> {
    let (pairs @ [_, ..], []) = bounds.as_chunks::<2>() else { return None };
    pairs
        .iter()
        .try_fold(SlotSet::default(), |slots, [first, last]| Some(slots.or(&slot_range(first, last)?)))
}

pub(super) fn flushslot(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.engine.is_applying() {
        enabled(call)?;
    }
    let slot = call.integer(2).ok().and_then(as_slot).ok_or(BAD_SLOT)?;
    if call.len() > 4 || call.len() == 4 && !call.arg_is(3, "sync") && !call.arg_is(3, "async") {
        return Err(Failure::SYNTAX);
    }
    delete(call, &SlotSet::from_iter([slot]));
    Ok(())
}

pub(super) fn trimslots(call: &mut Call<'_>) -> Result<(), Failure> {
    // The bus may not have told a replica yet that its primary has given the slots away.
    let served =
        if call.engine.is_applying() { SlotSet::default() } else { enabled(call)?.my_head().slots.clone() };
    let bounds: Vec<&[u8]> = call.request.iter_from(3).collect();
    if !call.arg_is(1, "ranges") || call.integer(2)?.checked_mul(2) != Some(bounds.len() as i64) {
        return Err(Failure::SYNTAX);
    }
    let slots = ranges(&bounds).ok_or(BAD_SLOT)?;
    if let Some(slot) = slots.and(&served).iter().next() {
        return Err(Failure::new(format!("ERR the slot {slot} is served by this node")));
    }
    if call.engine.is_applying() && call.engine.config.cluster.enabled {
        call.engine.detach_slots(&slots);
        call.reply.ok();
    } else {
        delete(call, &slots);
    }
    Ok(())
}

fn delete(call: &mut Call<'_>, slots: &SlotSet) {
    call.engine.delete_slots(slots);
    call.propagate_nothing();
    call.reply.ok();
}
