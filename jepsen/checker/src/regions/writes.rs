//! The writes to one key, and which of them are live.

use std::cmp::Ordering;
use std::rc::Rc;

use super::batches::{BatchId, View};
use super::shown::{Element, Kind};

/// The identity of an element within its key and type.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Name {
    Text(Vec<u8>),
    /// An item of a list, by the number of the write that has inserted it.
    Item(usize),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Amount {
    Integer(i128),
    Float(f64),
}

/// How a write changes an element.
#[derive(Debug)]
pub(super) enum Operation {
    Set,
    /// Sets an item. Its writer has then seen the items of the list in this order.
    Place(Rc<[usize]>),
    /// `basis` has the numbers of the element's writes that were live at its server.
    Increment {
        amount: Amount,
        basis: Vec<usize>,
    },
    /// Sets a score that wins over an earlier, concurrent one only if it compares to that in this way.
    Extreme(Ordering),
    /// Sets the TTL of a field, with the field's value as a fallback. `over` has the latest value whose own TTL it overrides.
    FieldTtl {
        over: Option<BatchId>,
    },
    /// Sets a chunk of a bitmap or sketch to these levels.
    Chunk(Vec<u32>),
    /// A command may have written this element of a stream again, with the value that it had.
    Possible,
}

/// A write of an element.
#[derive(Debug)]
pub(super) struct Update {
    pub kind: Kind,
    pub name: Name,
    pub operation: Operation,
    /// What the writer's server has shown afterwards.
    pub result: Element,
}

impl Update {
    pub fn is_field_ttl(&self) -> bool {
        matches!(self.operation, Operation::FieldTtl { .. })
    }
}

#[derive(Debug)]
pub(super) enum What {
    Update(Update),
    Ttl(Option<i64>),
    /// The model cannot tell what a command has written, for this reason. The key is not judged while this is live.
    Unknown(&'static str),
}

#[derive(Debug)]
pub(super) struct Write {
    /// Its place among the writes to its key.
    pub number: usize,
    pub batch: BatchId,
    pub what: What,
    /// The batches that have seen it live, with its element in scope. Any other batch that has seen it with its element
    /// in scope has also seen one of these.
    pub replaced_by: Vec<BatchId>,
    /// The number of the write with which it goes. What replaces that one replaces this one too, seen or not.
    pub anchor: Option<usize>,
    /// Whether the server merges it with concurrent writes of this sort, in a way that the model leaves open.
    pub is_merging: bool,
}

impl Write {
    pub fn is_live(&self, view: View<'_>) -> bool {
        !self.replaced_by.iter().any(|batch| view.has(*batch)) && view.has(self.batch)
    }

    pub fn update(&self) -> Option<&Update> {
        if let What::Update(update) = &self.what { Some(update) } else { None }
    }

    /// The expiry that it writes, if it is a write of the TTL. No TTL is the longest.
    pub fn lasts_until(&self) -> Option<i64> {
        if let What::Ttl(expiry) = self.what { Some(expiry.unwrap_or(i64::MAX)) } else { None }
    }

    /// Whether one of these writes has it as its anchor, and sets a value in its place.
    pub fn is_superseded<'a>(&self, mut live: impl Iterator<Item = &'a Write>) -> bool {
        live.any(|it| it.anchor == Some(self.number) && it.update().is_some_and(|it| !it.is_field_ttl()))
    }

    pub fn doubt(&self) -> Option<&'static str> {
        if let What::Unknown(reason) = self.what { Some(reason) } else { None }
    }
}

/// A live write of an element.
pub(super) type Live<'a> = (&'a Write, &'a Update);

/// The one with the highest dot.
pub(super) fn latest<'a>(all: impl Iterator<Item = Live<'a>>, view: View<'_>) -> Option<Live<'a>> {
    all.max_by_key(|(write, _)| view.rank(write.batch))
}
