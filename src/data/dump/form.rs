//! The forms in which values are written: the byte that comes before each value, and the first version that
//! knows it.

use crate::types::listpack::BackLengths;
use crate::types::module::{Framing, ValueType};
use crate::types::{HashRef, Head, ListRef, ObjectRef, SetRef, SortedSetRef, Value};

/// A version of Redis's RDB file format.
pub type Version = u16;

/// The oldest version that Seawall writes: that of Redis 7.0. All later servers can read it.
pub const VERSION_MIN: Version = 10;
/// The version of Redis 7.2, and of Valkey 7.2 and 8.
const VERSION_7_2: Version = 11;
/// The version of Redis 7.4, and of Redis 8.0 to 8.4.
pub const VERSION_7_4: Version = 12;
/// The version of Redis 8.6.
pub const VERSION_8_6: Version = 13;
/// The version of Redis 8.8.
pub const VERSION_8_8: Version = 14;
/// The version of Redis 8.10.
pub const VERSION_8_10: Version = 15;
/// The version of Redis 8.12.
#[doc(hidden)]
pub const VERSION_8_12: Version = 17;
/// The version of Valkey 9. Valkey leaves the numbers below it to Redis.
pub const VERSION_VALKEY_9: Version = 80;
/// The version of Valkey 9.2.
pub const VERSION_VALKEY_9_2: Version = 81;
/// The version of Valkey 10.
pub(super) const VERSION_VALKEY_10: Version = 82;

/// What the server reads for which a value is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Dialect {
    /// The newest version that it knows.
    pub version: Version,
    /// The form that it needs in the nodes of streams.
    pub back_lengths: BackLengths,
}

impl From<Version> for Dialect {
    fn from(version: Version) -> Dialect {
        Dialect { version, back_lengths: BackLengths::Padded }
    }
}

