//! HGETDEL and HGETEX: they read fields, and remove them or change their expiry.

use seawall_data::keyspace::{Hash, Payload};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RW, UPDATE};
use seawall_engine::{Call, Class, Failure};

use super::events;
use super::lookup::{check_type, settle};
use super::reply::write_or_null;
use crate::field_ttl::expire::{self, term};
use crate::field_ttl::names;
use crate::field_ttl::report::{propagate_deleted, were_cleared, were_deleted, were_given};

const BASE: Command = Command {
    arity: -5,
    group: Group::Hash,
    categories: &[Category::Hash],
    flags: &[Flag::Write, Flag::Fast],
    complexity: "O(N) with the number of fields given",
    ..Command::DEFAULT
};

pub(super) const HGETDEL: Command = Command {
    name: "hgetdel",
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE])],
    since: "9.1.0",
    summary: "Returns the values of hash fields and deletes the fields.",
    syntax: "key FIELDS numfields field [field ...]",
    handler: hgetdel,
    ..BASE
};

fn hgetdel(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    check_type(call, &key)?;
    let fields = names::parse::<Hash>(call, 2)?;
    settle(call, &key, fields.clone(), 1);
    call.reply.array(fields.len());
    let mut done = Vec::new();
    let edited = call.edit::<Hash, _>(&key, |hash, around| {
        for field in fields.clone().map(|i| request.arg(i)) {
            write_or_null(around.reply, hash.view().get(field, i64::MIN));
            if hash.remove(field) {
                done.push(field);
            }
        }
    })?;
    let Some(edited) = edited else {
        fields.for_each(|_| call.reply.null());
        return Ok(());
    };
    if !done.is_empty() {
        call.record_elements(&key, done.iter().copied());
        events::changed(call, "hdel", &key, || done.clone());
        propagate_deleted::<Hash>(call, &key, &done);
    }
    if edited.removed {
        call.event(Class::Generic, "del", &key);
    }
    Ok(())
}

pub(super) const HGETEX: Command = Command {
    name: "hgetex",
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE]).noted("only written if a TTL changes")],
    since: "9.0.0",
    summary: "Returns the values of hash fields and sets or removes their TTL.",
    syntax: "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] \
             FIELDS numfields field [field ...]",
    handler: hgetex,
    ..BASE
};

/// What HGETEX does with the expiry of the fields.
#[derive(Clone, Copy)]
enum Lifetime {
    Keep,
    Persist,
    Until(i64),
}

/// Parses the option at argument `i`. Returns the number of arguments that it takes.
fn parse(call: &Call<'_>, i: usize, lifetime: &mut Lifetime) -> Result<usize, Failure> {
    let term = term(call, i);
    *lifetime = match term {
        None if !call.arg_is(i, "persist") => return Err(names::unknown(call.arg(i))),
        _ if !matches!(lifetime, Lifetime::Keep) => return Err(TWO_LIFETIMES),
        None => Lifetime::Persist,
        Some(_) if i + 1 == call.len() => return Err(names::NO_EXPIRE_TIME),
        Some(term) => Lifetime::Until(expire::parse(call, i + 1, term, "hgetex")?),
    };
    Ok(1 + usize::from(term.is_some()))
}

const TWO_LIFETIMES: Failure =
    Failure::fixed("ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified");

fn hgetex(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request, now_ms) = (call.key(1), call.request, call.now.wall.millis());
    check_type(call, &key)?;
    let mut lifetime = Lifetime::Keep;
    let fields = names::Syntax::HGETEX.parse::<Hash>(call, |i| parse(call, i, &mut lifetime))?;
    settle(call, &key, fields.clone(), 1);
    call.reply.array(fields.len());
    let mut done = Vec::new();
    let edited = call.edit::<Hash, _>(&key, |hash, around| {
        for field in fields.clone().map(|i| request.arg(i)) {
            write_or_null(around.reply, hash.view().get(field, i64::MIN));
            if turn(hash, field, lifetime, now_ms) {
                done.push(field);
            }
        }
    })?;
    let Some(edited) = edited else {
        fields.for_each(|_| call.reply.null());
        return Ok(());
    };
    match lifetime {
        _ if done.is_empty() => {}
        Lifetime::Keep => {}
        Lifetime::Persist => were_cleared::<Hash>(call, &key, &done),
        Lifetime::Until(at_ms) if at_ms <= now_ms => were_deleted::<Hash>(call, &key, &done, edited.removed),
        Lifetime::Until(at_ms) => were_given::<Hash>(call, &key, &done, at_ms),
    }
    Ok(())
}

/// Applies the option to a field. Returns whether this changed anything.
fn turn(hash: &mut Hash, field: &[u8], lifetime: Lifetime, now_ms: i64) -> bool {
    match lifetime {
        Lifetime::Keep => false,
        Lifetime::Until(at_ms) if at_ms <= now_ms => hash.remove(field),
        Lifetime::Until(at_ms) => hash.set_expiry(field, Some(at_ms)),
        Lifetime::Persist => {
            let found = hash.view().find(field, i64::MIN);
            found.is_some_and(|found| found.expiry.is_some()) && hash.set_expiry(field, None)
        }
    }
}
