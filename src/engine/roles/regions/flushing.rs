//! FLUSHDB and FLUSHALL in a region. They delete key by key, so that they remove only what this server has seen, and a
//! concurrent write in another region survives.

use std::ops::Range;

use seawall_base::tuned;

use super::event::Cause;
use super::state::{RegionState, Unfinished};
use super::writing::propagate_removal;
use crate::feed::hooks::on_event;
use crate::{Call, Class, Failure};

/// The request runs once for each slice of this many buckets, and passes the gates each time.
const SLICE_BUCKETS: usize = 256;

/// Deletes a slice of the keys. The request runs again until none is left, and only then gets its reply.
pub(super) fn flush(call: &mut Call<'_>) -> Result<(), Failure> {
    let has_mode = call.len() == 2 && (call.arg_is(1, "sync") || call.arg_is(1, "async"));
    if call.len() > 1 && !has_mode {
        return Err(Failure::SYNTAX);
    }
    let is_all = call.engine.table.row(call.command).command.name == "flushall";
    // Replicas get the deletions as a record. The command itself would make them drop their metadata.
    call.propagate_nothing();
    let databases = if is_all { 0..call.database_count() } else { call.db..call.db + 1 };
    if let Some(rest) = delete_slice(call, databases) {
        let commands = call.session().commands;
        RegionState::of(call.engine).keep_unfinished(call.client, commands, rest);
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

/// Goes on where the last run of this request has ended. Returns where the next one has to, or `None` at the end.
fn delete_slice(call: &mut Call<'_>, databases: Range<usize>) -> Option<Unfinished> {
    let commands = call.session().commands;
    let (mut db, mut cursor) = match RegionState::of(call.engine).take_unfinished(call.client, commands) {
        Some(Unfinished::Flush { db, cursor }) => (db, cursor),
        _ => (databases.start, 0),
    };
    for _ in 0..tuned!(SLICE_BUCKETS, 1..=4) {
        cursor = delete_bucket(call, db, cursor);
        if cursor == 0 {
            db = (db + 1..databases.end).find(|db| !call.engine.keyspace.databases[*db].is_empty())?;
        }
    }
    Some(Unfinished::Flush { db, cursor })
}

/// Deletes the keys that SCAN gives for a cursor, records each deletion, and returns the next cursor.
fn delete_bucket(Call { engine, client, .. }: &mut Call<'_>, db: usize, cursor: u64) -> u64 {
    let mut names = Vec::new();
    let next = engine.keyspace.databases[db].scan(cursor, |entry| names.push(entry.key().to_vec()));
    for name in &names {
        let key = engine.keyspace.hasher().key(name);
        let removed = engine.keyspace.databases[db].remove(&key);
        engine.discard(removed);
        engine.changes += 1;
        engine.key_changed(db, &key, Some(*client));
        on_event(engine, (db, name), (Class::Generic, "del"), &[]);
        propagate_removal(engine, (db, &key), b"DEL", Cause::Flushed);
    }
    next
}
