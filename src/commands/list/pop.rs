//! LPOP and RPOP.

use seawall_data::types::list::End;
use seawall_data::types::{List, Payload, View};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RW};
use seawall_engine::{Around, Call, Failure};

use super::words::{BASE, limits, popped, report_loss, write};

const POP: Command = Command {
    arity: -2,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE])],
    complexity: "O(N) with the number of removed elements",
    syntax: "key [count]",
    ..BASE
};

pub(super) const LPOP: Command = Command {
    name: "lpop",
    summary: "Removes and returns elements from the head of a list.",
    handler: |call| pop(call, End::Front, "lpop"),
    ..POP
};

pub(super) const RPOP: Command = Command {
    name: "rpop",
    summary: "Removes and returns elements from the tail of a list.",
    handler: |call| pop(call, End::Back, "rpop"),
    ..POP
};

fn pop(call: &mut Call<'_>, end: End, name: &str) -> Result<(), Failure> {
    match call.len() {
        2 => pop_one(call, end),
        3 => pop_several(call, end),
        _ => Err(Failure::arity(name)),
    }
}

fn pop_one(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    let key = call.key(1);
    let edited = call.edit(&key, |list: &mut List, around| {
        list.pop(end, 1, limits(around.config), |item| write(around.reply, item));
    })?;
    match edited {
        Some(edited) => report_loss(call, popped(end), &key, edited.removed),
        None => call.reply.null(),
    }
    Ok(())
}

fn pop_several(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    let (key, count) = (call.key(1), count(call)?);
    let edited = call.edit(&key, |list: &mut List, around| pop_array(list, end, count, around))?;
    match edited {
        None => call.reply.null_array(),
        Some(_) if count == 0 => {}
        Some(edited) => {
            report_loss(call, popped(end), &key, edited.removed);
            call.count_elements(edited.result);
        }
    }
    Ok(())
}

fn count(call: &Call<'_>) -> Result<usize, Failure> {
    let count = call.integer(2).ok().and_then(|count| usize::try_from(count).ok());
    count.ok_or(Failure::fixed("ERR value is out of range, must be positive"))
}

/// Pops up to `count` elements and writes them as an array. Returns how many there were.
pub(super) fn pop_array(list: &mut List, end: End, count: usize, around: &mut Around<'_, '_>) -> usize {
    let count = count.min(list.view().len());
    around.reply.array(count);
    list.pop(end, count, limits(around.config), |item| write(around.reply, item));
    count
}
