//! FT.SUGADD, FT.SUGGET, FT.SUGDEL and FT.SUGLEN.

use seawall_base::text::{parse_f64, parse_i64};
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RO, RW, UPDATE};
use seawall_engine::{Call, Failure};
use seawall_search_query::error::{Error, shown};

use super::common::{READ, failure, words};
use crate::arguments::{Arguments, MISSING, OUT_OF_BOUNDS, WRONG_TYPE, keyword};
use crate::suggestions::{Completion, Entry, Options, Suggestions, character_count};

const DEFAULT_COUNT: usize = 5;
const PREFIX_CHARACTERS_MAX: usize = 99;
const PREFIX_BYTES_MAX: usize = 199;
/// A payload is saved and loaded in one step.
const PAYLOAD_BYTES_MAX: usize = 1 << 20;

pub const SUGADD: Command = Command {
    name: "ft.sugadd",
    arity: -4,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    summary: "Adds a suggestion for auto-completion, or changes its score.",
    complexity: "O(log(N)) where N is the number of suggestions",
    syntax: "key string score [INCR] [PAYLOAD payload]",
    handler: add,
    ..READ
};

pub const SUGDEL: Command = Command {
    name: "ft.sugdel",
    arity: 3,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    summary: "Deletes a suggestion.",
    syntax: "key string",
    handler: delete,
    ..SUGADD
};

pub const SUGGET: Command = Command {
    name: "ft.sugget",
    arity: -3,
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns the best suggestions that begin with a prefix.",
    complexity: "O(N) where N is the number of suggestions with the prefix, or of all with FUZZY",
    syntax: "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX count] [TRIM]",
    handler: get,
    ..READ
};

pub const SUGLEN: Command = Command {
    name: "ft.suglen",
    arity: 2,
    summary: "Returns the number of suggestions.",
    complexity: "O(1)",
    syntax: "key",
    handler: len,
    ..SUGGET
};

fn add(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, options) = (call.key(1), words(call, 4)?);
    let (is_increment, payload) = add_options(Arguments::new(&options)).map_err(failure)?;
    if payload.len() > PAYLOAD_BYTES_MAX && !call.is_applying() {
        return Err(Failure::new(format!("Invalid payload: the limit is {PAYLOAD_BYTES_MAX} bytes")));
    }
    let score = parse_f64(call.arg(3)).ok_or(Failure::fixed("ERR invalid score"))? as f32;
    let entry = Entry::new(call.arg(2), score, payload).filter(|_| score != 0.0);
    call.edit_or_create(&key, |all: &mut Suggestions, around| {
        if let Some(entry) = entry {
            all.add(entry, is_increment);
        }
        around.reply.integer(all.len() as i64);
    })?;
    call.changed_quietly(&key);
    propagate_public_name(call);
    Ok(())
}

/// RediSearch 2 and earlier versions of Seawall do not know `_FT.SUGADD` or `_FT.SUGDEL`, and may get this node's effects.
fn propagate_public_name(call: &mut Call<'_>) {
    if let Some(name) = call.original_name().strip_prefix(b"_") {
        let words = Vec::from_iter([name].into_iter().chain(call.request.iter_from(1)));
        call.propagate(&words);
    }
}

/// INCR and the payload.
fn add_options(mut rest: Arguments<'_>) -> Result<(bool, &[u8]), Error> {
    let (mut is_increment, mut payload) = (false, &b""[..]);
    while let Some(word) = rest.next() {
        match &keyword(word)[..] {
            b"INCR" => is_increment = true,
            b"PAYLOAD" => {
                payload = rest.next().ok_or("Invalid payload: Expected an argument, but none provided")?
            }
            _ => return Err(format!("Unknown argument `{}`", shown(word)).into()),
        }
    }
    Ok((is_increment, payload))
}

fn delete(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, text) = (call.key(1), call.arg(2));
    let is_deleted =
        call.edit(&key, |all: &mut Suggestions, _| all.remove(text))?.is_some_and(|it| it.result);
    if is_deleted {
        call.changed_quietly(&key);
        propagate_public_name(call);
    }
    call.reply.integer(is_deleted.into());
    Ok(())
}

fn len(call: &mut Call<'_>) -> Result<(), Failure> {
    let (all, reply) = call.read_as::<Suggestions>(&call.key(1))?;
    reply.integer(all.map_or(0, Suggestions::len) as i64);
    Ok(())
}

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let prefix = checked_prefix(call.arg(2))?;
    let options = get_options(Arguments::new(&words(call, 3)?)).map_err(failure)?;
    match call.read_as::<Suggestions>(&call.key(1))?.0.cloned() {
        Some(all) => call.read_in_slices(Completion::new(all, prefix, options)),
        None => call.reply.array(0),
    }
    Ok(())
}

fn checked_prefix(prefix: &[u8]) -> Result<&[u8], Failure> {
    if prefix.len() > PREFIX_BYTES_MAX {
        return Err(Failure::fixed("Invalid query length"));
    }
    if character_count(prefix) > PREFIX_CHARACTERS_MAX {
        Err(Failure::fixed("Invalid query"))
    } else {
        Ok(prefix)
    }
}

fn get_options(mut rest: Arguments<'_>) -> Result<Options, Error> {
    let mut options = Options { most: DEFAULT_COUNT, ..Options::default() };
    while let Some(word) = rest.next() {
        match &keyword(word)[..] {
            b"FUZZY" => options.is_fuzzy = true,
            b"WITHSCORES" => options.has_scores = true,
            b"WITHPAYLOADS" => options.has_payloads = true,
            b"TRIM" => options.is_trimmed = true,
            b"MAX" => options.most = most(rest.next()).map_err(|reason| format!("MAX: {reason}"))?,
            b"OPTIMIZE" => {}
            _ => return Err(format!("Unrecognized argument: {}", shown(word)).into()),
        }
    }
    Ok(options)
}

fn most(word: Option<&[u8]>) -> Result<usize, &'static str> {
    let number = parse_i64(word.ok_or(MISSING)?).ok_or(WRONG_TYPE)?;
    usize::try_from(number).ok().filter(|it| *it > 0).ok_or(OUT_OF_BOUNDS)
}
