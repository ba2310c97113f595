//! XLEN, XRANGE, XREVRANGE and XDEL.

use seawall_base::protocol::reply::Reply;
use seawall_data::types::stream::{Entry, Log, Stream};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RO, RW};
use seawall_engine::regions::StreamEdit;
use seawall_engine::{Call, Class, Failure};

use super::base::BASE;
use super::{ids, write};

pub(super) const XLEN: Command = Command {
    name: "xlen",
    arity: 2,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO])],
    summary: "Returns the number of entries of a stream.",
    syntax: "key",
    handler: xlen,
    ..BASE
};

fn xlen(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (stream, reply) = call.read_stream(&key)?;
    let len = stream.map_or(0, |(stream, _)| stream.log().len());
    reply.integer(len as i64);
    Ok(())
}

pub(super) const XRANGE: Command = Command {
    name: "xrange",
    arity: -4,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns the entries in a range of IDs.",
    complexity: "O(log S + N) with S the size of the stream and N the entries returned",
    syntax: "key start:string end:string [COUNT count]",
    handler: |call| range(call, false),
    ..BASE
};

pub(super) const XREVRANGE: Command = Command {
    name: "xrevrange",
    summary: "Returns the entries in a range of IDs, newest first.",
    syntax: "key end:string start:string [COUNT count]",
    handler: |call| range(call, true),
    ..XRANGE
};

fn range(call: &mut Call<'_>, back: bool) -> Result<(), Failure> {
    let start = ids::start(call.arg(if back { 3 } else { 2 }))?;
    let end = ids::end(call.arg(if back { 2 } else { 3 }))?;
    let mut count = usize::MAX;
    for i in (4..call.len()).step_by(2) {
        if !call.arg_is(i, "count") || i + 1 == call.len() {
            return Err(Failure::SYNTAX);
        }
        count = ids::count(call, i + 1)?;
    }
    let (key, missing_max) = (call.key(1), call.missing_bytes_max());
    let (found, reply) = call.read_stream(&key)?;
    let view = found.map(|(_, view)| view).unwrap_or_default();
    let write_range = |log: &Log, reply: &mut Reply<'_>| {
        let each = |entry: &Entry<'_>| write::entry_within(reply, entry, missing_max);
        if back {
            view.visit_back_while(log, start..=end, count, each)
        } else {
            view.visit_while(log, start..=end, count, each)
        }
    };
    match found.map(|(stream, _)| stream.log()) {
        None => reply.array(0),
        Some(_) if count == 0 => reply.null_array(),
        Some(log) if write::covers(log, start, end) && !view.is_of_feed() => {
            reply.array(count.min(log.len()));
            write_range(log, reply);
        }
        Some(log) => {
            let mark = reply.deferred_array();
            let written = write_range(log, reply);
            reply.close(mark, written);
        }
    }
    Ok(())
}

pub(super) const XDEL: Command = Command {
    name: "xdel",
    arity: -3,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    summary: "Deletes entries of a stream and returns the number of deleted entries.",
    complexity: "O(log S) for each ID, with a stream of S entries",
    syntax: "key id [id ...]",
    handler: xdel,
    ..BASE
};

fn xdel(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    call.check_not_feed(&key)?;
    let replaced_bytes = call.len().saturating_mul(call.config().stream_node_max_bytes as usize);
    seawall_engine::flex::make_room_for_rewrite(call, &key, |_| replaced_bytes);
    let edited = call.edit(&key, |stream: &mut Stream, _| {
        // Check all IDs first, so that a request with an invalid one changes nothing.
        request.iter_from(2).try_for_each(|text| ids::id(text).map(drop))?;
        let given = request.iter_from(2).flat_map(ids::id);
        Ok(given.filter(|id| stream.log_mut().delete(*id)).count())
    })?;
    let deleted = edited.map_or(Ok(0), |edited| edited.result)?;
    if deleted > 0 {
        if call.is_in_region() {
            call.record_stream(
                &key,
                StreamEdit::Removed(&Vec::from_iter(request.iter_from(2).flat_map(ids::id))),
            );
        }
        call.changed(Class::Stream, "xdel", &key);
        call.engine.changes += deleted as u64 - 1;
    }
    call.reply.integer(deleted as i64);
    Ok(())
}
