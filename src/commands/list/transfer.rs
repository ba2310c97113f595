//! LMOVE, RPOPLPUSH, BLMOVE and BRPOPLPUSH: they move an element to another list. The last two wait for an
//! element.

use std::time::Duration;

use seawall_data::keyspace::{Key, Kind, Value};
use seawall_data::types::List;
use seawall_data::types::list::End;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, INSERT, RW};
use seawall_engine::regions::ListEdit;
use seawall_engine::{Call, Class, Failure, LookupFlags, Nothing, Wait};

use super::words::{BASE, end, limits, popped, pushed, report_loss, write};
use crate::timeout;

pub(super) const TRANSFER: Command = Command {
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE]), KeySpec::one(2, &[RW, INSERT])],
    ..BASE
};

pub(super) const WAITING: Command =
    Command { flags: &[Flag::Write, Flag::DenyOom, Flag::Blocking], ..TRANSFER };

pub(super) const LMOVE: Command = Command {
    name: "lmove",
    arity: 5,
    since: "6.2.0",
    summary: "Moves an element from the head or tail of a list to the head or tail of another, and returns it.",
    syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
    handler: lmove,
    ..TRANSFER
};

fn lmove(call: &mut Call<'_>) -> Result<(), Failure> {
    let ends = (end(call, 3)?, end(call, 4)?);
    transfer_or_null(call, ends)
}

pub(super) const RPOPLPUSH: Command = Command {
    name: "rpoplpush",
    arity: 3,
    since: "1.2.0",
    summary: "Moves an element from the tail of a list to the head of another, and returns it.",
    syntax: "source destination",
    handler: |call| transfer_or_null(call, (End::Back, End::Front)),
    ..TRANSFER
};

fn transfer_or_null(call: &mut Call<'_>, ends: (End, End)) -> Result<(), Failure> {
    if !transfer(call, ends)? {
        call.reply.null();
    }
    Ok(())
}

pub(super) const BLMOVE: Command = Command {
    name: "blmove",
    arity: 6,
    since: "6.2.0",
    summary: "Moves an element between the ends of two lists and returns it, or waits for one.",
    syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout:double",
    handler: blmove,
    ..WAITING
};

fn blmove(call: &mut Call<'_>) -> Result<(), Failure> {
    let ends = (end(call, 3)?, end(call, 4)?);
    let timeout = timeout::seconds(call, 5)?;
    if transfer(call, ends)? {
        call.propagate(&[b"LMOVE", call.arg(1), call.arg(2), call.arg(3), call.arg(4)]);
    } else {
        wait(call, timeout);
    }
    Ok(())
}

pub(super) const BRPOPLPUSH: Command = Command {
    name: "brpoplpush",
    arity: 4,
    since: "2.2.0",
    summary: "Moves an element from the tail of a list to the head of another and returns it, or waits for one.",
    syntax: "source destination timeout:double",
    handler: brpoplpush,
    ..WAITING
};

fn brpoplpush(call: &mut Call<'_>) -> Result<(), Failure> {
    let timeout = timeout::seconds(call, 3)?;
    if transfer(call, (End::Back, End::Front))? {
        call.propagate(&[b"RPOPLPUSH", call.arg(1), call.arg(2)]);
    } else {
        wait(call, timeout);
    }
    Ok(())
}

/// Blocks the client until the source may hold a list. Within a transaction or script, which cannot block,
/// the reply is a plain null. After a timeout it is a null array, as in Redis.
fn wait(call: &mut Call<'_>, timeout: Option<Duration>) {
    let (keys, on_timeout) = (vec![call.arg(1).to_vec()], Nothing::NullArray);
    if call.may_block() {
        call.block(Wait { keys, timeout, on_timeout, request: None, wants_loss: false });
    } else {
        call.reply.null();
    }
}

/// Moves an element from the list at argument 1 to the one at argument 2, and replies with it. Returns
/// `false` if there is no element.
fn transfer(call: &mut Call<'_>, (from, to): (End, End)) -> Result<bool, Failure> {
    let (source, destination) = (call.key(1), call.key(2));
    if source.bytes == destination.bytes {
        return rotate(call, &source, (from, to));
    }
    if !has_list(call, &source)? {
        return Ok(false);
    }
    // Check the destination first: an element that cannot be stored must not be removed from the source.
    has_list(call, &destination).inspect_err(|_| call.note_access(&source))?;
    let mut text = Vec::new();
    let edited = call.edit(&source, |list: &mut List, around| {
        list.pop(from, 1, limits(around.config), |item| text = item.to_vec());
    })?;
    let removed = edited.is_some_and(|edited| edited.removed);
    call.record_list(&source, ListEdit::Popped(from, 1));
    push(call, &destination, to, &text)?;
    report_loss(call, popped(from), &source, removed);
    Ok(true)
}

/// Whether a key exists. Fails if it holds another type than a list.
pub(super) fn has_list(call: &mut Call<'_>, key: &Key<'_>) -> Result<bool, Failure> {
    match call.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()) {
        None => return Ok(false),
        Some(Value::Object(object)) if List::of(object).is_some() => return Ok(true),
        Some(_) => {}
    }
    call.note_access(key);
    Err(Failure::WRONG_TYPE)
}

/// Moves an element from one end of a list to an end of the same list.
fn rotate(call: &mut Call<'_>, key: &Key<'_>, (from, to): (End, End)) -> Result<bool, Failure> {
    let edited = call.edit(key, |list: &mut List, around| {
        list.rotate(from, to, limits(around.config), |item| write(around.reply, item));
    })?;
    if edited.is_none() {
        return Ok(false);
    }
    call.record_list(key, ListEdit::Popped(from, 1));
    call.record_list(key, ListEdit::Pushed(to, 1));
    call.changed(Class::List, pushed(to), key);
    call.event(Class::List, popped(from), key);
    Ok(true)
}

fn push(call: &mut Call<'_>, key: &Key<'_>, end: End, text: &[u8]) -> Result<(), Failure> {
    call.edit_or_create(key, |list: &mut List, around| {
        list.push(end, std::iter::once(text), limits(around.config));
        around.reply.bulk(text);
    })?;
    call.record_list(key, ListEdit::Pushed(end, 1));
    call.changed(Class::List, pushed(end), key);
    Ok(())
}
