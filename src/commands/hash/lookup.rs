//! Checks the type of a key and removes expired fields, before a command works on a hash.

use seawall_data::keyspace::{Hash, HashRef, Key};
use seawall_engine::{Call, Failure};

use crate::field_ttl;
pub(super) use crate::field_ttl::settle;

/// Fails if a key holds another type than a hash. Then this counts as an access to the key, as in Redis.
pub(super) fn check_type(call: &mut Call<'_>, key: &Key<'_>) -> Result<(), Failure> {
    field_ttl::check_type::<Hash>(call, key)
}

/// The hash at a key. This does not count as an access to the key.
pub(super) fn peek<'k>(call: &'k mut Call<'_>, key: &Key<'_>) -> Result<Option<HashRef<'k>>, Failure> {
    field_ttl::peek::<Hash>(call, key)
}
