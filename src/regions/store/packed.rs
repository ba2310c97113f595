//! The tight encoding of stored cells, which the second format uses. It never leaves the servers of one region.
//!
//! A writer is a small number, and a time is its distance from another. The first byte of a cell tells both encodings
//! apart, so cells of the first format stay as they are until their element is written.

use std::collections::BTreeMap;

use crate::format::cell::{Amount, Cell, Content, Payload, Role};
use crate::format::codec::{Dot, Input, Output};

/// The bits of a cell's first byte. The lowest four are one of the codes below.
const PACKED: u8 = 0x80;
const HAS_NEXT: u8 = 0x40;
const OTHER_WRITER: u8 = 0x20;
const OTHER_TIME: u8 = 0x10;

const SHOWN: u8 = 0;
const SHOWN_HIGHEST: u8 = 1;
const SHOWN_LOWEST: u8 = 2;
const PLAIN_VALUE: u8 = 3;
const SCORE_ZERO: u8 = 4;
/// The content follows as in an operation.
const ANY: u8 = 5;
/// The codes of sums, by their totals. With [`IS_OLDER`] added, the sum has begun before its last increment.
const SUM_OF_ONE: u8 = 8;
const INTEGER_SUM: u8 = 9;
const WHOLE_FLOAT_SUM: u8 = 10;
const FLOAT_SUM: u8 = 11;
const IS_OLDER: u8 = 4;

/// The numbers of the writers. It only grows, so a snapshot's copy fits all entries of that snapshot.
#[derive(Default)]
pub struct Numbers {
    /// For each number, the first dot that was packed of its writer.
    first_dots: Vec<Dot>,
    by_writer: BTreeMap<u64, usize>,
}

impl Numbers {
    pub fn is_empty(&self) -> bool {
        self.first_dots.is_empty()
    }

    #[inline]
    fn of(&mut self, dot: Dot) -> usize {
        *self.by_writer.entry(dot.writer).or_insert_with(|| {
            self.first_dots.push(dot);
            self.first_dots.len() - 1
        })
    }

    /// Writes a dot that has no other near it.
    #[inline]
    pub fn write_dot(&mut self, dot: Dot, out: &mut impl Output) {
        let number = self.of(dot);
        out.number(number as u64);
        write_time(dot.time, self.first_dots[number].time, out);
    }

    #[inline]
    pub fn read_dot(&self, input: &mut Input<'_>) -> Option<Dot> {
        let first = self.first_dots.get(input.size()?)?;
        Some(Dot { time: read_time(input, first.time)?, ..*first })
    }

    pub fn write(&self, out: &mut Vec<u8>) {
        out.number(self.first_dots.len() as u64);
        self.first_dots.iter().for_each(|dot| out.whole_dot(*dot));
    }

    pub fn read(input: &mut Input<'_>) -> Option<Numbers> {
        let mut numbers = Numbers::default();
        (0..input.size()?).try_for_each(|_| input.whole_dot().map(|dot| _ = numbers.of(dot)))?;
        Some(numbers)
    }

    /// Appends the values and sums of one element. Their dots are written relative to `base`.
    #[inline]
    pub fn pack<'c>(&mut self, cells: impl Iterator<Item = &'c Cell<'c>>, base: Dot, out: &mut Vec<u8>) {
        let mut last = None;
        for cell in cells {
            if let Some(at) = last.replace(out.len()) {
                out[at] |= HAS_NEXT;
            }
            self.pack_cell(cell, base, out);
        }
    }

    #[inline]
    fn pack_cell(&mut self, cell: &Cell<'_>, base: Dot, out: &mut Vec<u8>) {
        let (start, mut flags) = (out.len(), PACKED);
        out.byte(0);
        if cell.dot.writer != base.writer {
            flags |= OTHER_WRITER;
            out.number(self.of(cell.dot) as u64);
        }
        if cell.dot.time != base.time {
            flags |= OTHER_TIME;
            write_time(cell.dot.time, base.time, out);
        }
        let code = pack_content(cell, out);
        out[start] = flags | code;
    }

    /// The stored cells of one element, in either encoding.
    #[inline]
    pub fn cells<'a>(&self, bytes: &'a [u8], base: Dot) -> impl Iterator<Item = Cell<'a>> {
        Input(bytes).checked_items(move |input| match input.0[0] & PACKED {
            0 => Cell::read(input, base),
            _ => self.unpack_cell(input, base),
        })
    }

    /// Takes the packed cells of one element from the front of the input.
    #[inline]
    pub fn split_cells<'a>(&self, input: &mut Input<'a>) -> Option<&'a [u8]> {
        let (all, mut has_next) = (input.0, true);
        while has_next {
            has_next = input.0.first()? & HAS_NEXT != 0;
            self.unpack_cell(input, Dot::default())?;
        }
        Some(&all[..all.len() - input.0.len()])
    }

    #[inline]
    fn unpack_cell<'a>(&self, input: &mut Input<'a>, base: Dot) -> Option<Cell<'a>> {
        let (flags, mut dot) = (input.byte()?, base);
        if flags & OTHER_WRITER != 0 {
            dot.writer = self.first_dots.get(input.size()?)?.writer;
        }
        if flags & OTHER_TIME != 0 {
            dot.time = read_time(input, base.time)?;
        }
        Some(Cell { dot, content: unpack_content(flags & 0xf, dot, input)? })
    }
}

