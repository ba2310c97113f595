//! Records the changes of a list. Its commands know indexes, and operations need positions.

use std::ops::Range;

use seawall_data::keyspace::{ListRef, ObjectRef, Value, View};
use seawall_data::types::list::End;

use super::recording::{Recorder, Write};
use super::values::{self, Place, copy};
use crate::format::cell::{Cell, Kind, Payload};
use crate::format::codec::Buffer;
use crate::format::position;

/// What a command has done to a list. If it has removed and added, the removal must be recorded first.
#[derive(Clone)]
pub enum ListEdit<'a> {
    Pushed(End, usize),
    Popped(End, usize),
    /// Only these indexes were kept.
    Trimmed(Range<usize>),
    /// In rising order.
    Removed(&'a [usize]),
    Inserted(usize),
    /// A negative index counts from the end.
    Set(i64),
}

impl Recorder<'_> {
    pub fn list_edited(self, edit: ListEdit<'_>) {
        self.edited(false, |write, _, value| {
            if let Value::Object(ObjectRef::List(list)) = value {
                write.edit_list(list, edit);
            }
        });
    }
}

impl Write<'_> {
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
            ListEdit::Trimmed(kept) => (kept.end..length)
                .rev()
                .chain((0..kept.start).map(|_| 0))
                .for_each(|index| self.remove(index)),
            ListEdit::Removed(indexes) => indexes.iter().rev().for_each(|index| self.remove(*index)),
            ListEdit::Set(index) => list.position(index).into_iter().for_each(|index| self.set(list, index)),
        }
    }

    /// Empty beyond the ends.
    fn position_at(&mut self, index: usize) -> Buffer {
        let positions = self.open.positions().filter(|positions| index < positions.len());
        positions
            .and_then(|it| it.elements(index..index + 1, false).next())
            .map(|it| copy(it.member))
            .unwrap_or_default()
    }

    fn push_front(&mut self, list: ListRef<'_>, count: usize) {
        let mut first = self.position_at(0);
        list.take(End::Back, list.len() - count, count, |item| {
            first = position::between(b"", &first, self.dot);
            self.add(&first, item.text(&mut itoa::Buffer::new()));
        });
    }

    fn insert(&mut self, list: ListRef<'_>, indexes: Range<usize>) {
        let (mut last, next) =
            (self.position_at(indexes.start.wrapping_sub(1)), self.position_at(indexes.start));
        list.take(End::Front, indexes.start, indexes.len(), |item| {
            last = position::between(&last, &next, self.dot);
            self.add(&last, item.text(&mut itoa::Buffer::new()));
        });
    }

    fn add(&mut self, position: &[u8], text: &[u8]) {
        let cell = Cell::value(self.dot, Payload::of(text));
        self.open.set_position(position, true);
        self.open.head.part_mut(Kind::List).into_iter().for_each(|part| part.note(&cell));
        self.operations.write(Kind::List, position, None, &[cell]);
    }

    fn remove(&mut self, index: usize) {
        let position = self.position_at(index);
        debug_assert!(!position.is_empty(), "each element of a list has a position");
        self.element(Kind::List, &position, None);
        self.open.set_position(&position, false);
    }

    fn set(&mut self, list: ListRef<'_>, index: usize) {
        let (position, value) = (self.position_at(index), Value::Object(ObjectRef::List(list)));
        self.element(Kind::List, &position, values::read(value, Place::Index(Ok(index)), &mut Buffer::new()));
    }
}
