//! EVAL, EVALSHA and their read-only variants. A script is named by its text or by the SHA-1 of its text.

use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};
use seawall_engine::{Call, Failure, Sha};

use super::key_count;

pub(super) const FLAGS: &[Flag] = &[
    Flag::NoScript,
    Flag::SkipMonitor,
    Flag::Stale,
    Flag::MovableKeys,
    Flag::NoMandatoryKeys,
    Flag::MayReplicate,
    Flag::RunsScript,
];
pub(super) const FLAGS_RO: &[Flag] = &[
    Flag::NoScript,
    Flag::SkipMonitor,
    Flag::Stale,
    Flag::MovableKeys,
    Flag::NoMandatoryKeys,
    Flag::ReadOnly,
    Flag::RunsScript,
];
pub(super) const KEYS: &[KeySpec] = &[KeySpec::counted(2, 1, &[RW, ACCESS, UPDATE])
    .noted("how the script accesses a key is unknown before it runs")];
pub(super) const KEYS_RO: &[KeySpec] = &[KeySpec::counted(2, 1, &[RO, ACCESS])];

const BASE: Command = Command {
    arity: -3,
    flags: FLAGS,
    keys: KEYS,
    categories: &[Category::Scripting],
    group: Group::Scripting,
    since: "2.6.0",
    complexity: "Depends on the script that is executed.",
    ..Command::DEFAULT
};

const NO_SCRIPT: Failure = Failure::fixed("NOSCRIPT No matching script. Please use EVAL.");

pub(super) const EVAL: Command = Command {
    name: "eval",
    summary: "Runs a Lua script.",
    syntax: "script numkeys [key [key ...]] [arg [arg ...]]",
    handler: |call| eval(call, false),
    ..BASE
};

pub(super) const EVAL_RO: Command = Command {
    name: "eval_ro",
    flags: FLAGS_RO,
    keys: KEYS_RO,
    since: "7.0.0",
    summary: "Runs a Lua script that cannot write.",
    syntax: "script numkeys [key [key ...]] [arg [arg ...]]",
    handler: |call| eval(call, true),
    ..BASE
};

fn eval(call: &mut Call<'_>, read_only: bool) -> Result<(), Failure> {
    call.announce_script();
    let keys = key_count(call)?;
    let sha = call.engine.hold_script(call.arg(1), false)?;
    run(call, sha, keys, read_only)
}

pub(super) const EVALSHA: Command = Command {
    name: "evalsha",
    summary: "Runs a cached Lua script, given its SHA1 digest.",
    syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]",
    handler: |call| evalsha(call, false),
    ..BASE
};

pub(super) const EVALSHA_RO: Command = Command {
    name: "evalsha_ro",
    flags: FLAGS_RO,
    keys: KEYS_RO,
    since: "7.0.0",
    summary: "Runs a cached Lua script that cannot write, given its SHA1 digest.",
    syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]",
    handler: |call| evalsha(call, true),
    ..BASE
};

fn evalsha(call: &mut Call<'_>, read_only: bool) -> Result<(), Failure> {
    call.announce_script();
    let sha = Sha::parse(call.arg(1)).ok_or(NO_SCRIPT)?;
    let keys = key_count(call)?;
    run(call, sha, keys, read_only)
}

fn run(call: &mut Call<'_>, sha: Sha, keys: usize, read_only: bool) -> Result<(), Failure> {
    let script = call.engine.script_to_run(sha).ok_or(NO_SCRIPT)?;
    call.keep_script_for_proxy(sha, false);
    call.run_script(script, (3, keys), read_only)
}
