//! The configured limits of a hash's compact encoding.

use seawall_config::Config;
use seawall_data::keyspace::{Growth, HashKey};
use seawall_engine::Around;

/// The limits above which a hash becomes a table instead of a listpack.
#[inline]
pub(super) fn growth(around: &Around<'_, '_>) -> Growth {
    configured_growth(around.config, around.hash_key)
}

/// [`growth`] for a hash that has no key yet.
#[inline]
pub(super) fn configured_growth(config: &Config, hash_key: HashKey) -> Growth {
    Growth {
        fields_max: usize::try_from(config.hash_max_listpack_entries).unwrap_or(usize::MAX),
        text_bytes_max: usize::try_from(config.hash_max_listpack_value_bytes).unwrap_or(usize::MAX),
        hash_key,
    }
}
