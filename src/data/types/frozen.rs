//! Shows a large value in slices, as it was at one moment.
//!
//! [`Frozen::of`] copies nothing. From then on the value itself saves what is about to change, until that
//! part has been shown. Meanwhile the value may be changed, moved or dropped. A dropped value is freed in
//! slices after it has been shown. A long string is shared ([`Frozen::of_entry`]), and copied if an edit
//! changes it in place. A value of a module is cloned, and shares its pages with the clone.
//!
//! First comes a [`Head`], then as many [`Part`]s as it says. Lists and streams come in the order of RDB
//! files. For other types the order does not matter.

use std::sync::Arc;

use super::hash::Field;
use super::list::Content;
use super::listpack::Item;
use super::module::{ModuleRef, Piece, Saving, ValueType};
use super::object::ObjectRef;
use super::set::{TIMED_SET, TimedPieces};
use super::shared::{Shared, Watcher};
use super::sorted_set::Element;
use super::stored::{EntryRef, Value};
use super::stream::{self, PartCounts, Stream, StreamPart};
use super::table::Walked;
use super::{HashRef, ListRef, SetRef, SortedSetRef, size_class};

/// Shorter strings are not frozen. They are shown whole.
const TEXT_BYTES_MIN: usize = 1 << 20;
/// This many bytes of a string count as one element when the work of a step is limited.
const BYTES_PER_ELEMENT: usize = 256;
/// The same for a module's value, whose bytes have to be made and compressed.
const MODULE_BYTES_PER_ELEMENT: usize = 32;

/// The type and size of a frozen value. It comes before the parts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Head {
    /// A string.
    Text {
        /// The length in bytes. They come in any number of parts.
        len: usize,
    },
    /// A hash.
    Hash {
        /// The number of fields, including expired ones.
        len: usize,
        /// The earliest expiry among the fields (Unix time in milliseconds).
        soonest: Option<i64>,
    },
    /// A set.
    Set {
        /// The number of members.
        len: usize,
    },
    /// A sorted set.
    SortedSet {
        /// The number of elements.
        len: usize,
    },
    /// A list.
    List {
        /// The number of nodes.
        nodes: usize,
    },
    /// A stream.
    Stream {
        /// The number of parts of each kind.
        counts: PartCounts,
        /// Whether the stream has data about idempotent producers.
        has_producers: bool,
        /// Whether a group has pending entries without a consumer.
        has_nacked: bool,
    },
    /// A value of a module. Its last part is [`Piece::End`].
    Module {
        /// Its type.
        value_type: &'static ValueType,
        /// The version of its encoding.
        version: u16,
    },
}

