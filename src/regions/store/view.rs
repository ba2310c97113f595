//! Shows the values and sums of one key with their payloads, in steps between which the key may change.
//!
//! Stored cells are incomplete: an implied cell is not stored at all, and a shown one lacks its payload. So a view walks
//! through the real value, and completes the cells of each element from it. Elements that the real value does not list are
//! found by their stored cells. Resets are not shown.

use seawall_base::tuned;
use seawall_data::keyspace::{Database, Key, ListRef, ObjectRef, SortedSet, SortedSetRef, Value, View as _};
use seawall_data::types::list::End;
use seawall_data::types::sorted_set::Cut;
use seawall_data::types::stream::{Log, StreamId};

use super::element::implied_dot;
use super::head::{Head, Part};
use super::tables::{Address, HIDDEN, Name, POSITIONS, Tables};
use super::values::{self, Place, copy};
use crate::format::cell::{Cell, Payload};
use crate::format::codec::Buffer;
use crate::format::kind::PartKind;
use crate::format::stream::{self, StreamElement};

/// A step through a list or a stream shows at most this many elements, and about this many bytes.
const LIST_STEP_ELEMENTS: usize = 256;
const LIST_STEP_BYTES: usize = 64 << 10;

/// A place within a part. An element that is there throughout is shown at least once.
#[derive(Default, PartialEq)]
pub struct Cursor {
    /// The cursor of SCAN, for all types but lists.
    of_scan: u64,
    /// The position of a list that was shown last. An index would skip elements when others before it are removed.
    position: Vec<u8>,
    /// The entry of a stream that was shown last.
    entry: StreamId,
}

/// Gets the name of an element, and one of its cells.
pub type EachCell<'e> = &'e mut dyn FnMut(&[u8], Cell<'_>);

/// One key with its head, its real value, and the tables.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub tables: &'a Tables,
    pub head: &'a Head,
    pub database: &'a Database,
    pub db: usize,
    pub key: Key<'a>,
}

impl<'a> View<'a> {
    /// The name of the key's part of a type in the tables.
    fn name(self, kind: PartKind) -> Name {
        self.tables.name(Address::of(self.db, self.key.bytes, kind))
    }

    /// The value of a part: the real one if the part is shown, and otherwise the hidden one.
    #[inline]
    pub fn value(self, kind: PartKind) -> Option<Value<'a>> {
        let entry = if self.head.shown == Some(kind) {
            self.database.get(&self.key)
        } else {
            self.tables.all.databases[HIDDEN].get(&self.name(kind).key())
        };
        Some(entry?.value())
    }

    /// Shows all cells of a type in one go, so it takes time in proportion to the value.
    pub fn each_cell(self, kind: PartKind, each: EachCell<'_>) {
        let mut cursor = Cursor::default();
        while self.step(kind, &mut cursor, each) {}
    }

    /// Shows the cells of the elements at the cursor, and advances it. False if they were the last. The cells of the TTL
    /// take one step.
    pub fn step(self, kind: PartKind, cursor: &mut Cursor, each: EachCell<'_>) -> bool {
        if kind == PartKind::Ttl {
            self.head.ttls.iter().for_each(|(dot, expiry)| each(b"", Cell::ttl(*dot, *expiry)));
        }
        let Some(part) = self.head.part(kind) else { return false };
        let Some(value) = self.value(kind) else { return false };
        match value {
            Value::Object(ObjectRef::List(list)) => {
                let positions = self.tables.object::<SortedSet>(POSITIONS, &self.name(kind));
                let show = &mut self.with_cells(part, each);
                return positions.is_some_and(|it| step_in_list(list, it, &mut cursor.position, show));
            }
            Value::Object(ObjectRef::Stream(stream)) => {
                if step_in_stream(stream.log(), &mut cursor.entry, &mut self.with_cells(part, each)) {
                    return true;
                }
                cursor.of_scan = self.scan_unlisted(part, value, cursor.of_scan, each);
            }
            _ if kind.has_chunks() => cursor.of_scan = self.scan_unlisted(part, value, cursor.of_scan, each),
            _ => cursor.of_scan = values::scan(value, cursor.of_scan, &mut self.with_cells(part, each)),
        }
        cursor.of_scan != 0
    }

    /// A step of SCAN through the elements that are known only by their stored cells.
    fn scan_unlisted(self, part: &Part, value: Value<'_>, cursor: u64, each: EachCell<'_>) -> u64 {
        let stored = self.tables.stored(self.db, self.key.bytes, part);
        stored.scan(cursor, |name, cells| {
            let room = &mut Buffer::new();
            if !part.kind.lists(name) {
                let real = values::read(value, Place::of(part.kind, name), room).unwrap_or_default();
                stored.numbers.cells(cells, part.base).for_each(|cell| each(name, completed(cell, real)));
            }
        })
    }

    /// Makes a function that takes an element of a part with its payload in the value, and shows the cells of that
    /// element. An implied or shown cell gets that payload.
    pub fn with_cells(self, part: &'a Part, each: EachCell<'_>) -> impl FnMut(&[u8], Payload<'_>) {
        let stored = self.tables.stored(self.db, self.key.bytes, part);
        move |element, payload| match stored.bytes(element) {
            [] if part.kind.lists(element) => each(element, Cell::value(implied_dot(part, element), payload)),
            cells => stored.decode(cells).for_each(|cell| each(element, completed(cell, payload))),
        }
    }
}

