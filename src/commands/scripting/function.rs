//! FUNCTION: manages libraries of functions.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::{Case, matches};
use seawall_data::dump::footer;
use seawall_engine::LibraryFunction;
use seawall_engine::command::{Category, Command, DataUse, Flag, Group};
use seawall_engine::triggers::{Trigger, Triggers};
use seawall_engine::{Call, Existing, Failure, Kind, Libraries, Library};

use super::failures::FAILURES;
use super::payload;
use crate::help;

const BASE: Command = Command {
    flags: &[Flag::NoScript],
    categories: &[Category::Scripting],
    group: Group::Scripting,
    since: "7.0.0",
    ..Command::DEFAULT
};

const ON_ALL: &[&str] = &["request_policy:all_shards", "response_policy:all_succeeded"];

pub(super) const FUNCTION: Command = Command {
    name: "function",
    arity: -2,
    group: Group::Scripting,
    since: "7.0.0",
    summary: "Groups the commands for functions.",
    complexity: "Depends on subcommand.",
    subcommands: &[DELETE, DUMP, FAILURES, FLUSH, HELP, KILL, LIST, LOAD, RESTORE, STATS],
    ..Command::DEFAULT
};

const LOAD: Command = Command {
    name: "function|load",
    arity: -3,
    flags: &[Flag::NoScript, Flag::Write, Flag::DenyOom],
    summary: "Loads a library of functions.",
    complexity: "O(1) (considering compilation time is redundant)",
    syntax: "[REPLACE] function-code",
    tips: ON_ALL,
    handler: load,
    ..BASE
};

fn load(call: &mut Call<'_>) -> Result<(), Failure> {
    let (mut existing, last) = (Existing::Stays, call.len() - 1);
    for at in 2..last {
        if !call.arg_is(at, "replace") {
            let word = String::from_utf8_lossy(call.arg(at)).into_owned();
            return Err(Failure::new(format!("ERR Unknown option given: {word}")));
        }
        existing = Existing::Goes;
    }
    if last < 2 {
        return Err(Failure::fixed("ERR Function code is missing"));
    }
    let name = call.load_library(call.arg(last), existing)?;
    call.engine.changes += 1;
    call.reply.bulk(&name);
    Ok(())
}

const DELETE: Command = Command {
    name: "function|delete",
    arity: 3,
    flags: &[Flag::NoScript, Flag::Write],
    summary: "Deletes a library with its functions.",
    syntax: "library-name",
    tips: ON_ALL,
    handler: delete,
    ..BASE
};

fn delete(call: &mut Call<'_>) -> Result<(), Failure> {
    call.check_removal_of_triggers(Some(call.arg(2)))?;
    if !call.engine.delete_library(call.arg(2)) {
        return Err(Failure::fixed("ERR Library not found"));
    }
    call.engine.changes += 1;
    call.reply.ok();
    Ok(())
}

const FLUSH: Command = Command {
    name: "function|flush",
    arity: -2,
    flags: &[Flag::NoScript, Flag::Write],
    summary: "Deletes every library.",
    complexity: "O(N) where N is the number of functions deleted",
    syntax: "[ASYNC | SYNC]",
    tips: ON_ALL,
    handler: flush,
    ..BASE
};

fn flush(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 3 {
        return Err(Failure::subcommand("function", call.arg(1)));
    }
    let fits = call.len() == 2 || call.len() == 3 && (call.arg_is(2, "sync") || call.arg_is(2, "async"));
    if !fits {
        return Err(Failure::fixed("ERR FUNCTION FLUSH only supports SYNC|ASYNC option"));
    }
    call.check_removal_of_triggers(None)?;
    call.engine.flush_libraries();
    call.engine.changes += 1;
    call.reply.ok();
    Ok(())
}

const KILL: Command = Command {
    name: "function|kill",
    arity: 2,
    data_use: DataUse::ByFlags,
    flags: &[Flag::NoScript, Flag::AllowBusy],
    summary: "Stops the running function, unless it has already written.",
    tips: &["request_policy:all_shards", "response_policy:one_succeeded"],
    handler: kill,
    ..BASE
};

