//! Keeps a transaction, a script or an applied batch within the memory, although it cannot wait between its commands.
//!
//! The gate fetches as many of its values as fit. The others are read while the whole node waits, and it also waits for the
//! spills that make room for them. Only the values of one command have to be in memory together. So what a server has
//! accepted, a server with the same memory can replay.

use seawall_base::protocol::request::Request;
use seawall_base::{injected, sometimes};
use seawall_data::keyspace::tiering::{Memory, WaiterId};
use tracing::warn;

use super::keys::{Named, keys_of};
use super::state::{Flex, Growth, STATE_WAITER};
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::value_use::ValueUse;
use crate::durability::effects::Reader;
use crate::request::gates::Candidate;
use crate::{Engine, Failure, Prepared};

/// Pins the keys of the next command while room is made for it.
const COMMAND_WAITER: WaiterId = STATE_WAITER - 2;
/// A batch that begins above the ceiling may add this part of `maxmemory` before it has to spill.
const SLACK_DIVISOR: usize = 64;
/// Far more steps than it takes to make room for one command.
const STEPS_MAX: u64 = 100_000;

pub(super) const TOO_MANY_VALUES: Failure = Failure::fixed(
    "OOM The cold values of this command do not fit into memory together. Name fewer keys, or raise 'maxmemory'.",
);

/// The gate for a command of EXEC or of a script.
#[inline(always)]
pub(crate) fn admit_nested(engine: &mut Engine, candidate: Candidate<'_>) -> Result<(), Failure> {
    if engine.flex.is_none() {
        return Ok(());
    }
    let Candidate { client, request, prepared, now, .. } = candidate;
    prepare(engine, client, (request, prepared), now.wall.millis())
}

