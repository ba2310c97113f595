//! The postings of all terms of a dictionary. A posting list is a range of them, with ascending rows.
//!
//! Rows and codes have a fixed width, so matching and scoring decode nothing and can seek. Tags have only rows.
//!
//! | part | contents |
//! |---|---|
//! | code | five bits for one of the usual sets of fields, three for a frequency up to 8. 0 if they do not fit |
//! | record | varints. The only position times 2, plus 1. Or a size times 2, and then that many bytes: frequency and fields if the code is 0, and the distances between positions |

use std::ops::Range;

use seawall_search_query::schema::TextFields;
use seawall_search_query::work::Work;

use crate::collections::bitmap::Bitmap;
use crate::collections::bytes_of;
use crate::slices::{repeat, take_chunk};

/// A sealed segment keeps the start of every 16th record.
const SEALED_STRIDE_BITS: u32 = 4;
/// Seeking one row costs as much as testing this many postings.
const SEEK_POSTINGS: usize = 16;

#[derive(Clone, Default, Debug)]
pub struct Postings {
    pub rows: Vec<u16>,
    pub codes: Vec<u8>,
    pub records: Vec<u8>,
    record_starts: Vec<usize>,
    /// 0 in the open segment, whose records are in the order of the writes.
    stride_bits: u32,
}

/// How a document uses a term.
#[derive(Clone, Copy, Default, Debug)]
pub struct Usage {
    pub frequency: u32,
    pub fields: TextFields,
}

impl Usage {
    /// The usual sets are any of the first four fields, or one of the next sixteen.
    fn code(self) -> u8 {
        let set = match self.fields {
            1..16 => self.fields as u8,
            16..0x10_0000 if self.fields.is_power_of_two() => self.fields.ilog2() as u8 + 12,
            _ => return 0,
        };
        if (1..=8).contains(&self.frequency) { set << 3 | (self.frequency as u8 - 1) } else { 0 }
    }

    #[inline]
    fn of_code(code: u8) -> Usage {
        let set = u32::from(code >> 3);
        let fields = if set < 16 { set } else { 1 << (set - 12) };
        Usage { frequency: u32::from(code & 7) + 1, fields: fields.into() }
    }

    fn numbers(self) -> [u64; 3] {
        [self.frequency.into(), self.fields as u64, (self.fields >> 64) as u64]
    }

    fn read(bytes: &[u8], at: &mut usize) -> Usage {
        let [frequency, low, high] = [(); 3].map(|()| read_varint(bytes, at));
        Usage { frequency: frequency as u32, fields: TextFields::from(high) << 64 | TextFields::from(low) }
    }
}

impl Postings {
    /// Empty and sealed, with the capacity for all of these.
    pub fn sized_for<'a>(all: impl Iterator<Item = &'a Postings> + Clone) -> Postings {
        let codes = all.clone().map(|it| it.codes.len()).sum();
        Postings {
            rows: Vec::with_capacity(all.clone().map(|it| it.rows.len()).sum()),
            codes: Vec::with_capacity(codes),
            records: Vec::with_capacity(all.map(|it| it.records.len()).sum()),
            record_starts: Vec::with_capacity(codes.div_ceil(1 << SEALED_STRIDE_BITS)),
            stride_bits: SEALED_STRIDE_BITS,
        }
    }

    /// Sealed: appends the code of the last row. The caller then appends its record.
    #[inline]
    pub fn push_code(&mut self, code: u8) {
        if self.codes.len().is_multiple_of(1 << SEALED_STRIDE_BITS) {
            self.record_starts.push(self.records.len());
        }
        self.codes.push(code);
    }

    /// Open: appends a row to a list, and returns its posting. A full list moves to the end, with twice the space.
    #[inline]
    pub fn extend_list(&mut self, list: &mut Range<usize>, row: u16) -> usize {
        let (len, end) = (list.len(), self.rows.len());
        if len == 0 {
            self.rows.push(row);
            *list = end..end;
        } else if len.is_power_of_two() {
            self.append_twice(list);
            *list = end..end + len;
        }
        self.rows[list.end] = row;
        list.end += 1;
        list.end - 1
    }

    fn append_twice(&mut self, list: &Range<usize>) {
        for _ in 0..2 {
            self.rows.extend_from_within(list.clone());
            if !self.codes.is_empty() {
                self.codes.extend_from_within(list.clone());
                self.record_starts.extend_from_within(list.clone());
            }
        }
    }

    /// Open: writes the code and the record of a new posting.
    #[inline]
    pub fn describe(
        &mut self,
        at: usize,
        usage: Usage,
        positions: impl ExactSizeIterator<Item = u32> + Clone,
    ) {
        let code = usage.code();
        if at == self.codes.len() {
            self.codes.push(code);
            self.record_starts.push(self.records.len());
        } else {
            (self.codes[at], self.record_starts[at]) = (code, self.records.len());
        }
        match positions.clone().next() {
            Some(only) if code != 0 && positions.len() == 1 => self.write_varint(u64::from(only) << 1 | 1),
            _ => self.write_record(&usage.numbers()[..if code == 0 { 3 } else { 0 }], positions),
        }
    }

    fn write_record(&mut self, usage: &[u64], positions: impl Iterator<Item = u32> + Clone) {
        let distances = positions.scan(0, |last, it| Some(u64::from(it - std::mem::replace(last, it))));
        let numbers = usage.iter().copied().chain(distances);
        self.write_varint(numbers.clone().map(|it| u64::from((it | 1).ilog2() / 7 + 1)).sum::<u64>() << 1);
        numbers.for_each(|number| self.write_varint(number));
    }

    #[inline]
    fn write_varint(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.records.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.records.push(number as u8);
    }

    pub fn shrink(&mut self) {
        self.rows.shrink_to_fit();
        self.codes.shrink_to_fit();
        self.records.shrink_to_fit();
        self.record_starts.shrink_to_fit();
    }

    pub fn memory_bytes(&self) -> usize {
        bytes_of(&self.rows) + bytes_of(&self.codes) + bytes_of(&self.records) + bytes_of(&self.record_starts)
    }
}

