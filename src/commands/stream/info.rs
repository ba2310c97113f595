//! XINFO: describes a stream, its consumer groups and their consumers.

use seawall_base::protocol::reply::Reply;
use seawall_data::types::stream::{
    Consumer, Group, Log, Pending, ProducerFigures, ProducerLimits, Producers, Stream, StreamId,
};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::feed::View;
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};

use super::base::BASE;
use super::group::no_group;
use super::producer::default_limits;
use super::write;
use crate::help;

pub(super) const XINFO: Command = Command {
    name: "xinfo",
    arity: -2,
    group: BASE.group,
    since: "5.0.0",
    summary: "Groups the commands that inspect streams.",
    complexity: "Depends on subcommand.",
    subcommands: &[CONSUMERS, GROUPS, HELP, STREAM],
    ..Command::DEFAULT
};

/// Common fields of the subcommands.
const SUBCOMMAND: Command =
    Command { flags: &[Flag::ReadOnly], keys: &[KeySpec::one(2, &[RO, ACCESS])], ..BASE };

const HELP: Command = Command {
    name: "xinfo|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Prints this help.",
    handler: help::of_container,
    ..BASE
};

/// The default number of entries that XINFO STREAM FULL shows in each list.
const FULL_COUNT: usize = 10;

/// The stream at the key in argument 2. Fails if it does not exist.
fn stream<'c, 'a>(call: &'c mut Call<'a>) -> Result<(&'c Stream, View<'c>, &'c mut Reply<'a>), Failure> {
    let key = call.key(2);
    let (found, reply) = call.read_stream(&key)?;
    let (stream, view) = found.ok_or(Failure::NO_SUCH_KEY)?;
    Ok((stream, view, reply))
}

const GROUPS: Command = Command {
    name: "xinfo|groups",
    arity: 3,
    summary: "Returns the consumer groups of a stream, with their pending entries and lag.",
    syntax: "key",
    handler: groups,
    ..SUBCOMMAND
};

fn groups(call: &mut Call<'_>) -> Result<(), Failure> {
    let (stream, _, reply) = stream(call)?;
    reply.array(stream.groups().len());
    for (name, group) in stream.groups().iter() {
        reply.map(6);
        reply.bulk(b"name");
        reply.bulk(name);
        field(reply, "consumers", group.consumers().len());
        field(reply, "pending", group.pending_len());
        progress(reply, stream.log(), group);
    }
    Ok(())
}

fn field(reply: &mut Reply<'_>, name: &str, count: usize) {
    reply.bulk(name.as_bytes());
    reply.integer(count as i64);
}

fn id_field(reply: &mut Reply<'_>, name: &str, id: StreamId) {
    reply.bulk(name.as_bytes());
    write::id(reply, id);
}

/// Writes a group's position in the stream as three fields.
fn progress(reply: &mut Reply<'_>, log: &Log, group: &Group) {
    id_field(reply, "last-delivered-id", group.last_id);
    reply.bulk(b"entries-read");
    write::integer_or_null(reply, group.entries_read);
    reply.bulk(b"lag");
    write::integer_or_null(reply, log.lag(group.last_id, group.entries_read));
}

const CONSUMERS: Command = Command {
    name: "xinfo|consumers",
    arity: 4,
    summary: "Returns the consumers of a group, with their pending entries and idle times.",
    syntax: "key group",
    tips: &["nondeterministic_output"],
    handler: consumers,
    ..SUBCOMMAND
};

fn consumers(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, name, now_ms) = (call.arg(2), call.arg(3), call.stamp_ms());
    let (stream, _, reply) = stream(call)?;
    let group = stream.groups().get(name).ok_or_else(|| no_group(key, name))?;
    reply.array(group.consumers().len());
    for consumer in group.consumers() {
        reply.map(4);
        reply.bulk(b"name");
        reply.bulk(consumer.name());
        field(reply, "pending", consumer.pending_len());
        reply.bulk(b"idle");
        reply.integer((now_ms - consumer.seen_ms).max(0));
        reply.bulk(b"inactive");
        reply.integer(consumer.active_ms.map_or(-1, |active_ms| now_ms - active_ms));
    }
    Ok(())
}

const STREAM: Command = Command {
    name: "xinfo|stream",
    arity: -3,
    summary: "Returns the length, IDs and first and last entries of a stream, or with FULL its groups too.",
    syntax: "key [FULL [COUNT count]]",
    handler: info,
    ..SUBCOMMAND
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    // As in Redis, a missing key is reported before an error in the options.
    stream(call)?;
    let full = full_count(call)?;
    let defaults = default_limits(&call.engine.config);
    let (stream, view, reply) = stream(call)?;
    reply.map(if full.is_some() { 15 } else { 16 });
    figures(reply, stream.log());
    producer_figures(reply, stream.producers(), defaults);
    match full {
        None => short(reply, stream, view),
        Some(count) => long(reply, (stream, view), count),
    }
    Ok(())
}

