//! What the commands for the TTLs of hash fields and of set members share. Both are called *fields* here.
//!
//! Every handler that writes to fields first calls [`settle`]. It removes those of the fields that have expired, and
//! propagates their removal. Handlers that only read pass the current time instead, and do not see expired fields.
//! So do writes that use a value as a whole. The AOF and replicas do not know that time, so these propagate their results.

pub mod expire;
pub mod names;
pub mod report;

use std::ops::Range;

use seawall_data::keyspace::{Expiring, Hash, Key, Set, Value};
use seawall_engine::{Call, Class, Failure, LookupFlags};

/// The words in which the commands of hashes and sets differ.
pub trait Family: Expiring {
    const CLASS: Class;
    /// What a field is called in errors. With an S, it is the keyword before the fields.
    const NOUN: &'static str;
    const KEYWORD: &'static str;
    /// The names of the events. The last two are also the names of the commands that the effects have.
    const EXPIRE: &'static str;
    const PERSIST: &'static str;
    const DELETE: &'static str;
    /// The command that takes a Unix time in milliseconds.
    const PEXPIREAT: &'static str;
}

impl Family for Hash {
    const CLASS: Class = Class::Hash;
    const NOUN: &'static str = "field";
    const KEYWORD: &'static str = "FIELDS";
    const EXPIRE: &'static str = "hexpire";
    const PERSIST: &'static str = "hpersist";
    const DELETE: &'static str = "hdel";
    const PEXPIREAT: &'static str = "HPEXPIREAT";
}

impl Family for Set {
    const CLASS: Class = Class::Set;
    const NOUN: &'static str = "member";
    const KEYWORD: &'static str = "MEMBERS";
    const EXPIRE: &'static str = "sexpire";
    const PERSIST: &'static str = "spersist";
    const DELETE: &'static str = "srem";
    const PEXPIREAT: &'static str = "SPEXPIREAT";
}

/// Removes those of the named fields that have expired. The names are every `step`-th of the arguments.
#[inline]
pub fn settle(call: &mut Call<'_>, key: &Key<'_>, arguments: Range<usize>, step: usize) {
    let (db, now, request) = (call.db_index(), call.now, call.request);
    let fields = arguments.step_by(step).map(|i| request.arg(i));
    call.engine.expire_named_fields(db, key, fields, now);
}

/// Fails if a key holds another type. Then this counts as an access to the key, as in Redis.
pub fn check_type<F: Family>(call: &mut Call<'_>, key: &Key<'_>) -> Result<(), Failure> {
    let checked = peek::<F>(call, key).map(drop);
    if checked.is_err() {
        call.note_access(key);
    }
    checked
}

/// The value of a key. This does not count as an access to the key.
pub fn peek<'k, F: Family>(call: &'k mut Call<'_>, key: &Key<'_>) -> Result<Option<F::Ref<'k>>, Failure> {
    match call.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()) {
        None => Ok(None),
        Some(Value::Object(object)) => F::of(object).map(Some).ok_or(Failure::WRONG_TYPE),
        Some(_) => Err(Failure::WRONG_TYPE),
    }
}
