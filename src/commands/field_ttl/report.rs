//! Reports changes to the expiry of fields.
//!
//! Effects contain absolute times: HPEXPIREAT or SPEXPIREAT for fields that got an expiry, and HDEL or SREM for fields whose
//! new expiry is already in the past.

use seawall_data::keyspace::Key;
use seawall_engine::regions::{Dot, Role};
use seawall_engine::{Call, Class};

use super::Family;
use crate::newer::propagate_to_replicas_if_known;

/// The maximum number of fields in one propagated command. Lua's `unpack` returns a limited number of values,
/// and the command needs some for itself.
const FIELDS_PROPAGATED_MAX: usize = 4000;

/// [`Call::changed`] with the names of the fields.
pub fn changed<F: Family>(call: &mut Call<'_>, name: &'static str, key: &Key<'_>, fields: &[&[u8]]) {
    // A field that is still there has only got another TTL.
    call.record_elements_as(Role::Ttl { over: Dot::default() }, key, fields.iter().copied());
    call.changed_quietly(key);
    event::<F>(call, name, key, fields);
}

/// Reports one more event of a change that has been counted.
pub fn event<F: Family>(call: &mut Call<'_>, name: &'static str, key: &Key<'_>, fields: &[&[u8]]) {
    let db = call.db_index();
    call.engine.field_event(db, (F::CLASS, name), key, || fields.to_vec());
}

/// Reports that fields were given an expiry.
pub fn were_given<F: Family>(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]], expiry_ms: i64) {
    changed::<F>(call, F::EXPIRE, key, fields);
    call.db().note_fields(key);
    propagate_expiry::<F>(call, key, fields, Some(expiry_ms));
}

/// Reports that fields have lost their expiry.
pub fn were_cleared<F: Family>(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]]) {
    changed::<F>(call, F::PERSIST, key, fields);
    propagate_expiry::<F>(call, key, fields, None);
}

/// Reports that fields were removed because their new expiry is in the past. `removed` says whether the key
/// is gone too.
pub fn were_deleted<F: Family>(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]], removed: bool) {
    changed::<F>(call, F::DELETE, key, fields);
    if removed {
        call.event(Class::Generic, "del", key);
    }
    propagate_deleted::<F>(call, key, fields);
}

/// Propagates an HDEL or an SREM.
pub fn propagate_deleted<F: Family>(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]]) {
    call.propagate(&[&[F::DELETE.to_ascii_uppercase().as_bytes(), key.bytes], fields].concat());
}

/// Propagates the expiry that fields have now. The command is split if there are more fields than a script can pass on.
///
/// Older servers do not know such commands. A replica of such a version keeps the fields until the primary replicates their
/// removal.
pub fn propagate_expiry<F: Family>(
    call: &mut Call<'_>,
    key: &Key<'_>,
    fields: &[&[u8]],
    expiry_ms: Option<i64>,
) {
    let (mut time, persist) = (itoa::Buffer::new(), F::PERSIST.to_ascii_uppercase());
    let head: &[&[u8]] = match expiry_ms {
        Some(at_ms) => &[F::PEXPIREAT.as_bytes(), key.bytes, time.format(at_ms).as_bytes()],
        None => &[persist.as_bytes(), key.bytes],
    };
    for some in fields.chunks(FIELDS_PROPAGATED_MAX) {
        let mut digits = itoa::Buffer::new();
        let count = [F::KEYWORD.as_bytes(), digits.format(some.len()).as_bytes()];
        propagate_to_replicas_if_known(call, key, &[head, &count, some].concat());
    }
}
