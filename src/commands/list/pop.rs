//! LPOP and RPOP.

use seawall_base::protocol::reply::Reply;
use seawall_data::types::list::{End, ListRef};
use seawall_data::types::{List, Payload, View};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RW};
use seawall_engine::regions::ListEdit;
use seawall_engine::{Around, Call, Failure};

use super::words::{BASE, limits, popped, report_loss, write, write_range};

/// A longer reply that nobody reads is left out.
const UNREAD_BYTES_MAX: usize = 1 << 20;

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
        Some(edited) => {
            call.record_list(&key, ListEdit::Popped(end, 1));
            report_loss(call, popped(end), &key, edited.removed);
        }
        None => call.reply.null(),
    }
    Ok(())
}

fn pop_several(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    let (key, count, is_unread) = (call.key(1), count(call)?, call.is_reply_unread());
    let edited =
        call.edit(&key, |list: &mut List, around| pop_array(list, (end, count), is_unread, around))?;
    match edited {
        None => call.reply.null_array(),
        Some(_) if count == 0 => {}
        Some(edited) => {
            let count = edited.result?;
            call.record_list(&key, ListEdit::Popped(end, count));
            report_loss(call, popped(end), &key, edited.removed);
            call.count_elements(count);
        }
    }
    Ok(())
}

fn count(call: &Call<'_>) -> Result<usize, Failure> {
    let count = call.integer(2).ok().and_then(|count| usize::try_from(count).ok());
    count.ok_or(Failure::fixed("ERR value is out of range, must be positive"))
}

/// Pops up to `count` elements and writes them as an array. Returns how many there were. A list with cold blocks can be
/// larger than the memory, so none is removed before the reply has them all.
pub(super) fn pop_array(
    list: &mut List,
    (end, count): (End, usize),
    is_unread: bool,
    around: &mut Around<'_, '_>,
) -> Result<usize, Failure> {
    let len = list.view().len();
    let count = count.min(len);
    write_popped(around.reply, list.view(), (end, count), is_unread)?;
    match (count, end) {
        (0 | 1, _) => list.pop(end, count, limits(around.config), |_| ()),
        (_, End::Front) => _ = list.trim(count..len, limits(around.config)),
        (_, End::Back) => _ = list.trim(0..len - count, limits(around.config)),
    }
    Ok(count)
}

fn write_popped(
    reply: &mut Reply<'_>,
    list: ListRef<'_>,
    (end, count): (End, usize),
    is_unread: bool,
) -> Result<(), Failure> {
    let start = reply.position();
    if is_unread {
        reply.set_limit(start + UNREAD_BYTES_MAX);
    }
    write_range(reply, list, (end, 0..count), 0);
    reply.check_limit(start);
    if is_unread && reply.missing_bytes() > 0 {
        reply.lift_limit();
        reply.rewind(start);
        reply.null_array();
    }
    if reply.missing_bytes() > 0 { Err(Failure::OVER_BUDGET) } else { Ok(()) }
}
