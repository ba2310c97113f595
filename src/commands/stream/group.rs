//! XGROUP: manages consumer groups and their consumers.
//!
//! Groups are part of the stream's value. But as in Redis, their changes do not notify clients that watch or
//! track the key.

use seawall_data::keyspace::{Key, Kind, Value};
use seawall_data::types::stream::{Group, GroupEdit, Stream, StreamId};
use seawall_engine::command::{Category, Command, Flag, KeySpec};
use seawall_engine::feed::GroupUse;
use seawall_engine::key_flags::{DELETE, INSERT, RW, UPDATE};
use seawall_engine::regions::StreamEdit;
use seawall_engine::replication::following::Writer;
use seawall_engine::{Call, Class, Failure, LookupFlags};

use super::base::BASE;
use super::ids;
use crate::help;

pub(super) const XGROUP: Command = Command {
    name: "xgroup",
    arity: -2,
    group: BASE.group,
    since: "5.0.0",
    summary: "Groups the commands for consumer groups.",
    complexity: "Depends on subcommand.",
    subcommands: &[CREATE, CREATECONSUMER, DELCONSUMER, DESTROY, HELP, SETID],
    ..Command::DEFAULT
};

const INSERTS: &[KeySpec] = &[KeySpec::one(2, &[RW, INSERT])];
const DELETES: &[KeySpec] = &[KeySpec::one(2, &[RW, DELETE])];

const HELP: Command = Command {
    name: "xgroup|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Prints this help.",
    handler: help::of_container,
    ..BASE
};

const CREATE: Command = Command {
    name: "xgroup|create",
    arity: -5,
    flags: &[Flag::Write, Flag::DenyOom],
    categories: &[Category::Stream],
    keys: INSERTS,
    summary: "Creates a consumer group that reads entries after an ID ($ for the last one).",
    syntax: "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
    handler: create,
    ..BASE
};

fn create(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut options = Options::parse(call, true)?;
    let (key, name) = (call.key(2), call.arg(3));
    let exists = peek(call, &key)?.is_some();
    if !exists && !options.make_stream {
        return Err(no_key());
    }
    if call.len() > 8 {
        return Err(Failure::subcommand("xgroup", call.arg(1)));
    }
    let id = Position::parse(call.arg(4), false)?;
    let mut add_group = |stream: &mut Stream| {
        options.cap(stream);
        let group = Group::new(id.resolve(stream), options.entries_read);
        stream.groups_mut().create(name, group)
    };
    let is_added = match exists {
        true => call
            .edit_group(&key, (name, GroupUse::Create), |stream, _, _| add_group(stream))?
            .ok_or_else(no_key)?,
        false => call.edit_or_create(&key, |stream: &mut Stream, _| add_group(stream))?.result,
    };
    if !is_added {
        return Err(Failure::fixed("BUSYGROUP Consumer Group name already exists"));
    }
    call.record_stream(&key, StreamEdit::Group(name));
    options.propagate_if_capped(call);
    if exists {
        propagate(call, "xgroup-create", &key);
    } else {
        call.changed(Class::Stream, "xgroup-create", &key);
    }
    call.reply.ok();
    Ok(())
}

/// Reports a change of a group. Clients that watch the key are not notified, because the entries are
/// unchanged.
fn propagate(call: &mut Call<'_>, event: &'static str, key: &Key<'_>) {
    call.engine.changes += 1;
    call.event(Class::Stream, event, key);
}

/// The stream at a key. This does not count as an access to the key.
pub(super) fn peek<'c>(call: &'c mut Call<'_>, key: &Key<'_>) -> Result<Option<&'c Stream>, Failure> {
    if call.opens_feed(key)? {
        return Ok(call.read_stream(key)?.0.map(|(stream, _)| stream));
    }
    match call.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()) {
        None => Ok(None),
        Some(Value::Object(object)) => Stream::of(object).map(Some).ok_or(Failure::WRONG_TYPE),
        Some(_) => Err(Failure::WRONG_TYPE),
    }
}

