//! What the commands share: their description, and indexes and elements as arguments and replies.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::{parse_i64, parse_u64};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::module::Module;
use seawall_engine::{Call, Failure};

use crate::rdb::LOADER;
use crate::store::Span;

static MODULE: Module = Module { loaders: &[LOADER], ..Module::DEFAULT };

pub const READING: Command = Command {
    group: Group::Named("array"),
    categories: &[Category::Named("array")],
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "8.8.0",
    module: Some(&MODULE),
    ..Command::DEFAULT
};

pub const INVALID_INDEX: Failure = Failure::fixed("ERR invalid array index");

/// An index, or 2^64 - 1.
pub fn parse_cursor(text: &[u8]) -> Option<u64> {
    parse_u64(text).or_else(|| if parse_i64(text).is_some() { None } else { parse_leniently(text) })
}

/// Redis also accepts what C's `strtoull` does, such as `+5` and `007`, and passes it on to its replicas.
fn parse_leniently(text: &[u8]) -> Option<u64> {
    let text = text.split(|byte| *byte == 0).next()?;
    let text = str::from_utf8(text).ok()?.trim_start_matches([' ', '\t', '\n', '\x0b', '\x0c', '\r']);
    match text.strip_prefix('-') {
        Some(digits) if !digits.starts_with('+') => digits.parse().ok().map(u64::wrapping_neg),
        _ => text.parse().ok(),
    }
}

pub fn parse_index(text: &[u8]) -> Result<u64, Failure> {
    parse_cursor(text).filter(|index| *index < u64::MAX).ok_or(INVALID_INDEX)
}

/// The indexes from argument `i` to the next one.
pub fn parse_span(call: &Call<'_>, i: usize) -> Result<Span, Failure> {
    Ok(Span::between(parse_index(call.arg(i))?, parse_index(call.arg(i + 1))?))
}

/// The number after LIMIT.
pub fn parse_limit(text: &[u8]) -> Result<usize, Failure> {
    match parse_i64(text).ok_or(Failure::NOT_INTEGER)? {
        ..=0 => Err(Failure::fixed("ERR LIMIT must be positive")),
        limit => Ok(limit.try_into().unwrap_or(usize::MAX)),
    }
}

/// The integers of RESP are signed, so high indexes are big numbers.
#[inline]
pub fn reply_index(reply: &mut Reply<'_>, index: u64) {
    match index.try_into() {
        Ok(index) => reply.integer(index),
        Err(_) => reply.big_number(itoa::Buffer::new().format(index)),
    }
}
