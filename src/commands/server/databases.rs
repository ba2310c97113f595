//! DBSIZE, FLUSHDB, FLUSHALL and SWAPDB.

use seawall_base::text::number;
use seawall_engine::command::{Category, Command, Flag, Group};
use seawall_engine::host;
use seawall_engine::{Call, Failure};

pub(super) const DBSIZE: Command = Command {
    name: "dbsize",
    arity: 1,
    flags: &[Flag::ReadOnly, Flag::Fast],
    categories: &[Category::Keyspace],
    group: Group::Server,
    summary: "Returns the number of keys in the selected database, including expired keys not yet deleted.",
    tips: &["request_policy:all_shards", "response_policy:agg_sum"],
    handler: dbsize,
    ..Command::DEFAULT
};

fn dbsize(call: &mut Call<'_>) -> Result<(), Failure> {
    let hidden = call.engine.hidden_slots();
    let database = call.db();
    let hidden_keys: usize = hidden.map_or(0, |slots| slots.iter().map(|slot| database.slot_len(slot)).sum());
    let keys = database.len() - hidden_keys;
    call.reply.integer(keys as i64);
    Ok(())
}

/// Common fields of FLUSHDB and FLUSHALL.
const FLUSH: Command = Command {
    arity: -1,
    flags: &[Flag::Write],
    categories: &[Category::Keyspace, Category::Dangerous],
    group: Group::Server,
    complexity: "O(N) where N is the number of keys removed",
    syntax: "[ASYNC | SYNC]",
    tips: &["request_policy:all_shards", "response_policy:all_succeeded"],
    ..Command::DEFAULT
};

pub(super) const FLUSHDB: Command = Command {
    name: "flushdb",
    summary: "Deletes all keys of the selected database.",
    handler: flushdb,
    ..FLUSH
};

pub(super) const FLUSHALL: Command =
    Command { name: "flushall", summary: "Deletes all keys of all databases.", handler: flushall, ..FLUSH };

fn flushdb(call: &mut Call<'_>) -> Result<(), Failure> {
    let db = call.db_index();
    flush(call, db..db + 1)
}

fn flushall(call: &mut Call<'_>) -> Result<(), Failure> {
    let all = call.database_count();
    flush(call, 0..all)?;
    call.engine.note_flushed();
    Ok(())
}

fn flush(call: &mut Call<'_>, databases: std::ops::Range<usize>) -> Result<(), Failure> {
    let later = frees_later(call)?;
    call.engine.check_shard_flush()?;
    let only =
        (call.engine.table().row(call.command_id()).command.name == "flushdb").then_some(databases.start);
    host::announce_flush(call.engine, host::Stage::Begun, only, later);
    for db in databases {
        let Some((keys, cleared)) = call.engine.clear_database(db, call.now) else { continue };
        if later {
            call.engine.stats.lazyfreed_objects += keys as u64;
        }
        call.engine.discard_later(cleared);
    }
    call.engine.tracked_keys_flushed();
    // As in Redis, the command is propagated even if there were no keys: a replica may have keys that this
    // node does not have.
    let mut words: Vec<&[u8]> = call.request.iter().collect();
    words[0] = call.original_name();
    call.propagate(&words);
    host::announce_flush(call.engine, host::Stage::Ended, only, later);
    call.reply.ok();
    Ok(())
}

/// Whether ASYNC was requested, or is configured as the default. This affects only the counter
/// `lazyfreed_objects` in INFO: memory is freed in slices in any case.
fn frees_later(call: &Call<'_>) -> Result<bool, Failure> {
    match call.len() {
        1 => Ok(call.engine.config.lazyfree_lazy_user_flush),
        2 if call.arg_is(1, "sync") => Ok(false),
        2 if call.arg_is(1, "async") => Ok(true),
        _ => Err(Failure::SYNTAX),
    }
}

pub(super) const SWAPDB: Command = Command {
    name: "swapdb",
    arity: 3,
    flags: &[Flag::Write, Flag::Fast],
    categories: &[Category::Keyspace, Category::Dangerous],
    group: Group::Server,
    since: "4.0.0",
    summary: "Swaps the contents of two databases, also for clients that have already selected them.",
    complexity: "O(1)",
    syntax: "index1 index2",
    handler: swapdb,
    ..Command::DEFAULT
};

fn swapdb(call: &mut Call<'_>) -> Result<(), Failure> {
    call.refuse_in_cluster("ERR SWAPDB is not allowed in cluster mode")?;
    let number = |word: &[u8]| number::parse_i64(word).and_then(|index| i32::try_from(index).ok());
    let a = number(call.arg(1)).ok_or(Failure::fixed("ERR invalid first DB index"))?;
    let b = number(call.arg(2)).ok_or(Failure::fixed("ERR invalid second DB index"))?;
    let count = call.database_count();
    let existing = |index: i32| usize::try_from(index).ok().filter(|index| *index < count);
    let (Some(a), Some(b)) = (existing(a), existing(b)) else { return Err(Failure::DB_INDEX) };
    call.engine.swap_databases(a, b, call.now);
    call.reply.ok();
    Ok(())
}
