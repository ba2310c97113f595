//! Replies in the form in which redis-cli shows them at a terminal.

use seawall_base::protocol::client::Value;
use seawall_base::text::DoubleText;
use seawall_base::text::quote::write_quoted;

/// The commands whose replies are texts for people, which are shown without quotes.
const TEXTS: [&[&str]; 14] = [
    &["info"],
    &["lolwut"],
    &["client", "info"],
    &["client", "list"],
    &["cluster", "info"],
    &["cluster", "nodes"],
    &["group", "info"],
    &["latency", "doctor"],
    &["latency", "graph"],
    &["memory", "doctor"],
    &["memory", "malloc-stats"],
    &["debug", "htstats"],
    &["debug", "htstats-key"],
    &["debug", "client-eviction"],
];

/// Whether a request begins with these words, in any case.
pub fn begins_with(request: &[Vec<u8>], words: &[&str]) -> bool {
    request.len() >= words.len()
        && words.iter().zip(request).all(|(a, b)| a.as_bytes().eq_ignore_ascii_case(b))
}

/// Whether the reply to this request is a text for people.
pub fn is_text(request: &[Vec<u8>]) -> bool {
    TEXTS.iter().any(|words| begins_with(request, words))
}

pub fn shown(request: &[Vec<u8>], reply: &Value) -> Vec<String> {
    match reply {
        Value::Bulk(text) if is_text(request) => raw(text),
        _ => lines(reply),
    }
}

fn raw(text: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(text).lines().map(String::from).collect()
}

pub fn lines(value: &Value) -> Vec<String> {
    let line = match value {
        Value::Simple(text) => String::from_utf8_lossy(text).into_owned(),
        Value::Error(text) => format!("(error) {}", String::from_utf8_lossy(text)),
        Value::Integer(number) => format!("(integer) {number}"),
        Value::Double(number) => format!("(double) {}", DoubleText::of(*number).escape_ascii()),
        Value::BigNumber(digits) => format!("(big number) {}", String::from_utf8_lossy(digits)),
        Value::Boolean(truth) => format!("({truth})"),
        Value::Null => "(nil)".into(),
        Value::Bulk(bytes) => quoted(bytes),
        Value::Verbatim { text, .. } => return raw(text),
        Value::Array(values) | Value::Push(values) => {
            return numbered(values.iter().map(lines), ')', "array");
        }
        Value::Set(values) => return numbered(values.iter().map(lines), '~', "set"),
        Value::Map(pairs) => return numbered(pairs.iter().map(pair), '#', "hash"),
    };
    vec![line]
}

pub fn quoted(bytes: &[u8]) -> String {
    let mut text = Vec::new();
    write_quoted(&mut text, bytes);
    String::from_utf8_lossy(&text).into_owned()
}

fn pair((key, value): &(Value, Value)) -> Vec<String> {
    let (key, value) = (lines(key).join(" "), lines(value));
    match &value[..] {
        [line] => vec![format!("{key} => {line}")],
        _ => [vec![format!("{key} => ")], value].concat(),
    }
}

fn numbered(items: impl ExactSizeIterator<Item = Vec<String>>, mark: char, kind: &str) -> Vec<String> {
    if items.len() == 0 {
        return vec![format!("(empty {kind})")];
    }
    let width = items.len().to_string().len();
    let prefixed = |number: usize, at: usize, line: String| match at {
        0 => format!("{number:>width$}{mark} {line}"),
        _ => format!("{:width$}  {line}", ""),
    };
    let item = |(lines, number): (Vec<String>, usize)| {
        lines.into_iter().enumerate().map(move |(at, line)| prefixed(number, at, line))
    };
    items.zip(1..).flat_map(item).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_arrays_are_aligned_as_by_redis_cli() {
        let inner = Value::Array(vec![Value::Bulk(b"a\x1b".to_vec()), Value::Array(Vec::new())]);
        let shown =
            shown(&[], &Value::Array([vec![Value::Null; 8], vec![inner, Value::Integer(7)]].concat()));
        assert_eq!(shown[7..], [" 8) (nil)", " 9) 1) \"a\\x1b\"", "    2) (empty array)", "10) (integer) 7"]);
    }
}
