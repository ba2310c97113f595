//! Millions of states share some thousand values of the product's types. Each is kept and hashed once.

use std::any::{Any, TypeId};
use std::cell::RefCell;
use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

use foldhash::fast::FixedState;

use super::search::fingerprint;

thread_local! {
    static VALUES: RefCell<HashMap<(TypeId, u64), &'static dyn Any, FixedState>> = RefCell::default();
}

/// A value that lives as long as the program, with its hash.
#[derive(Eq)]
pub struct Interned<T: 'static>(pub u64, &'static T);

impl<T: Hash> Interned<T> {
    pub fn new(value: T) -> Interned<T> {
        let hash = fingerprint(&value);
        Interned(hash, remembered(hash, || value))
    }
}

/// The result of `make` from the first call with this key and this type.
pub fn remembered<T>(key: u64, make: impl FnOnce() -> T) -> &'static T {
    let key = (TypeId::of::<T>(), key);
    VALUES.with_borrow(|values| values.get(&key).copied()).and_then(|it| it.downcast_ref()).unwrap_or_else(
        || {
            let value: &'static T = Box::leak(Box::new(make()));
            VALUES.with_borrow_mut(|values| values.insert(key, value));
            value
        },
    )
}

impl<T> Copy for Interned<T> {}

impl<T> Clone for Interned<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> PartialEq for Interned<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl<T> Hash for Interned<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.0);
    }
}

impl<T> Deref for Interned<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.1
    }
}
