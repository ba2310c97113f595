//! The large form of a hash: a table of fields, which also knows their expiries.

use std::fmt;

use seawall_base::text::number::parse_i64;

use super::{Field, is_due};
use crate::types::hash_key::HashKey;
use crate::types::listpack::Item;
use crate::types::payload::Never;
use crate::types::reallocation::Reallocations;
use crate::types::table::{EntryRef, Walked};
use crate::types::value::{Expiry, NewValue, Value};

/// The fields of a large hash.
pub struct Large {
    table: Walked,
    hash_key: HashKey,
}

/// A number is stored as an integer only if its text is longer than this. Shorter ones take less memory as
/// text.
const NUMBER_TEXT_BYTES_MAX: usize = 7;

impl Large {
    pub(in crate::types) fn new(hash_key: HashKey) -> Large {
        Large { table: Walked::new(hash_key), hash_key }
    }

    #[inline]
    pub(in crate::types) fn len(&self) -> usize {
        self.table.len()
    }

    #[inline]
    pub(in crate::types) fn memory_bytes(&self) -> usize {
        self.table.total_bytes()
    }

    /// The table of fields.
    pub(in crate::types) fn table(&self) -> &Walked {
        &self.table
    }

    pub(in crate::types) fn defrag(&mut self, bucket: usize, counts: &mut Reallocations) -> Option<usize> {
        self.table.defrag(bucket, counts)
    }

    pub(in crate::types) fn soonest(&self) -> Option<i64> {
        self.table.soonest()
    }

    pub(super) fn due_len(&self, now_ms: i64) -> usize {
        self.table.due_len(now_ms)
    }

    #[inline]
    pub(super) fn find(&self, field: &[u8]) -> Option<Field<'_>> {
        self.table.get(self.hash_key.hash(field), field).map(field_of)
    }

    pub(super) fn scan(&self, cursor: u64, now_ms: i64, each: &mut impl FnMut(Field<'_>)) -> u64 {
        self.table.scan(cursor, |entry| {
            if !is_due(entry.expiry(), now_ms) {
                each(field_of(entry));
            }
        })
    }

    /// A random field that has not expired.
    pub(super) fn random(&self, now_ms: i64, random: &mut impl FnMut() -> u64) -> Option<Field<'_>> {
        self.table.random_live(now_ms, random).map(field_of)
    }

    /// [`Walked::choose_few_live`] for fields.
    pub(super) fn choose_few(
        &self,
        (count, now_ms): (usize, i64),
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(Field<'_>),
    ) {
        self.table.choose_few_live((count, now_ms), random, |entry| each(field_of(entry)));
    }

    /// Adds a field that does not exist yet.
    pub(super) fn add(&mut self, field: Field<'_>) {
        let (mut name, mut value) = (itoa::Buffer::new(), itoa::Buffer::new());
        let expiry = field.expiry.map_or(Expiry::Clear, Expiry::At);
        self.set(field.name.text(&mut name), field.value.text(&mut value), expiry);
    }

    #[inline]
    pub(super) fn set(&mut self, field: &[u8], value: &[u8], expiry: Expiry) -> bool {
        self.table.set(self.hash_key.hash(field), field, stored(value), expiry)
    }

    pub(super) fn set_expiry(&mut self, field: &[u8], expiry_ms: Option<i64>) -> bool {
        self.table.set_expiry(field, expiry_ms)
    }

    pub(super) fn remove(&mut self, field: &[u8]) -> bool {
        self.table.remove(field)
    }

    pub(super) fn expire(&mut self, now_ms: i64, count: usize, each: &mut dyn FnMut(&[u8])) {
        self.table.expire(now_ms, count, each);
    }

    /// Begins a walk over the fields as they are now, including expired ones. Returns false if that is not
    /// possible, because another walk is under way or an earlier one was aborted.
    pub(in crate::types) fn begin_walk(&self) -> bool {
        self.table.begin_walk()
    }

    /// Shows about `fields` more fields. Returns true when all have been shown.
    pub(in crate::types) fn walk(&self, fields: usize, mut each: impl FnMut(Field<'_>)) -> bool {
        self.table.walk(fields, |entry| each(field_of(entry)))
    }

    pub(in crate::types) fn end_walk(&self) {
        self.table.end_walk();
    }

    pub(in crate::types) fn walk_bytes(&self) -> usize {
        self.table.walk_bytes()
    }

    pub(in crate::types) fn dismantle(&mut self, elements: usize) -> bool {
        self.table.dismantle(elements)
    }
}

impl Clone for Large {
    fn clone(&self) -> Large {
        let mut copy = Large::new(self.hash_key);
        let mut cursor = 0;
        loop {
            cursor = self.scan(cursor, i64::MIN, &mut |field| copy.add(field));
            if cursor == 0 {
                return copy;
            }
        }
    }
}

impl fmt::Debug for Large {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Large({} fields)", self.len())
    }
}

fn field_of(entry: EntryRef<'_, Never>) -> Field<'_> {
    let value = match entry.value() {
        Value::Int(number) => Item::Int(number),
        Value::Bytes(bytes) => Item::Bytes(bytes),
        Value::Object(never) => match never {},
    };
    Field { name: Item::Bytes(entry.key()), value, expiry: entry.expiry() }
}

#[inline]
fn stored(value: &[u8]) -> NewValue<'_, Never> {
    let number = if value.len() > NUMBER_TEXT_BYTES_MAX { parse_i64(value) } else { None };
    number.map_or(NewValue::Bytes(value), NewValue::Int)
}
