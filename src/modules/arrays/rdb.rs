//! Arrays as values of the keyspace, and their form in RDB files.
//!
//! The form is 28, since version 14. Its fields have no tags. *Length* and *text* are the encodings of RDB files.
//!
//! | field | encoding |
//! |---|---|
//! | the number of elements, at least 1 | length |
//! | 0 if the cursor is 0, otherwise 1 | length |
//! | after a 1: the cursor minus one | length |
//! | for each element, by ascending index: its index, its kind, its content | length, length, see below |
//!
//! | kind | for | content |
//! |---|---|---|
//! | 1 | integers that fit into 62 bits | 8 bytes, little-endian |
//! | 2 | some decimal fractions ([`stored_double`]) | a double, little-endian |
//! | 3 | other texts of up to 7 bytes | text |
//! | 0 | all others | text |
//!
//! An unknown kind, an index that occurs twice, and the index 2^64 - 1 make the value malformed.

use std::borrow::Cow;

use seawall_base::tuned;
use seawall_data::dump::{Form, Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::{DigestSum, Fields, Framing, Module, ModuleValue, Piece, ValueType};
use seawall_data::types::{Movable, Moves};

use crate::number::{double_text, stored_double};
use crate::store::{Array, Element, Span};
use crate::work::BYTES_PER_UNIT;

const TEXT: u64 = 0;
const INTEGER: u64 = 1;
const DOUBLE: u64 = 2;
const SHORT_TEXT: u64 = 3;

/// About this much is saved in one step.
const STEP_BYTES: usize = 16 * 1024;
/// A longer text is saved in parts of this size.
const PART_BYTES: usize = 256 * 1024;
/// Redis hashes each hole for DEBUG DIGEST, which can take years. We do so for this many at most.
const DIGESTED_HOLES_MAX: u64 = 1 << 20;

static TYPE: ValueType = ValueType {
    name: "array",
    encoding: "sliced-array",
    framing: Framing::Own { form: Form::Array as u8, number: 7 },
    small: None,
};

/// Reads arrays.
pub const LOADER: TypeLoader = TypeLoader { value_type: &TYPE, begin: |_| Some(Box::<Builder>::default()) };

/// How much of an array has been saved.
#[derive(Default)]
pub struct Progress {
    /// The indexes that are left; `None` at the beginning.
    rest: Option<Span>,
    /// The index of a text that is saved in parts, and the number of its bytes that are done.
    text: Option<(u64, usize)>,
}

impl ModuleValue for Array {
    type Progress = Progress;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        0
    }

    fn len(&self) -> usize {
        self.count()
    }

    fn memory_bytes(&self) -> usize {
        self.bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.own_bytes()
    }

    fn save(&self, progress: &mut Progress, out: &mut Fields<'_>) -> bool {
        if let Some((index, done)) = progress.text {
            progress.text = save_part(self, index, done, out).map(|done| (index, done));
            return false;
        }
        let rest = progress.rest.get_or_insert_with(|| save_head(self, out));
        let mut left_bytes = tuned!(STEP_BYTES, 1..=100);
        self.walk(rest, |index, element| {
            progress.text = (!save_element(index, element, out)).then_some((index, 0));
            left_bytes = left_bytes.saturating_sub(element.copy_units() * BYTES_PER_UNIT);
            left_bytes > 0
        })
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        self.free(pages)
    }

    fn is_gone(&self) -> bool {
        self.count() == 0
    }

    fn digest(&self, sum: &mut dyn DigestSum) {
        let has_few_holes = self.end() - self.count() as u64 <= DIGESTED_HOLES_MAX;
        let mut next = 0;
        self.walk(&mut Span::ascending(0..u64::MAX), |index, element| {
            if has_few_holes {
                (next..index).for_each(|_| sum.ordered(b"(null)"));
            } else {
                sum.ordered(&index.to_be_bytes());
            }
            sum.ordered(element.text(&mut itoa::Buffer::new()));
            next = index + 1;
            true
        });
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        Movable::defrag(self, moves)
    }
}

/// Returns the indexes that follow.
fn save_head(array: &Array, out: &mut Fields<'_>) -> Span {
    out.piece(Piece::Length(array.count() as u64));
    out.piece(Piece::Length((array.cursor > 0).into()));
    if let Some(last) = array.cursor.checked_sub(1) {
        out.piece(Piece::Length(last));
    }
    Span::ascending(0..u64::MAX)
}

/// False if the bytes of its text have yet to follow.
fn save_element(index: u64, element: Element<'_>, out: &mut Fields<'_>) -> bool {
    let mut write = |kind, content: Piece<'_>| {
        [Piece::Length(index), Piece::Length(kind), content].into_iter().for_each(|piece| out.piece(piece));
        true
    };
    match element {
        Element::Integer(number) if number << 2 >> 2 == number => {
            write(INTEGER, Piece::Raw(&number.to_le_bytes()))
        }
        Element::Integer(_) => write(TEXT, Piece::Text(element.text(&mut itoa::Buffer::new()))),
        Element::Text(text) if text.len() > PART_BYTES => {
            [index, TEXT].into_iter().for_each(|number| out.piece(Piece::Length(number)));
            out.begin_text(text.len());
            false
        }
        Element::Text(text) => match stored_double(text) {
            Some(number) => write(DOUBLE, Piece::Raw(&number.to_le_bytes())),
            None => write(if text.len() <= 7 { SHORT_TEXT } else { TEXT }, Piece::Text(text)),
        },
    }
}

/// Returns how many bytes are done now, unless that is all.
fn save_part(array: &Array, index: u64, done: usize, out: &mut Fields<'_>) -> Option<usize> {
    let Element::Text(text) = array.get(index)? else { return None };
    let end = text.len().min(done + PART_BYTES);
    out.bytes(&text[done..end]);
    (end < text.len()).then_some(end)
}

#[derive(Debug, Default)]
struct Builder {
    array: Array,
    /// The number of elements; `None` at the beginning.
    count: Option<usize>,
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        if self.count.is_none() {
            let (count, cursor) = from.whole(|from| Some((from.count()?, read_cursor(from)?)))?;
            (self.count, self.array.cursor) = (Some(count), cursor);
        }
        while self.array.count() < self.count? {
            from.whole(|from| read_element(from, &mut self.array))?;
        }
        if self.array.is_gone() {
            from.is_empty_value()
        } else {
            Some(Module::new(std::mem::take(&mut self.array)))
        }
    }
}

fn read_cursor(from: &mut Reader<'_>) -> Option<u64> {
    match from.length()? {
        0 => Some(0),
        1 => from.length().map(|last| last.wrapping_add(1)),
        _ => None,
    }
}

fn read_element(from: &mut Reader<'_>, array: &mut Array) -> Option<()> {
    let index = from.length().filter(|index| *index < u64::MAX)?;
    let text = match from.length()? {
        INTEGER => {
            return array.set(index, Element::Integer(i64::from_le_bytes(from.array()?))).then_some(());
        }
        DOUBLE => Cow::Owned(double_text(f64::from_bits(u64::from_le_bytes(from.array()?) & !3))),
        TEXT | SHORT_TEXT => from.text()?,
        _ => return None,
    };
    array.set(index, Element::of(&text)).then_some(())
}
