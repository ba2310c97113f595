//! The values of rows and expressions.

use std::cmp::Ordering;
use std::ops::Deref;
use std::rc::Rc;

use seawall_search_query::document::ColumnValue;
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
    /// A computed number. May be NaN.
    Number(f64),
    /// A number of a document, which keeps its digits until something computes with it. Never NaN.
    Stored(f64, Digits),
    /// Any bytes.
    Text(Text),
    /// The result of `split`, TOLIST or RANDOM_SAMPLE, or the items of a JSON field.
    List(Rc<List>),
    /// A JSON path in dialect 3.
    Matches(Rc<Matches>),
}

/// The [`number::long_digits`] of a stored number. Most have none. The pointer is thin, so that values stay small.
#[derive(Clone, Default, Debug)]
pub struct Digits(Option<Rc<Box<[u8]>>>);

impl Deref for Digits {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        self.0.as_ref().map_or(&[], |it| it)
    }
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

    /// A number of a document, with its [`number::long_digits`].
    #[inline]
    pub fn stored(number: f64, digits: Option<Box<[u8]>>) -> Value {
        Value::Stored(number, Digits(digits.map(Rc::new)))
    }

    /// The number that a document's text spells.
    pub fn parse_stored(text: &[u8]) -> Option<Value> {
        number::parse(text).map(|it| Value::stored(it, number::long_digits(text, it)))
    }

    /// [`Value::parse_stored`] for a text that is short enough for an expression to convert.
    pub(crate) fn parse_stored_within(text: &[u8]) -> Option<Value> {
        Some(text).filter(|it| it.len() <= NUMBER_MAX_BYTES).and_then(Value::parse_stored)
    }

    /// A copy of what a column has.
    #[inline(always)]
    pub fn of_column(value: ColumnValue<'_>) -> Value {
        match value {
            ColumnValue::Number(number) => Value::stored(number, None),
            ColumnValue::Long(number, digits) => Value::long(number, digits),
            ColumnValue::Text(text) => Value::text(text),
        }
    }

    #[cold]
    fn long(number: f64, digits: &[u8]) -> Value {
        Value::stored(number, Some(digits.into()))
    }

    /// The text of a number in a reply. `None` if it is no number.
    pub fn spelled_number(&self) -> Option<String> {
        match self.plain() {
            Value::Number(number) => Some(number::format(*number)),
            Value::Stored(number, digits) => Some(number::format_stored(*number, digits)),
            _ => None,
        }
    }

    /// A list of these items.
    pub fn list(items: impl IntoIterator<Item = Value>) -> Value {
        let mut list = List::default();
        items.into_iter().for_each(|item| list.push(item));
        Value::List(Rc::new(list))
    }

    /// What GROUPBY takes for the values of one field: a list that has each once, or the only one.
    #[inline]
    pub fn items(mut all: impl Iterator<Item = Value>) -> Option<Value> {
        let first = all.next()?;
        let Some(second) = all.next() else { return Some(first) };
        let mut items = Vec::from_iter([first, second].into_iter().chain(all));
        items.sort_unstable();
        items.dedup();
        Some(Value::list(items))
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
            Value::Number(number) | Value::Stored(number, _) => Some(*number),
            Value::Text(text) if text.is_empty() => Some(0.0),
            Value::Text(text) if text.len() <= NUMBER_MAX_BYTES => number::parse(text.trim_ascii_start()),
            _ => None,
        }
    }

    /// Bytes that it keeps allocated. What is shared counts in full.
    #[inline(always)]
    pub fn heap_bytes(&self) -> usize {
        match self {
            Value::Number(_) | Value::Stored(_, Digits(None)) | Value::Text(Text(Bytes::Inline(_))) => 0,
            _ => self.shared_bytes(),
        }
    }

    fn shared_bytes(&self) -> usize {
        match self {
            Value::Text(Text(Bytes::Shared(bytes))) => SHARED_BYTES + bytes.len(),
            Value::Stored(_, Digits(Some(digits))) => 2 * SHARED_BYTES + digits.len(),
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
            Value::Number(number) | Value::Stored(number, _) => *number != 0.0,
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
        match self {
            Value::Number(number) => Value::Number(number + 0.0),
            Value::Stored(number, digits) => Value::Stored(number + 0.0, digits.clone()),
            other => other.clone(),
        }
    }

    /// Like [`Value::to_number`], but a stored number keeps its digits.
    #[inline]
    pub(crate) fn to_numeric(&self) -> Option<Value> {
        match self.plain() {
            stored @ Value::Stored(..) => Some(stored.canonical()),
            other => other.to_number().map(|it| Value::Number(it + 0.0)),
        }
    }

    /// Orders it against a number with the same double.
    #[inline]
    fn cmp_digits(&self, other: &Value, number: f64) -> Ordering {
        let [one, other] =
            [self, other].map(|it| if let Value::Stored(_, digits) = it { &digits[..] } else { &[] });
        number::compare_digits(number, one, other)
    }

    fn cmp_any(&self, other: &Value) -> Ordering {
        let rank = |value: &Value| match value {
            Value::Number(_) | Value::Stored(..) => 0,
            Value::Text(_) => 1,
            Value::List(_) => 2,
            _ => 3,
        };
        match (self.plain(), other.plain()) {
            (
                one @ (Value::Number(a) | Value::Stored(a, _)),
                other @ (Value::Number(b) | Value::Stored(b, _)),
            ) => match a.partial_cmp(b) {
                Some(Ordering::Equal) => one.cmp_digits(other, *a),
                order => order.unwrap_or(a.is_nan().cmp(&b.is_nan())),
            },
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
            (Value::Stored(a, _), Value::Stored(b, _)) if a != b => a.total_cmp(b),
            _ => self.cmp_any(other),
        }
    }
}

impl PartialOrd for Value {
    #[inline]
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
