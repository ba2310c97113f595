//! Accepted differences, each with its reason.

use seawall_base::protocol::client::Value;

use crate::compare::{lower, same, sorted};
use crate::server::Words;

/// Whether a difference between replies to this request is accepted. `did` tells whether the case uses a
/// command with this name.
pub fn is_explained(words: &Words, ours: &Value, theirs: &Value, did: &impl Fn(&str) -> bool) -> bool {
    let name = lower(words.first());
    let has = |wanted: &str| words.iter().any(|word| word.eq_ignore_ascii_case(wanted.as_bytes()));
    let text = |value: &Value| value.as_error().map(|text| String::from_utf8_lossy(text).into_owned());
    match (name.as_str(), text(ours), text(theirs)) {
        // Both servers refuse. Errors that a script repeats name a line of the script, which may differ.
        (_, Some(ours), Some(theirs)) => {
            before_script(&ours) == before_script(&theirs) || is_about_fields(&name, &theirs)
        }
        // Servers before Redis 8.8 lack fields. All of them can show a negative lag, where Seawall shows 0.
        ("xinfo", None, None) => same(&without_newer_fields(ours, theirs), &without_negative_lag(theirs)),
        // Redis shares small integers between keys, and shows that with a large reference count.
        ("object", None, None) if has("refcount") => true,
        // Redis has encodings of their own for the hashes of HIMPORT.
        ("object", None, None) if did("himport") && is_small_or_large(ours) && !is_small_or_large(theirs) => {
            true
        }
        // In Redis, SORT changes a sorted set to its large encoding.
        ("object", None, None) if did("sort") && is_sorted_set_form(ours) && is_sorted_set_form(theirs) => {
            true
        }
        // HSETEX with an expiry in the past writes no field. Redis has then already changed to the encoding
        // for long values.
        ("object", None, None) if did("hsetex") && is_small_or_large(ours) && is_small_or_large(theirs) => {
            true
        }
        // Redis changes a hash to the encoding with expiry when one is requested, even if no field gets one.
        ("object", None, None) if is_hash_form(ours) && is_hash_form(theirs) => true,
        // The sign of a zero in a sorted set depends on the encodings that the set has had.
        (command, None, None) if command.starts_with('z') => unsigned(ours) == unsigned(theirs),
        // Redis compares texts up to their first zero byte, and leaves the order of equal ones open.
        ("sort", None, None) if has("alpha") => differs_only_in_ties(ours, theirs),
        // Redis uses only the low 32 bits of an index.
        ("lset", Some(_), None) => words.get(2).is_some_and(|index| is_beyond_32_bits(index)),
        _ => false,
    }
}

fn differs_only_in_ties(ours: &Value, theirs: &Value) -> bool {
    fn compared(text: &Value) -> Option<&[u8]> {
        text.as_bytes()?.split(|byte| *byte == 0).next()
    }
    let (Value::Array(a), Value::Array(b)) = (ours, theirs) else { return false };
    a.iter().map(compared).eq(b.iter().map(compared)) && sorted(ours) == sorted(theirs)
}

/// Whether GT or LT compares a TTL with an equal one of an earlier request. A millisecond between the two decides.
pub fn repeats_ttl(words: &Words, earlier: &Words) -> bool {
    let number = |word: &Vec<u8>| str::from_utf8(word).ok()?.parse::<u32>().ok().map(u64::from);
    let Some(ttl) = words.get(2).and_then(number).filter(|ttl| *ttl > 0) else { return false };
    lower(words.first()).ends_with("expire")
        && words.iter().any(|word| matches!(lower(Some(word)).as_str(), "gt" | "lt"))
        && earlier.contains(&words[1])
        && earlier.iter().filter_map(number).any(|it| it == ttl || it == ttl * 1000 || it * 1000 == ttl)
}

/// Whether Redis 8.0 refuses the options or the number of hash fields. Later versions have other words for that.
fn is_about_fields(command: &str, theirs: &str) -> bool {
    let texts =
        ["`numfields` parameter must match", "Mandatory argument FIELDS", "Number of fields", "for 'hsetex'"];
    command.starts_with('h') && texts.iter().any(|text| theirs.contains(text))
}