fn kill(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.kill_script(true)?;
    call.reply.ok();
    Ok(())
}

const STATS: Command = Command {
    name: "function|stats",
    arity: 2,
    data_use: DataUse::ByFlags,
    flags: &[Flag::NoScript, Flag::AllowBusy],
    summary: "Returns the running function and the number of libraries and functions.",
    tips: &["nondeterministic_output", "request_policy:all_shards", "response_policy:special"],
    handler: stats,
    ..BASE
};

fn stats(call: &mut Call<'_>) -> Result<(), Failure> {
    let (engine, reply) = (&*call.engine, &mut call.reply);
    let long = engine.long_run();
    // As in Redis, this reports functions only. While a script has run for too long, the reply is its BUSY
    // error.
    let name = match long.as_ref().map(|long| long.kind) {
        Some(kind @ Kind::Script(_)) => return Err(kind.busy()),
        Some(Kind::Function(name)) => &**name,
        None => &[],
    };
    reply.map(2);
    reply.bulk(b"running_script");
    match long {
        None => reply.null(),
        Some(long) => {
            reply.map(3);
            reply.bulk(b"name");
            reply.bulk(name);
            reply.bulk(b"command");
            reply.array(long.request.len());
            long.request.words().for_each(|word| reply.bulk(word));
            reply.bulk(b"duration_ms");
            reply.integer((call.now.mono - long.since).as_millis() as i64);
        }
    }
    let libraries = engine.scripts.libraries();
    reply.bulk(b"engines");
    reply.map(1);
    reply.bulk(b"LUA");
    reply.map(2);
    reply.bulk(b"libraries_count");
    reply.integer(libraries.len() as i64);
    reply.bulk(b"functions_count");
    reply.integer(libraries.function_count() as i64);
    Ok(())
}

const LIST: Command = Command {
    name: "function|list",
    arity: -2,
    summary: "Returns the libraries with their functions.",
    complexity: "O(N) where N is the number of functions",
    syntax: "[LIBRARYNAME library-name-pattern] [WITHCODE]",
    tips: &["nondeterministic_output_order"],
    handler: list,
    ..BASE
};

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    let (mut pattern, mut with_code, mut at) = (None, false, 2);
    while at < call.len() {
        if !with_code && call.arg_is(at, "withcode") {
            with_code = true;
        } else if pattern.is_none() && call.arg_is(at, "libraryname") {
            at += 1;
            if at == call.len() {
                return Err(Failure::fixed("ERR library name argument was not given"));
            }
            pattern = Some(call.arg(at));
        } else {
            let word = String::from_utf8_lossy(call.arg(at)).into_owned();
            return Err(Failure::new(format!("ERR Unknown argument {word}")));
        }
        at += 1;
    }
    let fits = |name: &[u8]| pattern.is_none_or(|pattern| matches(pattern, name, Case::Ignored));
    let libraries = call.engine.scripts.libraries();
    let mark = call.reply.deferred_array();
    let mut count = 0;
    for (name, library) in libraries.iter().filter(|(name, _)| fits(name)) {
        let triggers = Vec::from_iter(Triggers::of(call.engine).of_library(name));
        describe(&mut call.reply, name, library, &triggers, with_code);
        count += 1;
    }
    call.reply.close(mark, count);
    Ok(())
}

/// Only a library with triggers has the field for them, since some clients refuse fields that they do not know.
fn describe(reply: &mut Reply<'_>, name: &[u8], library: &Library, triggers: &[&Trigger], with_code: bool) {
    reply.map(3 + usize::from(with_code) + usize::from(!triggers.is_empty()));
    reply.text_field("library_name", name);
    reply.text_field("engine", "LUA");
    reply.bulk(b"functions");
    reply.array(library.functions.len());
    library.functions.iter().for_each(|function| describe_function(reply, function, 0));
    if with_code {
        reply.text_field("library_code", &library.text);
    }
    if !triggers.is_empty() {
        reply.bulk(b"triggers");
        reply.array(triggers.len());
        triggers.iter().for_each(|trigger| describe_trigger(reply, trigger));
    }
}

