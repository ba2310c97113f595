//! SADDEX: adds members together with an expiry.
//!
//! It is propagated as SADD and SPEXPIREAT or SPERSIST, so that a replica that knows no TTLs of members still gets them.

use std::ops::Range;

use seawall_data::keyspace::{Expiry, Key, Payload, Set};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{RW, UPDATE};
use seawall_engine::{Call, Failure};

use super::value::limits;
use crate::field_ttl::expire::parse_lifetime;
use crate::field_ttl::names::Syntax;
use crate::field_ttl::report::{changed, event, propagate_expiry, were_deleted};
use crate::field_ttl::{peek, settle};

pub(super) const SADDEX: Command = Command {
    name: "saddex",
    arity: -5,
    group: Group::Set,
    categories: &[Category::Set],
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    since: "8.12.0",
    summary: "Adds members to a set, optionally with a TTL and a condition.",
    complexity: "O(N) with the number of members given",
    syntax: "key [MNX | MXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | \
             KEEPTTL] MEMBERS nummembers member [member ...]",
    handler: saddex,
    ..Command::DEFAULT
};

/// The options of SADDEX.
struct Options {
    /// MNX (`false`): none of the members may exist. MXX (`true`): all of them must exist.
    condition: Option<bool>,
    expiry: Expiry,
    members: Range<usize>,
}

impl Options {
    fn parse(call: &Call<'_>) -> Result<Options, Failure> {
        let (mut condition, mut expiry) = (None, None);
        let members = Syntax::SADDEX.parse::<Set>(call, |i| {
            if !call.arg_is(i, "mnx") && !call.arg_is(i, "mxx") {
                return parse_lifetime(call, i, &mut expiry, "saddex");
            }
            match condition.replace(call.arg_is(i, "mxx")) {
                None => Ok(1),
                Some(_) => Err(Failure::fixed("ERR Only one of MXX or MNX arguments can be specified")),
            }
        })?;
        Ok(Options { condition, expiry: expiry.unwrap_or(Expiry::Clear), members })
    }
}

fn saddex(call: &mut Call<'_>) -> Result<(), Failure> {
    let (options, key) = (Options::parse(call)?, call.key(1));
    let members: Vec<&[u8]> = options.members.clone().map(|i| call.arg(i)).collect();
    settle(call, &key, options.members, 1);
    let admitted = admits(call, &key, &members, options.condition);
    if !matches!(admitted, Ok(true)) {
        call.note_access(&key);
    }
    let admitted = admitted?;
    call.reply.integer(i64::from(admitted));
    match options.expiry {
        _ if !admitted => Ok(()),
        Expiry::At(at_ms) if at_ms <= call.now.wall.millis() => delete(call, &key, members),
        expiry => add(call, &key, &members, expiry),
    }
}

/// Whether the condition is met. Fails if the key holds another type than a set.
fn admits(
    call: &mut Call<'_>,
    key: &Key<'_>,
    members: &[&[u8]],
    condition: Option<bool>,
) -> Result<bool, Failure> {
    let set = peek::<Set>(call, key)?;
    let has = |member: &[u8]| set.is_some_and(|set| set.contains(member));
    Ok(condition.is_none_or(|wanted| members.iter().all(|member| has(member) == wanted)))
}

fn add(call: &mut Call<'_>, key: &Key<'_>, members: &[&[u8]], expiry: Expiry) -> Result<(), Failure> {
    // These members have another expiry afterwards, so the effects have to say it.
    let mut timed = Vec::new();
    call.edit_or_create::<Set, _>(key, |set, around| {
        let (limits, secret) = (limits(around.config), around.hash_key);
        set.expect(members[0], members.len(), &limits, secret);
        for member in members {
            let old =
                if set.add(member, &limits, secret) { None } else { set.view().expiry_of(member).flatten() };
            if expiry.after(old) != old {
                set.set_expiry(member, expiry.after(old), &limits, secret);
                timed.push(*member);
            }
        }
    })?;
    changed::<Set>(call, "sadd", key, members);
    if let Expiry::At(_) = expiry {
        event::<Set>(call, "sexpire", key, members);
        call.db().note_fields(key);
    }
    call.propagate(&[&[b"SADD", key.bytes], members].concat());
    propagate_expiry::<Set>(call, key, &timed, expiry.after(None));
    Ok(())
}

/// Handles an expiry in the past: the members are removed instead of added.
fn delete(call: &mut Call<'_>, key: &Key<'_>, mut members: Vec<&[u8]>) -> Result<(), Failure> {
    let edited = call.edit::<Set, _>(key, |set, _| members.retain(|member| set.remove(member)))?;
    if let Some(edited) = edited.filter(|_| !members.is_empty()) {
        were_deleted::<Set>(call, key, &members, edited.removed);
    }
    Ok(())
}
