//! Declares the commands that set, read and remove the expiry of hash fields. Sets share their handlers.

use seawall_data::keyspace::Hash;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};

use crate::expiry::Term;
use crate::field_ttl::expire::{ask, expire, persist};

const BASE: Command = Command {
    group: Group::Hash,
    categories: &[Category::Hash],
    since: "9.0.0",
    complexity: "O(N) with the number of fields given",
    ..Command::DEFAULT
};

const GIVE: Command =
    Command { arity: -6, flags: &[Flag::Write, Flag::Fast], keys: &[KeySpec::one(1, &[RW, UPDATE])], ..BASE };

pub(super) const HEXPIRE: Command = Command {
    name: "hexpire",
    summary: "Sets the TTL of hash fields in seconds.",
    syntax: "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire::<Hash>(call, Term::Seconds, "hexpire"),
    ..GIVE
};

pub(super) const HPEXPIRE: Command = Command {
    name: "hpexpire",
    summary: "Sets the TTL of hash fields in milliseconds.",
    syntax: "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire::<Hash>(call, Term::Millis, "hpexpire"),
    ..GIVE
};

pub(super) const HEXPIREAT: Command = Command {
    name: "hexpireat",
    summary: "Sets the expiry of hash fields to a Unix time in seconds.",
    syntax: "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire::<Hash>(call, Term::SecondsAt, "hexpireat"),
    ..GIVE
};

pub(super) const HPEXPIREAT: Command = Command {
    name: "hpexpireat",
    summary: "Sets the expiry of hash fields to a Unix time in milliseconds.",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire::<Hash>(call, Term::MillisAt, "hpexpireat"),
    ..GIVE
};

pub(super) const HPERSIST: Command = Command {
    name: "hpersist",
    arity: -5,
    summary: "Removes the TTL of hash fields.",
    syntax: "key FIELDS numfields field [field ...]",
    handler: persist::<Hash>,
    ..GIVE
};

const ASK: Command = Command {
    arity: -5,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    syntax: "key FIELDS numfields field [field ...]",
    ..BASE
};

pub(super) const HTTL: Command = Command {
    name: "httl",
    tips: &["nondeterministic_output"],
    summary: "Returns the TTL of hash fields in seconds, -1 if there is none, or -2 for a missing field.",
    handler: |call| ask::<Hash>(call, Term::Seconds),
    ..ASK
};

pub(super) const HPTTL: Command = Command {
    name: "hpttl",
    tips: &["nondeterministic_output"],
    summary: "Returns the TTL of hash fields in milliseconds, -1 if there is none, or -2 for a missing field.",
    handler: |call| ask::<Hash>(call, Term::Millis),
    ..ASK
};

pub(super) const HEXPIRETIME: Command = Command {
    name: "hexpiretime",
    summary: "Returns the Unix times in seconds at which hash fields expire, -1 for never, or -2 for a missing field.",
    handler: |call| ask::<Hash>(call, Term::SecondsAt),
    ..ASK
};

pub(super) const HPEXPIRETIME: Command = Command {
    name: "hpexpiretime",
    summary: "Returns the Unix times in milliseconds at which hash fields expire, -1 for never, or -2 for a missing field.",
    handler: |call| ask::<Hash>(call, Term::MillisAt),
    ..ASK
};
