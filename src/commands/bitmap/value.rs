//! Bit offsets, reading the bits of a value, and changing a string in place.

use seawall_base::text::number::parse_i64;
use seawall_bitmaps::{Bitmap, Bits};
use seawall_data::keyspace::{Entry, EntryRef, Key, Kind, NewValue, Value};
use seawall_engine::{Call, Class, Failure};

use super::roaring;
use crate::string::value::text;

const BAD_OFFSET: Failure = Failure::fixed("ERR bit offset is not an integer or out of range");

/// Parses argument `i` as a bit offset. With `field_bits` (BITFIELD), `#n` means the n-th field of that
/// width. The offset must lie in a string that `proto-max-bulk-len` allows.
pub(super) fn offset(call: &Call<'_>, i: usize, field_bits: Option<u32>) -> Result<u64, Failure> {
    let (text, bits) = match (call.arg(i), field_bits) {
        ([b'#', text @ ..], Some(bits)) => (text, u64::from(bits)),
        (text, _) => (text, 1),
    };
    let number = parse_i64(text).and_then(|number| u64::try_from(number).ok());
    let offset = number.and_then(|number| number.checked_mul(bits)).ok_or(BAD_OFFSET)?;
    let limit = call.string_bytes_max();
    if offset <= i64::MAX as u64 && offset / 8 < limit { Ok(offset) } else { Err(BAD_OFFSET) }
}

/// The bits of a string or a Roaring bitmap. A missing key is an empty string.
#[inline(always)]
pub(super) fn bits<'e>(
    entry: Option<EntryRef<'e>>,
    digits: &'e mut itoa::Buffer,
) -> Result<Bits<'e>, Failure> {
    match entry.map(|entry| entry.value()) {
        None => Ok(Bits::Text(b"")),
        Some(Value::Object(object)) => Bitmap::of(object).map(Bits::Roaring).ok_or(Failure::WRONG_TYPE),
        Some(string) => text(string, digits).map(Bits::Text),
    }
}

/// The outcome of [`edit`].
pub(super) enum Edit<R> {
    /// What the change returned, and whether the string has grown.
    Done(R, bool),
    /// Nothing has changed, and the write is one for [`roaring::edit`].
    NoString { converts: bool },
}

/// Changes the string at a key in place. A missing key is created, and the string is extended with zero bytes
/// until it contains `bit`.
pub(super) fn edit<R>(
    call: &mut Call<'_>,
    key: &Key<'_>,
    bit: u64,
    change: impl FnOnce(&mut [u8]) -> R,
) -> Result<Edit<R>, Failure> {
    if roaring::is_default(call)? {
        return Ok(Edit::NoString { converts: true });
    }
    let (clock, growth_max) = (call.new_clock(), call.growth_bytes_max(bit / 8));
    match call.entry(key) {
        Entry::Occupied(occupied) if matches!(occupied.entry().value(), Value::Object(_)) => {
            Ok(Edit::NoString { converts: false })
        }
        Entry::Occupied(mut occupied) => occupied.with_bytes(|bytes| {
            let grows = extend(bytes, bit, growth_max)?;
            Ok(Edit::Done(change(bytes), grows))
        }),
        Entry::Vacant(vacant) => {
            let mut bytes = Vec::new();
            extend(&mut bytes, bit, growth_max)?;
            let result = change(&mut bytes);
            vacant.insert(NewValue::Heap(bytes), None, clock);
            call.event(Class::New, "new", key);
            Ok(Edit::Done(result, true))
        }
    }
}

/// Extends a string with zero bytes until it contains `bit`. Returns whether it has grown.
fn extend(bytes: &mut Vec<u8>, bit: u64, growth_max: usize) -> Result<bool, Failure> {
    let length = usize::try_from(bit / 8 + 1).map_err(|_| Failure::NO_MEMORY)?;
    let Some(missing) = length.checked_sub(bytes.len()).filter(|missing| *missing > 0) else {
        return Ok(false);
    };
    if missing > growth_max {
        return Err(Failure::OOM);
    }
    crate::string::value::make_room(bytes, missing)?;
    bytes.resize(length, 0);
    Ok(true)
}
