//! Transaction commands: MULTI, EXEC, DISCARD, WATCH and UNWATCH.

use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::RO;
use seawall_engine::{Call, Failure, Outcome};

/// The transaction commands.
pub const COMMANDS: &[Command] = &[DISCARD, EXEC, MULTI, UNWATCH, WATCH];

const BASE: Command = Command {
    arity: 1,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Fast, Flag::AllowBusy, Flag::Unqueued],
    categories: &[Category::Transaction],
    group: Group::Transactions,
    ..Command::DEFAULT
};

const MULTI: Command = Command {
    name: "multi",
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Fast, Flag::AllowBusy, Flag::Unqueued],
    since: "1.2.0",
    summary: "Begins a transaction, in which commands are queued until EXEC.",
    handler: multi,
    ..BASE
};

fn multi(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.engine.begin_transaction(call.client) {
        return Err(Failure::fixed("ERR MULTI calls can not be nested"));
    }
    call.reply.ok();
    Ok(())
}

const DISCARD: Command = Command {
    name: "discard",
    since: "2.0.0",
    summary: "Drops the queued commands of a transaction.",
    complexity: "O(N), when N is the number of queued commands",
    handler: discard,
    ..BASE
};

fn discard(call: &mut Call<'_>) -> Result<(), Failure> {
    // As in Redis, a DISCARD without MULTI does not end the watching of keys.
    if call.session().transaction.is_none() {
        return Err(Failure::fixed("ERR DISCARD without MULTI"));
    }
    call.engine.drop_transaction(call.client);
    call.reply.ok();
    Ok(())
}

const EXEC: Command = Command {
    name: "exec",
    flags: &[
        Flag::NoScript,
        Flag::Loading,
        Flag::Stale,
        Flag::SkipCommandLog,
        Flag::Unqueued,
        Flag::RunsQueue,
    ],
    since: "1.2.0",
    summary: "Runs the queued commands of a transaction atomically.",
    complexity: "Depends on commands in the transaction",
    handler: exec,
    ..BASE
};

fn exec(call: &mut Call<'_>) -> Result<(), Failure> {
    match call.engine.end_transaction(call.client, call.now) {
        Outcome::None => Err(Failure::fixed("ERR EXEC without MULTI")),
        Outcome::Refused => {
            Err(Failure::fixed("EXECABORT Transaction discarded because of previous errors."))
        }
        Outcome::Changed => {
            call.reply.null_array();
            Ok(())
        }
        Outcome::Run(queue) => {
            call.perform(queue);
            Ok(())
        }
    }
}

const WATCH: Command = Command {
    name: "watch",
    arity: -2,
    value_use: ValueUse::Never,
    flags: MULTI.flags,
    keys: &[KeySpec::range(1, -1, 1, &[RO])],
    since: "2.2.0",
    summary: "Makes the next EXEC fail if one of the given keys changes before it.",
    complexity: "O(1) for every key.",
    syntax: "key [key ...]",
    handler: watch,
    ..BASE
};

fn watch(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.session().transaction.is_some() {
        return Err(Failure::fixed("ERR WATCH inside MULTI is not allowed"));
    }
    for key in call.request.iter_from(1) {
        call.engine.watch(call.client, key, call.now);
    }
    call.reply.ok();
    Ok(())
}

const UNWATCH: Command = Command {
    name: "unwatch",
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Fast, Flag::AllowBusy],
    since: "2.2.0",
    summary: "Stops watching all keys.",
    handler: unwatch,
    ..BASE
};

fn unwatch(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.unwatch(call.client);
    call.reply.ok();
    Ok(())
}
