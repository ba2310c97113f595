//! LMPOP, BLMPOP, BLPOP and BRPOP: they pop from the first of several lists that is not empty. The last three
//! wait if all are empty.

use std::ops::Range;
use std::time::Duration;

use seawall_data::types::List;
use seawall_data::types::list::End;
use seawall_engine::command::{Command, Flag, KeySpec, ValueUse};
use seawall_engine::key_flags::{ACCESS, DELETE, RW};
use seawall_engine::regions::ListEdit;
use seawall_engine::{Call, Failure, Nothing, Wait};

use super::pop::pop_array;
use super::words::{BASE, end, limits, pop_command, popped, report_loss, write};
use crate::timeout;

pub(super) const LMPOP: Command = Command {
    name: "lmpop",
    arity: -4,
    value_use: ValueUse::OneAtATime,
    flags: &[Flag::Write, Flag::MovableKeys],
    keys: &[KeySpec::counted(1, 1, &[RW, ACCESS, DELETE])],
    since: "7.0.0",
    summary: "Removes and returns elements of the first list that is not empty.",
    complexity: "O(N+M) with the number N of keys and the number M of removed elements",
    syntax: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    handler: lmpop,
    ..BASE
};

fn lmpop(call: &mut Call<'_>) -> Result<(), Failure> {
    let wanted = Several::parse(call, 1)?;
    if !wanted.pop(call)? {
        call.reply.null_array();
    }
    Ok(())
}

pub(super) const BLMPOP: Command = Command {
    name: "blmpop",
    arity: -5,
    value_use: ValueUse::OneAtATime,
    flags: &[Flag::Write, Flag::Blocking, Flag::MovableKeys],
    keys: &[KeySpec::counted(2, 1, &[RW, ACCESS, DELETE])],
    since: "7.0.0",
    summary: "Removes and returns elements of the first list that is not empty, or waits for one.",
    complexity: "O(N+M) with the number N of keys and the number M of removed elements",
    syntax: "timeout:double numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    handler: blmpop,
    ..BASE
};

fn blmpop(call: &mut Call<'_>) -> Result<(), Failure> {
    let wanted = Several::parse(call, 2)?;
    let timeout = timeout::seconds(call, 1)?;
    if !wanted.pop(call)? {
        wait(call, wanted.keys, timeout);
    }
    Ok(())
}

const BPOP: Command = Command {
    arity: -3,
    flags: &[Flag::Write, Flag::Blocking],
    keys: &[KeySpec::range(1, -2, 1, &[RW, ACCESS, DELETE])],
    since: "2.0.0",
    complexity: "O(N) with the number of keys",
    syntax: "key [key ...] timeout:double",
    ..BASE
};

pub(super) const BLPOP: Command = Command {
    name: "blpop",
    value_use: ValueUse::OneAtATime,
    summary: "Removes and returns the head of the first list that is not empty, or waits for one.",
    handler: |call| bpop(call, End::Front),
    ..BPOP
};

pub(super) const BRPOP: Command = Command {
    name: "brpop",
    value_use: ValueUse::OneAtATime,
    summary: "Removes and returns the tail of the first list that is not empty, or waits for one.",
    handler: |call| bpop(call, End::Back),
    ..BPOP
};

fn bpop(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    let last = call.len() - 1;
    let timeout = timeout::seconds(call, last)?;
    for i in 1..last {
        if pop_with_key(call, i, end)? {
            return Ok(());
        }
    }
    wait(call, 1..last, timeout);
    Ok(())
}

/// Pops an element from the list at argument `i` and replies with its key and the element. Returns `false` if
/// the key does not exist.
fn pop_with_key(call: &mut Call<'_>, i: usize, end: End) -> Result<bool, Failure> {
    let key = call.key(i);
    let edited = call.edit(&key, |list: &mut List, around| {
        around.reply.array(2);
        around.reply.bulk(key.bytes);
        list.pop(end, 1, limits(around.config), |item| write(around.reply, item));
    })?;
    let Some(edited) = edited else { return Ok(false) };
    call.record_list(&key, ListEdit::Popped(end, 1));
    report_loss(call, popped(end), &key, edited.removed);
    call.propagate(&[pop_command(end), key.bytes]);
    Ok(true)
}

/// Blocks the client until one of the keys may hold a list.
fn wait(call: &mut Call<'_>, keys: Range<usize>, timeout: Option<Duration>) {
    let keys = keys.map(|i| call.arg(i).to_vec()).collect();
    let on_timeout = Nothing::NullArray;
    call.block(Wait { keys, timeout, on_timeout, request: None, wants_loss: false });
}

/// The arguments `numkeys key [key ...] LEFT|RIGHT [COUNT count]`.
struct Several {
    /// The range of arguments with keys.
    keys: Range<usize>,
    end: End,
    count: usize,
}

impl Several {
    /// Parses the arguments from `i` on.
    fn parse(call: &Call<'_>, i: usize) -> Result<Several, Failure> {
        let numkeys = positive(call, i, "ERR numkeys should be greater than 0")?;
        let keys = i + 1..(i + 1).saturating_add(numkeys);
        if keys.end >= call.len() {
            return Err(Failure::SYNTAX);
        }
        let (end, options) = (end(call, keys.end)?, keys.end + 1);
        let count = match call.len() - options {
            0 => 1,
            2 if call.arg_is(options, "count") => {
                positive(call, options + 1, "ERR count should be greater than 0")?
            }
            _ => return Err(Failure::SYNTAX),
        };
        Ok(Several { keys, end, count })
    }

    /// Pops from the first list that exists and writes the reply. Returns `false` if there is none.
    fn pop(&self, call: &mut Call<'_>) -> Result<bool, Failure> {
        let is_unread = call.is_reply_unread();
        for i in self.keys.clone() {
            let key = call.key(i);
            let edited = call.edit(&key, |list: &mut List, around| {
                around.reply.array(2);
                around.reply.bulk(key.bytes);
                pop_array(list, (self.end, self.count), is_unread, around)
            })?;
            if let Some(edited) = edited {
                let count = edited.result?;
                call.record_list(&key, ListEdit::Popped(self.end, count));
                let count = itoa::Buffer::new().format(count).as_bytes().to_vec();
                report_loss(call, popped(self.end), &key, edited.removed);
                call.propagate(&[pop_command(self.end), key.bytes, &count]);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Parses argument `i` as a number above 0. `otherwise` is the error.
fn positive(call: &Call<'_>, i: usize, otherwise: &'static str) -> Result<usize, Failure> {
    let number = call.integer(i).ok().and_then(|number| usize::try_from(number).ok());
    number.filter(|number| *number > 0).ok_or(Failure::fixed(otherwise))
}
