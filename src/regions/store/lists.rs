//! Records the changes of a list. Its commands know indexes, which other servers cannot use, since concurrent writes
//! shift them. So each element has a *position*: a name that sorts between those of its neighbours, and never changes.
//!
//! When a change is recorded, the real list has it already, and the positions are still those from before it.

use std::ops::Range;

use seawall_data::keyspace::{ListRef, ObjectRef, SortedSet, Value, View};
use seawall_data::types::list::End;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::element::Positions;
use super::recording::{Recorder, Write};
use super::state::Store;
use super::tables::{Address, POSITIONS};
use super::values::{self, Place, copy};
use crate::format::cell::{Cell, Payload};
use crate::format::codec::{Buffer, Dot};
use crate::format::kind::PartKind;
use crate::format::position;

/// What a command has done to a list. If it has removed and added, the removal must be recorded first.
#[derive(Clone)]
pub enum ListEdit<'a> {
    /// This number of elements were added at an end.
    Pushed(End, usize),
    /// This number of elements were removed from an end.
    Popped(End, usize),
    /// Only these indexes were kept.
    Trimmed(Range<usize>),
    /// The elements at these indexes were removed. They are in rising order.
    Removed(&'a [usize]),
    /// One element was added, and has this index now.
    Inserted(usize),
    /// The element at this index was overwritten. A negative index counts from the end.
    Set(i64),
}

impl Store {
    /// Those of a key. They are empty unless it has a list.
    pub fn positions_of(&self, db: usize, key: &[u8]) -> Positions {
        let all = self
            .tables
            .object::<SortedSet>(POSITIONS, &self.tables.name(Address::of(db, key, PartKind::List)));
        Positions(
            all.map(|all| all.elements(0..all.len(), false).map(|it| copy(it.member)).collect())
                .unwrap_or_default(),
        )
    }
}

impl Recorder<'_> {
    /// Records a change of the key's list. If that has emptied the list, it records the deletion of the key.
    pub fn list_edited(self, edit: ListEdit<'_>) {
        self.edited(false, |write, _, value| {
            if let Value::Object(ObjectRef::List(list)) = value {
                write.edit_list(list, edit);
            }
        });
    }
}

impl Write<'_> {
    /// Makes the positions follow a change that `list` has already.
    fn edit_list(&mut self, list: ListRef<'_>, edit: ListEdit<'_>) {
        let length = self.open.positions().map_or(0, |positions| positions.len());
        match edit {
            ListEdit::Pushed(End::Front, count) => self.push_front(list, count),
            ListEdit::Pushed(End::Back, count) => self.insert(list, length..length + count),
            ListEdit::Inserted(index) => self.insert(list, index..index + 1),
            ListEdit::Popped(End::Front, count) => (0..count).for_each(|_| self.remove(0)),
            ListEdit::Popped(End::Back, count) => {
                (0..length).rev().take(count).for_each(|index| self.remove(index))
            }
            ListEdit::Trimmed(kept) => {
                (kept.end..length).rev().for_each(|index| self.remove(index));
                (0..kept.start).for_each(|_| self.remove(0));
            }
            // The last goes first, so that the other indexes stay right.
            ListEdit::Removed(indexes) => indexes.iter().rev().for_each(|index| self.remove(*index)),
            ListEdit::Set(index) => {
                if let Some(index) = list.position(index) {
                    self.set(list, index);
                }
            }
        }
    }

    /// The position with this index. It is empty beyond the ends, which [`position::between`] takes for no neighbour.
    fn position_at(&mut self, index: usize) -> Buffer {
        if let Some(positions) = self.open.positions()
            && index < positions.len()
            && let Some(element) = positions.elements(index..index + 1, false).next()
        {
            return copy(element.member);
        }
        Buffer::new()
    }

    /// Gives positions to the first `count` elements of the list, from the innermost to the new head.
    fn push_front(&mut self, list: ListRef<'_>, count: usize) {
        let mut first = self.position_at(0);
        list.take(End::Back, list.len() - count, count, |item| {
            first = position::between(b"", &first, self.dot);
            self.add(&first, item.text(&mut itoa::Buffer::new()));
        });
    }

    /// Gives positions to the new elements at these indexes, between those of their old neighbours.
    fn insert(&mut self, list: ListRef<'_>, indexes: Range<usize>) {
        // Before the index 0 this wraps around to one beyond the end, so that there is no neighbour.
        let (mut last, next) =
            (self.position_at(indexes.start.wrapping_sub(1)), self.position_at(indexes.start));
        list.take(End::Front, indexes.start, indexes.len(), |item| {
            last = position::between(&last, &next, self.dot);
            self.add(&last, item.text(&mut itoa::Buffer::new()));
        });
    }

    /// Records a new element with this text. Its cell is implied here, because the position contains its dot.
    fn add(&mut self, position: &[u8], text: &[u8]) {
        let cell = Cell::value(self.dot, Payload::of(text));
        self.open.set_position(position, true);
        if let Some(part) = self.open.head.part_mut(PartKind::List) {
            part.note(&cell);
        }
        self.operations.write(PartKind::List, position, None, &[cell]);
    }

    /// Records the removal of the element whose position has this index, and forgets that position.
    fn remove(&mut self, index: usize) {
        let position = self.position_at(index);
        debug_assert!(!position.is_empty(), "each element of a list has a position");
        self.element(PartKind::List, &position, None);
        self.open.set_position(&position, false);
    }

    /// Records that an element was overwritten. It keeps its position, so a concurrent LSET conflicts with this one.
    fn set(&mut self, list: ListRef<'_>, index: usize) {
        let (position, value) = (self.position_at(index), Value::Object(ObjectRef::List(list)));
        let room = &mut Buffer::new();
        self.element_as(PartKind::List, &position, values::read(value, Place::Index(Ok(index)), room), true);
    }

    /// Records the elements of a list that was stored whole. They keep the positions of their source, or get some that follow
    /// from the contents. So if two regions store the same list, each element has two cells, and stands there once.
    pub(super) fn store_list(&mut self, list: ListRef<'_>, Positions(kept): &Positions) {
        let (kept, mut hash) = (if kept.len() == list.len() { &kept[..] } else { &[] }, 0);
        if kept.is_empty() {
            list.take(End::Front, 0, list.len(), |it| {
                hash = xxh3_64_with_seed(it.text(&mut itoa::Buffer::new()), hash)
            });
        }
        let (mut kept, mut last) = (kept.iter(), Buffer::new());
        list.take(End::Front, 0, list.len(), |item| {
            last = kept
                .next()
                .cloned()
                .unwrap_or_else(|| position::between(&last, b"", Dot { time: hash, writer: 0 }));
            let (digits, element) = (&mut itoa::Buffer::new(), self.open.load(PartKind::List, &last));
            self.operations.write(
                PartKind::List,
                &last,
                None,
                &[Cell::value(self.dot, Payload::of(item.text(digits)))],
            );
            self.open.set_position(&last, true);
            self.open.save(&element, &[Cell::shown(self.dot)]);
        });
    }
}
