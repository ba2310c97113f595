//! The handlers that stand in the command table of a region. Each checks the request by the command's [`Rule`], calls the
//! command's own handler, and records what that has changed. A plain server has none of them, so they cost it nothing.

use seawall_data::keyspace::{EntryRef, Key};
use seawall_regions::links::Peers;
use seawall_regions::store::Positions;
use seawall_regions::{PartKind, WRITERS_MAX};

use super::aside::{has_aside, put_back};
use super::definitions;
use super::event::Event;
use super::figures::Figures;
use super::flushing::flush;
use super::lifecycle::begin;
use super::passing::share_reads;
use super::pending::{has_pending, update_all, update_key, update_some};
use super::rules::{Rule, edited_keys, is_update, refusal, unsupported, writes_single_bits};
use super::state::{Region, RegionState, Source, observe};
use crate::command::table::CommandTable;
use crate::command::{Command, Handler};
use crate::durability::effects::Audience;
use crate::feed::NAME;
use crate::{Call, Engine, Failure};

const TOO_MANY_WRITERS: Failure = Failure::fixed(
    "MISCONF These regions have had 65535 writers. Restore a backup into one region, and join the others empty.",
);

const EXCLUDED: Failure = Failure::fixed(
    "MISCONF The peers of this region refuse it, so no write would reach them. See INFO regions.",
);

/// Follows the error for a command of a plain AOF or primary that a region cannot apply.
const ADVICE: &[u8] = b". Do not skip it: start without 'region', delete such keys, and send BGREWRITEAOF";

/// A batch of this size fits into any budget.
const UNCHECKED_BYTES: usize = 1 << 20;
/// What an element adds to a batch beside its bytes, at most.
const ELEMENT_BYTES: usize = 40;

/// Puts the handlers of this file into a command table, and returns the rule of each command.
pub(crate) fn install(table: &mut CommandTable) -> Vec<Rule> {
    let rules = Vec::from_iter(table.rows().iter().map(|row| Rule::of(row.command)));
    for (row, rule) in table.rows_mut().iter_mut().zip(&rules) {
        row.inner_handler = match rule {
            Rule::Plain => continue,
            Rule::Read => read as Handler,
            Rule::Write => write,
            _ => check_and_run,
        };
        row.handler = row.inner_handler;
    }
    rules
}

