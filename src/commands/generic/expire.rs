//! Commands that set, read and remove the expiry of keys.

use seawall_data::keyspace::Entry;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};
use seawall_engine::{Call, Class, Failure, LookupFlags};

use crate::expiry::{self, Term};

const GIVE: Command = Command {
    arity: -3,
    group: Group::Generic,
    categories: &[Category::Keyspace],
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    ..Command::DEFAULT
};

pub(super) const EXPIRE: Command = Command {
    name: "expire",
    value_use: ValueUse::ChangesTtl,
    summary: "Sets the TTL of a key in seconds.",
    syntax: "key seconds [NX | XX | GT | LT]",
    handler: |call| expire(call, Term::Seconds, "expire"),
    ..GIVE
};

pub(super) const PEXPIRE: Command = Command {
    name: "pexpire",
    value_use: ValueUse::ChangesTtl,
    since: "2.6.0",
    summary: "Sets the TTL of a key in milliseconds.",
    syntax: "key milliseconds [NX | XX | GT | LT]",
    handler: |call| expire(call, Term::Millis, "pexpire"),
    ..GIVE
};

pub(super) const EXPIREAT: Command = Command {
    name: "expireat",
    value_use: ValueUse::ChangesTtl,
    since: "1.2.0",
    summary: "Sets the expiry of a key to a Unix time in seconds.",
    syntax: "key unix-time-seconds [NX | XX | GT | LT]",
    handler: |call| expire(call, Term::SecondsAt, "expireat"),
    ..GIVE
};

pub(super) const PEXPIREAT: Command = Command {
    name: "pexpireat",
    value_use: ValueUse::ChangesTtl,
    since: "2.6.0",
    summary: "Sets the expiry of a key to a Unix time in milliseconds.",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT]",
    handler: |call| expire(call, Term::MillisAt, "pexpireat"),
    ..GIVE
};

/// The conditions under which EXPIRE and its variants set an expiry.
#[derive(Clone, Copy, Default)]
struct Conditions {
    /// NX: only if the key has no expiry.
    none: bool,
    /// XX: only if the key has an expiry.
    some: bool,
    /// GT: only if the new expiry is later. A key without an expiry counts as never expiring.
    later: bool,
    /// LT: only if the new expiry is earlier. A key without an expiry counts as never expiring.
    earlier: bool,
}

impl Conditions {
    fn parse(call: &Call<'_>) -> Result<Conditions, Failure> {
        let mut conditions = Conditions::default();
        for word in call.request.iter_from(3) {
            *match &*word.to_ascii_lowercase() {
                b"nx" => &mut conditions.none,
                b"xx" => &mut conditions.some,
                b"gt" => &mut conditions.later,
                b"lt" => &mut conditions.earlier,
                _ => return Err(unsupported(word)),
            } = true;
        }
        let Conditions { none, some, later, earlier } = conditions;
        if none && (some || later || earlier) {
            return Err(Failure::fixed(
                "ERR NX and XX, GT or LT options at the same time are not compatible",
            ));
        }
        if later && earlier {
            return Err(Failure::fixed("ERR GT and LT options at the same time are not compatible"));
        }
        Ok(conditions)
    }

    fn admit(self, current: Option<i64>, expiry_ms: i64) -> bool {
        let refused = self.none && current.is_some()
            || self.some && current.is_none()
            || self.later && current.is_none_or(|current| expiry_ms <= current)
            || self.earlier && current.is_some_and(|current| expiry_ms >= current);
        !refused
    }
}

fn unsupported(word: &[u8]) -> Failure {
    Failure::new(format!("ERR Unsupported option {}", String::from_utf8_lossy(word)))
}

