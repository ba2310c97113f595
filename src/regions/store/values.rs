//! Reads and writes one element of a real value, whatever its type.
//!
//! The *payload* of an element is the text of a string, a field or a list's element, the eight bytes of a score, nothing
//! for a member of a set, and for a JSON document what DUMP writes. `format/` has those of chunks and streams.

use seawall_base::text::number::parse_i64;
use seawall_data::dump::{self, Limits, VERSION_MIN};
use seawall_data::keyspace::{
    Database, Expiry, Hash, Item, Key, List, NewValue, ObjectRef, Set, SortedSet, Value,
};
use seawall_data::types::list::End;
use seawall_data::types::stream::{Stream, StreamId};

use super::streams;
use super::tables::{edit, put};
use crate::format::cell::Payload;
use crate::format::codec::Buffer;
use crate::format::kind::PartKind;
use crate::format::operation::{chunk_index, document};
use crate::format::stream::{self, StreamElement};
use crate::format::{bitmap, sketch};

/// The time at which hashes are read, so that no field has expired. A field keeps its cells until a write removes it.
const NO_TIME: i64 = i64::MIN;

/// Where an element is in its value.
#[derive(Clone, Copy)]
pub enum Place<'a> {
    /// A field or a member. A string or a document ignores the name.
    Name(&'a [u8]),
    /// In a list: `Ok` with its index if it exists, and otherwise `Err` with the index that it would get.
    Index(Result<usize, usize>),
    /// The chunk with this index, in a bitmap or a sketch.
    Chunk(PartKind, usize),
    /// An entry of a stream.
    Entry(StreamId),
}

impl<'a> Place<'a> {
    /// The place of an element that is not in a list.
    #[inline]
    pub fn of(kind: PartKind, name: &'a [u8]) -> Place<'a> {
        if kind.has_chunks() {
            return Place::Chunk(kind, chunk_index(name).unwrap_or(usize::MAX));
        }
        match (kind == PartKind::Stream).then(|| StreamElement::parse(name)) {
            Some(Some(StreamElement::Entry(id))) => Place::Entry(id),
            _ => Place::Name(name),
        }
    }
}

/// The payload of an element, or `None` if it does not exist. A payload that is not stored as bytes is made in `room`.
#[inline]
pub fn read<'a>(value: Value<'a>, place: Place<'_>, room: &'a mut Buffer) -> Option<Payload<'a>> {
    match (value, place) {
        (_, Place::Chunk(kind, index)) => *room = read_chunk(kind, value, index)?,
        (Value::Object(ObjectRef::Stream(it)), Place::Entry(id)) => {
            it.log().with_entry(id, |entry| stream::write_entry(entry, room))?
        }
        (Value::Bytes(bytes), _) => return Some(Payload::of(bytes)),
        (Value::Int(number), _) => return Some(Payload::of(text(Item::Int(number), room))),
        (Value::Object(ObjectRef::Hash(hash)), Place::Name(name)) => {
            return hash.find(name, NO_TIME).map(|it| Payload::timed(text(it.value, room), it.expiry));
        }
        (Value::Object(ObjectRef::Set(set)), Place::Name(name)) => {
            return if set.contains(name) { Some(Payload::default()) } else { None };
        }
        (Value::Object(ObjectRef::SortedSet(set)), Place::Name(name)) => {
            *room = Buffer::from(&set.score(name)?.to_le_bytes())
        }
        (Value::Object(ObjectRef::List(list)), Place::Index(Ok(index))) => {
            list.take(End::Front, index, 1, |item| *room = copy(item))
        }
        (Value::Object(ObjectRef::Module(_)), _) => *room = dump::payload(value, VERSION_MIN, false).into(),
        _ => return None,
    }
    Some(Payload::of(room))
}

/// The bytes of an item. The digits of an integer are made in `room`.
#[inline]
fn text<'a>(item: Item<'a>, room: &'a mut Buffer) -> &'a [u8] {
    if let Item::Bytes(bytes) = item {
        return bytes;
    }
    *room = copy(item);
    room
}

/// A copy of the bytes of an item, or of its digits.
#[inline]
pub fn copy(item: Item<'_>) -> Buffer {
    Buffer::from(item.text(&mut itoa::Buffer::new()))
}

/// A step of SCAN through any value but a list or a stream: `each` gets the names and payloads of some elements. Returns the next
/// cursor, which is 0 at the end. A string or document is one element without a name.
pub fn scan(value: Value<'_>, cursor: u64, each: &mut dyn FnMut(&[u8], Payload<'_>)) -> u64 {
    let mut show = |name: Item<'_>, bytes: &[u8], expiry| {
        each(name.text(&mut itoa::Buffer::new()), Payload::timed(bytes, expiry))
    };
    match value {
        Value::Object(ObjectRef::Hash(hash)) => {
            hash.scan(cursor, NO_TIME, |it| show(it.name, it.value.text(&mut itoa::Buffer::new()), it.expiry))
        }
        Value::Object(ObjectRef::Set(set)) => set.scan(cursor, |member| show(member, b"", None)),
        Value::Object(ObjectRef::SortedSet(set)) => {
            set.scan(cursor, |it| show(it.member, &it.score.to_le_bytes(), None))
        }
        _ => {
            if let Some(payload) = read(value, Place::Name(b""), &mut Buffer::new()) {
                each(b"", payload);
            }
            0
        }
    }
}

