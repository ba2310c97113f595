//! Helpers that the set commands share.

use seawall_base::protocol::reply::Reply;
use seawall_config::Config;
use seawall_data::keyspace::Item;
use seawall_data::keyspace::set::Limits;

/// The limits above which a set leaves its compact encodings (intset and listpack).
#[inline]
pub(super) fn limits(config: &Config) -> Limits {
    let size = |parameter: u64| usize::try_from(parameter).unwrap_or(usize::MAX);
    Limits {
        ints: size(config.set_max_intset_entries),
        small: size(config.set_max_listpack_entries),
        small_bytes: size(config.set_max_listpack_value_bytes),
    }
}

/// Writes a member.
#[inline]
pub(super) fn answer(reply: &mut Reply<'_>, member: Item<'_>) {
    match member {
        Item::Int(number) => reply.bulk_integer(number),
        Item::Bytes(text) => reply.bulk(text),
    }
}
