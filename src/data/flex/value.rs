//! Values in records. A string is stored as it is, and an object as DUMP has it, without compression.
//!
//! A value comes back in the encoding that it had. So cursors stay valid, and OBJECT ENCODING does not change.

use seawall_base::tuned;

use super::compressed;
use super::extent::Extent;
use super::record::{self, Record};
use super::sizes::Sizes;
use crate::dump::footer::FOOTER_BYTES;
use crate::dump::{self, Dumping, Format, Limits, Loaded, Restoring, VERSION_8_8, Writer};
use crate::types::{EntryRef, HashRef, NewValue, Object, ObjectRef, OwnedEntry, Value, block_bytes, list};

/// The types that are spilled. The others are mostly appended to or searched, or the server needs them without a request.
/// A t-digest would come back with its nodes counted as merged.
const TYPES: [&str; 14] = [
    "string",
    "hash",
    "set",
    "zset",
    "list",
    "ReJSON-RL",
    "array",
    "MBbloom--",
    "bloomfltr",
    "MBbloomCF",
    "CMSk-TYPE",
    "TopK-TYPE",
    "bitmap",
    "pathhash",
];

/// Larger objects are encoded and decoded in slices.
const WHOLE_BYTES_MAX: usize = 64 << 10;

/// The value of `list-max-listpack-size` that admits the most.
const LARGEST_NODES: i64 = -5;

/// The encodings of a record.
const USUAL: u8 = 0;
const INTEGER: u8 = 1;
/// The large form of a collection, or a short string that was edited in place.
const LARGE: u8 = 2;

