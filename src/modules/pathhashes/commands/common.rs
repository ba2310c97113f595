//! What the commands share: their description, and their lists of fields.

use std::ops::Range;

use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::module::Module;
use seawall_engine::{Call, Failure};

use crate::rdb::LOADER;

static MODULE: Module = Module { loaders: &[LOADER], ..Module::DEFAULT };

pub const READING: Command = Command {
    group: Group::Named("pathhash"),
    categories: &[Category::Named("pathhash")],
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "9.2.0",
    complexity: "O(log N) with the number of paths",
    module: Some(&MODULE),
    ..Command::DEFAULT
};

/// Argument `i` as a number from `least` on. A missing argument is a syntax error.
pub fn at_least(call: &Call<'_>, i: usize, least: i64) -> Result<usize, Failure> {
    if i >= call.len() {
        return Err(Failure::SYNTAX);
    }
    match call.integer(i)? {
        number if number >= least => Ok(number.try_into().unwrap_or(usize::MAX)),
        _ => Err(Failure::new(format!(
            "ERR value is out of range, value must between {least} and {}",
            i64::MAX
        ))),
    }
}

/// Parses `FIELDS count` at argument `i`, and returns where the fields stand. Each takes `width` arguments.
pub fn field_list(call: &Call<'_>, i: usize, width: usize) -> Result<Range<usize>, Failure> {
    if i >= call.len() || !call.arg_is(i, "fields") {
        return Err(Failure::SYNTAX);
    }
    let end = at_least(call, i + 1, 1)?.saturating_mul(width).saturating_add(i + 2);
    if end <= call.len() { Ok(i + 2..end) } else { Err(Failure::SYNTAX) }
}

/// A path, and the arguments that have its fields.
pub type PathFields<'a> = (&'a [u8], Range<usize>);

/// Parses all arguments after the key as paths, each with a [`field_list`].
pub fn paths_with_fields<'a>(call: &Call<'a>, width: usize) -> Result<Vec<PathFields<'a>>, Failure> {
    let (mut paths, mut i) = (Vec::new(), 2);
    while i < call.len() {
        let fields = field_list(call, i + 1, width)?;
        paths.push((call.arg(std::mem::replace(&mut i, fields.end)), fields));
    }
    Ok(paths)
}