fn no_key() -> Failure {
    Failure::fixed(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to \
         create an empty stream automatically.",
    )
}

/// The error for a missing group of an existing key.
pub(super) fn no_group(key: &[u8], group: &[u8]) -> Failure {
    Failure::new([b"NOGROUP No such consumer group '", group, b"' for key name '", key, b"'"].concat())
}

/// The options of XGROUP CREATE and XGROUP SETID.
#[derive(Default)]
struct Options {
    make_stream: bool,
    entries_read: Option<i64>,
    /// Whether `entries_read` is kept even if it exceeds the number of added entries.
    is_exact: bool,
    is_capped: bool,
}

impl Options {
    fn parse(call: &Call<'_>, creates: bool) -> Result<Options, Failure> {
        let (mut options, mut i) = (Options::default(), 5);
        while i < call.len() {
            if creates && call.arg_is(i, "mkstream") {
                options.make_stream = true;
                i += 1;
            } else if call.arg_is(i, "entriesread") && i + 1 < call.len() {
                let read = call.integer(i + 1)?;
                if read < -1 {
                    return Err(Failure::fixed("ERR value for ENTRIESREAD must be positive or -1"));
                }
                options.entries_read = Some(read).filter(|read| *read >= 0);
                i += 2;
            } else {
                return Err(Failure::subcommand("xgroup", call.arg(1)));
            }
        }
        // Older servers have kept any number, and our effects and AOF bases restore the one that a group has.
        let caps = |writer| matches!(writer, Writer::Redis(version) if version >= [8, 6, 0]);
        options.is_exact = !call.writer().is_none_or(caps);
        Ok(options)
    }

    /// A group cannot have read more entries than were added.
    fn cap(&mut self, stream: &Stream) {
        let added = i64::try_from(stream.log().figures().entries_added).unwrap_or(i64::MAX);
        if !self.is_exact && self.entries_read > Some(added) {
            (self.entries_read, self.is_capped) = (Some(added), true);
        }
    }

    /// Replicas would keep the number of the request.
    fn propagate_if_capped(&self, call: &mut Call<'_>) {
        let Some(read) = self.entries_read.filter(|_| self.is_capped) else { return };
        let mut words: Vec<&[u8]> = vec![b"XGROUP", call.arg(1), call.arg(2), call.arg(3), call.arg(4)];
        words.extend(self.make_stream.then_some(&b"MKSTREAM"[..]));
        words.push(b"ENTRIESREAD");
        call.propagate_with_number(&words, read);
    }
}

/// The position that a group gets.
#[derive(Clone, Copy)]
enum Position {
    /// `$`: the last entry of the stream.
    Last,
    At(StreamId),
}

impl Position {
    fn parse(text: &[u8], ends: bool) -> Result<Position, Failure> {
        match text {
            b"$" => Ok(Position::Last),
            _ if ends => ids::id_or_end(text, 0).map(Position::At),
            _ => ids::id(text).map(Position::At),
        }
    }

    fn resolve(self, stream: &Stream) -> StreamId {
        match self {
            Position::Last => stream.log().figures().last_id,
            Position::At(id) => id,
        }
    }
}

const SETID: Command = Command {
    name: "xgroup|setid",
    arity: -5,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(2, &[RW, UPDATE])],
    summary: "Sets the last delivered ID of a consumer group.",
    syntax: "key group <id | $> [ENTRIESREAD entries-read]",
    handler: set_id,
    ..BASE
};

fn set_id(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut options = Options::parse(call, false)?;
    let (key, text) = (call.key(2), call.arg(4));
    let misfit = (call.len() > 7).then(|| Failure::subcommand("xgroup", call.arg(1)));
    edit(call, &key, GroupUse::Manage, |stream, name| {
        options.cap(stream);
        let last_id = stream.log().figures().last_id;
        let mut group = stream.edit_group(name)?;
        Some(misfit.map_or_else(|| Position::parse(text, true), Err).map(|position| {
            group.last_id = if let Position::At(id) = position { id } else { last_id };
            group.entries_read = options.entries_read;
        }))
    })??;
    call.on_group_moved(&key, call.arg(3));
    call.record_stream(&key, StreamEdit::Group(call.arg(3)));
    options.propagate_if_capped(call);
    propagate(call, "xgroup-setid", &key);
    call.reply.ok();
    Ok(())
}

