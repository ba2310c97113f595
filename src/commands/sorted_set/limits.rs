//! The configured limits of a sorted set's compact encoding.

use seawall_data::types::sorted_set::Limits;
use seawall_engine::{Around, Call};

/// The limits above which a sorted set leaves its compact encoding. This form is for use within an edit.
#[inline]
pub(crate) fn limits(around: &Around<'_, '_>) -> Limits {
    Limits {
        entries: around.config.zset_max_listpack_entries,
        value_bytes: around.config.zset_max_listpack_value_bytes,
        hash_key: around.hash_key,
    }
}

/// The limits above which a sorted set leaves its compact encoding. This form is for use outside an edit.
pub(crate) fn limits_of(call: &Call<'_>) -> Limits {
    let (config, hash_key) = (&call.engine.config, call.hash_key());
    Limits {
        entries: config.zset_max_listpack_entries,
        value_bytes: config.zset_max_listpack_value_bytes,
        hash_key,
    }
}
