//! Changing arrays.

use std::ops::Range;

use seawall_base::protocol::reply::Version;
use seawall_engine::command::Command;
use seawall_engine::regions::DocumentEdit;
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Node as _, View};

use super::arguments::{self, clamp_index, integer};
use super::base::{ADD, WRITE};
use super::errors::{FORMAT_IN_RESP2, NO_ARRAY, WRONG_REPLY_FORMAT};
use super::matches::Purpose;
use super::origin::Origin;
use super::reading::{Form, render};
use super::rules::{Addition, Rules};
use super::writing::{Outcome, Write, reply_count, reply_each};
use crate::stored::{Node, Secret, Value};

pub const ARRAPPEND: Command = Command {
    name: "json.arrappend",
    arity: -3,
    summary: "Appends values to the arrays at a path.",
    syntax: "key path value [value ...]",
    handler: |call| insert(call, "json.arrappend", None, 3),
    ..ADD
};

pub const ARRINSERT: Command = Command {
    name: "json.arrinsert",
    arity: -5,
    summary: "Inserts values before an index in the arrays at a path.",
    syntax: "key path index value [value ...]",
    handler: |call| insert(call, "json.arrinsert", Some(integer(call, 3)?), 4),
    ..ADD
};

pub const ARRPOP: Command = Command {
    name: "json.arrpop",
    summary: "Removes an element from the arrays at a path, and returns it.",
    syntax: "key [FORMAT <STRINGS | EXPAND1 | EXPAND>] [path [index]]",
    handler: arrpop,
    ..WRITE
};

pub const ARRTRIM: Command = Command {
    name: "json.arrtrim",
    arity: 5,
    summary: "Keeps only a range of the elements of the arrays at a path.",
    syntax: "key path start stop",
    handler: arrtrim,
    ..WRITE
};

fn is_array(view: View<'_>) -> bool {
    view == View::Array
}

/// The values from an argument to the end.
fn elements(call: &Call<'_>, first: usize, rules: &Rules) -> Result<(Vec<Value>, Addition), Failure> {
    let (mut values, mut addition) = (Vec::new(), Addition::default());
    for text in (first..call.len()).map(|at| call.arg(at)) {
        let parsed = rules.parse(text, None)?;
        addition = addition.and_element(Addition::of(&parsed, text));
        values.push(parsed.value);
    }
    Ok((values, addition))
}

/// An index that may count from the end, or be just behind it.
fn position(index: i64, len: usize) -> Result<usize, Failure> {
    let from_start = if index < 0 { index + len as i64 } else { index };
    usize::try_from(from_start).ok().filter(|it| *it <= len).ok_or(Failure::fixed("ERR index out of bounds"))
}

/// Without an index it appends.
fn insert(call: &mut Call<'_>, name: &'static str, index: Option<i64>, first: usize) -> Result<(), Failure> {
    (first < call.len()).then_some(()).ok_or_else(|| Failure::arity(name))?;
    let rules = Rules::of(call);
    let ((values, addition), path) = (elements(call, first, &rules)?, arguments::path(call, 2)?);
    let mut write = Write { addition, ..Write::new(call, name, &rules, &path) };
    // Valkey takes any negative index in an empty array.
    let is_lenient = rules.origins.any(|it| it == Origin::Valkey) && index.is_some_and(i64::is_negative);
    write.is_portable &= !is_lenient;
    let purpose = if index.is_some() { Purpose::Move } else { Purpose::Change(is_array) };
    let results = write.change_each(call, &path, purpose, &mut |array| {
        let len = array.node().child_count();
        let start = index.filter(|_| !is_lenient || len > 0).map_or(Ok(len), |index| position(index, len))?;
        values.iter().zip(start..).for_each(|(value, at)| array.insert(at, value.node(), rules.secret));
        let edit = DocumentEdit::Inserted { at: start, count: values.len() };
        Ok((len + values.len(), Outcome::Edited(edit, !is_lenient || len > 0)))
    })?;
    reply_each(&mut call.reply, &path, results, NO_ARRAY, reply_count)
}