/// A part of a frozen value.
#[derive(Clone, Copy, Debug)]
pub enum Part<'a> {
    /// Some bytes of a string.
    Text(&'a [u8]),
    /// A field of a hash.
    Field(Field<'a>),
    /// A member of a set.
    Member(Item<'a>),
    /// An element of a sorted set.
    Element(Element<'a>),
    /// A node of a list.
    Node(Content<'a>),
    /// A part of a stream.
    Stream(StreamPart<'a>),
    /// A piece of the encoding of a module's value.
    Module(Piece<'a>),
}

/// A large value that can be shown as it was when a walk began.
pub(super) trait Walkable {
    /// Begins a walk. Returns `None` if that is not possible, for example because another walk is under way.
    fn begin_walk(&self) -> Option<Head>;
    /// Shows parts with about `elements` elements in total. Returns true when all have been shown.
    fn walk(&self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool;
    /// Aborts the walk.
    fn end_walk(&self);
    /// Bytes that only the walk needs.
    fn walk_bytes(&self) -> usize;
    /// All other bytes of the value.
    fn memory_bytes(&self) -> usize;
    /// Frees the value in steps, as [`Payload::dismantle`](super::Payload::dismantle) does.
    fn dismantle(&mut self, elements: usize) -> bool;
}

/// The methods of a frozen value, without its type.
trait Watching {
    fn walk(&mut self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool;
    fn end_walk(&self);
    fn held_bytes(&self) -> usize;
    fn free(&mut self, elements: usize) -> bool;
    fn compress(&mut self) {}
}

impl<T: Walkable> Watching for Watcher<T> {
    fn walk(&mut self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        self.look(|value| value.walk(elements, each))
    }

    fn end_walk(&self) {
        // A panic during a change may have left the value in use. Then it cannot be read.
        if self.is_free() {
            self.look(T::end_walk);
        }
    }

    fn held_bytes(&self) -> usize {
        let alone = self.is_alone();
        self.look(|value| value.walk_bytes() + if alone { value.memory_bytes() } else { 0 })
    }

    fn free(&mut self, elements: usize) -> bool {
        self.own().is_none_or(|value| value.dismantle(elements))
    }
}

/// A large value that is shown in slices, as it was at one moment.
pub struct Frozen {
    value: Box<dyn Watching>,
    head: Head,
    shown: bool,
}

impl Frozen {
    /// Freezes a value as it is now. `None` if it is small, or if it is frozen already.
    pub fn of(value: Value<'_>) -> Option<Frozen> {
        match value {
            Value::Bytes(text) if text.len() >= TEXT_BYTES_MIN => Some(freeze_text(Arc::new(text.to_vec()))),
            Value::Object(ObjectRef::Hash(HashRef::Large(large))) => freeze(large),
            Value::Object(ObjectRef::Set(SetRef::Large(table))) if table.soonest().is_some() => {
                freeze_timed(table)
            }
            Value::Object(ObjectRef::Set(SetRef::Large(table))) => freeze(table),
            Value::Object(ObjectRef::SortedSet(SortedSetRef::Large(large))) => freeze(large),
            Value::Object(ObjectRef::List(ListRef::Large(list))) => freeze(list),
            Value::Object(ObjectRef::Stream(stream)) => freeze_stream(stream),
            Value::Object(ObjectRef::Module(view @ ModuleRef::Whole(module))) => {
                let head = Head::Module { value_type: view.value_type(), version: view.encoding_version() };
                Some(Frozen { value: Box::new(Saving::begin(module)), head, shown: false })
            }
            _ => None,
        }
    }

    /// Freezes an entry's value. A long string is shared with the entry, not copied.
    pub fn of_entry(entry: EntryRef<'_>) -> Option<Frozen> {
        match entry.value() {
            Value::Bytes(text) if text.len() >= TEXT_BYTES_MIN => entry.share().map(freeze_text),
            value => Frozen::of(value),
        }
    }

    /// The type and size of the value.
    pub fn head(&self) -> Head {
        self.head
    }

    /// Lets the long strings of a module's value come compressed. It must be called before anything is shown.
    pub(crate) fn compress(&mut self) {
        self.value.compress();
    }

    /// Shows parts with about `elements` more elements. Returns true when all have been shown.
    pub fn show(&mut self, elements: usize, mut each: impl FnMut(Part<'_>)) -> bool {
        self.shown = self.shown || self.value.walk(elements, &mut each);
        self.shown
    }

    /// Shows no further parts.
    pub(crate) fn skip_rest(&mut self) {
        if !std::mem::replace(&mut self.shown, true) {
            self.value.end_walk();
        }
    }

    /// Whether all parts have been shown.
    pub fn is_shown(&self) -> bool {
        self.shown
    }

    /// Frees about `elements` elements, if the value has no other owner. Call it after everything has been
    /// shown. Returns true when the rest can be dropped at once.
    pub fn free(&mut self, elements: usize) -> bool {
        self.value.free(elements)
    }

    /// Bytes that no database accounts for: saved parts that have changed since, or the whole value if its
    /// owner has dropped it.
    pub fn held_bytes(&self) -> usize {
        self.value.held_bytes()
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        if !self.shown {
            self.value.end_walk();
        }
    }
}

fn freeze<T: Walkable + 'static>(value: &Shared<T>) -> Option<Frozen> {
    let head = value.begin_walk()?;
    Some(Frozen { value: Box::new(value.watch()), head, shown: false })
}

fn freeze_text(string: Arc<Vec<u8>>) -> Frozen {
    let head = Head::Text { len: string.len() };
    Frozen { value: Box::new(Text { bytes: string, shown: 0 }), head, shown: false }
}

/// A long string. Its key may hold it, too.
struct Text {
    bytes: Arc<Vec<u8>>,
    shown: usize,
}

impl Watching for Text {
    fn walk(&mut self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        let start = self.shown;
        let end = self.bytes.len().min(start + elements.max(1) * BYTES_PER_ELEMENT);
        each(Part::Text(&self.bytes[start..end]));
        self.shown = end;
        end == self.bytes.len()
    }

    fn end_walk(&self) {}

    fn held_bytes(&self) -> usize {
        if Arc::strong_count(&self.bytes) > 1 { 0 } else { size_class(self.bytes.capacity()) }
    }

    fn free(&mut self, _elements: usize) -> bool {
        true
    }
}

impl Watching for Saving {
    fn walk(&mut self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        self.step(elements.saturating_mul(MODULE_BYTES_PER_ELEMENT), &mut |piece| each(Part::Module(piece)))
    }

    fn end_walk(&self) {}

    fn held_bytes(&self) -> usize {
        self.held_bytes()
    }

    fn free(&mut self, elements: usize) -> bool {
        self.free(elements)
    }

    fn compress(&mut self) {
        self.compress();
    }
}

fn freeze_timed(table: &Shared<Walked>) -> Option<Frozen> {
    let head = table.begin_walk().then_some(Head::Module { value_type: &TIMED_SET, version: 0 })?;
    let value =
        TimedSet { table: table.watch(), pieces: TimedPieces::of(SetRef::Large(table)), has_begun: false };
    Some(Frozen { value: Box::new(value), head, shown: false })
}

/// A large set whose members have TTLs.
struct TimedSet {
    table: Watcher<Walked>,
    pieces: TimedPieces,
    has_begun: bool,
}

impl Watching for TimedSet {
    fn walk(&mut self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        let (pieces, show) = (self.pieces, &mut |piece: Piece<'_>| each(Part::Module(piece)));
        if !std::mem::replace(&mut self.has_begun, true) {
            pieces.show_head(show);
        }
        let is_shown = self
            .table
            .look(|it| it.walk(elements, |entry| pieces.show_member(entry.key(), entry.expiry(), show)));
        if is_shown {
            show(Piece::End);
        }
        is_shown
    }

    fn end_walk(&self) {
        self.table.end_walk();
    }

    fn held_bytes(&self) -> usize {
        self.table.held_bytes()
    }

    fn free(&mut self, elements: usize) -> bool {
        self.table.free(elements)
    }
}

fn freeze_stream(stream: &Stream) -> Option<Frozen> {
    let mut frozen = freeze(stream.shared())?;
    if let Head::Stream { has_producers, has_nacked, .. } = &mut frozen.head {
        *has_producers = stream.producers().is_used();
        *has_nacked = stream.groups().have_nacked();
    }
    Some(frozen)
}

impl Walkable for stream::Parts {
    fn begin_walk(&self) -> Option<Head> {
        let counts = self.begin_walk()?;
        Some(Head::Stream { counts, has_producers: false, has_nacked: false })
    }

    fn walk(&self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        self.walk(elements, &mut |part| each(Part::Stream(part)))
    }

    fn end_walk(&self) {
        self.end_walk();
    }

    fn walk_bytes(&self) -> usize {
        self.walk_bytes()
    }

    fn memory_bytes(&self) -> usize {
        self.memory_bytes()
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        self.dismantle(elements)
    }
}

impl Walkable for super::hash::Large {
    fn begin_walk(&self) -> Option<Head> {
        self.begin_walk().then(|| Head::Hash { len: self.len(), soonest: self.soonest() })
    }

    fn walk(&self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        self.walk(elements, |field| each(Part::Field(field)))
    }

    fn end_walk(&self) {
        self.end_walk();
    }

    fn walk_bytes(&self) -> usize {
        self.walk_bytes()
    }

    fn memory_bytes(&self) -> usize {
        Shared::<Self>::BYTES + self.memory_bytes()
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        self.dismantle(elements)
    }
}

impl Walkable for Walked {
    fn begin_walk(&self) -> Option<Head> {
        self.begin_walk().then(|| Head::Set { len: self.len() })
    }

    fn walk(&self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        self.walk(elements, |entry| each(Part::Member(Item::Bytes(entry.key()))))
    }

    fn end_walk(&self) {
        self.end_walk();
    }

    fn walk_bytes(&self) -> usize {
        self.walk_bytes()
    }

    fn memory_bytes(&self) -> usize {
        Shared::<Self>::BYTES + self.total_bytes()
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        self.dismantle(elements)
    }
}

impl Walkable for super::sorted_set::Large {
    fn begin_walk(&self) -> Option<Head> {
        self.begin_walk().then(|| Head::SortedSet { len: self.len() })
    }

    fn walk(&self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        self.walk(elements, |element| each(Part::Element(element)))
    }

    fn end_walk(&self) {
        self.end_walk();
    }

    fn walk_bytes(&self) -> usize {
        self.walk_bytes()
    }

    fn memory_bytes(&self) -> usize {
        self.memory_bytes()
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        self.dismantle(elements)
    }
}

impl Walkable for super::list::Quicklist {
    fn begin_walk(&self) -> Option<Head> {
        self.begin_walk().map(|nodes| Head::List { nodes })
    }

    fn walk(&self, elements: usize, each: &mut dyn FnMut(Part<'_>)) -> bool {
        self.show(elements, &mut |node| each(Part::Node(node)))
    }

    fn end_walk(&self) {
        self.end_walk();
    }

    fn walk_bytes(&self) -> usize {
        self.walk_bytes()
    }

    fn memory_bytes(&self) -> usize {
        self.memory_bytes()
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        self.dismantle(elements)
    }
}