macro_rules! forms {
    ($($(#[$doc:meta])* $name:ident = $code:literal),* $(,)?) => {
        /// How a value is written. The numbers are those of Redis's `rdb.h`.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        #[repr(u8)]
        pub enum Form {
            $($(#[$doc])* $name = $code),*
        }

        impl Form {
            /// The form for a byte. `None` if it is unknown.
            pub fn of_code(code: u8) -> Option<Form> {
                match code {
                    $($code => Some(Form::$name),)*
                    _ => None,
                }
            }
        }
    };
}

forms! {
    /// A string.
    Text = 0,
    /// A list as texts.
    List = 1,
    /// A set as texts.
    Set = 2,
    /// A sorted set as members with decimal scores.
    SortedSetDecimal = 3,
    /// A hash as fields and values.
    Hash = 4,
    /// A sorted set as members with binary scores.
    SortedSet = 5,
    /// A value of a module: its ID, and fields with tags.
    Module = 7,
    /// A hash as a zipmap, by Redis 2.2 to 2.4.
    HashZipmap = 9,
    /// A list as a ziplist, by Redis up to 3.0.
    ListZiplist = 10,
    /// A set of integers as an intset.
    SetIntset = 11,
    /// A sorted set as a ziplist, by Redis up to 6.2.
    SortedSetZiplist = 12,
    /// A hash as a ziplist, by Redis up to 6.2.
    HashZiplist = 13,
    /// A list as several ziplists, by Redis 3.2 to 6.2.
    ListZiplists = 14,
    /// A stream, by Redis 5.0 to 6.2.
    StreamOld = 15,
    /// A hash as a listpack of fields and values.
    HashListpack = 16,
    /// A sorted set as a listpack of members and scores.
    SortedSetListpack = 17,
    /// A list as nodes. Each node is a listpack or a long text.
    ListNodes = 18,
    /// A stream, by Redis 7.0.
    Stream = 19,
    /// A set as a listpack, since Redis 7.2.
    SetListpack = 20,
    /// A stream since Redis 7.2. It says when consumers were last active.
    StreamActive = 21,
    /// A hash whose fields have TTLs, by Valkey 9: fields, values and expiries.
    HashValkey = 22,
    /// A hash whose fields have TTLs, since Redis 7.4: expiries, fields and values.
    HashTimed = 24,
    /// A hash whose fields have TTLs as a listpack, since Redis 7.4: fields, values and expiries.
    HashTimedListpack = 25,
    /// A stream since Redis 8.6. Data about idempotent producers follows the groups.
    StreamIdempotent = 26,
    /// A stream since Redis 8.8. Each group ends with its pending entries that have no consumer.
    StreamNacked = 27,
    /// An array, since Redis 8.8.
    Array = 28,
    /// A hash since Redis 8.10: the names of its fields, then a listpack of values.
    HashTemplateListpack = 29,
    /// A hash since Redis 8.10: a listpack of the number of a template and the values.
    HashTemplateListpackRef = 30,
    /// A hash since Redis 8.10: the names of its fields, then the values as texts.
    HashTemplate = 31,
    /// A hash since Redis 8.10: the number of a template, then the values as texts.
    HashTemplateRef = 32,
}

impl Form {
    /// The byte for this form.
    pub fn code(self) -> u8 {
        self as u8
    }

    /// Whether this is a hash with a template, which [`Templates`](super::Templates) reads.
    pub fn has_template(self) -> bool {
        (Form::HashTemplateListpack.code()..=Form::HashTemplateRef.code()).contains(&self.code())
    }

    /// Whether this is a stream with data about idempotent producers.
    pub(super) fn has_producers(self) -> bool {
        matches!(self, Form::StreamIdempotent | Form::StreamNacked)
    }

    /// The oldest version that knows this form, but never below [`VERSION_MIN`].
    pub fn version(self) -> Version {
        match self {
            Form::SetListpack | Form::StreamActive => VERSION_7_2,
            Form::HashTimed | Form::HashTimedListpack => VERSION_7_4,
            Form::StreamIdempotent => VERSION_8_6,
            Form::StreamNacked | Form::Array => VERSION_8_8,
            _ if self.has_template() => VERSION_8_10,
            Form::HashValkey => VERSION_VALKEY_9,
            _ => VERSION_MIN,
        }
    }

    /// The form in which to write a value for a server that reads this version and all before it. It is the
    /// form closest to how the value is stored. Hashes whose fields have TTLs, and streams with idempotent
    /// producers or with pending entries without a consumer, may get a newer form than that server knows, if
    /// it has none for them.
    ///
    /// This enum ends with Redis 8.10. For a value that needs a later form, the result is the nearest one here: a set
    /// whose members have TTLs gets [`Form::Set`], which leaves them out. [`payload`](super::payload) writes any value whole.
    pub fn of(value: Value<'_>, version: Version) -> Form {
        let Value::Object(object) = value else { return Form::Text };
        match object {
            ObjectRef::List(ListRef::Small(_) | ListRef::Large(_)) => Form::ListNodes,
            ObjectRef::Set(SetRef::Ints(_)) => Form::SetIntset,
            ObjectRef::Set(SetRef::Small(pack))
                if version >= VERSION_7_2 && !pack.is_saved_as_table() && !pack.has_expiries() =>
            {
                Form::SetListpack
            }
            ObjectRef::Set(_) => Form::Set,
            ObjectRef::SortedSet(SortedSetRef::Small(pack)) if !pack.is_saved_as_table() => {
                Form::SortedSetListpack
            }
            ObjectRef::SortedSet(_) => Form::SortedSet,
            ObjectRef::Hash(hash) => match (hash, hash.soonest()) {
                (HashRef::Large(_), soonest_ms) => of_large_hash(soonest_ms, version),
                (HashRef::Small(pack) | HashRef::Timed(pack), soonest_ms) if pack.is_saved_as_table() => {
                    of_large_hash(soonest_ms, version)
                }
                (_, None) => Form::HashListpack,
                (_, Some(_)) if version == VERSION_VALKEY_9 => Form::HashValkey,
                (_, Some(_)) => Form::HashTimedListpack,
            },
            ObjectRef::Stream(stream) => {
                of_stream(stream.producers().is_used(), stream.groups().have_nacked(), version)
            }
            ObjectRef::Module(module) => of_type(module.value_type()),
        }
    }
}

/// The form for a large value that comes in parts.
pub(super) fn of_head(head: Head, version: Version) -> Form {
    match head {
        Head::Text { .. } => Form::Text,
        Head::Hash { soonest, .. } => of_large_hash(soonest, version),
        Head::Set { .. } => Form::Set,
        Head::SortedSet { .. } => Form::SortedSet,
        Head::List { .. } => Form::ListNodes,
        Head::Stream { has_producers, has_nacked, .. } => of_stream(has_producers, has_nacked, version),
        Head::Module { value_type, .. } => of_type(value_type),
    }
}

fn of_type(value_type: &ValueType) -> Form {
    match value_type.framing {
        Framing::Module => Form::Module,
        Framing::Own { form, .. } => Form::of_code(form).unwrap_or(Form::Array),
    }
}

fn of_large_hash(soonest_ms: Option<i64>, version: Version) -> Form {
    match soonest_ms {
        None => Form::Hash,
        Some(_) if version == VERSION_VALKEY_9 => Form::HashValkey,
        Some(_) => Form::HashTimed,
    }
}

/// A newer form is not chosen only to record when consumers were last active, because older servers could not
/// read the file. Valkey has no form for idempotent producers, nor for pending entries without a consumer.
fn of_stream(has_producers: bool, has_nacked: bool, version: Version) -> Form {
    match version {
        VERSION_VALKEY_9 => Form::StreamActive,
        _ if has_nacked => Form::StreamNacked,
        VERSION_8_6.. => Form::StreamIdempotent,
        _ if has_producers => Form::StreamIdempotent,
        VERSION_7_2.. => Form::StreamActive,
        _ => Form::Stream,
    }
}
