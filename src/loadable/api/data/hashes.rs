//! Keys with hashes.

use std::ffi::c_int;

use seawall_data::types::{Field, Hash};

use super::access::{attempt, checked, held, now_ms, require};
use super::generic::NO_EXPIRY;
use crate::api::keys::{OpenKey, SHOWS_EXPIRED, WRITE};
use crate::ffi::{ERR, Errno, OK, Status, Variadic, functions};
use crate::scope::with_engine;
use crate::text::Text;

functions! {
    HashFieldMinExpire => soonest_expiry,
    ; in C
    HashSet => seawall_c_hash_set,
    HashGet => seawall_c_hash_get,
}

const TYPES: &[&str] = &["hash", "none"];
const NX: c_int = 1;
const XX: c_int = 1 << 1;
const C_NAMES: c_int = 1 << 2;
const EXISTENCE: c_int = 1 << 3;
const COUNTS_NEW: c_int = 1 << 4;
const EXPIRY: c_int = 1 << 5;

/// The time at which the key's fields count as expired or not.
pub fn time_of_fields(key: &OpenKey) -> i64 {
    let shows_all =
        key.mode & SHOWS_EXPIRED != 0 || with_engine(|engine, _| engine.is_applying()) == Some(true);
    if shows_all { 0 } else { now_ms() }
}

fn find<T>(key: Option<&OpenKey>, name: &[u8], look: impl Fn(Field<'_>) -> T) -> Option<T> {
    let now_ms = time_of_fields(key?);
    key?.read_as::<Hash, _>(|hash| hash.find(name, now_ms).map(&look))
}

fn next_name<'a>(rest: Variadic, flags: c_int) -> Option<&'a [u8]> {
    if flags & C_NAMES == 0 { rest.reference().map(Text::bytes) } else { rest.text().get() }
}

/// Returns 1 if the field counts. Without a value it is deleted.
fn set_field(key: &OpenKey, name: &[u8], value: Option<&Text>, flags: c_int) -> Result<i64, Errno> {
    let exists = find(Some(key), name, |_| ()).is_some();
    match value {
        _ if flags & (if exists { NX } else { XX }) != 0 => Ok(0),
        Some(value) => {
            key.change("HSET", &[name, value.bytes()]).map(|()| (exists || flags & COUNTS_NEW != 0).into())
        }
        None => key.count("HDEL", &[name]),
    }
}

#[unsafe(no_mangle)]
extern "C" fn seawall_hash_set(key: Option<&OpenKey>, flags: c_int, rest: Variadic) -> c_int {
    let count = attempt(|| {
        require(flags & !(NX | XX | C_NAMES | COUNTS_NEW) == 0, Errno::EINVAL)?;
        let (key, mut count) = (checked(key, TYPES, WRITE)?, 0);
        while let Some(name) = next_name(rest, flags) {
            count += set_field(key, name, rest.reference(), flags)?;
        }
        require(count > 0, Errno::ENOENT).map(|()| count as c_int)
    });
    count.unwrap_or(0)
}

#[unsafe(no_mangle)]
extern "C" fn seawall_hash_get(key: Option<&OpenKey>, flags: c_int, rest: Variadic) -> Status {
    if key.is_some() && checked(key, TYPES, 0).is_err() || flags & EXISTENCE != 0 && flags & EXPIRY != 0 {
        return ERR;
    }
    while let Some(name) = next_name(rest, flags) {
        match flags & (EXISTENCE | EXPIRY) {
            EXISTENCE => rest.out().set(c_int::from(find(key, name, |_| ()).is_some())),
            EXPIRY => rest.out().set(find(key, name, |field| field.expiry).flatten().unwrap_or(NO_EXPIRY)),
            _ => rest.out().set(key.and_then(|it| find(key, name, |field| it.owner.give(held(field.value))))),
        }
    }
    OK
}

extern "C" fn soonest_expiry(key: Option<&OpenKey>) -> i64 {
    key.and_then(|key| key.read_as::<Hash, _>(|hash| hash.soonest())).unwrap_or(NO_EXPIRY)
}
