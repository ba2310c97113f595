//! Replies in redis-cli's formats. Scripts read these bytes, so its oddities are kept, such as the empty line after
//! a raw error.

use seawall_base::protocol::client::Value;
use seawall_base::text::DoubleText;

use crate::prompt::json;
use crate::prompt::reply::{lines, quoted};

#[derive(Clone, Copy, PartialEq)]
pub enum Format {
    Terminal,
    Raw,
    Csv,
    Json,
    QuotedJson,
}

pub struct Style {
    pub format: Format,
    /// Between the elements of a raw reply.
    pub separator: Vec<u8>,
    /// After a raw reply.
    pub terminator: Vec<u8>,
    pub shows_pushes: bool,
    pub indents_json: bool,
}

impl Style {
    pub fn reply(&self, reply: &Value) -> Vec<u8> {
        let mut text = match self.format {
            Format::Terminal if self.indents_json => harmless(&for_terminal(&json::readable(reply))),
            Format::Terminal => harmless(&for_terminal(reply)),
            Format::Raw => self.raw(reply),
            Format::Csv => csv(reply),
            Format::Json | Format::QuotedJson => self.json(reply),
        };
        text.extend_from_slice(if self.format == Format::Raw { &self.terminator } else { b"\n" });
        text
    }

    /// The reply to a command such as INFO, which is plain text in every format.
    pub fn text(&self, reply: &Value) -> Vec<u8> {
        match reply {
            Value::Simple(_) => self.reply(reply),
            _ if self.format == Format::Terminal => harmless(&self.raw(reply)),
            _ => self.raw(reply),
        }
    }

    /// A line of `--scan`.
    pub fn key(&self, key: &[u8]) -> Vec<u8> {
        match self.format {
            Format::Terminal => (quoted(key) + "\n").into(),
            _ => [key, b"\n"].concat(),
        }
    }

    fn raw(&self, value: &Value) -> Vec<u8> {
        match value {
            Value::Null => Vec::new(),
            Value::Error(text) => [text, &b"\n"[..]].concat(),
            Value::Boolean(truth) => format!("({truth})").into(),
            Value::Map(pairs) => {
                joined(pairs, &self.separator, |(a, b)| [self.raw(a), self.raw(b)].join(&b' '))
            }
            Value::Array(all) | Value::Set(all) | Value::Push(all) => {
                joined(all, &self.separator, |it| self.raw(it))
            }
            _ => scalar(value, <[u8]>::to_vec),
        }
    }

    fn json(&self, value: &Value) -> Vec<u8> {
        let member = |(key, value): &(Value, Value)| [self.json_key(key), self.json(value)].join(&b':');
        match value {
            Value::Null => "null".into(),
            Value::Error(text) => ["error:".into(), self.json_text(text)].concat(),
            Value::Map(pairs) => ["{".into(), joined(pairs, b",", member), "}".into()].concat(),
            Value::Array(all) | Value::Set(all) | Value::Push(all) => {
                ["[".into(), joined(all, b",", |it| self.json(it)), "]".into()].concat()
            }
            _ => scalar(value, |text| self.json_text(text)),
        }
    }

    fn json_key(&self, key: &Value) -> Vec<u8> {
        let text = self.json(key);
        if text.starts_with(b"\"") { text } else { json_string(&text) }
    }

    fn json_text(&self, text: &[u8]) -> Vec<u8> {
        if self.format == Format::Json {
            return json_string(text);
        }
        json_string(between_quotes(&quoted(text)))
    }
}

fn for_terminal(reply: &Value) -> Vec<u8> {
    match (reply, reply.as_values()) {
        (Value::Verbatim { text, .. }, _) => text.clone(),
        (Value::Push(_), Some([Value::Bulk(kind), Value::Array(keys)])) if kind == b"invalidate" => {
            let key = |key: &Value| [b"'", key.as_bytes().unwrap_or_default(), b"'"].concat();
            ["-> invalidate: ".into(), joined(keys, b", ", key)].concat()
        }
        _ => lines(reply).join("\n").into(),
    }
}

fn csv(value: &Value) -> Vec<u8> {
    match value {
        Value::Null => "NULL".into(),
        Value::Error(text) => format!("ERROR,{}", quoted(text)).into(),
        Value::Map(pairs) => joined(pairs, b",", |(key, value)| [csv(key), csv(value)].join(&b',')),
        Value::Array(all) | Value::Set(all) | Value::Push(all) => joined(all, b",", csv),
        _ => scalar(value, |text| quoted(text).into()),
    }
}

fn scalar(value: &Value, string: impl Fn(&[u8]) -> Vec<u8>) -> Vec<u8> {
    match value {
        Value::Integer(number) => number.to_string().into(),
        Value::Double(number) => DoubleText::of(*number).to_vec(),
        Value::BigNumber(digits) => digits.clone(),
        Value::Boolean(truth) => truth.to_string().into(),
        _ => string(value.as_bytes().unwrap_or_default()),
    }
}

fn joined<T>(items: &[T], separator: &[u8], text: impl Fn(&T) -> Vec<u8>) -> Vec<u8> {
    Vec::from_iter(items.iter().map(text)).join(separator)
}

/// Bytes that are not UTF-8 pass unchanged.
fn json_string(bytes: &[u8]) -> Vec<u8> {
    let mut text = vec![b'"'];
    for chunk in bytes.utf8_chunks() {
        text.extend_from_slice(between_quotes(&serde_json::Value::from(chunk.valid()).to_string()));
        text.extend_from_slice(chunk.invalid());
    }
    text.push(b'"');
    text
}

fn between_quotes(text: &str) -> &[u8] {
    if let [b'"', inner @ .., b'"'] = text.as_bytes() { inner } else { text.as_bytes() }
}

/// Escapes the control characters that a terminal would obey, except tabs and line breaks.
fn harmless(bytes: &[u8]) -> Vec<u8> {
    let mut text = String::with_capacity(bytes.len());
    for letter in String::from_utf8_lossy(bytes).chars() {
        match letter.is_control() && !matches!(letter, '\t' | '\r' | '\n') {
            true => text.extend(letter.escape_debug()),
            false => text.push(letter),
        }
    }
    text.into()
}