/// The form of the reply, and the position of the path.
fn pop_form(call: &Call<'_>) -> Result<(Form, usize), Failure> {
    if call.len() < 4 || !call.arg_is(2, "format") {
        return Ok((Form::Text, 2));
    }
    let form = Form::named(call.arg(3), b"STRINGS").ok_or(WRONG_REPLY_FORMAT)?;
    match call.reply.version() {
        Version::Resp2 if !call.is_applying() => Err(FORMAT_IN_RESP2),
        _ if form != Form::Text && arguments::is_legacy(call, 4) => {
            Err(Failure::fixed("Legacy paths are supported only with FORMAT STRINGS"))
        }
        _ => Ok((form, 4)),
    }
}

/// As in Redis, an index that is no integer means the last element. Replicas get neither that nor FORMAT.
fn arrpop(call: &mut Call<'_>) -> Result<(), Failure> {
    let (rules, (form, path_at)) = (Rules::of(call), pop_form(call)?);
    let path = arguments::path(call, path_at)?;
    let index = (path_at + 1 < call.len()).then(|| call.integer(path_at + 1).ok()).flatten().unwrap_or(-1);
    let mut digits = itoa::Buffer::new();
    let command = [b"JSON.ARRPOP", call.arg(1), path.text(), digits.format(index).as_bytes()];
    let write = Write { command: Some(&command), ..Write::new(call, ARRPOP.name, &rules, &path) };
    // The reply is made first, since it may exceed the budget.
    let version = call.reply.version();
    let answer = |element: Node<'_>| render(element, form, version, |steps, bytes| rules.pay(steps, bytes));
    let results = write
        .change_each(call, &path, Purpose::Move, &mut |array| pop(array, index, rules.secret, answer))?;
    reply_each(&mut call.reply, &path, results, NO_ARRAY, |reply, popped| match popped {
        Some(bytes) => reply.out().extend_from_slice(&bytes),
        None => reply.null(),
    })
}

fn pop<R>(
    array: &mut Value,
    index: i64,
    secret: Secret,
    answer: impl Fn(Node<'_>) -> Result<R, Failure>,
) -> Result<(Option<R>, Outcome), Failure> {
    let index = clamp_index(index, array.node().child_count());
    let Some(popped) = array.node().element(index).map(answer).transpose()? else {
        return Ok((None, Outcome::Nothing));
    };
    array.remove_elements(std::slice::from_ref(&(index..index + 1)), secret);
    Ok((Some(popped), Outcome::Edited(DocumentEdit::Popped(index), true)))
}

/// To Valkey a negative start is 0, and a negative stop keeps nothing. So replicas get neither.
fn arrtrim(call: &mut Call<'_>) -> Result<(), Failure> {
    let (start, stop) = (integer(call, 3)?, integer(call, 4)?);
    let (rules, path) = (Rules::of(call), arguments::path(call, 2)?);
    let mut write = Write::new(call, ARRTRIM.name, &rules, &path);
    write.is_portable &= start >= 0 && stop >= 0;
    let results = write.change_each(call, &path, Purpose::Move, &mut |array| {
        let kept = rules.origins.agreed(|origin| kept(array.node().child_count(), start, stop, origin))?;
        Ok(trim(array, kept, rules.secret))
    })?;
    reply_each(&mut call.reply, &path, results, NO_ARRAY, reply_count)
}

/// Both ends are included, and clamped. But a start beyond the end keeps nothing.
fn kept(len: usize, start: i64, stop: i64, origin: Origin) -> Range<usize> {
    let start = match origin {
        Origin::Valkey if stop < 0 => i64::MAX,
        Origin::Valkey => start.max(0),
        _ => start,
    };
    let first = if start >= len as i64 { len } else { clamp_index(start, len) };
    Some(first..(clamp_index(stop, len) + 1).min(len)).filter(|it| !it.is_empty()).unwrap_or(0..0)
}

fn trim(array: &mut Value, kept: Range<usize>, secret: Secret) -> (usize, Outcome) {
    let (len, first) = (array.node().child_count(), kept.start);
    if kept.len() == len {
        return (len, Outcome::Same);
    }
    let removed: Vec<_> =
        [0..kept.start, kept.end..len].into_iter().filter(|range| !range.is_empty()).collect();
    array.remove_elements(&removed, secret);
    (
        kept.len(),
        if kept.is_empty() { Outcome::Trimmed(len, len) } else { Outcome::Trimmed(first, kept.end - 1) },
    )
}
