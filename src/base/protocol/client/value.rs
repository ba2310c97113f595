//! Decoded replies.

use std::fmt;

/// A decoded reply. The two nulls of RESP2 are not distinguished, and attributes are not kept.
#[derive(Clone, PartialEq)]
pub enum Value {
    /// A simple string.
    Simple(Vec<u8>),
    /// An error, beginning with its code.
    Error(Vec<u8>),
    /// An integer.
    Integer(i64),
    /// A bulk string.
    Bulk(Vec<u8>),
    /// Null, in place of a value or an array.
    Null,
    /// An array.
    Array(Vec<Value>),
    /// A map, in the order in which it arrived.
    Map(Vec<(Value, Value)>),
    /// A set, in the order in which it arrived.
    Set(Vec<Value>),
    /// A push message, which does not answer a request.
    Push(Vec<Value>),
    /// A double.
    Double(f64),
    /// A boolean.
    Boolean(bool),
    /// An integer of any size, as decimal digits.
    BigNumber(Vec<u8>),
    /// A verbatim string.
    Verbatim {
        /// The format in three letters, such as `txt` or `mkd`.
        format: [u8; 3],
        /// The text without its format.
        text: Vec<u8>,
    },
}

impl Value {
    /// The bytes of a simple string, bulk string, big number or verbatim string.
    pub fn as_bytes(&self) -> Option<&[u8]> {
        match self {
            Value::Simple(bytes) | Value::Bulk(bytes) | Value::BigNumber(bytes) => Some(bytes),
            Value::Verbatim { text, .. } => Some(text),
            _ => None,
        }
    }

    /// The value of an integer.
    pub fn as_integer(&self) -> Option<i64> {
        match self {
            Value::Integer(value) => Some(*value),
            _ => None,
        }
    }

    /// The value itself if it is an integer, or all integers directly in an array, set or push message.
    pub fn integers(&self) -> Vec<i64> {
        let all = self.as_values().unwrap_or(std::slice::from_ref(self));
        all.iter().filter_map(Value::as_integer).collect()
    }

    /// The text of an error.
    pub fn as_error(&self) -> Option<&[u8]> {
        match self {
            Value::Error(text) => Some(text),
            _ => None,
        }
    }

    /// The values of an array, set or push message.
    pub fn as_values(&self) -> Option<&[Value]> {
        match self {
            Value::Array(values) | Value::Set(values) | Value::Push(values) => Some(values),
            _ => None,
        }
    }

    /// Whether this is the simple string `OK`.
    pub fn is_ok(&self) -> bool {
        matches!(self, Value::Simple(text) if text == b"OK")
    }
}

/// Shows the value on one line, with escaped bytes: `[+OK, "a\n", 3, null]`.
impl fmt::Debug for Value {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Simple(text) => write!(formatter, "+{}", text.escape_ascii()),
            Value::Error(text) => write!(formatter, "-{}", text.escape_ascii()),
            Value::Integer(value) => write!(formatter, "{value}"),
            Value::Bulk(bytes) => write!(formatter, "\"{}\"", bytes.escape_ascii()),
            Value::Null => formatter.write_str("null"),
            Value::Array(values) => formatter.debug_list().entries(values).finish(),
            Value::Map(pairs) => {
                formatter.debug_map().entries(pairs.iter().map(|(key, value)| (key, value))).finish()
            }
            Value::Set(values) => formatter.debug_set().entries(values).finish(),
            Value::Push(values) => {
                formatter.write_str(">")?;
                formatter.debug_list().entries(values).finish()
            }
            Value::Double(value) => write!(formatter, "{value:?}"),
            Value::Boolean(value) => write!(formatter, "{value}"),
            Value::BigNumber(digits) => write!(formatter, "({}", digits.escape_ascii()),
            Value::Verbatim { format, text } => {
                write!(formatter, "{}:\"{}\"", format.escape_ascii(), text.escape_ascii())
            }
        }
    }
}
