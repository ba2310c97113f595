//! Hashes: fields with values. Each field may have an expiry.
//!
//! A hash has one of three forms:
//!
//! - *Small*: a listpack of field, value, field, value.
//! - *Timed*: a small hash with expiries, see `small.rs`. A small hash changes to this form when a field gets
//!   an expiry for the first time, and keeps it.
//! - *Large*: a [table](crate::types::table) of fields, and an ordered set of their expiries. A hash changes
//!   to this form when it has too many fields or too long a text ([`Growth`]), and keeps it. With a few long texts it
//!   may keep a small form, and only report this one.
//!
//! The code here does not know the time. Callers that read pass the time, and are not shown fields that have
//! expired (their expiry is before that time). Callers that write must first remove expired fields among
//! those that they name ([`Hash::take_due`], [`Hash::expire`]).

mod large;
mod random;
mod small;
#[cfg(test)]
mod tests;

pub use large::Large;

use crate::types::hash_key::HashKey;
use crate::types::listpack::{Item, Listpack, ListpackRef};
use crate::types::payload::{Payload, View};
use crate::types::shared::{Edit, Shared};
use crate::types::value::Expiry;

use small::{Plain, Timed};

/// When a hash becomes large, and the secret of the table that it gets then.
#[derive(Clone, Copy)]
pub struct Growth {
    /// The most fields of a small hash.
    pub fields_max: usize,
    /// The longest field or value of a small hash, in bytes.
    pub text_bytes_max: usize,
    /// The secret of the table.
    pub hash_key: HashKey,
}

/// A field of a hash, for reading.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Field<'a> {
    /// The name of the field.
    pub name: Item<'a>,
    /// The value of the field.
    pub value: Item<'a>,
    /// The expiry (Unix time in milliseconds). The field has expired when the time is later than this.
    pub expiry: Option<i64>,
}

impl Field<'_> {
    /// Whether the field has expired.
    #[inline]
    pub fn is_due(&self, now_ms: i64) -> bool {
        is_due(self.expiry, now_ms)
    }
}

/// The latest expiry that Redis accepts in a file, in the year 10889. Valkey may have later ones, which mean "never".
pub(crate) const SAVED_EXPIRY_MAX_MS: i64 = (1 << 48) - 1;

#[inline]
pub(super) fn is_due(expiry: Option<i64>, now_ms: i64) -> bool {
    expiry.is_some_and(|at_ms| at_ms < now_ms)
}

/// A hash that can be changed.
#[derive(Clone, Debug)]
pub enum Hash {
    /// A listpack of names and values.
    Small(Listpack),
    /// A listpack that begins with the earliest expiry. Then come names, values and expiries.
    Timed(Listpack),
    /// A table of fields.
    Large(Shared<Large>),
}

/// A view of a [`Hash`](enum@Hash).
#[derive(Clone, Copy, Debug)]
pub enum HashRef<'a> {
    /// A listpack of names and values.
    Small(ListpackRef<'a>),
    /// A listpack that begins with the earliest expiry. Then come names, values and expiries.
    Timed(ListpackRef<'a>),
    /// A table of fields.
    Large(&'a Shared<Large>),
}

impl Default for Hash {
    fn default() -> Self {
        Hash::Small(Listpack::with_capacity(NEW_BYTES))
    }
}

/// Bytes that a new hash reserves for its fields. With them it fills the second smallest size class.
const NEW_BYTES: usize = 9;

/// A listpack that would become longer than this is turned into a table instead.
const PACK_BYTES_MAX: usize = 1 << 30;

impl Payload for Hash {
    type Ref<'a> = HashRef<'a>;

    #[inline]
    fn view(&self) -> HashRef<'_> {
        match self {
            Hash::Small(pack) => HashRef::Small(pack.view()),
            Hash::Timed(pack) => HashRef::Timed(pack.view()),
            Hash::Large(large) => HashRef::Large(large),
        }
    }

    #[inline]
    fn memory_bytes(&self) -> usize {
        match self {
            Hash::Small(pack) | Hash::Timed(pack) => pack.memory_bytes(),
            Hash::Large(large) => Shared::<Large>::BYTES + large.memory_bytes(),
        }
    }

    #[inline]
    fn pack(self) -> Result<(u8, Vec<u8>), Hash> {
        match self {
            Hash::Small(pack) => Ok((0, pack.into_lean_bytes(Plain::is_name))),
            Hash::Timed(pack) => Ok((1, pack.into_lean_bytes(Timed::is_name))),
            large => Err(large),
        }
    }

    #[inline]
    fn unpack(tag: u8, bytes: Vec<u8>) -> Hash {
        let pack = Listpack::from_bytes(bytes);
        if tag == 0 { Hash::Small(pack) } else { Hash::Timed(pack) }
    }

    #[inline]
    fn view_packed(tag: u8, bytes: &[u8]) -> HashRef<'_> {
        let pack = ListpackRef::trusted(bytes);
        if tag == 0 { HashRef::Small(pack) } else { HashRef::Timed(pack) }
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        match self {
            Hash::Small(_) | Hash::Timed(_) => true,
            Hash::Large(large) => large.is_watched() || large.edit().dismantle(elements),
        }
    }
}

