//! TS.DEL.

use seawall_data::keyspace::Key;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::RW;
use seawall_engine::{Call, Class, Failure};

use super::allowance::Allowance;
use super::base::{self, BASE};
use super::{links, words};

pub const DEL: Command = Command {
    name: "ts.del",
    arity: 4,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW])],
    summary: "Deletes the samples between two timestamps from a time series.",
    complexity: "O(C) with C the chunks in the range",
    syntax: "key from to",
    handler: del,
    ..BASE
};

fn del(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, times) = (base::writable(call, 1)?, words::times(call.arg(2), call.arg(3))?);
    check_retention(call, &key, times.start)?;
    let mut allowance = Allowance::of(call);
    allowance.reserve(base::peek(call, &key)?.remove_units(&times))?;
    let (removed, effects) = base::edit(call, &key, |series| series.remove(times))?;
    links::apply(call, &key, effects, &mut allowance);
    match removed {
        0 => call.event(Class::Module, "ts.del", &key),
        _ => call.changed(Class::Module, "ts.del", &key),
    }
    call.reply.integer(removed as i64);
    Ok(())
}

/// A bucket that has lost samples to the retention cannot be computed again.
fn check_retention(call: &mut Call<'_>, key: &Key<'_>, from: u64) -> Result<(), Failure> {
    let oldest = base::peek(call, key)?.oldest();
    links::expire_ends(call, key.bytes);
    words::require(
        call.is_applying()
            || links::rules(call, key.bytes).iter().all(|rule| rule.grid.bucket(from).start >= oldest),
        "When a series has compactions, deleting samples or compaction buckets beyond the series retention period is \
         not possible",
    )
}
