//! Declares the commands that set, read and remove the expiry of set members. Hashes share their handlers.

use seawall_data::keyspace::Set;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};

use crate::expiry::Term;
use crate::field_ttl::expire::{ask, expire, persist};

const BASE: Command = Command {
    group: Group::Set,
    categories: &[Category::Set],
    since: "8.12.0",
    complexity: "O(N) with the number of members given",
    ..Command::DEFAULT
};

const GIVE: Command =
    Command { arity: -6, flags: &[Flag::Write, Flag::Fast], keys: &[KeySpec::one(1, &[RW, UPDATE])], ..BASE };

pub(super) const SEXPIRE: Command = Command {
    name: "sexpire",
    summary: "Sets the TTL of set members in seconds.",
    syntax: "key seconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
    handler: |call| expire::<Set>(call, Term::Seconds, "sexpire"),
    ..GIVE
};

pub(super) const SPEXPIRE: Command = Command {
    name: "spexpire",
    summary: "Sets the TTL of set members in milliseconds.",
    syntax: "key milliseconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
    handler: |call| expire::<Set>(call, Term::Millis, "spexpire"),
    ..GIVE
};

pub(super) const SEXPIREAT: Command = Command {
    name: "sexpireat",
    summary: "Sets the expiry of set members to a Unix time in seconds.",
    syntax: "key unix-time-seconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
    handler: |call| expire::<Set>(call, Term::SecondsAt, "sexpireat"),
    ..GIVE
};

pub(super) const SPEXPIREAT: Command = Command {
    name: "spexpireat",
    summary: "Sets the expiry of set members to a Unix time in milliseconds.",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
    handler: |call| expire::<Set>(call, Term::MillisAt, "spexpireat"),
    ..GIVE
};

pub(super) const SPERSIST: Command = Command {
    name: "spersist",
    arity: -5,
    summary: "Removes the TTL of set members.",
    syntax: "key MEMBERS nummembers member [member ...]",
    handler: persist::<Set>,
    ..GIVE
};

const ASK: Command = Command {
    arity: -5,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    syntax: "key MEMBERS nummembers member [member ...]",
    ..BASE
};

pub(super) const STTL: Command = Command {
    name: "sttl",
    tips: &["nondeterministic_output"],
    summary: "Returns the TTL of set members in seconds, -1 if there is none, or -2 for a missing member.",
    handler: |call| ask::<Set>(call, Term::Seconds),
    ..ASK
};

pub(super) const SPTTL: Command = Command {
    name: "spttl",
    tips: &["nondeterministic_output"],
    summary: "Returns the TTL of set members in milliseconds, -1 if there is none, or -2 for a missing member.",
    handler: |call| ask::<Set>(call, Term::Millis),
    ..ASK
};

pub(super) const SEXPIRETIME: Command = Command {
    name: "sexpiretime",
    summary: "Returns the Unix times in seconds at which set members expire, -1 for never, or -2 for a missing member.",
    handler: |call| ask::<Set>(call, Term::SecondsAt),
    ..ASK
};

pub(super) const SPEXPIRETIME: Command = Command {
    name: "spexpiretime",
    summary: "Returns the Unix times in milliseconds at which set members expire, -1 for never, or -2 for a missing member.",
    handler: |call| ask::<Set>(call, Term::MillisAt),
    ..ASK
};
