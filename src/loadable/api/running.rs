//! Runs the commands of modules. They all have one handler.

use std::ffi::c_int;
use std::mem::take;
use std::sync::Mutex;

use seawall_base::protocol::request::Request;
use seawall_engine::command::{Begin, Command, Find, Flag, KeySpec, Module as Declared};
use seawall_engine::host::{self, Situation};
use seawall_engine::key_flags::{FOUND_BY_MODULE, KeyFlags, VARIABLE_FLAGS};
use seawall_engine::session::Closing;
use seawall_engine::{Call, Engine, Failure};

use super::commands::{Declaration, FULL_ACCESS};
use super::key_writes::with_refusal;
use super::{applied_waits, unblocking};
use crate::context::{Context, Purpose};
use crate::ffi::{CText, functions, locked};
use crate::output::Output;
use crate::scope::{self, RUNNING, Scope};
use crate::text::Held;

functions! {
    GetCurrentCommandName => current_name,
    IsKeysPositionRequest => asks_for_keys,
    KeyAtPos => key_at,
    KeyAtPosWithFlags => key_with_flags_at,
}

/// By the numbers of the command table.
static INSTALLED: Mutex<Vec<Option<&Declaration>>> = Mutex::new(Vec::new());

/// The command that this thread runs, for the report of a crash.
pub fn command_name() -> Option<&'static str> {
    RUNNING.get()
}

/// Makes the commands that the engine's table must get next.
pub fn install(
    engine: &Engine,
    module: &'static Declared,
    declared: &[&'static Declaration],
) -> &'static [Command] {
    locked(&INSTALLED).resize(engine.table().rows().len(), None);
    commands_of(module, declared)
}

fn commands_of(module: &'static Declared, declared: &[&'static Declaration]) -> &'static [Command] {
    let command_of = |it: &&'static Declaration| {
        locked(&INSTALLED).push(Some(it));
        let (command, subcommands) = (locked(&it.command), commands_of(module, &locked(&it.subcommands)));
        let keys = if it.finds_keys { found_by_module(command.keys) } else { command.keys };
        Command { module: Some(module), handler: run, subcommands, keys, ..*command }
    };
    Vec::from_iter(declared.iter().map(command_of)).leak()
}

fn found_by_module(specs: &[KeySpec]) -> &'static [KeySpec] {
    let unknown = KeySpec {
        flags: KeyFlags::of_module(FULL_ACCESS as u64),
        begin: Begin::Unknown,
        find: Find::Unknown,
        notes: "",
    };
    let specs = if specs.is_empty() { vec![unknown] } else { specs.to_vec() }.leak();
    specs[0].flags = KeyFlags::of(&[specs[0].flags, VARIABLE_FLAGS, FOUND_BY_MODULE]);
    specs
}

fn run(call: &mut Call<'_>) -> Result<(), Failure> {
    let declaration = locked(&INSTALLED)[call.command_id() as usize].ok_or(Failure::SYNTAX)?;
    let (start, changes) = (call.reply.position(), call.engine.changes);
    let command = call.engine.table().row(call.command_id()).command;
    host::check_command(call.engine, command)?;
    let outer = RUNNING.replace(Some(command.name));
    if call.is_retried() {
        unblocking::settle_before_retry(call)
    } else {
        host::settle(call.engine)
    }
    // What callbacks have changed before this command must not count as replicated by it.
    end_callback(call.engine);
    call.propagate_nothing();
    let output =
        Output::new(take(call.reply.out()), call.reply.version(), Situation::reply_bytes_max(call.engine));
    let (output, refusal) = with_refusal(|| {
        if call.is_retried() {
            scope::at(Some(call.now), || unblocking::try_again(call, output))
        } else {
            begin(call, declaration, output)
        }
    });
    RUNNING.set(outer);
    end_callback(call.engine);
    conclude(call, (output, refusal), start, call.engine.changes != changes)
}

#[inline]
fn end_callback(engine: &mut Engine) {
    if Scope::current().is_none() {
        host::end_callback(engine);
    }
}

