//! The handlers that stand in the command table of a region. Each calls that of its command.

use seawall_base::protocol::request::Request;
use seawall_data::keyspace::{EntryRef, Key};
use seawall_regions::WRITERS_MAX;
use seawall_regions::store::Recorder;

use super::aside::{has_aside, put_back};
use super::event::Event;
use super::flushing::flush;
use super::lifecycle::begin;
use super::pending::{has_pending, update_all, update_key, update_some};
use super::rules::{Rule, edited_keys, refusal, unsupported};
use super::state::{Regions, Source, observe};
use super::writing::recorder;
use crate::command::{Command, Handler};
use crate::durability::effects::Audience;
use crate::{Call, Engine, Failure};

const TOO_MANY_WRITERS: Failure = Failure::fixed(
    "MISCONF These regions have had 65535 writers. Restore a backup into one region, and join the others empty.",
);

const ADVICE: &[u8] = b". Do not skip it: start without 'region', delete such keys, and send BGREWRITEAOF";

/// A batch of this size fits into any budget.
const UNCHECKED_BYTES: usize = 1 << 20;
/// What an element adds to a batch beside its bytes, at most.
const ELEMENT_BYTES: usize = 40;

pub(crate) fn install(engine: &mut Engine) {
    let rules = Vec::from_iter(engine.table.rows().iter().map(|row| Rule::of(row.command)));
    for (row, rule) in engine.table.rows_mut().iter_mut().zip(&rules) {
        row.inner_handler = match rule {
            Rule::Plain => continue,
            Rule::Write => write as Handler,
            _ => check_and_run,
        };
        row.handler = row.inner_handler;
    }
    Regions::of(engine).rules = rules;
}

fn command(call: &Call<'_>) -> &'static Command {
    call.engine.table.row(call.command).command
}

fn run_plainly(call: &mut Call<'_>) -> Result<(), Failure> {
    (command(call).handler)(call)
}

fn check_and_run(call: &mut Call<'_>) -> Result<(), Failure> {
    let rule = Regions::of(call.engine).rules.get(call.command as usize).copied().unwrap_or(Rule::Plain);
    // A plain primary or AOF may do all that brings no unsupported type.
    let is_free = call.is_applying() && (rule != Rule::Refused || command(call).keys.is_empty());
    if is_free || !call.engine.config.region.is_enabled() {
        return run_plainly(call);
    }
    if let Some(failure) = refusal(rule, command(call), call.request, call.is_nested()) {
        return Err(if call.is_applying() {
            Failure::new([failure.text(), ADVICE].concat())
        } else {
            failure
        });
    }
    update_named_keys(call);
    match rule {
        Rule::Edit | Rule::Copy => check_sizes(call, rule).and_then(|()| write(call)),
        Rule::Watch => run_plainly(call),
        _ if waits_for_keys(call) => Ok(()),
        Rule::Flush if begin(call.engine) => flush(call),
        _ => run_plainly(call),
    }
}

/// Lets the request run again while keys are pending. One that cannot wait updates them all.
fn waits_for_keys(call: &mut Call<'_>) -> bool {
    let waits = update_some(call.engine) && call.run_again();
    if !waits {
        update_all(call.engine);
    }
    waits
}

fn check_sizes(call: &mut Call<'_>, rule: Rule) -> Result<(), Failure> {
    let is_live = |entry: &EntryRef<'_>| entry.expiry().is_none_or(|at_ms| at_ms >= call.now.wall.millis());
    let entry = |name| call.database().get(&call.key_named(name)).filter(is_live);
    if rule == Rule::Copy {
        let collections = command(call)
            .keys_of(call.request)
            .filter_map(|(name, _)| entry(name))
            .filter(EntryRef::is_object);
        return call
            .check_budget(collections.map(|it| it.memory_bytes() + it.value().len() * ELEMENT_BYTES).sum());
    }
    let is_json = command(call).module.is_some();
    let edited = edited_keys(command(call), call.request)
        .filter_map(|at| entry(call.arg(at)))
        .filter(|it| it.is_object() == is_json);
    let largest =
        edited.map(|it| if is_json { it.memory_bytes() } else { it.value_len() }).max().unwrap_or(0);
    let fits = largest as u64 <= call.engine.config.region.edit_max_bytes;
    fits.then_some(()).ok_or_else(|| unsupported("An edit of a value above region-edit-max-bytes"))
}

#[inline]
fn update_named_keys(call: &mut Call<'_>) {
    if has_pending(call.engine) {
        for (name, _) in command(call).keys_of(call.request) {
            let key: Key<'_> = call.key_named(name);
            update_key(call.engine, call.db, &key);
        }
    }
}

fn write(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.is_applying() || !begin(call.engine) {
        return run_plainly(call);
    }
    update_named_keys(call);
    begin_recording(call)?;
    let (start, changes) = (call.reply.position(), call.engine.changes);
    let audience = call.engine.effects.replace_audience(Audience::NONE);
    let result = run_plainly(call);
    if has_aside(call.engine) {
        put_back(call.engine);
    }
    call.engine.effects.set_audience(audience);
    call.propagate_nothing();
    end_recording(call.engine, call.engine.changes != changes);
    if let Some(dot) = call.engine.regions.as_ref().and_then(|regions| regions.batch.dot()) {
        call.session().last_dot = Some(dot);
    }
    result.map(|()| tell_observer(call, start))
}

#[inline]
fn begin_recording(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.engine.effects.audience() != Audience::ALL {
        return Err(unsupported("A write after redis.set_repl"));
    }
    // Each edit in a script or transaction can add a whole value to the batch.
    if let Some(bytes @ UNCHECKED_BYTES..) = call.engine.regions.as_ref().map(|it| it.batch.memory_bytes()) {
        call.check_budget(bytes)?;
    }
    let Some(Regions { store: Some(store), peers: Some(peers), source, now, .. }) =
        call.engine.regions.as_deref_mut()
    else {
        return Ok(());
    };
    if store.vector.writers().len() >= WRITERS_MAX && store.vector.time_of(peers.writer) == 0 {
        return Err(TOO_MANY_WRITERS);
    }
    (*source, *now) = (Source::Handler, call.now);
    Ok(())
}

#[inline]
fn end_recording(engine: &mut Engine, has_changed: bool) {
    let Some(regions) = &mut engine.regions else { return };
    let has_reported = std::mem::replace(&mut regions.source, Source::Other) == Source::ReportingHandler;
    if has_changed && !has_reported {
        let changed = std::mem::take(&mut regions.changed);
        changed
            .iter()
            .for_each(|(db, key)| recorder(engine, db, &key).into_iter().for_each(Recorder::replaced));
        Regions::of(engine).changed = changed;
    }
    // To add what is there already is a write, for WAIT too.
    engine.changes += u64::from(has_reported && !has_changed);
    engine.regions.iter_mut().for_each(|regions| regions.changed.clear());
}

#[inline]
fn tell_observer(call: &mut Call<'_>, start: usize) {
    if call.engine.table.region_observer.is_some() && call.flow.is_none() {
        let (db, now, request): (_, _, Request<'_>) = (call.db, call.now, call.request);
        observe(
            call.engine,
            Event::Ran { db, request, reply: call.reply.out().get(start..).unwrap_or_default(), now },
        );
    }
}