/// Call it before a command that has already happened.
#[inline(always)]
pub(crate) fn prepare_applied(engine: &mut Engine, client: SessionHandle, command: (Request<'_>, Prepared)) {
    if engine.flex.is_some() && !injected!("flex-replay-takes-all-values") {
        let prepared = prepare(engine, client, command, i64::MIN);
        debug_assert!(prepared.is_ok(), "what has happened is not refused");
    }
}

/// Whether a command holds all its values at once, so that none can make way for the next.
pub(super) fn needs_values_together(engine: &Engine, prepared: Prepared) -> bool {
    prepared.command.map(|id| engine.table.row(id)).is_some_and(|row| {
        row.value_use != ValueUse::OneAtATime && !row.has(Flag::RunsQueue) && !row.has(Flag::RunsScript)
    })
}

/// Call it before a command such as MGET reads its next value. Requests that wait for the same keys have pinned them, and
/// would keep all its values in memory.
#[cold]
pub(crate) fn release_earlier_values(engine: &mut Engine) {
    let memory = engine.flex_memory();
    if let Some(Flex { tiering, .. }) = engine.flex.as_deref_mut()
        && memory.used > memory.ceiling
        && tiering.store.counts().fetched_bytes > tiering.granted_bytes(memory)
        && !injected!("flex-waiters-pin-wide-read")
    {
        tiering.waiters.unpin_all_but(COMMAND_WAITER);
    }
    engine.release_unforeseen();
}

#[inline(never)]
fn prepare(
    engine: &mut Engine,
    client: SessionHandle,
    command: (Request<'_>, Prepared),
    now_ms: i64,
) -> Result<(), Failure> {
    let db = engine.sessions[client].db;
    let has_unforeseen = engine.flex.as_ref().is_some_and(|flex| flex.has_unforeseen);
    let has_several_cold = || {
        command.1.command.is_some_and(|id| !engine.table.row(id).has_one_key)
            && keys_of(engine, db, command).filter(|it| engine.is_missing(*it, now_ms)).nth(1).is_some()
    };
    if !has_unforeseen && has_room(engine) && !has_several_cold() {
        return Ok(());
    }
    let is_together = needs_values_together(engine, command.1);
    let mut keys = Vec::from_iter(keys_of(engine, db, command).filter(|it| is_together && it.needs_value));
    let database = &engine.keyspace.databases[db];
    engine.flex.iter_mut().for_each(|flex| {
        keys.iter().for_each(|named| flex.tiering.waiters.pin(COMMAND_WAITER, database, named.key.hash))
    });
    engine.release_unforeseen();
    keys.retain(|named| engine.is_missing(*named, now_ms));
    let result = fetch_all(engine, db, &keys).and_then(|()| check_rewrite(engine, command.1, &keys));
    engine.unpin(COMMAND_WAITER);
    result
}

/// Makes room before each value. The handler reads the last one.
fn fetch_all(engine: &mut Engine, db: usize, cold: &[Named<'_>]) -> Result<(), Failure> {
    make_room(engine);
    let mut fetched_bytes = 0;
    for Named { key, .. } in &cold[..cold.len().saturating_sub(1)] {
        engine.fetch_blocking(db, key);
        fetched_bytes += engine.keyspace.databases[db].get(key).map_or(0, |entry| entry.memory_bytes());
        make_room(engine);
        let memory = memory(engine);
        let is_much = engine.flex.as_ref().is_some_and(|it| fetched_bytes > it.tiering.granted_bytes(memory));
        if is_much && memory.used > memory.ceiling && !engine.is_applying() {
            sometimes!("flex: command within a batch has too many values");
            return Err(TOO_MANY_VALUES);
        }
    }
    Ok(())
}

/// A write that adds nothing, such as HDEL, still keeps a cold value in memory for as long as the file takes none.
fn check_rewrite(engine: &Engine, prepared: Prepared, cold: &[Named<'_>]) -> Result<(), Failure> {
    let writes = prepared.command.is_some_and(|id| engine.table.row(id).has(Flag::Write));
    if writes && !cold.is_empty() && engine.growth_bytes_max() == 0 {
        Err(engine.out_of_memory())
    } else {
        Ok(())
    }
}

/// What the open batch holds beside the data. An applied one is also in its input, and goes to the replication backlog.
fn held_bytes(engine: &Engine) -> usize {
    let effects =
        engine.effects.pending_bytes(Reader::Log).max(engine.effects.pending_bytes(Reader::Replicas));
    effects + 2 * growth(engine.flex.as_deref()).input_bytes
}

/// The data, and what their reads and spills take.
pub(super) fn data_bytes(engine: &Engine) -> usize {
    engine.keyspace.memory_bytes() + engine.flex.as_ref().map_or(0, |flex| flex.tiering.memory_bytes())
}

fn growth(flex: Option<&Flex>) -> Growth {
    flex.map(|flex| flex.growth).unwrap_or_default()
}

fn memory(engine: &Engine) -> Memory {
    let memory = engine.flex_memory();
    Memory { used: memory.used + held_bytes(engine), ..memory }
}

/// A batch pays only for what it adds. The background frees what was there before, as after `maxmemory` was lowered.
fn added_bytes(engine: &Engine) -> usize {
    (data_bytes(engine) + held_bytes(engine)).saturating_sub(growth(engine.flex.as_deref()).settled_bytes)
}

/// Spills take memory for their buffers before they free any, so they have to begin below the ceiling.
fn has_room(engine: &Engine) -> bool {
    let memory @ Memory { used, limit, ceiling, .. } = memory(engine);
    used + (limit - memory.tight_bytes()) <= ceiling
        || added_bytes(engine) <= limit / SLACK_DIVISOR + growth(engine.flex.as_deref()).tolerated_bytes
}

fn make_room(engine: &mut Engine) {
    if has_room(engine) || engine.hosting.has_lent_string() || injected!("flex-batch-does-not-spill") {
        return;
    }
    sometimes!("flex: batch makes room between its commands");
    // An index or a waiting request may have pinned all the keys of this batch.
    engine.flex.iter_mut().for_each(|flex| flex.tiering.waiters.unpin_all_but(COMMAND_WAITER));
    let has_freed = free_added(engine)
        || end_snapshot(engine) && free_added(engine)
        || engine.is_applying() && free_beyond_limit(engine);
    let added_bytes = added_bytes(engine);
    if let Some(flex) = &mut engine.flex {
        let value_bytes = flex.tiering.store.sizes.value_bytes_max();
        flex.growth.tolerated_bytes = if has_freed { 0 } else { added_bytes + value_bytes };
    }
    engine.resize_budget();
}

/// False if nothing more can be freed before there is room.
fn free_added(engine: &mut Engine) -> bool {
    let is_short = |engine: &Engine| memory(engine).is_tight() && added_bytes(engine) > 0;
    let mut steps = 0;
    while is_short(engine) && free_step(engine) {
        steps += 1;
        debug_assert!(steps < STEPS_MAX, "a batch waits for work on the file that never ends");
    }
    !is_short(engine)
}

/// What has happened cannot be refused. A file that is too large for a moment does less harm than a killed process.
fn free_beyond_limit(engine: &mut Engine) -> bool {
    engine.flex.iter().for_each(|flex| flex.tiering.store.allow_excess(true));
    let has_freed = free_added(engine);
    engine.flex.iter().for_each(|flex| flex.tiering.store.allow_excess(false));
    has_freed
}

/// A snapshot cannot advance within a batch, so the segments that it holds would not come free. False if none does that.
fn end_snapshot(engine: &mut Engine) -> bool {
    let is_held = engine.flex.as_ref().is_some_and(|flex| flex.tiering.waits_for_held_segments())
        && super::blocks::has_snapshot(engine);
    if is_held {
        warn!(
            "A snapshot is given up, since a transaction or script needs its room in the file of cold values. Raise flex-max-storage."
        );
        engine.give_up_snapshot("The file of cold values has no room beside the snapshot");
    }
    is_held
}

/// False if no further step would free memory.
fn free_step(engine: &mut Engine) -> bool {
    let (memory, garbage_bytes) = (memory(engine), engine.garbage.bytes());
    let has_more = engine.with_tiering(|tiering, keyspaces| tiering.free_blocking(keyspaces, memory));
    while engine.garbage.bytes() > garbage_bytes {
        engine.free_owed_garbage(engine.garbage.bytes() - garbage_bytes);
    }
    has_more
}
