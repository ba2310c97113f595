//! What the functions for the built-in types have in common.

use seawall_base::text::number::parse_i64;
use seawall_data::flex::type_name;
use seawall_data::types::{Item, Kind, Value};
use seawall_engine::LookupFlags;

use crate::api::keys::OpenKey;
use crate::ffi::Errno;
use crate::scope::{self, Scope};
use crate::text::Held;

impl OpenKey {
    /// Shows the value, which is fetched if it is cold.
    pub(super) fn read<T>(&self, mut look: impl FnMut(Value<'_>) -> Option<T>) -> Option<T> {
        let mut try_hot = || self.peek(|entry| Some((!entry.is_cold()).then(|| look(entry.value()))));
        try_hot()?.or_else(|| {
            self.with_call(false, |call, key| _ = call.lookup(key, LookupFlags::NONE));
            try_hot()?
        })?
    }

    /// `None` if the key is missing or has another type.
    pub(super) fn read_as<K: Kind, T>(&self, mut look: impl FnMut(K::Ref<'_>) -> Option<T>) -> Option<T> {
        self.read(|value| match value {
            Value::Object(object) => look(K::of(object)?),
            _ => None,
        })
    }

    /// `None` unless the key has a string.
    pub(super) fn string_length(&self) -> Option<usize> {
        self.read(|value| (!matches!(value, Value::Object(_))).then(|| value.len()))
    }

    /// The reply of TYPE.
    pub(super) fn type_name(&self) -> &'static str {
        self.peek(|entry| Some(type_name(entry))).unwrap_or("none")
    }

    /// Runs a command whose arguments have been checked. So it fails only where this node may not write.
    pub(super) fn change(&self, command: &str, rest: &[&[u8]]) -> Result<(), Errno> {
        self.count(command, rest).map(drop)
    }

    /// [`OpenKey::change`] for a command that replies with an integer.
    pub(super) fn count(&self, command: &str, rest: &[&[u8]]) -> Result<i64, Errno> {
        self.run(command, rest).map(|reply| integer(&reply)).or(Err(Errno::EROFS))
    }
}

/// The key, if it has one of the `types` and is open in that `mode`. Modules test `errno`, so the order counts.
pub fn checked<'k>(key: Option<&'k OpenKey>, types: &[&str], mode: i32) -> Result<&'k OpenKey, Errno> {
    let key = key.ok_or(Errno::EINVAL)?;
    require(types.contains(&key.type_name()), Errno::ENOTSUP)?;
    require(key.mode & mode == mode, Errno::EBADF)?;
    Ok(key)
}

pub fn require(holds: bool, otherwise: Errno) -> Result<(), Errno> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// Sets `errno` if `work` fails.
pub fn attempt<T>(work: impl FnOnce() -> Result<T, Errno>) -> Option<T> {
    work().map_err(Errno::set).ok()
}

pub fn held(item: Item<'_>) -> Held {
    match item {
        Item::Int(number) => Held::new(itoa::Buffer::new().format(number)),
        Item::Bytes(bytes) => Held::new(bytes),
    }
}

pub fn digits(number: impl itoa::Integer) -> Vec<u8> {
    itoa::Buffer::new().format(number).into()
}

/// 0 for a reply of another type.
pub fn integer(reply: &[u8]) -> i64 {
    reply.strip_prefix(b":").and_then(|digits| parse_i64(digits.trim_ascii_end())).unwrap_or(0)
}

/// The contents of a bulk string in RESP2, unless it is null.
pub fn bulk(reply: &[u8]) -> Option<&[u8]> {
    reply.splitn(2, |byte| *byte == b'\n').nth(1)?.strip_suffix(b"\r\n")
}

/// An applied command has no time, but a TTL that it sets must count from the present.
pub fn now_ms() -> i64 {
    let of_scope = Scope::current().map(|scope| scope.now).filter(|now| now.wall.0 > 0);
    of_scope.unwrap_or_else(scope::now).wall.millis()
}
