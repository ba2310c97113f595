//! FLUSHDB and FLUSHALL in a region. They delete key by key, so that they remove only what this server has seen.

use seawall_base::tuned;

use super::event::Cause;
use super::state::{Unfinished, keep_unfinished, take_unfinished};
use super::writing::propagate_removal;
use crate::{Call, Failure};

/// The request runs once for each slice of this many buckets, and passes the gates each time.
const SLICE_BUCKETS: usize = 256;

pub(super) fn flush(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 1 && !(call.len() == 2 && (call.arg_is(1, "sync") || call.arg_is(1, "async"))) {
        return Err(Failure::SYNTAX);
    }
    let is_all = call.engine.table.row(call.command).command.name == "flushall";
    call.propagate_nothing();
    if let Some(rest) = slice(call, if is_all { 0..call.database_count() } else { call.db..call.db + 1 }) {
        keep_unfinished(call.engine, call.client, rest);
        call.run_again();
        return Ok(());
    }
    if is_all {
        call.engine.note_flushed();
    }
    call.engine.tracked_keys_flushed();
    call.reply.ok();
    Ok(())
}

fn slice(call: &mut Call<'_>, databases: std::ops::Range<usize>) -> Option<Unfinished> {
    let (mut db, mut cursor) = match take_unfinished(call.engine, call.client) {
        Some(Unfinished::Flush(db, cursor)) => (db, cursor),
        _ => (databases.start, 0),
    };
    for _ in 0..tuned!(SLICE_BUCKETS, 1..=4) {
        cursor = delete_bucket(call, db, cursor);
        if cursor == 0 {
            db = (db + 1..databases.end).find(|db| !call.engine.keyspace.databases[*db].is_empty())?;
        }
    }
    Some(Unfinished::Flush(db, cursor))
}

fn delete_bucket(Call { engine, client, .. }: &mut Call<'_>, db: usize, cursor: u64) -> u64 {
    let mut names = Vec::new();
    let next = engine.keyspace.databases[db].scan(cursor, |entry| names.push(entry.key().to_vec()));
    for name in &names {
        let key = engine.keyspace.hasher().key(name);
        let removed = engine.keyspace.databases[db].remove(&key);
        engine.discard(removed);
        engine.changes += 1;
        engine.key_changed(db, &key, Some(*client));
        propagate_removal(engine, (db, &key), b"DEL", Cause::Flushed);
    }
    next
}