#[inline]
fn begin(call: &mut Call<'_>, declaration: &'static Declaration, output: Output) -> Output {
    let (arguments, row) =
        (Vec::from_iter(call.request.iter().map(Held::new)), call.engine.table().row(call.command_id()));
    let is_admitted = row.has(Flag::Write) || row.has(Flag::MayReplicate);
    let scope =
        Scope { now: call.now, module: Some(declaration.module), client: Some(call.client), is_admitted };
    let (db, client_id) = (call.db_index(), client_id(call));
    let (output, blocked, db) = scope.enter(call.engine, || {
        let mut context = Context::new(scope.module, Purpose::Command, db);
        (context.client_id, context.command_name) = (client_id, declaration.name.as_c_str().into());
        (context.arguments, context.output) = (&arguments, Some(output.into()));
        declaration.function.map(|function| context.call(function));
        (context.take_output(), context.blocked.take(), context.db.get())
    });
    // As in Redis, SelectDb stays in force for the client. A stream of commands does not expect that.
    if !call.is_applying() {
        call.session().db = db;
    }
    if let Some(blocked) = blocked {
        _ = blocked.first_arguments.set(arguments);
        if call.is_applying() {
            return applied_waits::wait(call, &blocked, output);
        }
        unblocking::begin_wait(call, blocked);
    }
    output
}

/// Modules know the replay of an AOF by the highest ID.
fn client_id(call: &mut Call<'_>) -> u64 {
    if call.is_applying() && call.engine.persistence.loading().is_some() {
        u64::MAX
    } else {
        call.session().id
    }
}

#[inline]
fn conclude(
    call: &mut Call<'_>,
    (output, refusal): (Output, Option<Failure>),
    start: usize,
    has_changed: bool,
) -> Result<(), Failure> {
    let failure = refusal.or_else(|| output.is_full().then_some(Failure::OVER_BUDGET));
    *call.reply.out() = output.bytes;
    if let Some(failure) = failure.filter(|_| !call.is_applying()) {
        // An error would promise that nothing has changed, or will be changed by a thread.
        let waits = !call.is_retried() && host::ticket_of(call.engine, call.client).is_some();
        if has_changed || waits {
            call.engine.close_session(call.client, Closing::Now);
        }
        return if waits { Ok(()) } else { Err(failure) };
    }
    if let Some(error) = call.reply.out()[start..].strip_prefix(b"-") {
        call.engine.stats.count_error(Failure::new(error).code());
        call.note_failed();
    }
    Ok(())
}

/// Asks a command with the flag `getkeys-api`. It can use nothing of the engine meanwhile.
pub fn find_keys(name: &str, request: Request<'_>) -> Vec<(usize, KeyFlags)> {
    let found =
        locked(&INSTALLED).iter().rev().flatten().copied().find(|it| it.name.as_bytes() == name.as_bytes());
    let Some((module, function)) = found.and_then(|it| Some((it.module, it.function?))) else {
        return Vec::new();
    };
    let arguments = Vec::from_iter(request.iter().map(Held::new));
    let mut context = Context::new(Some(module), Purpose::Keys, 0);
    context.arguments = &arguments;
    context.call(function);
    context.positions.take().into_iter().map(|(at, flags)| (at, KeyFlags::of_module(flags as u64))).collect()
}

extern "C" fn current_name<'a>(context: Option<&Context<'a>>) -> CText<'a> {
    context.map(|context| context.command_name).unwrap_or_default()
}

extern "C" fn asks_for_keys(context: &Context) -> c_int {
    (context.purpose == Purpose::Keys).into()
}

extern "C" fn key_at(context: &Context, position: c_int) {
    key_with_flags_at(context, position, FULL_ACCESS);
}

extern "C" fn key_with_flags_at(context: &Context, position: c_int, flags: c_int) {
    if context.purpose == Purpose::Keys && position > 0 {
        context.positions.borrow_mut().push((position as usize, flags));
    }
}
