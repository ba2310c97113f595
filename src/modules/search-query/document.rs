//! The indexed values of a key, and sets of documents.

use std::borrow::Cow;
use std::cmp::Ordering;

pub use seawall_search_shapes::Shape;

use crate::language::Language;
use crate::number;

/// The number of a document while its key is in the index. Numbers are small, and are used again. They differ between
/// nodes, so no answer may depend on them.
pub type DocId = u32;

/// What an index takes from a key. All values have been checked.
#[derive(Clone, PartialEq, Debug)]
pub struct Document<'a> {
    /// The factor of its scores.
    pub score: f64,
    /// The language of its texts.
    pub language: Language,
    /// One for each field of the schema.
    pub fields: Vec<Values<'a>>,
}

/// The values of a field. A hash has one, and a JSON path may have any number.
#[derive(Clone, PartialEq, Debug)]
pub enum Values<'a> {
    /// The key has no such field, or a JSON null.
    Missing,
    /// Of TEXT or TAG, as they are stored: not yet split.
    Texts(Vec<Cow<'a, [u8]>>),
    /// Never NaN.
    Numbers(Vec<f64>),
    /// Instead of `Numbers` if any has [`number::long_digits`]. The digits of the others are empty.
    LongNumbers(Vec<(f64, Box<[u8]>)>),
    /// Longitude and latitude.
    Places(Vec<[f64; 2]>),
    /// Points and polygons.
    Shapes(Vec<Shape>),
    /// Whole vectors, one after the other.
    Vectors(Cow<'a, [u8]>),
}

/// A value of a field that [has a column](crate::schema::Field::has_column). A text is in lower case unless the field is
/// UNF.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum ColumnValue<'a> {
    /// Of NUMERIC.
    Number(f64),
    /// Of NUMERIC, with its [`number::long_digits`].
    Long(f64, &'a [u8]),
    /// Of TEXT or TAG.
    Text(&'a [u8]),
}

impl<'a> ColumnValue<'a> {
    /// The double, unless it is a text, and the digits or the text.
    #[inline]
    pub fn parts(self) -> (Option<f64>, &'a [u8]) {
        match self {
            ColumnValue::Number(number) => (Some(number), &[]),
            ColumnValue::Long(number, digits) => (Some(number), digits),
            ColumnValue::Text(text) => (None, text),
        }
    }
}

/// Numbers come before texts.
impl PartialOrd for ColumnValue<'_> {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(match (self.parts(), other.parts()) {
            ((Some(one), digits), (Some(other), other_digits)) => {
                one.partial_cmp(&other)?.then_with(|| number::compare_digits(one, digits, other_digits))
            }
            ((one, text), (other, other_text)) => (one.is_none(), text).cmp(&(other.is_none(), other_text)),
        })
    }
}

/// A set of documents, as a bitmap.
#[derive(Clone, Default, Debug)]
pub struct DocSet {
    words: Vec<u64>,
    len: usize,
}

impl DocSet {
    /// Adds a document, unless it is there.
    #[inline]
    pub fn insert(&mut self, doc: DocId) {
        let (at, bit) = (doc as usize / 64, 1 << (doc % 64));
        if at >= self.words.len() {
            self.words.resize(at + 1, 0);
        }
        self.len += usize::from(self.words[at] & bit == 0);
        self.words[at] |= bit;
    }

    /// Whether it has the document.
    #[inline]
    pub fn contains(&self, doc: DocId) -> bool {
        self.words.get(doc as usize / 64).is_some_and(|word| word >> (doc % 64) & 1 == 1)
    }

    /// The lowest of its documents that is at least `from`.
    pub fn first_from(&self, from: DocId) -> Option<DocId> {
        let mut at = from as usize / 64;
        let mut word = self.words.get(at)? & u64::MAX << (from % 64);
        while word == 0 {
            at += 1;
            word = *self.words.get(at)?;
        }
        Some(at as DocId * 64 + word.trailing_zeros())
    }

    /// The number of its documents.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether it has no document.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self) -> usize {
        self.words.capacity() * 8
    }
}

/// The order of keys, which decides all ties: the shorter first, then by bytes. Numbered keys so come in the order in
/// which they are usually written, as they do in RediSearch.
#[inline]
pub fn compare_keys(one: &[u8], other: &[u8]) -> Ordering {
    (one.len(), one).cmp(&(other.len(), other))
}