/// What TYPE answers for a hot or cold entry.
#[inline]
pub fn type_name(entry: EntryRef<'_>) -> &'static str {
    if let Some(extent) = Extent::of(entry) {
        return TYPES[usize::from(extent.type_number())];
    }
    if let Some(number) = compressed::type_number(entry) {
        return TYPES[usize::from(number)];
    }
    if let Value::Object(object) = entry.value() { object.type_name() } else { TYPES[0] }
}

/// The bytes that an entry takes in memory and in the file.
pub fn stored_bytes(entry: EntryRef<'_>) -> usize {
    entry.memory_bytes() + block_bytes(entry) + Extent::of(entry).map_or(0, Extent::bytes)
}

pub(super) fn type_number(entry: EntryRef<'_>) -> Option<u8> {
    let Some(value) = entry.plain_value() else { return compressed::type_number(entry) };
    match value {
        Value::Object(ObjectRef::Hash(hash))
            if matches!(hash, HashRef::Timed(_)) || hash.soonest().is_some() =>
        {
            None
        }
        Value::Object(ObjectRef::Set(set)) if set.has_timed_form() => None,
        Value::Object(ObjectRef::List(_)) if block_bytes(entry) > 0 => None,
        Value::Object(object) => TYPES.iter().position(|name| *name == object.type_name()).map(|it| it as u8),
        _ => Some(0),
    }
}

/// The memory of a value that may be spilled, and otherwise 0.
#[inline]
pub(crate) fn spillable_bytes(entry: EntryRef<'_>, sizes: Sizes) -> usize {
    let bytes = entry.value_bytes();
    let is_long = bytes >= sizes.value_bytes_min || bytes + entry.saved_bytes() >= sizes.value_bytes_min;
    let fits = is_long && bytes.max(entry.key().len()) <= sizes.value_bytes_max();
    if fits && type_number(entry).is_some() { bytes.max(1) } else { 0 }
}

pub(super) fn encoding(entry: EntryRef<'_>) -> u8 {
    match entry.value() {
        Value::Int(_) => INTEGER,
        Value::Object(_) if matches!(entry.encoding(), "hashtable" | "skiplist" | "quicklist") => LARGE,
        value if value.encoding() != entry.encoding() => LARGE,
        _ => USUAL,
    }
}

fn whole_bytes_max() -> usize {
    tuned!(WHOLE_BYTES_MAX, 0..=512)
}

/// Appends a value in one step.
pub(super) fn encode(value: Value<'_>, out: &mut Vec<u8>) {
    match value {
        Value::Int(number) => out.extend(number.to_le_bytes()),
        Value::Bytes(text) => out.extend_from_slice(text),
        object => dump(object, out),
    }
}

fn dump(object: Value<'_>, out: &mut Vec<u8>) {
    let format = Format::of(object, VERSION_8_8);
    out.push(format.code());
    let mut writer = Writer::new(std::mem::take(out), false);
    dump::save_as(&mut writer, format, object);
    writer.raw(&[0; FOOTER_BYTES]);
    *out = writer.out;
}

/// Makes one record after the other.
#[derive(Default)]
pub(crate) struct Encoder {
    pub record: Vec<u8>,
    dumping: Option<Dumping>,
}

impl Encoder {
    /// The value must be spillable. The record shows it as it is now.
    pub fn begin(&mut self, database: u32, entry: EntryRef<'_>) {
        entry.with_plain(|plain| self.begin_plain(database, plain));
    }

    fn begin_plain(&mut self, database: u32, entry: EntryRef<'_>) {
        let kind = (type_number(entry).expect("the value is spillable"), encoding(entry));
        record::begin(&mut self.record, database, entry.key(), kind);
        let is_large = entry.is_object() && entry.value_bytes() > whole_bytes_max();
        self.dumping = is_large.then(|| Dumping::begin(entry, VERSION_8_8, false)).flatten();
        if self.dumping.is_none() {
            encode(entry.value(), &mut self.record);
            record::end(&mut self.record);
        }
    }

    /// Does a slice of the work. True if the record is complete, which it only is up to `bytes_max`.
    pub fn step(&mut self, bytes_max: usize) -> bool {
        let Some(dumping) = &mut self.dumping else { return true };
        let last = dumping.step();
        if self.record.len() <= bytes_max {
            dumping.take_pieces().iter().chain(last.iter().flatten()).for_each(|it| self.record.extend(it));
        }
        dumping.take_pieces();
        if last.is_some() {
            self.dumping = None;
            record::end(&mut self.record);
        }
        last.is_some()
    }
}

/// Whether a record has to be decoded with a [`Decoder`].
pub(crate) fn needs_slices(extent: Extent) -> bool {
    extent.is_object() && extent.bytes() > whole_bytes_max()
}

/// Key and value of a record, in one step.
pub(crate) fn decode(record: Record<'_>, limits: &Limits) -> Option<OwnedEntry> {
    decode_value(record.key(), (record.type_number(), record.encoding()), record.value(), limits)
}

/// The opposite of [`encode`], for a value with this type and encoding.
pub(super) fn decode_value(key: &[u8], kind: (u8, u8), bytes: &[u8], limits: &Limits) -> Option<OwnedEntry> {
    let value = match kind {
        (0, INTEGER) => NewValue::Int(i64::from_le_bytes(bytes.try_into().ok()?)),
        (0, LARGE) => NewValue::Heap(bytes.to_vec()),
        (0, _) => NewValue::Bytes(bytes),
        (_, encoding) => {
            let body = &bytes[..bytes.len().checked_sub(FOOTER_BYTES)?];
            return of_object(key, encoding, dump::value(body, &keeping_encoding(encoding, limits))?, limits);
        }
    };
    Some(OwnedEntry::create(key, value))
}

fn of_object(key: &[u8], encoding: u8, loaded: Loaded<'_>, limits: &Limits) -> Option<OwnedEntry> {
    let Loaded::Object(mut object) = loaded else { return None };
    if let (Object::List(list), LARGE) = (&mut object, encoding) {
        list.make_large(limits.list);
    }
    Some(OwnedEntry::create(key, NewValue::Object(object)))
}

fn keeping_encoding(encoding: u8, limits: &Limits) -> Limits {
    let (mut limits, most) = (*limits, if encoding == LARGE { 0 } else { u32::MAX as usize });
    (limits.set.ints, limits.set.small, limits.set.small_bytes) = (most, most, most);
    (limits.hash.fields_max, limits.hash.text_bytes_max) = (most, most);
    (limits.sorted_set.entries, limits.sorted_set.value_bytes) = (most as u64, most as u64);
    if encoding != LARGE {
        limits.list = list::Limits::new(LARGEST_NODES, 0);
    }
    limits
}

/// Decodes a large object in slices.
#[derive(Default)]
pub(super) struct Decoder(Restoring);

impl Decoder {
    /// True if no work is left.
    pub fn step(&mut self, record: Record<'_>, limits: &Limits) -> bool {
        self.0.step(record.value(), &keeping_encoding(record.encoding(), limits))
    }

    pub fn end(self, record: Record<'_>, limits: &Limits) -> Option<OwnedEntry> {
        self.0.into_value().map_or_else(
            || decode(record, limits),
            |it| of_object(record.key(), record.encoding(), it, limits),
        )
    }
}
