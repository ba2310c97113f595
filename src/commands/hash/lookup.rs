//! Checks the type of a key and removes expired fields, before a command works on a hash.

use std::ops::Range;

use seawall_data::keyspace::{HashRef, Key, ObjectRef, Value};
use seawall_engine::{Call, Failure, LookupFlags};

/// Removes those of the named fields that have expired. The names are every `step`-th of the arguments.
#[inline]
pub(super) fn settle(call: &mut Call<'_>, key: &Key<'_>, arguments: Range<usize>, step: usize) {
    let (db, now, request) = (call.db_index(), call.now, call.request);
    let fields = arguments.step_by(step).map(|i| request.arg(i));
    call.engine.expire_named_fields(db, key, fields, now);
}

/// Fails if a key holds another type than a hash. Then this counts as an access to the key, as in Redis.
pub(super) fn check_type(call: &mut Call<'_>, key: &Key<'_>) -> Result<(), Failure> {
    let checked = peek(call, key).map(drop);
    if checked.is_err() {
        call.note_access(key);
    }
    checked
}

/// The hash at a key. This does not count as an access to the key.
pub(super) fn peek<'k>(call: &'k mut Call<'_>, key: &Key<'_>) -> Result<Option<HashRef<'k>>, Failure> {
    match call.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()) {
        None => Ok(None),
        Some(Value::Object(ObjectRef::Hash(hash))) => Ok(Some(hash)),
        Some(_) => Err(Failure::WRONG_TYPE),
    }
}
