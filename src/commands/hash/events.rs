//! Reports changes of hashes, with the names of the fields. These are collected only if they are published.

use seawall_data::keyspace::Key;
use seawall_engine::{Call, Class};

/// [`Call::changed`] for fields of a hash.
#[inline(always)]
pub(super) fn changed<'f>(
    call: &mut Call<'_>,
    name: &'static str,
    key: &Key<'_>,
    fields: impl FnOnce() -> Vec<&'f [u8]>,
) {
    call.changed_quietly(key);
    event(call, name, key, fields);
}

/// Reports one more event of a change that [`changed`] has counted.
#[inline(always)]
pub(super) fn event<'f>(
    call: &mut Call<'_>,
    name: &'static str,
    key: &Key<'_>,
    fields: impl FnOnce() -> Vec<&'f [u8]>,
) {
    let db = call.db_index();
    call.engine.field_event(db, (Class::Hash, name), key, fields);
}
