//! What the cells of a key stand for.

use seawall_data::keyspace::{ObjectRef, Value};

use super::codec::Input;
use super::stream::StreamElement;

/// The type that a cell belongs to. A TTL belongs to none. A string has one of three, by the commands that have written it.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PartKind {
    Ttl,
    String,
    Json,
    Hash,
    Set,
    SortedSet,
    List,
    /// A string whose elements are chunks of bits (`bitmap.rs`).
    Bitmap,
    /// A HyperLogLog, whose elements are chunks of registers.
    Sketch,
    Stream,
}

impl PartKind {
    /// In the order of their numbers in files.
    pub(crate) const ALL: [PartKind; 10] = {
        use PartKind::*;
        [Ttl, String, Json, Hash, Set, SortedSet, List, Bitmap, Sketch, Stream]
    };

    /// The type that a value gets when it is written as a whole. `None` for one that regions do not support.
    #[inline]
    pub fn of(value: Value<'_>) -> Option<PartKind> {
        match value {
            Value::Int(_) | Value::Bytes(_) => Some(PartKind::String),
            Value::Object(ObjectRef::Hash(_)) => Some(PartKind::Hash),
            Value::Object(ObjectRef::Set(_)) => Some(PartKind::Set),
            Value::Object(ObjectRef::SortedSet(_)) => Some(PartKind::SortedSet),
            Value::Object(ObjectRef::List(_)) => Some(PartKind::List),
            Value::Object(ObjectRef::Stream(_)) => Some(PartKind::Stream),
            Value::Object(ObjectRef::Module(value)) => {
                Some(PartKind::Json).filter(|json| json.name() == value.value_type().name)
            }
        }
    }

    /// What TYPE answers, or for a string in chunks what those hold.
    pub fn name(self) -> &'static str {
        ["ttl", "string", "ReJSON-RL", "hash", "set", "zset", "list", "bitmap", "hyperloglog", "stream"]
            [self as usize]
    }

    /// The others have one element, whose name is empty.
    #[inline]
    pub fn is_collection(self) -> bool {
        !matches!(self, PartKind::Ttl | PartKind::String | PartKind::Json)
    }

    #[inline]
    pub(crate) fn has_chunks(self) -> bool {
        matches!(self, PartKind::Bitmap | PartKind::Sketch)
    }

    /// Whether the real value tells if this element of a collection exists, so that its cell may be implied. The other
    /// elements are known only by their stored cells.
    #[inline]
    pub(crate) fn lists(self, element: &[u8]) -> bool {
        match self {
            PartKind::Stream => StreamElement::is_entry(element),
            _ => self.is_collection() && !self.has_chunks(),
        }
    }

    #[inline]
    pub(crate) fn read(input: &mut Input<'_>) -> Option<PartKind> {
        PartKind::ALL.get(usize::from(input.byte()?)).copied()
    }
}
