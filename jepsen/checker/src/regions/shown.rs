//! A key as a server shows it, in one form for all types.

use std::fmt;

use crate::quote::quoted;

/// A message shows this much of a value, and this many elements.
const BYTES_MAX: usize = 48;
const ELEMENTS_MAX: usize = 40;

/// The number of a database, and the name of a key.
pub type Key = (usize, Vec<u8>);

/// The type of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Also a counter. A server shows bitmaps and sketches as strings too.
    String,
    /// A document, whose value may be any text that is equal for equal documents.
    Json,
    /// Fields with values and TTLs.
    Hash,
    /// Members with empty values.
    Set,
    /// Members whose values are their scores, as Rust prints them.
    SortedSet,
    /// Values without names, in order.
    List,
    /// Its elements are the [parts](super::StreamPart) of a stream.
    Stream,
    /// A string that SETBIT writes in chunks. Only writes have this type.
    Bitmap,
    /// A HyperLogLog that is written in chunks. Only writes have this type.
    Sketch,
}

impl Kind {
    /// The type that a server shows.
    pub(super) fn shown(self) -> Kind {
        if matches!(self, Kind::Bitmap | Kind::Sketch) { Kind::String } else { self }
    }
}

/// A field, a member, an item of a list, or the whole value of a string or document.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Element {
    /// Empty unless it is a field or a member.
    pub name: Vec<u8>,
    /// See [`Kind`].
    pub value: Vec<u8>,
    /// The expiry of a field, in Unix milliseconds.
    pub expiry: Option<i64>,
}

/// A key as it is stored, with all that has expired and is not deleted yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shown {
    /// The key's type.
    pub kind: Kind,
    /// Their order matters only in a list.
    pub elements: Vec<Element>,
    /// In Unix milliseconds.
    pub expiry: Option<i64>,
}

impl Shown {
    pub(super) fn get(&self, name: &[u8]) -> Option<&Element> {
        self.elements.iter().find(|it| it.name == name)
    }
}

/// The beginning of a value, for a message.
pub(super) fn short(bytes: &[u8]) -> String {
    match bytes.len() {
        ..=BYTES_MAX => quoted(bytes),
        length => format!("{}..({length})", quoted(&bytes[..BYTES_MAX / 2])),
    }
}

impl fmt::Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} of {} with expiry {:?}:", self.kind, self.elements.len(), self.expiry)?;
        self.elements.iter().take(ELEMENTS_MAX).try_for_each(|Element { name, value, expiry }| {
            let name = if name.is_empty() { String::new() } else { short(name) + "=" };
            write!(f, " {name}{}{}", short(value), expiry.map(|at| format!("@{at}")).unwrap_or_default())
        })
    }
}