fn describe_function(reply: &mut Reply<'_>, function: &LibraryFunction, further_fields: usize) {
    reply.map(3 + further_fields);
    reply.text_field("name", &function.name);
    optional_field(reply, "description", function.description.as_deref());
    reply.bulk(b"flags");
    reply.set(function.flags.len());
    function.flags.iter().for_each(|flag| reply.simple_bytes(flag));
}

fn describe_trigger(reply: &mut Reply<'_>, trigger: &Trigger) {
    describe_function(reply, &trigger.callback, 4);
    reply.text_field("event", &trigger.event);
    reply.integer_field("calls", trigger.calls as i64);
    reply.integer_field("failures", trigger.failures as i64);
    optional_field(reply, "last_error", trigger.last_error.as_deref());
}

fn optional_field(reply: &mut Reply<'_>, name: &str, text: Option<&[u8]>) {
    reply.bulk(name.as_bytes());
    match text {
        Some(text) => reply.bulk(text),
        None => reply.null(),
    }
}

const DUMP: Command = Command {
    name: "function|dump",
    arity: 2,
    summary: "Returns all libraries in serialized form, for FUNCTION RESTORE.",
    complexity: "O(N) where N is the number of functions",
    handler: dump,
    ..BASE
};

fn dump(call: &mut Call<'_>) -> Result<(), Failure> {
    let texts = call.engine.scripts.libraries().iter().map(|(_, library)| &*library.text);
    let dumped = payload::write(texts, call.engine.config.rdbcompression);
    call.reply.bulk(&dumped);
    Ok(())
}

const RESTORE: Command = Command {
    name: "function|restore",
    arity: -3,
    flags: &[Flag::NoScript, Flag::Write, Flag::DenyOom],
    summary: "Loads the libraries that FUNCTION DUMP has serialized.",
    complexity: "O(N) where N is the number of functions on the payload",
    syntax: "serialized-value [FLUSH | APPEND | REPLACE]",
    tips: ON_ALL,
    handler: restore,
    ..BASE
};

/// What FUNCTION RESTORE does with the existing libraries.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Policy {
    Append,
    Flush,
    Replace,
}

fn restore(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 4 {
        return Err(Failure::subcommand("function", call.arg(1)));
    }
    let policy = match call.request.get(3).map(<[u8]>::to_ascii_lowercase).as_deref() {
        None | Some(b"append") => Policy::Append,
        Some(b"flush") => Policy::Flush,
        Some(b"replace") => Policy::Replace,
        Some(_) => {
            return Err(Failure::fixed(
                "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
            ));
        }
    };
    let texts = payload::read(call.arg(2), call.budget_bytes())?;
    restore_all(call, &texts, policy)?;
    call.engine.changes += 1;
    if !footer::is_for_all(call.arg(2)) {
        // A replica may be older than the server that made the payload, and would refuse it.
        let readable = payload::write(texts.iter().map(Vec::as_slice), call.engine.config.rdbcompression);
        let mut words: Vec<&[u8]> = (0..call.len()).map(|i| call.arg(i)).collect();
        (words[0], words[2]) = (call.original_name(), &readable);
        call.propagate(&words);
    }
    call.reply.ok();
    Ok(())
}

/// Loads all libraries or none. If one is refused, the previous libraries are restored.
fn restore_all(call: &mut Call<'_>, texts: &[Vec<u8>], policy: Policy) -> Result<(), Failure> {
    let before: Libraries = call.engine.scripts.libraries().clone();
    if policy == Policy::Flush {
        call.check_removal_of_triggers(None)?;
        call.engine.flush_libraries();
    }
    if policy == Policy::Append {
        call.engine.refuse_known_libraries(texts)?;
    }
    let existing = if policy == Policy::Replace { Existing::Goes } else { Existing::Stays };
    for text in texts {
        if let Err(failure) = call.restore_library(text, existing) {
            call.engine.flush_libraries();
            for (_, library) in before.iter() {
                // This cannot fail: the library was loaded a moment ago.
                let _ = call.engine.load_library(&library.text, Existing::Goes);
            }
            return Err(failure);
        }
    }
    Ok(())
}

const HELP: Command = Command {
    name: "function|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Prints this help.",
    handler: help::of_container,
    ..BASE
};