/// Parses FULL and its COUNT. Returns how many entries each list shows, or `None` without FULL.
fn full_count(call: &Call<'_>) -> Result<Option<usize>, Failure> {
    let fits = match call.len() {
        3 => return Ok(None),
        4 => call.arg_is(3, "full"),
        6 => call.arg_is(3, "full") && call.arg_is(4, "count"),
        _ => false,
    };
    if !fits {
        return Err(Failure::subcommand("xinfo", call.arg(1)));
    }
    if call.len() == 4 {
        return Ok(Some(FULL_COUNT));
    }
    Ok(Some(match call.integer(5)? {
        0 => usize::MAX,
        count => usize::try_from(count).unwrap_or(FULL_COUNT),
    }))
}

/// Writes the seven fields that both forms of XINFO STREAM have. This server has no radix tree, so the fields
/// about it show the nodes that hold entries, plus one for the root.
fn figures(reply: &mut Reply<'_>, log: &Log) {
    let figures = log.figures();
    field(reply, "length", figures.len);
    field(reply, "radix-tree-keys", log.node_count());
    field(reply, "radix-tree-nodes", log.node_count() + 1);
    id_field(reply, "last-generated-id", figures.last_id);
    id_field(reply, "max-deleted-entry-id", figures.max_deleted_id);
    field(reply, "entries-added", figures.entries_added as usize);
    id_field(reply, "recorded-first-entry-id", figures.first_id);
}

/// Writes the six fields about idempotent producers. A stream without limits shows those that its first
/// producer would get.
fn producer_figures(reply: &mut Reply<'_>, producers: &Producers, defaults: ProducerLimits) {
    let ProducerFigures { limits, counts } = *producers.figures();
    let limits = if producers.has_own_limits() || producers.is_used() { limits } else { defaults };
    field(reply, "idmp-duration", limits.duration_s() as usize);
    field(reply, "idmp-maxsize", limits.ids_max() as usize);
    field(reply, "pids-tracked", producers.len());
    field(reply, "iids-tracked", producers.ids_len());
    field(reply, "iids-added", counts.added as usize);
    field(reply, "iids-duplicates", counts.duplicates as usize);
}

fn short(reply: &mut Reply<'_>, stream: &Stream, view: View<'_>) {
    field(reply, "groups", stream.groups().len());
    reply.bulk(b"first-entry");
    if view.visit_while(stream.log(), Log::ALL, 1, |entry| write::entry_within(reply, entry, 0)) == 0 {
        reply.null();
    }
    reply.bulk(b"last-entry");
    if view.visit_back_while(stream.log(), Log::ALL, 1, |entry| write::entry_within(reply, entry, 0)) == 0 {
        reply.null();
    }
}

fn long(reply: &mut Reply<'_>, (stream, view): (&Stream, View<'_>), count: usize) {
    reply.bulk(b"entries");
    let mark = reply.deferred_array();
    let shown =
        view.visit_while(stream.log(), Log::ALL, count, |it| write::entry_within(reply, it, usize::MAX));
    reply.close(mark, shown);
    reply.bulk(b"groups");
    reply.array(stream.groups().len());
    for (name, group) in stream.groups().iter() {
        reply.map(8);
        reply.bulk(b"name");
        reply.bulk(name);
        progress(reply, stream.log(), group);
        field(reply, "pel-count", group.pending_len());
        field(reply, "nacked-count", group.nacked().len());
        reply.bulk(b"pending");
        reply.array(count.min(group.pending_len()));
        for (id, pending) in group.pending_from(StreamId::MIN).take(count) {
            write_pending(reply, id, Some(group.consumer_name(pending)), pending);
        }
        reply.bulk(b"consumers");
        reply.array(group.consumers().len());
        group.consumers().for_each(|consumer| write_consumer(reply, group, consumer, count));
    }
}

fn write_consumer(reply: &mut Reply<'_>, group: &Group, consumer: &Consumer, count: usize) {
    reply.map(5);
    reply.bulk(b"name");
    reply.bulk(consumer.name());
    reply.bulk(b"seen-time");
    reply.integer(consumer.seen_ms);
    reply.bulk(b"active-time");
    reply.integer(consumer.active_ms.unwrap_or(-1));
    field(reply, "pel-count", consumer.pending_len());
    reply.bulk(b"pending");
    reply.array(count.min(consumer.pending_len()));
    for id in consumer.pending_from(StreamId::MIN).take(count) {
        // This always exists: every pending entry of a consumer is also in the group's pending list.
        if let Some(pending) = group.pending(id) {
            write_pending(reply, id, None, pending);
        }
    }
}

fn write_pending(reply: &mut Reply<'_>, id: StreamId, consumer: Option<&[u8]>, pending: &Pending) {
    reply.array(3 + usize::from(consumer.is_some()));
    write::id(reply, id);
    if let Some(consumer) = consumer {
        reply.bulk(consumer);
    }
    reply.integer(pending.delivered_ms);
    reply.integer(pending.deliveries);
}
