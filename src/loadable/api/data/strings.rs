//! Keys with strings.
//!
//! Direct access to a long string gets its own address. A short one lies within its entry, which moves, so it is copied.
//! So is one whose changes the server has to know, or would have to refuse.

use std::ffi::c_int;
use std::ptr::null_mut;
use std::sync::Arc;

use seawall_data::keyspace::{Entry, Occupied};
use seawall_engine::{Engine, host};

use super::access::{attempt, checked, digits, require};
use super::string_copies::{self, contents};
use crate::api::keys::{OpenKey, WRITE};
use crate::ffi::{Errno, Out, Status, functions};
use crate::lock;
use crate::scope::{Scope, with_engine, write_back};
use crate::text::Text;

functions! {
    StringSet => set,
    StringDMA => lend,
    StringTruncate => resize,
}

const TYPES: &[&str] = &["string", "none"];
const LENGTH_MAX: usize = 512 << 20;
const IN_PLACE_BYTES_MIN: usize = 1024;

extern "C" fn lend(key: Option<&OpenKey>, length: Out<usize>, mode: c_int) -> *mut u8 {
    let Ok(key) = checked(key, TYPES, 0) else { return null_mut() };
    write_back();
    let is_writable = (mode | key.mode) & WRITE != 0;
    let in_place = key.string_length().filter(|bytes| *bytes >= IN_PLACE_BYTES_MIN).and_then(|bytes| {
        Some((with_engine(|engine, scope| lend_in_place(engine, scope, key, is_writable))??, bytes))
    });
    let (address, bytes) = in_place.unwrap_or_else(|| string_copies::lend(key, is_writable));
    length.set(bytes);
    address
}

/// The address is valid within the callback or the hold of the lock, until the string is replaced, resized or deleted.
fn lend_in_place(engine: &mut Engine, scope: Scope, key: &OpenKey, is_writable: bool) -> Option<*mut u8> {
    let (caller, name) = (scope.caller(key.module, key.db), key.name.bytes());
    // A thread may keep a key open while it does not hold the lock, and the value could become cold or compressed then.
    let may_move =
        (engine.flex.is_some() || engine.config.value_compression.enabled) && !lock::is_node_thread();
    if may_move || is_writable && !host::may_write_unseen(engine, caller, name, scope.now.mono) {
        return None;
    }
    engine.hosting.note_lent_string();
    host::at_end_of_batch(engine);
    engine.changes += u64::from(is_writable);
    let Entry::Occupied(mut entry) = engine.keyspace.databases[key.db].entry(&key.key()) else { return None };
    let for_reading = if is_writable { None } else { address_if_unshared(&entry) };
    Some(for_reading.unwrap_or_else(|| entry.with_bytes(terminated)))
}

/// This does not count as a change, for which a snapshot would keep a copy. `None` if a snapshot or a reply holds the
/// string too, since either may outlive the key's hold, and be freed on another thread.
fn address_if_unshared(entry: &Occupied<'_>) -> Option<*mut u8> {
    let string = entry.entry().share().filter(|it| Arc::strong_count(it) == 2 && it.capacity() > it.len())?;
    let address = string.as_ptr().cast_mut();
    // SAFETY: the byte is within the capacity, and is no part of the string. No other thread holds the allocation.
    unsafe { address.add(string.len()).write(0) };
    Some(address)
}

/// Modules rely on a zero behind a string.
fn terminated(bytes: &mut Vec<u8>) -> *mut u8 {
    bytes.reserve_exact(1);
    bytes.spare_capacity_mut()[0].write(0);
    bytes.as_mut_ptr()
}

extern "C" fn set(key: Option<&OpenKey>, value: &Text) -> Status {
    key.is_some_and(|key| key.is_writable() && key.change("SET", &[value.bytes()]).is_ok()).into()
}

extern "C" fn resize(key: Option<&OpenKey>, wanted: usize) -> Status {
    Status::from(attempt(|| {
        let key = checked(key, TYPES, WRITE)?;
        require(wanted <= LENGTH_MAX, Errno::ERANGE)?;
        match key.string_length().unwrap_or(0) {
            old if old < wanted => key.change("SETRANGE", &[&digits(wanted - 1), b"\0"]),
            old if old > wanted && shorten_in_place(key, wanted) => Ok(()),
            old if old > wanted => {
                key.change("SET", &[contents(key).get(..wanted).ok_or(Errno::EIO)?, b"KEEPTTL"])
            }
            _ => Ok(()),
        }
    }))
}

/// No command shortens a string. False if the server needs one, and must get the whole string again.
fn shorten_in_place(key: &OpenKey, length: usize) -> bool {
    write_back();
    let shorten = |engine: &mut Engine, scope: Scope| {
        let (caller, name) = (scope.caller(key.module, key.db), key.name.bytes());
        host::may_write_unseen(engine, caller, name, scope.now.mono).then_some(())?;
        let Entry::Occupied(mut entry) = engine.keyspace.databases[key.db].entry(&key.key()) else {
            return None;
        };
        (!entry.entry().is_cold()).then_some(())?;
        entry.with_bytes(|bytes| {
            bytes.truncate(length);
            bytes.shrink_to(2 * length);
        });
        engine.changes += 1;
        Some(())
    };
    with_engine(shorten).flatten().is_some()
}