#[inline(always)]
fn read_varint(bytes: &[u8], at: &mut usize) -> u64 {
    let (mut number, mut shift) = (0, 0);
    loop {
        let byte = bytes[*at];
        *at += 1;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return number;
        }
        shift += 7;
    }
}

/// Reads the records of one [`Postings`]. Reading them in order is fastest.
#[derive(Clone, Copy, Default, Debug)]
pub struct Reader {
    next_posting: usize,
    next_byte: usize,
}

impl Reader {
    /// Where the record of a posting is.
    #[inline(always)]
    pub fn record(&mut self, postings: &Postings, at: usize) -> Range<usize> {
        let stride = at >> postings.stride_bits;
        let first = stride << postings.stride_bits;
        if self.next_posting <= first || self.next_posting > at {
            *self = Reader { next_posting: first, next_byte: postings.record_starts[stride] };
        }
        loop {
            let start = self.next_byte;
            let header = read_varint(&postings.records, &mut self.next_byte);
            self.next_byte += if header & 1 == 0 { header as usize / 2 } else { 0 };
            self.next_posting += 1;
            if self.next_posting > at {
                return start..self.next_byte;
            }
        }
    }

    #[inline]
    pub fn usage(&mut self, postings: &Postings, at: usize) -> Usage {
        match postings.codes.get(at) {
            Some(0) => self.unusual_usage(postings, at),
            Some(code) => Usage::of_code(*code),
            None => Usage { frequency: 1, fields: TextFields::MAX },
        }
    }

    #[inline(never)]
    fn unusual_usage(&mut self, postings: &Postings, at: usize) -> Usage {
        let mut byte = self.record(postings, at).start;
        read_varint(&postings.records, &mut byte);
        Usage::read(&postings.records, &mut byte)
    }

    #[inline]
    pub fn positions(&mut self, postings: &Postings, at: usize) -> Positions {
        let mut bytes = self.record(postings, at);
        if postings.records[bytes.start] & 1 == 1 {
            return Positions { bytes, last: 0, shift: 1 };
        }
        read_varint(&postings.records, &mut bytes.start);
        if postings.codes[at] == 0 {
            Usage::read(&postings.records, &mut bytes.start);
        }
        Positions { bytes, last: 0, shift: 0 }
    }
}

/// The unread positions of a posting.
#[derive(Clone, Debug)]
pub struct Positions {
    bytes: Range<usize>,
    last: u32,
    /// 1 if the record's first number is the position.
    shift: u32,
}

impl Positions {
    #[inline]
    pub fn next(&mut self, postings: &Postings) -> Option<u32> {
        (!self.bytes.is_empty()).then(|| {
            self.last += (read_varint(&postings.records, &mut self.bytes.start) >> self.shift) as u32;
            self.last
        })
    }
}

/// Removes some items from `rest`, a range of ascending `rows`, and visits those whose row is `within`.
#[inline]
pub fn visit_some(
    (rows, rest): (&[u16], &mut Range<usize>),
    within: &Bitmap,
    visit_ns: usize,
    work: &mut Work,
    mut visit: impl FnMut(usize, u16),
) {
    if (within.len() + within.pass_units() / 2) * SEEK_POSTINGS < rest.len() {
        work.spend(within.pass_units());
        repeat(work, |work| {
            work.spend(2 + visit_ns / 10);
            seek(rows, rest, within).into_iter().for_each(|at| visit(at, rows[at]));
            rest.start == rest.end
        });
        return;
    }
    let chunk = take_chunk(rest, visit_ns, work);
    for (at, row) in chunk.clone().zip(&rows[chunk]) {
        if within.contains(*row) {
            visit(at, *row);
        }
    }
}

/// Skips to the next row of `within`. If `rest` has it, removes and returns that item.
#[inline]
fn seek(rows: &[u16], rest: &mut Range<usize>, within: &Bitmap) -> Option<usize> {
    let rows = &rows[rest.clone()];
    let Some(wanted) = within.first_from(rows[0].into()) else {
        rest.start = rest.end;
        return None;
    };
    let mut reach = SEEK_POSTINGS;
    while rows.get(reach).is_some_and(|row| *row < wanted) {
        reach *= 4;
    }
    let skipped = rows[..reach.min(rows.len())].partition_point(|row| *row < wanted);
    rest.start += skipped;
    if rows.get(skipped) == Some(&wanted) { rest.next() } else { None }
}