#[inline]
pub fn write_time(time: u64, near: u64, out: &mut impl Output) {
    out.signed(time.wrapping_sub(near).cast_signed());
}

#[inline]
pub fn read_time(input: &mut Input<'_>, near: u64) -> Option<u64> {
    Some(near.wrapping_add_signed(input.signed()?))
}

/// Appends what the code does not say, and returns the code.
#[inline]
fn pack_content(cell: &Cell<'_>, out: &mut Vec<u8>) -> u8 {
    let code = match cell.content {
        Content::Shown => Some(SHOWN),
        Content::Value(payload) if payload.expiry.is_none() && payload.stands_alone() => {
            pack_value(payload, out)
        }
        Content::Sum { since, total, rounded: None } => pack_total(total, out).map(|code| {
            if since == cell.dot.time {
                return code;
            }
            write_time(since, cell.dot.time, out);
            code + IS_OLDER
        }),
        _ => None,
    };
    code.unwrap_or_else(|| {
        cell.content.write(out);
        ANY
    })
}

fn pack_value(payload: Payload<'_>, out: &mut Vec<u8>) -> Option<u8> {
    Some(match (payload.role, payload.is_elided) {
        (Role::Highest, true) => SHOWN_HIGHEST,
        (Role::Lowest, true) => SHOWN_LOWEST,
        (Role::Plain, false) if payload.bytes == [0; 8] => SCORE_ZERO,
        (Role::Plain, false) => {
            out.text(payload.bytes);
            PLAIN_VALUE
        }
        _ => return None,
    })
}

#[inline]
fn pack_total(Amount { integer, float }: Amount, out: &mut Vec<u8>) -> Option<u8> {
    let (code, whole) = match (i64::try_from(integer).ok()?, float == 0.0) {
        (1, true) => return Some(SUM_OF_ONE),
        (integer, true) => (INTEGER_SUM, integer),
        (0, false) if float as i64 as f64 == float => (WHOLE_FLOAT_SUM, float as i64),
        (0, false) => {
            out.word(float.to_bits());
            return Some(FLOAT_SUM);
        }
        _ => return None,
    };
    out.signed(whole);
    Some(code)
}

#[inline]
fn unpack_content<'a>(code: u8, dot: Dot, input: &mut Input<'a>) -> Option<Content<'a>> {
    let shown = |role| Content::Value(Payload { role, ..Payload::default() }.elided());
    Some(match code {
        SHOWN => Content::Shown,
        SHOWN_HIGHEST => shown(Role::Highest),
        SHOWN_LOWEST => shown(Role::Lowest),
        PLAIN_VALUE => Content::Value(Payload::of(input.text()?)),
        SCORE_ZERO => Content::Value(Payload::of(&[0; 8])),
        ANY => Content::read(input)?,
        _ => {
            let total = unpack_total(code & !IS_OLDER, input)?;
            let since = if code & IS_OLDER == 0 { dot.time } else { read_time(input, dot.time)? };
            Content::Sum { since, total, rounded: None }
        }
    })
}

#[inline]
fn unpack_total(code: u8, input: &mut Input<'_>) -> Option<Amount> {
    match code {
        SUM_OF_ONE => Some(1.into()),
        INTEGER_SUM => input.signed().map(Amount::from),
        WHOLE_FLOAT_SUM => input.signed().map(|whole| Amount::from(whole as f64)),
        FLOAT_SUM => input.word().map(|bits| Amount::from(f64::from_bits(bits))),
        _ => None,
    }
}