fn expire(call: &mut Call<'_>, term: Term, command: &str) -> Result<(), Failure> {
    let conditions = Conditions::parse(call)?;
    let (amount, now_ms) = (call.integer(2)?, call.now.wall.millis());
    let expiry_ms = term.expiry_ms(amount, call.stamp_ms()).ok_or_else(|| Failure::expire_time(command))?;
    let key = call.key(1);
    let given = match call.entry(&key) {
        Entry::Occupied(mut entry) if conditions.admit(entry.entry().expiry(), expiry_ms) => {
            if expiry_ms <= now_ms {
                drop(entry.remove());
            } else {
                entry.set_expiry(Some(expiry_ms));
            }
            true
        }
        _ => false,
    };
    call.reply.integer(i64::from(given));
    if given && expiry_ms <= now_ms {
        expiry::was_past(call, &key);
    } else if given {
        expiry::was_set(call, &key, expiry_ms);
    }
    Ok(())
}

pub(super) const PERSIST: Command = Command {
    name: "persist",
    arity: 2,
    value_use: ValueUse::ChangesTtl,
    since: "2.2.0",
    summary: "Removes the TTL of a key.",
    syntax: "key",
    handler: persist,
    ..GIVE
};

fn persist(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let cleared = match call.entry(&key) {
        Entry::Occupied(mut entry) if entry.entry().expiry().is_some() => {
            entry.set_expiry(None);
            true
        }
        _ => false,
    };
    call.reply.integer(i64::from(cleared));
    if cleared {
        call.record_ttl(&key);
        call.changed(Class::Generic, "persist", &key);
    }
    Ok(())
}

const ASK: Command = Command {
    arity: 2,
    group: Group::Generic,
    categories: &[Category::Keyspace],
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    syntax: "key",
    ..Command::DEFAULT
};

pub(super) const TTL: Command = Command {
    name: "ttl",
    value_use: ValueUse::Never,
    summary: "Returns the TTL of a key in seconds, -1 if it has none, or -2 if the key does not exist.",
    tips: &["nondeterministic_output"],
    handler: |call| ask(call, |expiry_ms, now_ms| rounded_seconds((expiry_ms - now_ms).max(0))),
    ..ASK
};

pub(super) const PTTL: Command = Command {
    name: "pttl",
    value_use: ValueUse::Never,
    since: "2.6.0",
    summary: "Returns the TTL of a key in milliseconds, -1 if it has none, or -2 if the key does not exist.",
    tips: &["nondeterministic_output"],
    handler: |call| ask(call, |expiry_ms, now_ms| (expiry_ms - now_ms).max(0)),
    ..ASK
};

pub(super) const EXPIRETIME: Command = Command {
    name: "expiretime",
    value_use: ValueUse::Never,
    since: "7.0.0",
    summary: "Returns the Unix time in seconds at which a key expires, -1 for never, or -2 if it does not exist.",
    handler: |call| ask(call, |expiry_ms, _| rounded_seconds(expiry_ms)),
    ..ASK
};

pub(super) const PEXPIRETIME: Command = Command {
    name: "pexpiretime",
    value_use: ValueUse::Never,
    since: "7.0.0",
    summary: "Returns the Unix time in milliseconds at which a key expires, -1 for never, or -2 if it does not exist.",
    handler: |call| ask(call, |expiry_ms, _| expiry_ms),
    ..ASK
};

/// Replies with `figure(expiry, now)`, both in Unix milliseconds. As in Redis, the reply is -2 for a missing
/// key and -1 for a key without an expiry.
fn ask(call: &mut Call<'_>, figure: fn(i64, i64) -> i64) -> Result<(), Failure> {
    let (key, now_ms) = (call.key(1), call.stamp_ms());
    let (entry, reply) = call.lookup(&key, LookupFlags::COUNT | LookupFlags::KEYMISS);
    reply.integer(match entry.map(|entry| entry.expiry()) {
        None => -2,
        Some(None) => -1,
        Some(Some(expiry_ms)) => figure(expiry_ms, now_ms),
    });
    Ok(())
}

fn rounded_seconds(ms: i64) -> i64 {
    ms.saturating_add(500) / 1000
}
