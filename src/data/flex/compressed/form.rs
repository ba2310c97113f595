//! The bytes of a value before they are compressed.
//!
//! A value has those of its record in the file, except that a collection in one listpack has that, which is quicker.
//! The *form* of a compressed value is a byte with its type and encoding, which are those of a record too.

use crate::dump::Limits;
use crate::flex::value::{self, decode_value};
use crate::types::{
    EntryRef, HashRef, ListRef, NewValue, Object, ObjectRef, OwnedEntry, Payload, SetRef, SortedSetRef,
    Value, View,
};

/// Each read decompresses the whole value, and each step compresses one. Both take a few milliseconds at these sizes.
const STRING_BYTES_MAX: usize = 1 << 20;
const OBJECT_BYTES_MAX: usize = 128 << 10;

/// A collection that is not one listpack is rebuilt element by element for each read.
const ELEMENTS_MAX: usize = 512;

const TYPE_BITS: u32 = 4;
/// The encodings from here on stand for the tags of [`Payload::pack`].
const PACKED: u8 = 8;

/// The runs of bytes that [`looks_random`] reads.
const RUNS: usize = 4;
const RUN_BYTES: usize = 32;

/// The number of a compressed value's type.
#[inline]
pub(in crate::flex) fn type_number(entry: EntryRef<'_>) -> Option<u8> {
    entry.compressed_form().map(|form| form % (1 << TYPE_BITS))
}

/// Whether a value is plain, and has a type and size that can be compressed.
pub(super) fn is_compressible(entry: EntryRef<'_>, bytes_min: usize) -> bool {
    let bytes = entry.value_bytes();
    match (bytes >= bytes_min).then(|| entry.plain_value()).flatten() {
        // Collections with TTLs inside cannot be spilled either, since expiry looks at them without a request.
        Some(Value::Object(object)) => {
            bytes <= OBJECT_BYTES_MAX && is_quick_to_rebuild(object) && value::type_number(entry).is_some()
        }
        Some(_) => bytes <= STRING_BYTES_MAX,
        None => false,
    }
}

fn is_quick_to_rebuild(object: ObjectRef<'_>) -> bool {
    match object {
        ObjectRef::Module(_) | ObjectRef::Stream(_) => object.type_name() == "ReJSON-RL",
        collection => is_packed(collection) || collection.len() <= ELEMENTS_MAX,
    }
}

fn is_packed(object: ObjectRef<'_>) -> bool {
    matches!(
        object,
        ObjectRef::Hash(HashRef::Small(_))
            | ObjectRef::List(ListRef::Small(_))
            | ObjectRef::Set(SetRef::Small(_) | SetRef::Ints(_))
            | ObjectRef::SortedSet(SortedSetRef::Small(_))
    )
}

/// The form and the bytes of a compressible value. Those of a string are not copied into the buffer.
pub(super) fn encode<'a>(entry: EntryRef<'a>, buffer: &'a mut Vec<u8>) -> (u8, &'a [u8]) {
    let type_number = value::type_number(entry).expect("what can be compressed can be spilled");
    let form = |encoding: u8| encoding << TYPE_BITS | type_number;
    match entry.value() {
        Value::Bytes(text) => (form(value::encoding(entry)), text),
        Value::Object(object) if is_packed(object) => (form(PACKED + pack(entry, buffer)), buffer),
        other => {
            buffer.clear();
            value::encode(other, buffer);
            (form(value::encoding(entry)), buffer)
        }
    }
}

/// Returns the tag.
fn pack(entry: EntryRef<'_>, buffer: &mut Vec<u8>) -> u8 {
    let mut copy = entry.to_owned();
    let NewValue::Object(object) = copy.take_value() else { unreachable!("the value is a collection") };
    let (tag, bytes) = object.pack().expect("a small collection can be packed");
    *buffer = bytes;
    tag
}

/// The opposite of [`encode`].
pub(super) fn decode(key: &[u8], form: u8, bytes: &[u8], limits: &Limits) -> Option<OwnedEntry> {
    match form >> TYPE_BITS {
        encoding @ PACKED.. => {
            let object = Object::unpack(encoding - PACKED, bytes.to_vec());
            Some(OwnedEntry::create(key, NewValue::Object(object)))
        }
        encoding => decode_value(key, (form % (1 << TYPE_BITS), encoding), bytes, limits),
    }
}

/// Whether the bytes are probably encrypted or compressed already. It takes a hundredth of the time of an attempt.
///
/// Of 128 random bytes, about 100 differ. Text and most binary formats stay below 70.
pub(super) fn looks_random(bytes: &[u8]) -> bool {
    let (mut seen, mut count) = ([0_u64; 4], 0);
    for part in bytes.chunks(bytes.len().div_ceil(RUNS).max(RUN_BYTES)) {
        let run = &part[part.len().saturating_sub(RUN_BYTES)..];
        run.iter().for_each(|byte| seen[usize::from(byte / 64)] |= 1 << (byte % 64));
        count += run.len() as u32;
    }
    count as usize >= 2 * RUN_BYTES && seen.iter().map(|it| it.count_ones()).sum::<u32>() > count * 2 / 3
}
