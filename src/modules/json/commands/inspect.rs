//! Reads that tell something about each match: its type, length, names, size, or where an element is.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::RO;
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Node as _, SelectError, View};

use super::arguments::{self, integer};
use super::base::READ;
use super::errors::{
    EXPECTED_ARRAY, EXPECTED_OBJECT, EXPECTED_STRING, NO_ARRAY, NO_KEY, NO_OBJECT, NO_PATH, failure,
};
use super::reading::{Instead, Question, Request, Subject, answer};
use super::rules::Rules;
use crate::stored::Node;

pub const TYPE: Command = Command {
    name: "json.type",
    summary: "Returns the types of the values at a path.",
    handler: type_of,
    ..READ
};

pub const STRLEN: Command = Command {
    name: "json.strlen",
    summary: "Returns the lengths in bytes of the strings at a path.",
    handler: strlen,
    ..READ
};

pub const ARRLEN: Command = Command {
    name: "json.arrlen",
    summary: "Returns the lengths of the arrays at a path.",
    handler: arrlen,
    ..READ
};

pub const OBJLEN: Command = Command {
    name: "json.objlen",
    summary: "Returns the numbers of members of the objects at a path.",
    handler: objlen,
    ..READ
};

pub const OBJKEYS: Command = Command {
    name: "json.objkeys",
    summary: "Returns the names in the objects at a path.",
    handler: objkeys,
    ..READ
};

pub const ARRINDEX: Command = Command {
    name: "json.arrindex",
    arity: -4,
    summary: "Returns the first index of a value in the arrays at a path.",
    syntax: "key path value [start [stop]]",
    handler: arrindex,
    ..READ
};

pub const DEBUG: Command = Command {
    name: "json.debug",
    flags: &[Flag::ReadOnly, Flag::NoMandatoryKeys],
    keys: &[KeySpec::one(2, &[RO])],
    summary: "Returns the memory, the depth or the number of values of a document.",
    syntax: "subcommand [key [path]]",
    tips: &["dont_cache"],
    handler: debug,
    ..READ
};

/// What a command answers in the cases for which RedisJSON has no common rule.
struct Cases {
    no_key: Instead,
    legacy_no_key: Instead,
    legacy_no_match: Instead,
    legacy_wrong_kind: Failure,
    /// In RESP3 the reply stands in a further array.
    is_wrapped: bool,
}

const USUAL: Cases = Cases {
    no_key: Instead::Error(NO_KEY),
    legacy_no_key: Instead::Null,
    legacy_no_match: Instead::Error(NO_PATH),
    legacy_wrong_kind: NO_PATH,
    is_wrapped: false,
};

/// Answers for the matches of the path that follows the key.
fn describe(call: &mut Call<'_>, key_at: usize, cases: Cases, question: Question) -> Result<(), Failure> {
    let (path, start) = (arguments::path(call, key_at + 1), call.reply.position());
    let is_legacy =
        path.as_ref().map_or_else(|_| arguments::is_legacy(call, key_at + 1), |path| path.is_legacy());
    let Cases { no_key, legacy_no_key, legacy_no_match, legacy_wrong_kind, is_wrapped } = cases;
    let first = match &path {
        Ok(path) if path.is_computed() => Err(Instead::Error(failure(SelectError::Computed))),
        Ok(path) => Ok(path),
        Err(_) if is_legacy && matches!(legacy_no_match, Instead::Null) => Err(Instead::Null),
        Err(failure) => Err(Instead::Error(failure.clone())),
    };
    if is_wrapped && call.reply.version() == Version::Resp3 {
        call.reply.array(1);
    }
    let request = Request { question, style: None, is_legacy, legacy_no_match, legacy_wrong_kind };
    let no_key = if is_legacy { legacy_no_key } else { no_key };
    let subject = Subject { key_at, no_key, first, others: &[], is_listed: false, start };
    answer(call, subject, request).inspect_err(|_| call.reply.rewind(start))
}