impl View for HashRef<'_> {
    fn encoding(&self) -> &'static str {
        match self {
            HashRef::Small(pack) if !pack.is_oversized() => "listpack",
            HashRef::Timed(pack) if !pack.is_oversized() => "listpackex",
            _ => "hashtable",
        }
    }

    /// The number of fields, including expired ones that have not been removed yet.
    #[inline]
    fn len(&self) -> usize {
        match self {
            HashRef::Small(pack) => Plain(*pack).len(),
            HashRef::Timed(pack) => Timed(*pack).len(),
            HashRef::Large(large) => large.len(),
        }
    }
}

impl<'a> HashRef<'a> {
    /// The value of a field that has not expired.
    #[inline]
    pub fn get(self, field: &[u8], now_ms: i64) -> Option<Item<'a>> {
        match self {
            HashRef::Small(pack) => Plain(pack).get(field),
            _ => self.find(field, now_ms).map(|found| found.value),
        }
    }

    /// A field that has not expired, with its value and expiry.
    pub fn find(self, field: &[u8], now_ms: i64) -> Option<Field<'a>> {
        let found = match self {
            HashRef::Small(pack) => Plain(pack).find(field).map(|place| Plain(pack).at(place)),
            HashRef::Timed(pack) => Timed(pack).find(field).map(|place| Timed(pack).at(place)),
            HashRef::Large(large) => large.find(field),
        };
        found.filter(|found| !found.is_due(now_ms))
    }

    /// The number of fields that have not expired.
    #[inline]
    pub fn live_len(self, now_ms: i64) -> usize {
        match self {
            HashRef::Small(_) => self.len(),
            HashRef::Timed(pack) => self.len() - Timed(pack).due_len(now_ms),
            HashRef::Large(large) => self.len() - large.due_len(now_ms),
        }
    }

    /// The earliest expiry among all fields.
    #[inline]
    pub fn soonest(self) -> Option<i64> {
        match self {
            HashRef::Small(_) => None,
            HashRef::Timed(pack) => Timed(pack).soonest(),
            HashRef::Large(large) => large.soonest(),
        }
    }

    /// Calls `each` for the fields that have not expired. Those of a small hash come in the order in which
    /// they were added.
    #[inline]
    pub fn each(self, now_ms: i64, mut each: impl FnMut(Field<'_>)) {
        match self {
            HashRef::Small(pack) => pack.each_pair(|name, value| each(Field { name, value, expiry: None })),
            HashRef::Timed(pack) => Timed(pack).iter().filter(|field| !field.is_due(now_ms)).for_each(each),
            HashRef::Large(large) => {
                let mut cursor = 0;
                loop {
                    cursor = large.scan(cursor, now_ms, &mut each);
                    if cursor == 0 {
                        return;
                    }
                }
            }
        }
    }

    /// Calls `each` for some of the fields that have not expired, and returns the next cursor. A walk begins
    /// at cursor 0 and ends when 0 is returned. A field that is present throughout a walk is shown at least
    /// once. A small hash is shown whole, a large one bucket by bucket.
    pub fn scan(self, cursor: u64, now_ms: i64, mut each: impl FnMut(Field<'_>)) -> u64 {
        match self {
            HashRef::Large(large) => large.scan(cursor, now_ms, &mut each),
            _ => {
                self.each(now_ms, each);
                0
            }
        }
    }
}

impl Hash {
    /// Sets a field. Returns true if it is new. `expiry` says what happens to the field's expiry.
    #[inline]
    pub fn set(&mut self, field: &[u8], value: &[u8], expiry: Expiry, growth: Growth) -> bool {
        if let (Hash::Small(_), Expiry::At(_)) = (&*self, expiry) {
            self.make_timed();
        }
        let fits = field.len().max(value.len()) <= growth.text_bytes_max
            || self.admit_long(field.len() + value.len());
        let done = match self {
            Hash::Large(large) => return large.edit().set(field, value, expiry),
            Hash::Small(pack) if fits => small::set_plain(pack, field, value, growth.fields_max),
            Hash::Timed(pack) if fits => small::set_timed(pack, field, value, expiry, growth.fields_max),
            _ => None,
        };
        match done {
            Some(created) => created,
            None => self.make_large(growth.hash_key).set(field, value, expiry),
        }
    }

    /// Sets the expiry of a field (Unix time in milliseconds), or removes it. Returns false if there is no
    /// such field.
    pub fn set_expiry(&mut self, field: &[u8], expiry_ms: Option<i64>) -> bool {
        if let (Hash::Small(pack), Some(_)) = (&*self, expiry_ms) {
            if Plain(pack.view()).find(field).is_none() {
                return false;
            }
            self.make_timed();
        }
        match self {
            Hash::Small(pack) => Plain(pack.view()).find(field).is_some(),
            Hash::Timed(pack) => small::set_expiry(pack, field, expiry_ms),
            Hash::Large(large) => large.edit().set_expiry(field, expiry_ms),
        }
    }

    /// Removes a field. Returns false if there is no such field.
    pub fn remove(&mut self, field: &[u8]) -> bool {
        match self {
            Hash::Small(pack) => small::remove_plain(pack, field),
            Hash::Timed(pack) => small::remove_timed(pack, field),
            Hash::Large(large) => large.edit().remove(field),
        }
    }

    /// Removes a field if it has expired. Returns true if it did.
    pub fn take_due(&mut self, field: &[u8], now_ms: i64) -> bool {
        let view = self.view();
        if !is_due(view.soonest(), now_ms) {
            return false;
        }
        let is_due = view.find(field, i64::MIN).is_some_and(|found| found.is_due(now_ms));
        is_due && self.remove(field)
    }

    /// Removes up to `count` expired fields, and calls `each` with their names. In a small hash it removes
    /// all expired fields, whatever the count.
    pub fn expire(&mut self, now_ms: i64, count: usize, mut each: impl FnMut(&[u8])) {
        if !is_due(self.view().soonest(), now_ms) {
            return;
        }
        match self {
            Hash::Small(_) => {}
            Hash::Timed(pack) => small::expire(pack, now_ms, &mut each),
            Hash::Large(large) => large.edit().expire(now_ms, count, &mut each),
        }
    }

    /// Whether the hash can keep its small form with a further text of this length.
    #[inline]
    fn admit_long(&mut self, bytes: usize) -> bool {
        match self {
            Hash::Small(pack) => pack.admit_long(Plain(pack.view()).len(), bytes, Plain::is_name),
            Hash::Timed(pack) => pack.admit_long(Timed(pack.view()).len(), bytes, Timed::is_name),
            Hash::Large(_) => false,
        }
    }

    fn make_timed(&mut self) {
        if let Hash::Small(pack) = self {
            *self = Hash::Timed(small::timed_of(Plain(pack.view())));
        }
    }

    /// Turns the hash into a large one at once if `fields` fields are about to be added and that is too many
    /// for a small one.
    pub fn expect(&mut self, fields: usize, growth: Growth) {
        if fields > growth.fields_max {
            self.make_large(growth.hash_key);
        }
    }

    #[cold]
    fn make_large(&mut self, hash_key: HashKey) -> Edit<'_, Large> {
        if !matches!(self, Hash::Large(_)) {
            let mut large = Large::new(hash_key);
            self.view().each(i64::MIN, |field| large.add(field));
            *self = Hash::Large(Shared::new(large));
        }
        match self {
            Hash::Large(large) => large.edit(),
            _ => unreachable!("it was made large above"),
        }
    }
}
