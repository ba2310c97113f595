//! What hashes and sets have in common for the TTLs of their fields and members. Both are called *fields* here.

use super::hash::{Hash, HashRef};
use super::hash_key::HashKey;
use super::object::Kind;
use super::set::{Limits, Set, SetRef};

/// A type whose fields can expire.
pub trait Expiring: Kind {
    /// The expiry of a field, which may have passed. The outer option is `None` if there is no such field.
    fn expiry_of(view: Self::Ref<'_>, name: &[u8]) -> Option<Option<i64>>;
    /// Sets or removes the expiry of a field, if it exists. Only a set needs the limits and the secret for that.
    fn set_field_expiry(&mut self, name: &[u8], expiry_ms: Option<i64>, growth: (&Limits, HashKey));
    /// The expiry of a field, as [`Expiring::expiry_of`] gives it.
    fn field_expiry(&self, name: &[u8]) -> Option<Option<i64>>;
    /// Removes a field. False if there is none.
    fn remove_field(&mut self, name: &[u8]) -> bool;
    /// Removes up to `count` expired fields, or all in a small value, and calls `each` with their names.
    fn expire_fields(&mut self, now_ms: i64, count: usize, each: impl FnMut(&[u8]));
    /// Removes a field if it has expired. Returns true if it did.
    fn take_due_field(&mut self, name: &[u8], now_ms: i64) -> bool;
}

impl Expiring for Hash {
    fn expiry_of(view: HashRef<'_>, name: &[u8]) -> Option<Option<i64>> {
        view.find(name, i64::MIN).map(|field| field.expiry)
    }

    fn set_field_expiry(&mut self, name: &[u8], expiry_ms: Option<i64>, _: (&Limits, HashKey)) {
        self.set_expiry(name, expiry_ms);
    }

    fn field_expiry(&self, name: &[u8]) -> Option<Option<i64>> {
        Self::expiry_of(super::Payload::view(self), name)
    }

    fn remove_field(&mut self, name: &[u8]) -> bool {
        self.remove(name)
    }

    fn expire_fields(&mut self, now_ms: i64, count: usize, each: impl FnMut(&[u8])) {
        self.expire(now_ms, count, each);
    }

    fn take_due_field(&mut self, name: &[u8], now_ms: i64) -> bool {
        self.take_due(name, now_ms)
    }
}

impl Expiring for Set {
    fn expiry_of(view: SetRef<'_>, name: &[u8]) -> Option<Option<i64>> {
        view.expiry_of(name)
    }

    fn set_field_expiry(
        &mut self,
        name: &[u8],
        expiry_ms: Option<i64>,
        (limits, secret): (&Limits, HashKey),
    ) {
        self.set_expiry(name, expiry_ms, limits, secret);
    }

    fn field_expiry(&self, name: &[u8]) -> Option<Option<i64>> {
        super::Payload::view(self).expiry_of(name)
    }

    fn remove_field(&mut self, name: &[u8]) -> bool {
        self.remove(name)
    }

    fn expire_fields(&mut self, now_ms: i64, count: usize, each: impl FnMut(&[u8])) {
        self.expire(now_ms, count, each);
    }

    fn take_due_field(&mut self, name: &[u8], now_ms: i64) -> bool {
        self.take_due(name, now_ms)
    }
}
