//! All formats of values, and which number means which of them.
//!
//! [`Form`] lists the formats up to Redis 8.10, and cannot grow, because programs match it without a wildcard. A
//! [`Format`] is one of those or a later one.
//!
//! No file or payload is refused for its version. Both Redis and Valkey give a changed format a new number, so a known
//! number can be read in any version. The version only says whose numbers they are.

use super::form::{
    self, Form, VERSION_8_12, VERSION_VALKEY_9, VERSION_VALKEY_9_2, VERSION_VALKEY_10, Version,
};
use crate::types::module::{Framing, ValueType};
use crate::types::set::TIMED_SET;
use crate::types::{Head, ObjectRef, Value};

/// How a value is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// One of the formats up to Redis 8.10.
    Form(Form),
    /// A Roaring bitmap, since Redis 8.12.
    Bitmap,
    /// A set as a listpack of members and expiries, since Redis 8.12. Seawall only reads it.
    SetTimedListpack,
    /// A set whose members have TTLs, since Redis 8.12: expiries and members.
    SetTimed,
    /// A path hash, since Valkey 9.2.
    PathHash,
    /// A set whose members have TTLs, by Valkey 10: members and expiries. Seawall only reads it.
    SetValkey,
}

/// Whose numbers a file or payload has. Redis and Valkey agree only up to 21.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Numbering {
    /// The numbers of Redis.
    Redis,
    /// The numbers of Valkey 10 and later.
    Valkey,
    /// The numbers of Valkey 9, which end at 23, and above them those of Redis. Seawall writes such a file if some of its
    /// values exist only in Valkey and others only in Redis.
    Both,
}

impl Numbering {
    /// The numbering of a payload with this version. Version 0 marks one that has never left the server.
    pub fn of_version(version: Version) -> Numbering {
        match version {
            0 | VERSION_VALKEY_9..VERSION_VALKEY_10 => Numbering::Both,
            1..VERSION_VALKEY_9 => Numbering::Redis,
            VERSION_VALKEY_10.. => Numbering::Valkey,
        }
    }

    /// Whether the numbers that only Redis has given can occur.
    pub(crate) fn has_redis(self) -> bool {
        self != Numbering::Valkey
    }

    /// Whether the numbers that only Valkey has given can occur.
    pub(crate) fn has_valkey(self) -> bool {
        self != Numbering::Redis
    }
}

/// The last number that means the same format in Redis and in Valkey.
const SHARED_MAX: u8 = 21;
const OF_REDIS: [Format; 3] = [Format::Bitmap, Format::SetTimedListpack, Format::SetTimed];

impl Format {
    /// The format that a number means. `None` if it is unknown.
    #[inline]
    pub fn of_code(code: u8, numbering: Numbering) -> Option<Format> {
        if code <= SHARED_MAX {
            Form::of_code(code).map(Format::Form)
        } else {
            Format::of_own_code(code, numbering)
        }
    }

    fn of_own_code(code: u8, numbering: Numbering) -> Option<Format> {
        let valkey = [Format::Form(Form::HashValkey), Format::PathHash, Format::SetValkey];
        match (valkey.into_iter().find(|it| it.code() == code), numbering) {
            (found, Numbering::Valkey) => found,
            (Some(found), Numbering::Both) if found != Format::SetValkey => Some(found),
            (Some(Format::Form(Form::HashValkey)), _) => None,
            _ => Form::of_code(code).map(Format::Form).or(OF_REDIS.into_iter().find(|it| it.code() == code)),
        }
    }

    /// The byte for this format. The numbers are those of `rdb.h` in Redis or Valkey.
    #[inline]
    pub fn code(self) -> u8 {
        match self {
            Format::Form(form) => form.code(),
            Format::Bitmap => 33,
            Format::SetTimedListpack => 34,
            Format::SetTimed => 35,
            Format::PathHash => 23,
            Format::SetValkey => 24,
        }
    }

    /// The oldest version of a release that knows this format, but never below [`VERSION_MIN`](super::VERSION_MIN).
    #[inline]
    pub fn version(self) -> Version {
        match self {
            Format::Form(form) => form.version(),
            Format::Bitmap | Format::SetTimedListpack | Format::SetTimed => VERSION_8_12,
            Format::PathHash => VERSION_VALKEY_9_2,
            Format::SetValkey => VERSION_VALKEY_10,
        }
    }

    /// Whether no version of Valkey reads this format.
    pub fn is_only_of_redis(self) -> bool {
        self.code() > SHARED_MAX && self.version() < VERSION_VALKEY_9
    }

    /// Whether a [`TypeLoader`](super::TypeLoader) reads this format.
    pub fn needs_loader(self) -> bool {
        matches!(self, Format::Form(Form::Module | Form::Array) | Format::Bitmap | Format::PathHash)
    }

    /// The format that holds all of a value, for a server that reads this version if that can store it (see [`Form::of`]).
    #[inline]
    pub fn of(value: Value<'_>, version: Version) -> Format {
        match value {
            Value::Object(ObjectRef::Set(set)) if set.soonest().is_some() => Format::SetTimed,
            Value::Object(ObjectRef::Module(module)) => Format::of_type(module.value_type()),
            _ => Format::Form(Form::of(value, version)),
        }
    }

    /// [`Format::of`] for a large value that comes in parts.
    pub fn of_head(head: Head, version: Version) -> Format {
        match head {
            Head::Module { value_type, .. } => Format::of_type(value_type),
            _ => Format::Form(form::of_head(head, version)),
        }
    }

    fn of_type(value_type: &ValueType) -> Format {
        match value_type.framing {
            _ if *value_type == TIMED_SET => Format::SetTimed,
            Framing::Module => Format::Form(Form::Module),
            Framing::Own { form, .. } => {
                Format::of_code(form, Numbering::Both).expect("the formats of Redis and Valkey are listed")
            }
        }
    }

    /// The nearest [`Form`]. All types that are built into a server and have a loader are written as an array is.
    pub(super) fn nearest_form(self) -> Form {
        match self {
            Format::Form(form) => form,
            Format::Bitmap | Format::PathHash => Form::Array,
            Format::SetTimedListpack | Format::SetTimed | Format::SetValkey => Form::Set,
        }
    }
}
