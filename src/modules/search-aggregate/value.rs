//! The values of rows and expressions.

use std::cmp::Ordering;
use std::ops::Deref;
use std::rc::Rc;

use seawall_search_query::number;

const INLINE_MAX_BYTES: usize = 15;
/// The counts of an `Rc`, and what the allocator rounds up.
const SHARED_BYTES: usize = 24;
/// No longer text is taken for a number.
const NUMBER_MAX_BYTES: usize = 400;

/// A value. A clone allocates nothing. The order is total: numbers, texts, lists, null.
#[derive(Clone, Default, Debug)]
pub enum Value {
    /// A JSON null, or the result of a function that has none.
    #[default]
    Null,
    /// May be NaN.
    Number(f64),
    /// Any bytes.
    Text(Text),
    /// The result of `split`, TOLIST or RANDOM_SAMPLE.
    List(Rc<List>),
    /// A JSON path in dialect 3.
    Matches(Rc<Matches>),
}

/// All matches of a JSON path.
#[derive(Debug)]
pub struct Matches {
    /// What is compared and computed with.
    pub first: Value,
    /// What a reply shows: a JSON array.
    pub json: Box<[u8]>,
}

impl Value {
    /// A copy of the bytes. Short ones take no allocation.
    #[inline]
    pub fn text(bytes: &[u8]) -> Value {
        Value::Text(Text::new(bytes))
    }

    /// A list of these items.
    pub fn list(items: impl IntoIterator<Item = Value>) -> Value {
        let mut list = List::default();
        items.into_iter().for_each(|item| list.push(item));
        Value::List(Rc::new(list))
    }

    /// See [`Matches`].
    pub fn matches(first: Value, json: &[u8]) -> Value {
        Value::Matches(Rc::new(Matches { first: first.plain().clone(), json: json.into() }))
    }

    /// The value itself, or the first of its matches.
    #[inline]
    pub fn plain(&self) -> &Value {
        if let Value::Matches(matches) = self { &matches.first } else { self }
    }

    /// Its bytes, if it is a text.
    pub fn as_text(&self) -> Option<&[u8]> {
        if let Value::Text(text) = self.plain() { Some(text) } else { None }
    }

    /// The number that it is or spells. The empty text is 0.
    #[inline]
    pub fn to_number(&self) -> Option<f64> {
        match self.plain() {
            Value::Number(number) => Some(*number),
            Value::Text(text) if text.is_empty() => Some(0.0),
            Value::Text(text) if text.len() <= NUMBER_MAX_BYTES => number::parse(text.trim_ascii_start()),
            _ => None,
        }
    }

    /// Bytes that it keeps allocated. What is shared counts in full.
    #[inline]
    pub fn heap_bytes(&self) -> usize {
        match self {
            Value::Text(Text(Bytes::Shared(bytes))) => SHARED_BYTES + bytes.len(),
            Value::List(list) => SHARED_BYTES + size_of::<List>() + list.heap_bytes(),
            Value::Matches(it) => SHARED_BYTES + size_of::<Matches>() + it.first.heap_bytes() + it.json.len(),
            _ => 0,
        }
    }

    pub(crate) fn of_truth(is_true: bool) -> Value {
        Value::Number(u8::from(is_true).into())
    }

    pub(crate) fn is_true(&self) -> bool {
        match self.plain() {
            Value::Number(number) => *number != 0.0,
            Value::Text(text) => !text.is_empty(),
            Value::List(list) => !list.is_empty(),
            _ => false,
        }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self.plain(), Value::Null)
    }

    /// A clone without a negative zero, so that it does not matter which of two equal values is kept.
    #[inline]
    pub(crate) fn canonical(&self) -> Value {
        if let Value::Number(number) = self { Value::Number(number + 0.0) } else { self.clone() }
    }

    fn cmp_any(&self, other: &Value) -> Ordering {
        let rank = |value: &Value| match value {
            Value::Number(_) => 0,
            Value::Text(_) => 1,
            Value::List(_) => 2,
            _ => 3,
        };
        match (self.plain(), other.plain()) {
            (Value::Number(a), Value::Number(b)) => a.partial_cmp(b).unwrap_or(a.is_nan().cmp(&b.is_nan())),
            (Value::Text(a), Value::Text(b)) => a[..].cmp(b),
            (Value::List(a), Value::List(b)) if !Rc::ptr_eq(a, b) => a[..].cmp(b),
            (a, b) => rank(a).cmp(&rank(b)),
        }
    }
}

impl Ord for Value {
    #[inline]
    fn cmp(&self, other: &Value) -> Ordering {
        match (self, other) {
            (Value::Text(Text(Bytes::Inline(a))), Value::Text(Text(Bytes::Inline(b)))) => {
                u128::from_be_bytes(a.0).cmp(&u128::from_be_bytes(b.0))
            }
            _ => self.cmp_any(other),
        }
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Value) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Value {}

/// Immutable bytes.
#[derive(Clone, Debug)]
pub struct Text(Bytes);

#[derive(Clone, Debug)]
enum Bytes {
    Inline(Inline),
    Shared(Rc<[u8]>),
}

/// The bytes, zeros, and at the end the length. Such arrays have the order of their texts.
/// It is made, moved and compared in whole words: a word that was just written in parts is slow to read.
#[derive(Clone, Copy, Debug)]
#[repr(align(8))]
struct Inline([u8; INLINE_MAX_BYTES + 1]);

impl Text {
    #[inline]
    fn new(bytes: &[u8]) -> Text {
        if bytes.len() > INLINE_MAX_BYTES {
            return Text(Bytes::Shared(bytes.into()));
        }
        let number = bytes.iter().rfold(0, |number, byte| number << 8 | u128::from(*byte));
        Text(Bytes::Inline(Inline((number | (bytes.len() as u128) << (8 * INLINE_MAX_BYTES)).to_le_bytes())))
    }
}

impl Deref for Text {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match &self.0 {
            Bytes::Inline(Inline(bytes)) => &bytes[..bytes[INLINE_MAX_BYTES].into()],
            Bytes::Shared(bytes) => bytes,
        }
    }
}

/// Values in a sequence.
#[derive(Default, Debug)]
pub struct List {
    items: Vec<Value>,
    items_heap_bytes: usize,
}

impl List {
    pub(crate) fn reserve(&mut self, more: usize) {
        self.items.reserve_exact(more);
    }

    pub(crate) fn push(&mut self, item: Value) {
        self.items_heap_bytes += item.heap_bytes();
        self.items.push(item);
    }

    pub(crate) fn pop(&mut self) -> Option<Value> {
        self.items.pop().inspect(|item| self.items_heap_bytes -= item.heap_bytes())
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        self.items.capacity() * size_of::<Value>() + self.items_heap_bytes
    }
}

impl Deref for List {
    type Target = [Value];

    fn deref(&self) -> &[Value] {
        &self.items
    }
}