pub(super) fn command(call: &Call<'_>) -> &'static Command {
    call.engine.table.row(call.command).command
}

/// Calls the command's own handler, as a plain server does.
fn run_plainly(call: &mut Call<'_>) -> Result<(), Failure> {
    (command(call).handler)(call)
}

/// The handler of commands that read keys.
fn read(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.engine.config.maxmemory_bytes == 0 {
        return run_plainly(call);
    }
    run_plainly(call).map(|()| share_reads(call))
}

/// The handler of all commands that need more than the recording of their changes.
fn check_and_run(call: &mut Call<'_>) -> Result<(), Failure> {
    let rule = RegionState::of(call.engine).rules.get(call.command as usize).copied().unwrap_or(Rule::Plain);
    // What a plain primary or AOF has done must be repeated, unless it could make a key of an unsupported type.
    let makes_unsupported_key = rule == Rule::Refused && !command(call).keys.is_empty();
    // Each region has a change feed of its own, with its own consumer groups.
    let is_for_feed = call.engine.feed.is_only_subject(command(call), call.request) && call.is_feed(NAME);
    if call.is_applying() && !makes_unsupported_key || is_for_feed || !call.engine.config.region.is_enabled()
    {
        return run_plainly(call);
    }
    match refusal(
        (Figures::of(call.engine), call.engine.feed.is_used),
        rule,
        (command(call), call.request),
        call.is_nested(),
    ) {
        Some(failure) => Err(with_advice(call, failure)),
        None => run_by_rule(call, rule),
    }
}

fn with_advice(call: &Call<'_>, refusal: Failure) -> Failure {
    if call.is_applying() { Failure::new([refusal.text(), ADVICE].concat()) } else { refusal }
}

/// Runs a request that its rule does not refuse.
fn run_by_rule(call: &mut Call<'_>, rule: Rule) -> Result<(), Failure> {
    update_named_keys(call);
    match rule {
        Rule::Stream => write(call),
        Rule::Edit if call.has_region_format_2() && writes_single_bits(command(call), call.request) => {
            check_size_of_new_bitmap(call).and_then(|()| write(call))
        }
        Rule::Edit => check_edited_size(call).and_then(|()| write(call)),
        Rule::Copy => check_copied_size(call).and_then(|()| {
            let store = Figures::of(call.engine).store().filter(|_| call.has_region_format_3());
            let positions = store.map(|store| store.positions_of(call.db, call.arg(1)));
            write_from(call, &positions.unwrap_or_default())
        }),
        // Its keys are up to date now. A later update would look like a change, and abort the transaction.
        Rule::Watch => run_plainly(call),
        _ if waits_for_keys(call) => Ok(()),
        Rule::Flush | Rule::Define if Figures::of(call.engine).writer().is_some_and(Peers::is_excluded) => {
            Err(EXCLUDED)
        }
        Rule::Define => definitions::run(call, run_plainly),
        Rule::Flush if begin(call.engine) => flush(call),
        _ => run_plainly(call),
    }
}

/// For a request that uses keys which it does not name. While keys are pending, it updates a slice of them, lets the
/// request run again later, and returns true. A request that cannot wait, as in a transaction, updates them all at once.
fn waits_for_keys(call: &mut Call<'_>) -> bool {
    if update_some(call.engine) && call.run_again() {
        return true;
    }
    update_all(call.engine);
    false
}

/// The entry of a key, unless it has expired. Reading it counts as no access.
fn live_entry<'c>(call: &'c Call<'_>, name: &[u8]) -> Option<EntryRef<'c>> {
    let entry = call.database().get(&call.key_named(name))?;
    let has_expired = entry.expiry().is_some_and(|at_ms| at_ms < call.now.wall.millis());
    if has_expired { None } else { Some(entry) }
}

/// Fails if the batch of a command like RENAME would exceed the request's budget. On a plain server such a command needs
/// no memory, but here its batch has each element of the collections that it names.
fn check_copied_size(call: &mut Call<'_>) -> Result<(), Failure> {
    let entries = command(call).keys_of(call.request).filter_map(|(name, _)| live_entry(call, name));
    let collections = entries.filter(EntryRef::is_object);
    call.check_budget(collections.map(|it| it.plain_memory_bytes() + it.value().len() * ELEMENT_BYTES).sum())
}

/// Fails if the batch would exceed the request's budget by which a string becomes a bitmap. It has all of that string.
fn check_size_of_new_bitmap(call: &mut Call<'_>) -> Result<(), Failure> {
    let bytes = live_entry(call, call.arg(1)).filter(|it| !it.is_object()).map_or(0, |it| it.value_len());
    let shown_kind =
        || Figures::of(call.engine).store()?.shown_kind(&call.engine.keyspace, call.db, &call.key(1));
    if bytes < UNCHECKED_BYTES || shown_kind() == Some(PartKind::Bitmap) {
        Ok(())
    } else {
        call.check_budget(2 * bytes)
    }
}

/// Fails if a command like APPEND edits a value above `region-edit-max-bytes`. Each edit sends the whole value, so many
/// small edits of a large value would flood the links.
fn check_edited_size(call: &Call<'_>) -> Result<(), Failure> {
    let is_json = command(call).module.is_some();
    for at in edited_keys(command(call), call.request) {
        let bytes = match live_entry(call, call.arg(at)) {
            Some(entry) if is_json && entry.is_object() => entry.plain_memory_bytes(),
            Some(entry) if !is_json && !entry.is_object() => entry.value_len(),
            // The key is missing, or the handler will answer WRONGTYPE.
            _ => 0,
        };
        if bytes as u64 > call.engine.config.region.edit_max_bytes {
            return Err(unsupported("An edit of a value above region-edit-max-bytes"));
        }
    }
    Ok(())
}

/// Updates the pending keys among those that the request names. A handler may overwrite a key without looking it up.
#[inline]
fn update_named_keys(call: &mut Call<'_>) {
    if has_pending(call.engine) {
        for (name, _) in command(call).keys_of(call.request) {
            let key: Key<'_> = call.key_named(name);
            update_key(call.engine, call.db, &key);
        }
    }
}

/// The handler of write commands. It runs the command's own, and records the changes in place of its effects.
fn write(call: &mut Call<'_>) -> Result<(), Failure> {
    write_from(call, &Positions::default())
}

/// [`write`] for a command that may give another key the list with these positions.
fn write_from(call: &mut Call<'_>, positions: &Positions) -> Result<(), Failure> {
    if call.is_applying() || !begin(call.engine) {
        return run_plainly(call);
    }
    update_named_keys(call);
    begin_recording(call)?;
    let (reply_start, changes) = (call.reply.position(), call.engine.changes);
    let result = run_without_effects(call);
    let has_changed = call.engine.changes != changes;
    end_recording(call, has_changed, positions);
    // REGION WAIT must cover this write, even if a full resync drops it from the version vector first.
    let state = RegionState::of(call.engine);
    state.has_written_keys |= has_changed;
    if let Some(dot) = state.batch.dot() {
        call.session().last_dot = Some(dot);
    }
    result.map(|()| tell_observer(call, reply_start))
}

/// Runs the command's own handler, and keeps its effects from the AOF and the replicas. With the record, they would
/// apply the change twice.
#[inline]
fn run_without_effects(call: &mut Call<'_>) -> Result<(), Failure> {
    let audience = call.engine.effects.replace_audience(Audience::NONE);
    let result = run_plainly(call);
    if has_aside(call.engine) {
        put_back(call.engine);
    }
    call.engine.effects.set_audience(audience);
    call.propagate_nothing();
    result
}

/// Fails if the write could not be recorded. That must be known before the handler changes a value.
#[inline]
fn begin_recording(call: &mut Call<'_>) -> Result<(), Failure> {
    // A write that a script keeps from the replicas would make their metadata differ from the primary's.
    if call.engine.effects.audience() != Audience::ALL {
        return Err(unsupported("A write after redis.set_repl"));
    }
    // Each edit in a script or transaction can add a whole value to the batch.
    let batch_bytes = RegionState::of(call.engine).batch.memory_bytes();
    if batch_bytes >= UNCHECKED_BYTES {
        call.check_budget(batch_bytes)?;
    }
    let state = RegionState::of(call.engine);
    let (Some(store), Some(peers)) = (&state.store, &state.peers) else { return Ok(()) };
    if peers.is_excluded() {
        return Err(EXCLUDED);
    }
    let is_new_writer = || store.vector.time_of(peers.writer) == 0;
    if store.vector.writers().len() >= WRITERS_MAX && is_new_writer() {
        return Err(TOO_MANY_WRITERS);
    }
    (state.source, state.now) = (Source::Handler, call.now);
    Ok(())
}

/// Ends the recording of a handler. If it has changed keys and reported nothing, they are recorded as replaced.
#[inline]
fn end_recording(call: &mut Call<'_>, has_changed: bool, positions: &Positions) {
    let (command, engine) = (command(call), &mut *call.engine);
    let state = RegionState::of(engine);
    let has_reported = std::mem::replace(&mut state.source, Source::Other) == Source::ReportingHandler;
    if has_changed && !has_reported {
        record_as_replaced(engine, is_update(command, call.request), positions);
    }
    // To add a member that is there already changes no value. But it makes a batch, which WAIT must cover.
    if has_reported && !has_changed {
        engine.changes += 1;
    }
    RegionState::of(engine).changed.clear();
}

#[inline]
fn record_as_replaced(engine: &mut Engine, is_update: bool, positions: &Positions) {
    let changed = std::mem::take(&mut RegionState::of(engine).changed);
    for (db, key) in changed.iter() {
        if let Some(recorder) = Region::of(engine).and_then(|region| region.recorder(db, &key)) {
            if is_update { recorder.updated() } else { recorder.replaced_with(positions) }
        }
    }
    // The next handler uses the same buffers.
    RegionState::of(engine).changed = changed;
}

/// Shows the simulator's model a write command that has succeeded, unless it is blocked or runs again.
#[inline]
fn tell_observer(call: &mut Call<'_>, reply_start: usize) {
    if call.engine.table.region_observer.is_some() && call.flow.is_none() {
        let (db, now, request) = (call.db, call.now, call.request);
        let reply = call.reply.out().get(reply_start..).unwrap_or_default();
        observe(call.engine, Event::Ran { db, request, reply, now });
    }
}
