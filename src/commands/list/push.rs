//! LPUSH, RPUSH, LPUSHX and RPUSHX.

use seawall_data::types::list::End;
use seawall_data::types::{List, Payload, View};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{INSERT, RW};
use seawall_engine::regions::ListEdit;
use seawall_engine::{Call, Class, Failure};

use super::words::{BASE, limits, pushed};

const PUSH: Command = Command {
    arity: -3,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    complexity: "O(1) for each element",
    syntax: "key element [element ...]",
    ..BASE
};

pub(super) const LPUSH: Command = Command {
    name: "lpush",
    summary: "Adds elements to the head of a list and returns its new length.",
    handler: |call| push(call, End::Front),
    ..PUSH
};

pub(super) const RPUSH: Command = Command {
    name: "rpush",
    summary: "Adds elements to the tail of a list and returns its new length.",
    handler: |call| push(call, End::Back),
    ..PUSH
};

pub(super) const LPUSHX: Command = Command {
    name: "lpushx",
    since: "2.2.0",
    summary: "Adds elements to the head of a list if the list exists.",
    handler: |call| push_if_there(call, End::Front),
    ..PUSH
};

pub(super) const RPUSHX: Command = Command {
    name: "rpushx",
    since: "2.2.0",
    summary: "Adds elements to the tail of a list if the list exists.",
    handler: |call| push_if_there(call, End::Back),
    ..PUSH
};

fn push(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    call.edit_or_create(&key, |list: &mut List, around| {
        list.push(end, request.iter_from(2), limits(around.config));
        around.reply.integer(list.view().len() as i64);
    })?;
    call.record_list(&key, ListEdit::Pushed(end, request.len() - 2));
    call.changed(Class::List, pushed(end), &key);
    call.count_elements(request.len() - 2);
    Ok(())
}

fn push_if_there(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let edited = call.edit(&key, |list: &mut List, around| {
        list.push(end, request.iter_from(2), limits(around.config));
        around.reply.integer(list.view().len() as i64);
    })?;
    match edited {
        Some(_) => {
            call.record_list(&key, ListEdit::Pushed(end, request.len() - 2));
            call.changed(Class::List, pushed(end), &key);
            call.count_elements(request.len() - 2);
        }
        None => call.reply.integer(0),
    }
    Ok(())
}