/// Edits the stream at a key. The edit gets the group's name, which is the next argument, and returns `None`
/// if there is no such group. Fails if the key or the group does not exist.
fn edit<R>(
    call: &mut Call<'_>,
    key: &Key<'_>,
    used: GroupUse<'_>,
    edit: impl FnOnce(&mut Stream, &[u8]) -> Option<R>,
) -> Result<R, Failure> {
    let name = call.arg(3);
    let edited = call.edit_group(key, (name, used), |stream, _, _| edit(stream, name))?;
    edited.ok_or_else(no_key)?.ok_or_else(|| no_group(key.bytes, name))
}

const DESTROY: Command = Command {
    name: "xgroup|destroy",
    arity: 4,
    flags: &[Flag::Write],
    keys: DELETES,
    summary: "Deletes a consumer group.",
    complexity: "O(N) with N pending entries in the group",
    syntax: "key group",
    handler: destroy,
    ..BASE
};

fn destroy(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(2);
    let removed = edit(call, &key, GroupUse::Manage, |stream, name| Some(stream.groups_mut().remove(name)))?;
    if removed {
        call.record_stream(&key, StreamEdit::Group(call.arg(3)));
        propagate(call, "xgroup-destroy", &key);
        // Clients that wait for the group must get an error, because it no longer exists.
        call.ready(&key);
    }
    call.reply.integer(i64::from(removed));
    Ok(())
}

const CREATECONSUMER: Command = Command {
    name: "xgroup|createconsumer",
    arity: 5,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: INSERTS,
    since: "6.2.0",
    summary: "Adds a consumer to a group, without reading entries.",
    syntax: "key group consumer",
    handler: create_consumer,
    ..BASE
};

fn create_consumer(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, consumer, now_ms) = (call.key(2), call.arg(4), call.stamp_ms());
    let created = edit_group(call, &key, GroupUse::Consume(consumer), |mut group| {
        group.consumer_or_new(consumer, now_ms).1
    })?;
    if created {
        call.record_stream(&key, StreamEdit::Consumer(call.arg(3), consumer));
        propagate(call, "xgroup-createconsumer", &key);
    }
    call.reply.integer(i64::from(created));
    Ok(())
}

fn edit_group<R>(
    call: &mut Call<'_>,
    key: &Key<'_>,
    used: GroupUse<'_>,
    change: impl FnOnce(GroupEdit<'_>) -> R,
) -> Result<R, Failure> {
    edit(call, key, used, |stream, name| stream.edit_group(name).map(change))
}

const DELCONSUMER: Command = Command {
    name: "xgroup|delconsumer",
    arity: 5,
    flags: &[Flag::Write],
    keys: DELETES,
    summary: "Deletes a consumer and returns the number of its pending entries.",
    complexity: "O(N log P) with N pending entries of the consumer and P of the group",
    syntax: "key group consumer",
    handler: remove_consumer,
    ..BASE
};

fn remove_consumer(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, consumer) = (call.key(2), call.arg(4));
    let (is_in_region, mut pending) = (call.is_in_region(), Vec::new());
    let removed = edit_group(call, &key, GroupUse::Manage, |mut group| {
        let found = group.find_consumer(consumer).filter(|_| is_in_region);
        pending.extend(found.into_iter().flat_map(|it| group.consumer(it).pending_from(StreamId::MIN)));
        group.remove_consumer(consumer)
    })?;
    if removed.is_some() {
        call.record_stream(&key, StreamEdit::Pending(call.arg(3), &pending));
        call.record_stream(&key, StreamEdit::Consumer(call.arg(3), consumer));
        propagate(call, "xgroup-delconsumer", &key);
    }
    call.reply.integer(removed.unwrap_or(0) as i64);
    Ok(())
}
