//! Writes fields' names and values into replies.

use seawall_base::protocol::reply::Reply;
use seawall_data::keyspace::Item;

/// Writes a field's name or value.
#[inline]
pub(super) fn write(reply: &mut Reply<'_>, item: Item<'_>) {
    match item {
        Item::Int(number) => reply.bulk_integer(number),
        Item::Bytes(bytes) => reply.bulk(bytes),
    }
}

/// Writes a value, or null if there is none.
#[inline]
pub(super) fn write_or_null(reply: &mut Reply<'_>, value: Option<Item<'_>>) {
    match value {
        Some(value) => write(reply, value),
        None => reply.null(),
    }
}
