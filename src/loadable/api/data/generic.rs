//! What keys of all types have: a length, an expiry and an access clock.

use seawall_base::protocol::request::OwnedRequest;
use seawall_data::keyspace::Access;
use seawall_data::types::{ObjectRef, Value};
use seawall_engine::host;

use super::access::{bulk, digits, integer, now_ms};
use crate::api::keys::OpenKey;
use crate::context::{Context, Owner};
use crate::ffi::{ERR, Out, Status, functions};
use crate::scope::with_engine;
use crate::text::Held;

functions! {
    ValueLength => length,
    GetExpire => ttl,
    SetExpire => set_ttl,
    GetAbsExpire => expiry,
    SetAbsExpire => set_expiry,
    GetLRU => idle_time,
    SetLRU => set_idle_time,
    GetLFU => frequency,
    SetLFU => set_frequency,
    DbSize => count_keys,
    RandomKey => random_key,
}

pub const NO_EXPIRY: i64 = -1;

extern "C" fn length(key: Option<&OpenKey>) -> usize {
    let length =
        |value: Value<'_>| (!matches!(value, Value::Object(ObjectRef::Module(_)))).then(|| value.len());
    key.and_then(|key| key.read(length)).unwrap_or(0)
}

extern "C" fn expiry(key: Option<&OpenKey>) -> i64 {
    key.and_then(|key| key.peek(|entry| entry.expiry())).unwrap_or(NO_EXPIRY)
}

extern "C" fn ttl(key: Option<&OpenKey>) -> i64 {
    match expiry(key) {
        NO_EXPIRY => NO_EXPIRY,
        at_ms => at_ms.saturating_sub(now_ms()).max(0),
    }
}

extern "C" fn set_expiry(key: Option<&OpenKey>, at_ms: i64) -> Status {
    match (key.filter(|key| key.is_writable() && key.type_name() != "none"), at_ms) {
        (Some(key), NO_EXPIRY) => key.change("PERSIST", &[]).into(),
        // A time that has come would delete the key at once, while the module still uses its value.
        (Some(key), 0..) => key.change("PEXPIREAT", &[&digits(at_ms.max(soonest_expiry()))]).into(),
        _ => ERR,
    }
}

/// An applied command deletes nothing, and must set the time that the primary has set.
fn soonest_expiry() -> i64 {
    if with_engine(|engine, _| engine.is_applying()) == Some(true) { 0 } else { now_ms() + 1 }
}

extern "C" fn set_ttl(key: Option<&OpenKey>, ttl_ms: i64) -> Status {
    set_expiry(key, if ttl_ms < 0 { ttl_ms } else { ttl_ms.saturating_add(now_ms()) })
}

/// What the access clocks count, and that of the key.
fn clock(key: Option<&OpenKey>) -> Option<(Access, u32)> {
    with_engine(|engine, _| engine.access()).zip(key?.peek(|entry| Some(entry.clock())))
}

extern "C" fn idle_time(key: Option<&OpenKey>, idle_ms: Out<i64>) -> Status {
    let found = clock(key);
    idle_ms.set(match found {
        Some((access @ Access::Lru, clock)) => i64::from(access.idle_seconds(clock, now_ms())) * 1000,
        _ => -1,
    });
    found.is_some().into()
}

extern "C" fn frequency(key: Option<&OpenKey>, frequency: Out<i64>) -> Status {
    let found = clock(key);
    frequency.set(match found {
        Some((access @ Access::Lfu { .. }, clock)) => access.frequency(clock, now_ms()).into(),
        _ => -1,
    });
    found.is_some().into()
}

extern "C" fn set_idle_time(key: Option<&OpenKey>, idle_ms: i64) -> Status {
    let (Some(key), Some((access @ Access::Lru, _)), 0..) = (key, clock(key), idle_ms) else { return ERR };
    set_clock(key, access.clock_restored((idle_ms / 1000).try_into().unwrap_or(u32::MAX), 0, now_ms()))
}

extern "C" fn set_frequency(key: Option<&OpenKey>, frequency: i64) -> Status {
    match (key, clock(key), frequency.try_into()) {
        (Some(key), Some((access @ Access::Lfu { .. }, _)), Ok(frequency)) => {
            set_clock(key, access.clock_restored(0, frequency, now_ms()))
        }
        _ => ERR,
    }
}

/// Each node has clocks of its own, so this is no write.
fn set_clock(key: &OpenKey, clock: u32) -> Status {
    key.peek(|entry| {
        entry.set_clock(clock);
        Some(())
    })
    .into()
}

/// The commands leave out the keys of hidden slots.
fn ask(context: &Context, command: &[u8]) -> Option<Vec<u8>> {
    let request = OwnedRequest::from_iter([command]);
    context.with_engine(|engine, caller, now| host::edit(engine, caller, request.request(), now))?.ok()
}

extern "C" fn count_keys(context: &Context) -> u64 {
    ask(context, b"DBSIZE").map_or(0, |reply| integer(&reply) as u64)
}

extern "C" fn random_key(context: &Context) -> Option<Held> {
    Some(Owner::of(context).string(bulk(&ask(context, b"RANDOMKEY")?)?))
}
