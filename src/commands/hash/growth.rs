//! The configured limits of a hash's compact encoding.

use seawall_data::keyspace::Growth;
use seawall_engine::Around;

/// The limits above which a hash becomes a table instead of a listpack.
#[inline]
pub(super) fn growth(around: &Around<'_, '_>) -> Growth {
    let config = around.config;
    Growth {
        fields_max: usize::try_from(config.hash_max_listpack_entries).unwrap_or(usize::MAX),
        text_bytes_max: usize::try_from(config.hash_max_listpack_value_bytes).unwrap_or(usize::MAX),
        hash_key: around.hash_key,
    }
}
