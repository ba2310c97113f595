//! What tools know of loadable modules. They load none, and see their values only as lists of fields.

use std::hash::{BuildHasher, RandomState};

use seawall_data::dump::{self, Field, Form, Limits, Opaque};
use seawall_data::types::module::tag;
use seawall_data::types::{ObjectRef, Value};

use crate::replies::Fields;
use crate::restore::data::view;

/// The name under which FalkorDB registers.
pub const FALKORDB: &str = "graph";
/// The form of a module's value, and the ID of its type.
const PAYLOAD_HEAD_BYTES: usize = 10;
/// What DEBUG DIGEST-VALUE answers for any value of a type without a digest callback, without a TTL and with one. Then
/// what Redis answers if the callback adds nothing, and the answer for a missing key.
const BLANK_DIGESTS: [&[u8]; 5] = [
    b"865b1024b47cf7b38672487172782cb7502865bb",
    b"60deeedb68451de74764a3893712e32c4a862438",
    b"e133131a95189f97fda279d1d0a1abda29a9ea34",
    b"07b6ede5492175c33cb4922995cb64413307abb7",
    b"0000000000000000000000000000000000000000",
];

/// By the INFO of any product. `None` if the server lacks the module.
pub fn version<'a>(info: &'a Fields, name: &str) -> Option<&'a str> {
    info.get(&format!("module:name={name}"))?.split(',').find_map(|it| it.strip_prefix("ver="))
}

/// The names of the modules that Seawall has loaded. Other products do not tell them from built-in ones.
pub fn loaded(info: &Fields) -> impl Iterator<Item = &str> {
    info.get("loaded_modules").unwrap_or_default().split_terminator(',')
}

/// Whether Seawall has loaded a module with a data type.
pub fn has_types(info: &Fields) -> bool {
    info.is("snapshots_fork", "1")
}

/// The type of a value that only its module can read.
pub fn opaque_type(value: Value<'_>) -> Option<&'static str> {
    let Value::Object(ObjectRef::Module(value)) = value else { return None };
    value.whole::<Opaque>().map(|_| value.value_type().name)
}

/// [`opaque_type`] for a payload of DUMP, which begins with the name of the type.
pub fn opaque_type_of_payload(payload: &[u8], limits: &Limits) -> Option<&'static str> {
    let head = payload.get(..PAYLOAD_HEAD_BYTES).filter(|it| it[0] == Form::Module.code())?;
    opaque_type(view(&dump::value(&[head, &[tag::END as u8]].concat(), limits)?))
}

/// Whether an answer of DEBUG DIGEST-VALUE says nothing about a module's value.
pub fn is_blank_digest(digest: &[u8]) -> bool {
    BLANK_DIGESTS.contains(&digest)
}

/// A checksum of an opaque value that ignores the order of its fields, and that of the bytes in each string: many modules
/// save a hash table in the order of its buckets, some as one string. So equal checksums do not prove equal values.
pub fn unordered_checksum(value: Value<'_>, secret: &RandomState) -> Option<u64> {
    let Value::Object(ObjectRef::Module(value)) = value else { return None };
    let checksums = value.whole::<Opaque>()?.fields.iter().map(|field| match field {
        Field::Integer(number) => secret.hash_one((0, number)),
        Field::Float(number) => secret.hash_one((1, number.to_bits())),
        Field::Double(number) => secret.hash_one((2, number.to_bits())),
        Field::String(text) => {
            let mut sorted = text.to_vec();
            sorted.sort_unstable();
            secret.hash_one((3, sorted))
        }
    });
    Some(checksums.fold(0, u64::wrapping_add))
}
