//! Reads values of other keys. Their names come from a pattern whose `*` is replaced by an element.

use seawall_data::keyspace::{ObjectRef, Value};
use seawall_engine::Call;

use super::options::Options;

/// Resolves a BY or GET pattern for an element. `#` is the element itself, `prefix*` a string, and
/// `prefix*->field` a field of a hash.
pub(super) fn by_pattern(
    call: &mut Call<'_>,
    pattern: &[u8],
    element: &[u8],
    options: &Options<'_>,
) -> Option<Vec<u8>> {
    if pattern == b"#" {
        return Some(element.to_vec());
    }
    let star = pattern.iter().position(|byte| *byte == b'*')?;
    let (before, after) = (&pattern[..star], &pattern[star + 1..]);
    let (after, field) = split_field(after);
    let name = [before, element, after].concat();
    let now_ms = call.now.wall.millis();
    let key = call.key_named(&name);
    if options.store.is_some() {
        call.engine.expire_named_fields(call.db_index(), &key, field.into_iter(), call.now);
    }
    call.engine.release_unforeseen();
    match (call.read(&key).0?.value(), field) {
        (Value::Object(ObjectRef::Hash(hash)), Some(field)) => {
            hash.get(field, now_ms).map(|item| item.to_vec())
        }
        (Value::Object(_), _) | (_, Some(_)) => None,
        (string, None) => {
            let mut text = Vec::new();
            string.write_to(&mut text);
            Some(text)
        }
    }
}

/// Splits what follows the `*` into the rest of the key's name and the hash field after `->`. An arrow with
/// nothing after it belongs to the name.
fn split_field(after: &[u8]) -> (&[u8], Option<&[u8]>) {
    let arrow = after.windows(2).position(|pair| pair == b"->").filter(|at| at + 2 < after.len());
    match arrow {
        Some(at) => (&after[..at], Some(&after[at + 2..])),
        None => (after, None),
    }
}