/// Answers with a number for each match of the right kind.
fn measure(
    call: &mut Call<'_>,
    key_at: usize,
    cases: Cases,
    of: fn(Node<'_>) -> Option<usize>,
) -> Result<(), Failure> {
    describe(call, key_at, cases, Question::Number(of))
}

fn type_name(view: View<'_>) -> &'static str {
    match view {
        View::Null => "null",
        View::Bool(_) => "boolean",
        View::Int(_) | View::Uint(_) => "integer",
        View::Float(_) => "number",
        View::Text(_) => "string",
        View::Array => "array",
        View::Object => "object",
    }
}

fn type_of(call: &mut Call<'_>) -> Result<(), Failure> {
    let cases = Cases { no_key: Instead::Null, legacy_no_match: Instead::Null, is_wrapped: true, ..USUAL };
    describe(call, 1, cases, Question::Word(type_name))
}

fn strlen(call: &mut Call<'_>) -> Result<(), Failure> {
    let cases = Cases { legacy_wrong_kind: EXPECTED_STRING, ..USUAL };
    measure(call, 1, cases, |node| if let View::Text(text) = node.view() { Some(text.len()) } else { None })
}

fn arrlen(call: &mut Call<'_>) -> Result<(), Failure> {
    let cases = Cases { legacy_wrong_kind: NO_ARRAY, ..USUAL };
    measure(call, 1, cases, |node| (node.view() == View::Array).then(|| node.child_count()))
}

fn objlen(call: &mut Call<'_>) -> Result<(), Failure> {
    let (no_key, legacy_no_match) = (Instead::Error(NO_OBJECT), Instead::Null);
    let cases = Cases { no_key, legacy_no_match, legacy_wrong_kind: EXPECTED_OBJECT, ..USUAL };
    measure(call, 1, cases, |node| (node.view() == View::Object).then(|| node.child_count()))
}

fn objkeys(call: &mut Call<'_>) -> Result<(), Failure> {
    let cases = Cases { legacy_no_match: Instead::Null, legacy_wrong_kind: NO_OBJECT, ..USUAL };
    describe(call, 1, cases, Question::Names)
}

fn arrindex(call: &mut Call<'_>) -> Result<(), Failure> {
    let [start, end] = [4, 5].map(|at| if at < call.len() { integer(call, at) } else { Ok(0) });
    let (start, end) = (start?, end?);
    if call.len() > 6 {
        return Err(Failure::arity(ARRINDEX.name));
    }
    let wanted = Rules::of(call).parse_operand(call.arg(3))?.value;
    let (no_key, legacy_no_key) = (Instead::Error(NO_PATH), Instead::Error(NO_PATH));
    let cases = Cases { no_key, legacy_no_key, legacy_wrong_kind: EXPECTED_ARRAY, ..USUAL };
    describe(call, 1, cases, Question::Index { wanted, start, end })
}

fn debug(call: &mut Call<'_>) -> Result<(), Failure> {
    let cases = Cases { no_key: Instead::Empty, legacy_no_key: Instead::Zero, ..USUAL };
    let walk =
        |call: &mut Call<'_>, question| describe(call, 2, Cases { no_key: Instead::Null, ..USUAL }, question);
    match ["memory", "fields", "depth", "help"].into_iter().find(|word| call.arg_is(1, word)) {
        None => Err(Failure::fixed("ERR unknown subcommand - try `JSON.DEBUG HELP`")),
        Some("help") => help(&mut call.reply),
        Some(_) if call.len() < 3 => Err(Failure::arity(DEBUG.name)),
        Some("memory") => measure(call, 2, cases, |node| Some(node.memory_bytes())),
        Some("fields") => walk(call, Question::Fields),
        Some(_) => walk(call, Question::Depth),
    }
}

fn help(reply: &mut Reply<'_>) -> Result<(), Failure> {
    reply.array(2);
    reply.bulk(b"MEMORY <key> [path] - reports memory usage");
    reply.bulk(b"HELP                - this message");
    Ok(())
}
