//! DEBUG subcommands that change how the server behaves, so that test suites can reach rare states.

use std::time::Duration;

use seawall_base::text;
use seawall_base::text::pattern::{Case, matches};
use seawall_base::text::quote::write_quoted;
use seawall_data::keyspace::{ObjectRef, Value};
use seawall_engine::effects::Audience;
use seawall_engine::{Call, Failure, Flow, Job, LookupFlags, Reload};
use tracing::{info, warn};

use super::is_nonzero;
use crate::server::config;

/// Handles a subcommand with an argument 0 or 1: passes it to `switch` and replies with OK.
pub(super) fn switch(
    call: &mut Call<'_>,
    switch: fn(&mut seawall_engine::Engine, bool),
) -> Result<(), Failure> {
    let on = is_nonzero(call.arg(2));
    switch(call.engine, on);
    call.reply.ok();
    Ok(())
}

pub(super) fn sleep(call: &mut Call<'_>) -> Result<(), Failure> {
    let seconds = text::parse_f64(call.arg(2)).unwrap_or(0.0).max(0.0);
    let duration = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX);
    call.then(Flow::Job(Job::Sleep(duration)));
    Ok(())
}

pub(super) fn reload(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut how = Reload::default();
    for word in call.request.iter_from(2) {
        match word.to_ascii_lowercase().as_slice() {
            b"nosave" => how.without_save = true,
            b"noflush" => how.keeps_data = true,
            b"merge" => how.merges = true,
            _ => {
                return Err(Failure::fixed(
                    "ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.",
                ));
            }
        }
    }
    if how.keeps_data {
        check_no_module_types(call)?;
    }
    call.then(Flow::Job(Job::Reload(how)));
    Ok(())
}

pub(super) fn load_aof(call: &mut Call<'_>) -> Result<(), Failure> {
    check_no_module_types(call)?;
    call.then(Flow::Job(Job::LoadAof));
    Ok(())
}

fn check_no_module_types(call: &Call<'_>) -> Result<(), Failure> {
    let refusal = Failure::fixed("ERR A module has a data type, so nothing can be loaded beside the data");
    if seawall_engine::host::has_types(&call.engine.config) { Err(refusal) } else { Ok(()) }
}

/// Sets the delay of each AOF write, in microseconds. As in Redis, an argument that is not a number counts as
/// 0.
pub(super) fn delay_aof(call: &mut Call<'_>) -> Result<(), Failure> {
    let microseconds = text::parse_i64(call.arg(2)).and_then(|number| u64::try_from(number).ok());
    call.engine.debug.aof_write_delay = Duration::from_micros(microseconds.unwrap_or(0));
    call.reply.ok();
    Ok(())
}

pub(super) fn rewrite_whole_config(call: &mut Call<'_>) -> Result<(), Failure> {
    let file = config::file(call)?;
    call.then(Flow::Job(Job::RewriteWholeConfig(file)));
    Ok(())
}

/// Writes a message to the server's log. It is quoted, so that it stays on one line whatever bytes it
/// contains.
pub(super) fn log(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut message = Vec::new();
    write_quoted(&mut message, call.arg(2));
    warn!("DEBUG LOG: {}", String::from_utf8_lossy(&message[1..message.len() - 1]));
    call.reply.ok();
    Ok(())
}

/// Sends a command to the replicas without running it here. Tests use this to make replicas differ from their
/// primary.
pub(super) fn replicate(call: &mut Call<'_>) -> Result<(), Failure> {
    let (db, command) = (call.db_index(), call.request);
    let words: Vec<&[u8]> = command.iter_from(2).collect();
    call.engine.effects.push_for(Audience::REPLICAS, db, &words);
    call.engine.lose_exactness();
    call.reply.ok();
    Ok(())
}

pub(super) fn change_replication_id(call: &mut Call<'_>) -> Result<(), Failure> {
    let id = call.engine.new_replication_id();
    info!("Changing replication IDs after receiving change-repl-id");
    call.engine.replication.stream.forget(id);
    call.reply.ok();
    Ok(())
}

pub(super) fn match_pattern(call: &mut Call<'_>) -> Result<(), Failure> {
    let found = matches(call.arg(2), call.arg(3), Case::Matters);
    call.reply.integer(found.into());
    Ok(())
}

/// Accepts the options of Redis without effect: here the buffers of replies are kept only while there are
/// unsent replies.
pub(super) fn reply_buffer(call: &mut Call<'_>) -> Result<(), Failure> {
    if !(call.arg_is(2, "peak-reset-time") || call.arg_is(2, "resizing")) {
        return Err(Failure::SYNTAX);
    }
    call.reply.ok();
    Ok(())
}

/// Replies that a subcommand is refused on purpose, so that it is not taken for a missing one.
pub(super) fn refused(_: &mut Call<'_>) -> Result<(), Failure> {
    Err(Failure::fixed("ERR Not supported, because client access to the allocator is unsafe"))
}

pub(super) fn table_of_database(call: &mut Call<'_>) -> Result<(), Failure> {
    const OUT_OF_RANGE: Failure = Failure::fixed("ERR Out of range database");
    let number = usize::try_from(call.integer(2)?).map_err(|_| OUT_OF_RANGE)?;
    let database = call.engine.keyspace.databases.get(number).ok_or(OUT_OF_RANGE)?;
    let (keys, volatile) = (database.len(), database.volatile_len());
    let text = format!("[Dictionary HT]\n{}[Expires HT]\n{}", table(keys), table(volatile));
    call.reply.verbatim("txt", text.as_bytes());
    Ok(())
}

pub(super) fn table_of_key(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(2);
    let (entry, reply) = call.lookup(&key, LookupFlags::NONE);
    let entry = entry.ok_or(Failure::NO_SUCH_KEY)?;
    let is_table = matches!(entry.encoding(), "hashtable" | "skiplist");
    match entry.value() {
        Value::Object(ObjectRef::Hash(_) | ObjectRef::Set(_) | ObjectRef::SortedSet(_)) if is_table => {
            reply.verbatim("txt", table(entry.value().len()).as_bytes());
            Ok(())
        }
        _ => Err(Failure::fixed(
            "ERR The value stored at the specified key is not represented using an hash table",
        )),
    }
}

fn table(entries: usize) -> String {
    if entries == 0 {
        "No stats available for empty dictionaries\n".into()
    } else {
        format!("Hash table 0 stats (main hash table):\n number of elements: {entries}\n")
    }
}
