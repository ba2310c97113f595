//! Helpers that the set commands share.

use seawall_base::protocol::reply::Reply;
use seawall_config::Config;
use seawall_data::keyspace::set::{Limits, Live};
use seawall_data::keyspace::{Item, Key, Set};
use seawall_engine::{Call, Failure};

/// The limits above which a set leaves its compact encodings (intset and listpack).
#[inline]
pub(crate) fn limits(config: &Config) -> Limits {
    let size = |parameter: u64| usize::try_from(parameter).unwrap_or(usize::MAX);
    Limits {
        ints: size(config.set_max_intset_entries),
        small: size(config.set_max_listpack_entries),
        small_bytes: size(config.set_max_listpack_value_bytes),
    }
}

/// Looks a set up for reading. Its expired members are hidden.
#[inline(always)]
pub(super) fn read<'c, 'a>(
    call: &'c mut Call<'a>,
    key: &Key<'_>,
) -> Result<(Option<Live<'c>>, &'c mut Reply<'a>), Failure> {
    let now_ms = call.now.wall.millis();
    let (set, reply) = call.read_as::<Set>(key)?;
    Ok((set.map(|set| Live::at(set, now_ms)), reply))
}

/// Writes a member.
#[inline]
pub(super) fn answer(reply: &mut Reply<'_>, member: Item<'_>) {
    match member {
        Item::Int(number) => reply.bulk_integer(number),
        Item::Bytes(text) => reply.bulk(text),
    }
}
