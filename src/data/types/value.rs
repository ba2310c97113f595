//! Values as they are stored in a table and read from it.

use super::payload::View;

/// The longest string that OBJECT ENCODING calls `embstr`.
const EMBSTR_BYTES_MAX: usize = 44;

/// A view of a stored value. `R` is the view of an object.
#[derive(Clone, Copy, Debug)]
pub enum Value<'a, R> {
    /// A string that is an integer in canonical form.
    Int(i64),
    /// Any other string.
    Bytes(&'a [u8]),
    /// A value that is not a string.
    Object(R),
}

impl<R: View> Value<'_, R> {
    /// The length of a string in bytes, or the number of elements of an object.
    pub fn len(&self) -> usize {
        match self {
            Value::Int(number) => itoa::Buffer::new().format(*number).len(),
            Value::Bytes(bytes) => bytes.len(),
            Value::Object(object) => object.len(),
        }
    }

    /// Whether [`len`](Self::len) is 0.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The encoding that such a value has when it has just been stored. A string that was edited in place is
    /// `raw` whatever its length. To get the encoding of an existing entry, use
    /// [`EntryRef::encoding`](super::EntryRef::encoding).
    pub fn encoding(&self) -> &'static str {
        match self {
            Value::Int(_) => "int",
            Value::Bytes(bytes) if bytes.len() <= EMBSTR_BYTES_MAX => "embstr",
            Value::Bytes(_) => "raw",
            Value::Object(object) => object.encoding(),
        }
    }

    /// Appends a string to `out`. An object appends nothing.
    pub fn write_to(&self, out: &mut Vec<u8>) {
        match self {
            Value::Int(number) => out.extend_from_slice(itoa::Buffer::new().format(*number).as_bytes()),
            Value::Bytes(bytes) => out.extend_from_slice(bytes),
            Value::Object(_) => {}
        }
    }
}

/// A value to be stored.
#[derive(Debug)]
pub enum NewValue<'a, V> {
    /// An integer. The caller has checked that the string is its canonical form.
    Int(i64),
    /// A string, which is copied.
    Bytes(&'a [u8]),
    /// A string that the caller has built and gives away. Its encoding is `raw`, as after an edit in place.
    Heap(Vec<u8>),
    /// A value that is not a string.
    Object(V),
}

/// What happens to the expiry of an entry when its value is overwritten.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expiry {
    /// The expiry stays as it is.
    Keep,
    /// The entry no longer expires.
    Clear,
    /// The entry expires at this Unix time in milliseconds.
    At(i64),
}

impl Expiry {
    /// The new expiry of an entry whose expiry was `current`.
    #[inline]
    pub fn after(self, current: Option<i64>) -> Option<i64> {
        match self {
            Expiry::Keep => current,
            Expiry::Clear => None,
            Expiry::At(at_ms) => Some(at_ms),
        }
    }
}
