//! What the commands have in common: their module, and how they find a series.
//!
//! Most key specifications of RedisTimeSeries do not say whether data is read or changed, and COMMAND shows the same
//! here. So the handlers check that permission themselves.

use seawall_data::keyspace::Key;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::RO;
use seawall_engine::module::Module;
use seawall_engine::{Call, Failure};

use super::links;
use crate::read::View;
use crate::store::{LOADER, Series};

static MODULE: Module =
    Module { name: Some("timeseries"), version: 81000, loaders: &[LOADER], on_arrival: links::on_arrival };

pub const CATEGORY: Category = Category::Named("timeseries");
pub const BASE: Command =
    Command { group: Group::Module, module: Some(&MODULE), categories: &[CATEGORY], ..Command::DEFAULT };
/// A command that reads its first key.
pub const READING: Command = Command { flags: &[Flag::ReadOnly], keys: &[KeySpec::one(1, &[RO])], ..BASE };
/// A query by labels.
pub const QUERYING: Command = Command { flags: &[Flag::ReadOnly], tips: &["dont_cache"], ..BASE };

pub const NO_KEY: Failure = Failure::fixed("ERR TSDB: the key does not exist");
pub const WRONG_TYPE: Failure =
    Failure::fixed("ERR WRONGTYPE Operation against a key holding the wrong kind of value");
const DENIED: Failure = Failure::fixed("NOPERM No permissions to access a key");

/// Refuses a request that certainly needs this many bytes, if its budget has fewer.
pub fn check_budget(call: &Call<'_>, bytes: usize) -> Result<(), Failure> {
    if bytes > call.budget_bytes() { Err(Failure::OVER_BUDGET) } else { Ok(()) }
}

pub fn readable<'a>(call: &Call<'a>, index: usize) -> Result<Key<'a>, Failure> {
    if call.may_read_key(call.arg(index)) { Ok(call.key(index)) } else { Err(DENIED) }
}

pub fn writable<'a>(call: &mut Call<'a>, index: usize) -> Result<Key<'a>, Failure> {
    let key = call.may_write_key(call.arg(index)).then(|| call.key(index)).ok_or(DENIED)?;
    links::check_together(call, &key).map(|()| key)
}

/// The series of a reading command.
pub fn read<'c>(call: &'c mut Call<'_>, key: &Key<'_>) -> Result<&'c Series, Failure> {
    call.read_as::<Series>(key).map_err(|_| WRONG_TYPE)?.0.ok_or(NO_KEY)
}

/// A series that must exist. It counts as no read.
pub fn peek<'c>(call: &'c mut Call<'_>, key: &Key<'_>) -> Result<&'c Series, Failure> {
    call.peek_as(key).map_err(|_| WRONG_TYPE)?.ok_or(NO_KEY)
}

/// Changes a series that must exist.
pub fn edit<R>(
    call: &mut Call<'_>,
    key: &Key<'_>,
    edit: impl FnOnce(&mut Series) -> R,
) -> Result<R, Failure> {
    Ok(call.edit(key, |series, _| edit(series)).map_err(|_| WRONG_TYPE)?.ok_or(NO_KEY)?.result)
}

/// The series that an argument names, as it is now.
pub fn view(call: &mut Call<'_>, index: usize) -> Result<View, Failure> {
    let key = readable(call, index)?;
    read(call, &key).map(View::of)
}
