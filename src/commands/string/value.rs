//! Helpers for strings in arguments, entries and replies.

use std::ops::Range;

use seawall_base::protocol::reply::Reply;
use seawall_base::text::number::{INTEGER_BYTES_MAX, parse_i64};
use seawall_base::tuned;
use seawall_data::keyspace::{Entry, EntryRef, Expiry, NewValue, Object, Value};
use seawall_data::types::size_class;
use seawall_engine::Failure;

/// Replies with a string of at least this length share its memory. Below it, copying costs less than the
/// additional write to the socket.
const SHARED_BYTES_MIN: usize = 256 * 1024;
/// The same for a reply that has to wait behind other output, so that its copy would stay in memory.
const WAITING_SHARED_BYTES_MIN: usize = 16 * 1024;
/// The reply with a shorter string does not ask for these limits.
const SHORT_BYTES: usize = 128;

/// The form in which a string is stored: as an integer if it is one in canonical form.
#[inline(always)]
pub(super) fn stored(text: &[u8]) -> NewValue<'_> {
    if text.len() > INTEGER_BYTES_MAX {
        return NewValue::Bytes(text);
    }
    parse_i64(text).map_or(NewValue::Bytes(text), NewValue::Int)
}

/// Stores a value whether or not the key exists. Returns the old value if it may be large.
#[inline(always)]
pub(super) fn store(
    entry: Entry<'_>,
    value: NewValue<'_>,
    expiry: Expiry,
    clock: u32,
) -> Option<Box<Object>> {
    match entry {
        Entry::Occupied(mut occupied) => occupied.set(value, expiry),
        Entry::Vacant(vacant) => {
            vacant.insert(value, expiry.after(None), clock);
            None
        }
    }
}

/// Replies with the string in an entry. Fails if the entry holds another type.
#[inline(always)]
pub(super) fn answer(reply: &mut Reply<'_>, entry: EntryRef<'_>) -> Result<(), Failure> {
    match entry.value() {
        Value::Int(number) => reply.bulk_integer(number),
        Value::Bytes(bytes) if bytes.len() < SHORT_BYTES => reply.bulk(bytes),
        Value::Bytes(bytes) => answer_part(reply, entry, bytes, 0..bytes.len()),
        Value::Object(_) => return Err(Failure::WRONG_TYPE),
    }
    Ok(())
}

/// Replies with a part of the entry's string. A large part is not copied, unless the string is much larger: the reply would
/// keep all of it, and the next write would copy all of it.
pub(super) fn answer_part(reply: &mut Reply<'_>, entry: EntryRef<'_>, bytes: &[u8], part: Range<usize>) {
    let is_worth_sharing = part.len() >= tuned!(SHARED_BYTES_MIN, 128..=512)
        || part.len() >= WAITING_SHARED_BYTES_MIN && reply.is_behind();
    if is_worth_sharing
        && part.len() >= bytes.len() / 2
        && reply.may_have_gaps()
        && let Some(string) = entry.share()
    {
        return reply.shared(string, part);
    }
    reply.bulk(&bytes[part]);
}

/// The bytes of a string. For an integer they are written into `digits`.
pub(crate) fn text<'a>(value: Value<'a>, digits: &'a mut itoa::Buffer) -> Result<&'a [u8], Failure> {
    match value {
        Value::Int(number) => Ok(digits.format(number).as_bytes()),
        Value::Bytes(bytes) => Ok(bytes),
        Value::Object(_) => Err(Failure::WRONG_TYPE),
    }
}

/// The capacity of a shorter string is a whole size class, since it takes that memory anyway.
const LONG_BYTES: usize = 1024 * 1024;

/// Reserves memory for `more` bytes. This fails instead of aborting the process, because `proto-max-bulk-len`
/// may allow more than there is. Then the string is unchanged.
pub(crate) fn make_room(bytes: &mut Vec<u8>, more: usize) -> Result<(), Failure> {
    if bytes.capacity() - bytes.len() >= more {
        return Ok(());
    }
    // Growth by an eighth keeps many small additions cheap. Doubling would leave up to half of the memory unused.
    let wanted = bytes.len().checked_add(more.max(bytes.len() / 8)).ok_or(Failure::NO_MEMORY)?;
    let capacity = if wanted < LONG_BYTES { size_class(wanted) } else { wanted };
    bytes.try_reserve_exact(capacity - bytes.len()).map_err(|_| Failure::NO_MEMORY)
}

/// The length of a string in bytes. Fails if the value has another type.
pub(super) fn length(value: Value<'_>) -> Result<usize, Failure> {
    match value {
        Value::Object(_) => Err(Failure::WRONG_TYPE),
        string => Ok(string.len()),
    }
}

/// Whether a string equals `bytes`.
pub(super) fn equals(value: Value<'_>, bytes: &[u8]) -> Result<bool, Failure> {
    Ok(text(value, &mut itoa::Buffer::new())? == bytes)
}

/// The value that a condition of SET sees. One that asks just whether the key exists leaves it cold or compressed.
pub(super) fn for_condition(entry: EntryRef<'_>, is_of_value: bool) -> Value<'_> {
    if is_of_value { entry.hot_value() } else { entry.plain_value() }.unwrap_or(Value::Int(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_string_grows_by_little_and_seldom() {
        let (mut bytes, mut growths) = (vec![0; 20 << 20], 0);
        bytes.shrink_to_fit();
        while bytes.len() < 80 << 20 {
            let before = bytes.capacity();
            make_room(&mut bytes, 10_000).unwrap();
            growths += usize::from(bytes.capacity() != before);
            bytes.resize(bytes.len() + 10_000, 0);
            assert!(bytes.capacity() <= bytes.len() / 8 * 9 + 10_000);
        }
        assert!(growths <= 13, "{growths} growths for four times the length");
    }
}
