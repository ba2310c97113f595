//! Writes IDs and entries into replies, without copying the entries first.

use seawall_base::protocol::reply::Reply;
use seawall_data::types::listpack::Item;
use seawall_data::types::stream::{Entry, IdText, Log, StreamId};

/// Writes an ID as a bulk string.
#[inline]
pub(super) fn id(reply: &mut Reply<'_>, id: StreamId) {
    reply.bulk(id.text(&mut IdText::default()));
}

/// Writes an entry: its ID, and an array of its fields and values.
#[inline]
pub(super) fn entry(reply: &mut Reply<'_>, entry: &Entry<'_>) {
    reply.array(2);
    id_and_words(reply, entry);
}

/// Writes an entry with the time since its last delivery in milliseconds, and its delivery count.
pub(super) fn delivered_entry(reply: &mut Reply<'_>, entry: &Entry<'_>, idle_ms: i64, deliveries: i64) {
    reply.array(4);
    id_and_words(reply, entry);
    reply.integer(idle_ms);
    reply.integer(deliveries);
}

#[inline]
fn id_and_words(reply: &mut Reply<'_>, entry: &Entry<'_>) {
    id(reply, entry.id);
    reply.array(entry.len() * 2);
    for word in entry.words() {
        match word {
            Item::Int(number) => reply.bulk_integer(number),
            Item::Bytes(bytes) => reply.bulk(bytes),
        }
    }
}

/// Writes a number, or null if it is unknown.
pub(super) fn integer_or_null(reply: &mut Reply<'_>, number: Option<i64>) {
    match number {
        Some(number) => reply.integer(number),
        None => reply.null(),
    }
}

/// Whether a range contains all entries of a log, so that their number is known in advance.
pub(super) fn covers(log: &Log, start: StreamId, end: StreamId) -> bool {
    start <= log.figures().first_id && log.figures().last_id <= end
}

/// Writes an array that contains `number` `count` times.
pub(super) fn same(reply: &mut Reply<'_>, count: usize, number: i64) {
    reply.array(count);
    (0..count).for_each(|_| reply.integer(number));
}

/// Writes an entry. False if the reply then lacks more than so many bytes.
pub(super) fn entry_within(reply: &mut Reply<'_>, written: &Entry<'_>, missing_bytes_max: usize) -> bool {
    entry(reply, written);
    reply.missing_bytes() <= missing_bytes_max
}