fn completed<'c>(mut cell: Cell<'c>, real: Payload<'c>) -> Cell<'c> {
    cell.complete(real);
    cell
}

/// Shows the entries of a stream that follow the ID `last`, and advances `last`. True if more may follow.
fn step_in_stream(log: &Log, last: &mut StreamId, show: &mut dyn FnMut(&[u8], Payload<'_>)) -> bool {
    let Some(start) = last.next() else { return false };
    let (count, mut room, mut bytes) = (tuned!(LIST_STEP_ELEMENTS, 1..=3), Buffer::new(), 0);
    let bytes_max = tuned!(LIST_STEP_BYTES, 1..=100);
    let shown = log.visit_while(start..=StreamId::MAX, count, |entry| {
        stream::write_entry(entry, &mut room);
        show(&StreamElement::Entry(entry.id).name(), Payload::of(&room));
        (*last, bytes) = (entry.id, bytes + room.len());
        bytes < bytes_max
    });
    let has_more = shown == count || bytes >= bytes_max;
    if !has_more {
        *last = StreamId::MAX;
    }
    has_more
}

/// The number of a list's positions that sort before `member`. With `after`, `member` itself counts too, if it is one of
/// them.
pub fn rank(positions: SortedSetRef<'_>, member: &[u8], after: bool) -> usize {
    positions.rank(Cut::Element { score: 0.0, member, after })
}

/// Shows the elements of a list that follow the position `last`, each under its position, and advances `last`. True if
/// more follow.
fn step_in_list(
    list: ListRef<'_>,
    positions: SortedSetRef<'_>,
    last: &mut Vec<u8>,
    show: &mut dyn FnMut(&[u8], Payload<'_>),
) -> bool {
    let (start, length) = (rank(positions, last, true), positions.len().min(list.len()));
    if start >= length {
        return false;
    }
    let (mut names, mut bytes) = (positions.elements(start..length, false), 0);
    list.take(End::Front, start, tuned!(LIST_STEP_ELEMENTS, 1..=3), |item| {
        if bytes < tuned!(LIST_STEP_BYTES, 1..=100)
            && let Some(name) = names.next()
        {
            copy(name.member)[..].clone_into(last);
            show(last, Payload::of(item.text(&mut itoa::Buffer::new())));
            bytes += item.text_len();
        }
    });
    names.len() > 0
}
