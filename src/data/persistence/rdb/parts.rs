//! The parts of an RDB file.

use std::borrow::Cow;

use crate::dump::Loaded;

/// How recently or how often a key was accessed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Used {
    /// The file does not contain it.
    Unknown,
    /// Seconds since the last access.
    IdleSeconds(u64),
    /// The logarithmic counter of the LFU policies.
    Frequency(u8),
}

/// A part of a file.
#[derive(Debug)]
pub enum Part<'a> {
    /// An AUX field: information about the file. Unknown names are ignored.
    Aux {
        /// The name of the field.
        name: Cow<'a, [u8]>,
        /// The value of the field.
        value: Cow<'a, [u8]>,
    },
    /// Selects the database of the following entries. Before the first such part, it is database 0.
    Database(u64),
    /// Approximate numbers of keys in the current database.
    Sizes {
        /// Number of all keys.
        keys: u64,
        /// Keys with an expiry.
        volatile: u64,
    },
    /// A library of functions, as source code.
    Library(Cow<'a, [u8]>),
    /// A key with its value.
    Entry {
        /// The key.
        key: Cow<'a, [u8]>,
        /// The value.
        value: Loaded<'a>,
        /// Expiry in Unix milliseconds. It may be in the past.
        expiry_ms: Option<i64>,
        /// How recently or how often the key was accessed.
        used: Used,
    },
    /// The end of a complete file.
    End,
}

impl Part<'_> {
    pub(super) fn into_owned(self) -> Part<'static> {
        let own = |text: Cow<'_, [u8]>| Cow::Owned(text.into_owned());
        match self {
            Part::Aux { name, value } => Part::Aux { name: own(name), value: own(value) },
            Part::Database(db) => Part::Database(db),
            Part::Sizes { keys, volatile } => Part::Sizes { keys, volatile },
            Part::Library(code) => Part::Library(own(code)),
            Part::Entry { key, value, expiry_ms, used } => {
                let value = match value {
                    Loaded::Int(number) => Loaded::Int(number),
                    Loaded::Text(text) => Loaded::Text(own(text)),
                    Loaded::Object(object) => Loaded::Object(object),
                };
                Part::Entry { key: own(key), value, expiry_ms, used }
            }
            Part::End => Part::End,
        }
    }
}
