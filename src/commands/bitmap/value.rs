//! Bit offsets, and changing a string in place. SETBIT and BITFIELD use both.

use seawall_base::text::number::parse_i64;
use seawall_data::keyspace::{Entry, Key, NewValue, Value};
use seawall_engine::{Call, Class, Failure};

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

/// Changes the string at a key in place. A missing key is created, and the string is extended with zero bytes
/// until it contains `bit`. Also returns whether the string has grown.
pub(super) fn edit<R>(
    call: &mut Call<'_>,
    key: &Key<'_>,
    bit: u64,
    change: impl FnOnce(&mut [u8]) -> R,
) -> Result<(R, bool), Failure> {
    let (clock, growth_max) = (call.new_clock(), call.growth_bytes_max(bit / 8));
    match call.entry(key) {
        Entry::Occupied(occupied) if matches!(occupied.entry().value(), Value::Object(_)) => {
            Err(Failure::WRONG_TYPE)
        }
        Entry::Occupied(mut occupied) => occupied.with_bytes(|bytes| {
            let grows = extend(bytes, bit, growth_max)?;
            Ok((change(bytes), grows))
        }),
        Entry::Vacant(vacant) => {
            let mut bytes = Vec::new();
            extend(&mut bytes, bit, growth_max)?;
            let result = change(&mut bytes);
            vacant.insert(NewValue::Heap(bytes), None, clock);
            call.event(Class::New, "new", key);
            Ok((result, true))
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