/// The value of a string key with these bytes. An integer gets the encoding that SET would give it.
#[inline]
pub fn string(bytes: &[u8]) -> NewValue<'_> {
    parse_i64(bytes).map_or(NewValue::Bytes(bytes), NewValue::Int)
}

/// A value that is about to change.
pub struct Target<'a> {
    pub database: &'a mut Database,
    pub key: Key<'a>,
    pub limits: &'a Limits,
    /// The access clock of a new key.
    pub clock: u32,
}

impl Target<'_> {
    /// Sets an element, or removes it if there is no payload. The value is created or removed as needed. True if it
    /// exists afterwards. A string in chunks and a stream always do: only their cells tell when they are gone.
    pub fn write(self, kind: PartKind, place: Place<'_>, payload: Option<Payload<'_>>) -> bool {
        if let Place::Chunk(kind, index) = place {
            self.write_chunk(kind, index, payload);
            return true;
        }
        let Target { database, key, limits, clock } = self;
        match (kind, place) {
            (_, Place::Index(index)) => {
                edit(database, &key, clock, |it| write_item(it, index, payload, limits))
            }
            (_, Place::Entry(id)) => edit(database, &key, clock, |it: &mut Stream| {
                streams::write_entry(&mut it.log_mut(), id, payload.map(|it| it.bytes))
            }),
            (PartKind::Hash, Place::Name(name)) => {
                edit(database, &key, clock, |it| write_field(it, name, payload, limits))
            }
            (PartKind::Set, Place::Name(name)) => {
                edit(database, &key, clock, |it| write_member(it, name, payload, limits))
            }
            (PartKind::SortedSet, Place::Name(name)) => {
                edit(database, &key, clock, |it| write_score(it, name, payload, limits))
            }
            _ => {
                replace(database, &key, clock, payload.and_then(|payload| whole(kind, payload.bytes, limits)))
            }
        }
    }
}

/// Sets the whole value of a key and keeps its TTL, or removes the key. True if it exists afterwards.
fn replace(database: &mut Database, key: &Key<'_>, clock: u32, value: Option<NewValue<'_>>) -> bool {
    let exists = value.is_some();
    match value {
        Some(value) => put(database.entry(key), value, Expiry::Keep, clock),
        None => drop(database.remove(key)),
    }
    exists
}

/// The value of a string or document with this payload. `None` for a document that cannot be read.
fn whole<'a>(kind: PartKind, bytes: &'a [u8], limits: &Limits) -> Option<NewValue<'a>> {
    if kind == PartKind::Json { document(bytes, limits).map(NewValue::Object) } else { Some(string(bytes)) }
}

/// Sets a field with its TTL, or removes it.
fn write_field(hash: &mut Hash, name: &[u8], payload: Option<Payload<'_>>, limits: &Limits) {
    match payload {
        Some(it) => hash.set(name, it.bytes, it.expiry.map_or(Expiry::Clear, Expiry::At), limits.hash),
        None => hash.remove(name),
    };
}

/// Adds a member to a set if there is a payload, and otherwise removes it.
fn write_member(set: &mut Set, name: &[u8], payload: Option<Payload<'_>>, limits: &Limits) {
    if payload.is_none() {
        set.remove(name);
        return;
    }
    // This chooses the encoding as SADD does.
    set.expect(name, 1, &limits.set, limits.hash.hash_key);
    set.add(name, &limits.set, limits.hash.hash_key);
}

/// Sets the score of a member, or removes the member.
fn write_score(set: &mut SortedSet, name: &[u8], payload: Option<Payload<'_>>, limits: &Limits) {
    let score = payload.and_then(Payload::score);
    // An update takes 0 and -0 for equal, and would keep the old sign here, unlike other servers. So a zero is added
    // anew.
    if score.is_none_or(|score| score == 0.0) {
        set.remove(name);
    }
    if let Some(score) = score {
        _ = set.set(name, score, &limits.sorted_set);
    }
}

/// Overwrites, removes or inserts an element of a list. `index` is as in [`Place::Index`].
fn write_item(list: &mut List, index: Result<usize, usize>, payload: Option<Payload<'_>>, limits: &Limits) {
    match (index, payload) {
        (Ok(index), Some(it)) => _ = list.set(index as i64, it.bytes, limits.list),
        (Ok(index), None) => list.remove_at(index, limits.list),
        (Err(index), Some(it)) => list.insert_at(index, it.bytes, limits.list),
        (Err(_), None) => {}
    }
}

/// The bytes of a string. Empty for any other value.
pub fn string_bytes<'a>(value: Value<'a>, digits: &'a mut itoa::Buffer) -> &'a [u8] {
    match value {
        Value::Bytes(bytes) => bytes,
        Value::Int(number) => Item::Int(number).text(digits),
        Value::Object(_) => b"",
    }
}

/// A copy of what the real string has of a chunk.
fn read_chunk(kind: PartKind, value: Value<'_>, index: usize) -> Option<Buffer> {
    let digits = &mut itoa::Buffer::new();
    match (kind, string_bytes(value, digits)) {
        (PartKind::Bitmap, bytes) => bytes.chunks(bitmap::CHUNK_BYTES).nth(index).map(Buffer::from),
        (_, bytes) => sketch::registers(bytes)?.chunks(sketch::CHUNK_BYTES).nth(index).map(Buffer::from),
    }
}
