//! Reads the arguments of SHARD, and passes them to the engine.

use std::str::FromStr;
use std::time::Duration;

use seawall_base::time::Now;
use seawall_engine::pubsub::Space;
use seawall_engine::strong::ImportTerms;
use seawall_engine::{Call, Engine, Failure};
use seawall_ha::cluster::NodeId;
use seawall_ha::shard::{Checksum, Request};

/// Twice the length of a state in which each slot has another version than its neighbours.
const TEXT_BYTES_MAX: usize = 4 << 20;
/// A watcher with a shorter `group-timeout` gets no more heartbeats.
const TIMEOUT_MIN: Duration = Duration::from_millis(50);

fn parsed<T: FromStr>(call: &Call<'_>, at: usize) -> Result<T, Failure> {
    let text = Some(call.arg(at)).filter(|text| text.len() <= TEXT_BYTES_MAX || call.engine.is_applying());
    text.and_then(|text| str::from_utf8(text).ok()?.parse().ok()).ok_or(Failure::SYNTAX)
}

fn id(call: &Call<'_>, at: usize) -> Result<NodeId, Failure> {
    NodeId::parse(call.arg(at)).ok_or(Failure::fixed("ERR Invalid shard ID"))
}

/// The engine adds its own effects.
fn change(
    call: &mut Call<'_>,
    work: impl FnOnce(&mut Engine, Now) -> Result<(), Failure>,
) -> Result<(), Failure> {
    call.propagate_nothing();
    work(call.engine, call.now).map(|()| call.reply.ok())
}

pub(super) fn create(call: &mut Call<'_>) -> Result<(), Failure> {
    change(call, Engine::create_cluster)
}

pub(super) fn join(call: &mut Call<'_>) -> Result<(), Failure> {
    let other = parsed(call, 2)?;
    change(call, |engine, now| engine.join_cluster(&other, now))
}

pub(super) fn leave(call: &mut Call<'_>) -> Result<(), Failure> {
    change(call, Engine::leave_cluster)
}

pub(super) fn resume(call: &mut Call<'_>) -> Result<(), Failure> {
    change(call, seawall_engine::strong::resume)
}

pub(super) fn forget(call: &mut Call<'_>) -> Result<(), Failure> {
    let shard = id(call, 2)?;
    change(call, |engine, now| engine.forget_shard(shard, now))
}

pub(super) fn assign(call: &mut Call<'_>) -> Result<(), Failure> {
    let assignment = parsed(call, 2)?;
    change(call, |engine, now| engine.assign_slots(&assignment, now))
}

pub(super) fn state(call: &mut Call<'_>) -> Result<(), Failure> {
    match call.engine.shard_state()? {
        Some(state) => call.reply.bulk(state.to_string().as_bytes()),
        None => call.reply.null(),
    }
    Ok(())
}

pub(super) fn watch(call: &mut Call<'_>) -> Result<(), Failure> {
    let (shard, report) = (id(call, 2)?, parsed(call, 3)?);
    let timeout = Duration::from_millis(parsed(call, 4)?).max(TIMEOUT_MIN);
    call.engine
        .add_shard_watcher(call.client, shard, (&report, timeout), call.now)
        .map(|frame| call.reply.raw(&frame))
}

pub(super) fn publish(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.engine.strong.hints().is_none_or(|hints| hints.cluster.as_bytes() != call.arg(2)) {
        return Err(Failure::fixed("ERR This server is no member of that cluster."));
    }
    let (channel, message) = (call.arg(3), call.arg(4));
    call.engine.publish(Space::Channels, channel, message);
    call.reply.ok();
    Ok(())
}

pub(super) fn record(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.engine.is_applying() {
        return Err(Failure::fixed("ERR SHARD RECORD is only accepted from a log"));
    }
    let record = parsed(call, 2)?;
    call.engine.apply_shard_record(&record, call.now)?;
    call.propagate(&[b"SHARD", b"RECORD", call.arg(2)]);
    call.reply.ok();
    Ok(())
}

/// Replies with the time in milliseconds, which the source compares with its own.
pub(super) fn import(call: &mut Call<'_>) -> Result<(), Failure> {
    let (moved, terms) = (
        parsed(call, 2)?,
        ImportTerms { name: id(call, 3)?, bytes: parsed(call, 4)?, functions: parsed(call, 5)? },
    );
    call.propagate_nothing();
    call.engine
        .begin_shard_import(call.client, &moved, terms, call.now)
        .map(|()| call.reply.integer(call.now.wall.millis()))
}

pub(super) fn data(call: &mut Call<'_>) -> Result<(), Failure> {
    call.propagate_nothing();
    match call.engine.import_shard_data(call.client, call.request.arg(2), call.now)? {
        true => call.reply.ok(),
        false => _ = call.run_again(),
    }
    Ok(())
}

pub(super) fn seal(call: &mut Call<'_>) -> Result<(), Failure> {
    let (client, moved, sent) =
        (call.client, parsed(call, 2)?, (parsed(call, 3)?, Checksum(parsed(call, 4)?)));
    call.engine.check_same_functions(parsed(call, 5)?)?;
    change(call, |engine, now| engine.seal_shard_import(client, &moved, sent, now))
}

/// TAKE and DROP.
pub(super) fn decide(call: &mut Call<'_>, request: Request) -> Result<(), Failure> {
    let (client, moved) = (call.client, parsed(call, 2)?);
    change(call, |engine, now| engine.answer_source(client, request, &moved, now))
}