/// Our reply to XINFO, without those fields of Redis 8.6 and 8.8 that the other server does not have.
fn without_newer_fields(ours: &Value, theirs: &Value) -> Value {
    const NEWER: [&[u8]; 4] = [b"idmp-", b"pids-", b"iids-", b"nacked-"];
    let is_missing =
        |name: &[u8]| NEWER.iter().any(|start| name.starts_with(start)) && !has_word(theirs, name);
    edit_fields(ours, &|name, value| (!is_missing(name)).then_some(value))
}

fn without_negative_lag(reply: &Value) -> Value {
    edit_fields(reply, &|name, value| match value {
        Value::Integer(lag) if name == b"lag" => Some(Value::Integer(lag.max(0))),
        other => Some(other),
    })
}

fn has_word(reply: &Value, word: &[u8]) -> bool {
    match reply {
        Value::Map(pairs) => pairs.iter().any(|(name, value)| has_word(name, word) || has_word(value, word)),
        Value::Array(values) => values.iter().any(|value| has_word(value, word)),
        other => other.as_bytes() == Some(word),
    }
}

/// Changes or drops the fields of a reply, at any depth. In RESP2 names and values take turns in an array.
fn edit_fields(reply: &Value, edit: &impl Fn(&[u8], Value) -> Option<Value>) -> Value {
    let pair = |name: &Value, value: &Value| {
        Some([edit_fields(name, edit), edit(name.as_bytes().unwrap_or_default(), edit_fields(value, edit))?])
    };
    match reply {
        Value::Map(pairs) => {
            Value::Map(pairs.iter().filter_map(|it| pair(&it.0, &it.1)).map(Into::into).collect())
        }
        Value::Array(values) if values.len().is_multiple_of(2) => {
            Value::Array(values.chunks(2).filter_map(|it| pair(&it[0], &it[1])).flatten().collect())
        }
        Value::Array(values) => Value::Array(values.iter().map(|value| edit_fields(value, edit)).collect()),
        other => other.clone(),
    }
}

/// Whether a request reads a range of a sorted set by the members' text.
pub fn is_by_text(words: &Words) -> bool {
    let name = lower(words.first());
    name.starts_with('z')
        && (name.contains("lex") || words.iter().any(|word| word.eq_ignore_ascii_case(b"bylex")))
}

fn is_sorted_set_form(name: &Value) -> bool {
    matches!(name.as_bytes(), Some(b"listpack" | b"skiplist"))
}

fn is_hash_form(name: &Value) -> bool {
    matches!(name.as_bytes(), Some(b"listpack" | b"listpackex"))
}

/// The reply with the sign of all zeros removed.
fn unsigned(value: &Value) -> Value {
    match value {
        Value::Bulk(text) if text == b"-0" => Value::Bulk(b"0".to_vec()),
        Value::Array(values) => Value::Array(values.iter().map(unsigned).collect()),
        other => other.clone(),
    }
}

fn is_beyond_32_bits(index: &[u8]) -> bool {
    let number = std::str::from_utf8(index).ok().and_then(|text| text.parse::<i64>().ok());
    number.is_some_and(|number| i32::try_from(number).is_err())
}

fn is_small_or_large(name: &Value) -> bool {
    matches!(name.as_bytes(), Some(b"listpack" | b"listpackex" | b"hashtable"))
}

/// The part of an error before the position in a script.
fn before_script(error: &str) -> &str {
    error.split(" script: ").next().unwrap_or(error)
}

/// Whether the data may differ from here on although the replies agree, because the result depends on chance
/// or time.
pub fn diverges(words: &Words, _ours: &Value, _theirs: &Value) -> bool {
    let star = words.iter().any(|word| word == b"*");
    match lower(words.first()).as_str() {
        "xadd" => star,
        // The order of elements with equal or missing sort keys is not defined, and is now stored.
        "sort" => ["by", "alpha", "store"]
            .iter()
            .all(|option| words.iter().any(|word| word.eq_ignore_ascii_case(option.as_bytes()))),
        // The reference server has set another element.
        "lset" => words.get(2).is_some_and(|index| is_beyond_32_bits(index)),
        _ => false,
    }
}
