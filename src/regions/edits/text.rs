//! The edits of a string. All appended bytes stay, the later wins where the same bits are written, and increments of one
//! field add up.

use std::collections::BTreeMap;
use std::ops::Range;

use seawall_data::keyspace::bitmap::{self, Field, Overflow};

use super::Edits;
use super::parts::{Appended, Seen, Sums, read_all, write_all};
use crate::format::codec::{Dot, Input, Output};

/// What a command has done to a string.
#[derive(Clone)]
pub enum TextEdit {
    /// These bytes were added at the end.
    Appended(Range<usize>),
    /// These bits were overwritten.
    Written(Range<u64>),
    /// The integer at this offset has grown by this much.
    Added { offset: u64, field: Field, by: i128, wraps: bool },
}

#[derive(Default)]
struct Counter {
    sums: Sums,
    wraps: bool,
}

#[derive(Default)]
pub(crate) struct Text {
    appended: Appended,
    written: Vec<(Dot, Range<u64>)>,
    /// By offset, width and whether it is signed. One stays when it is overwritten, so that only unseen increments are added.
    counters: BTreeMap<(u64, u32, bool), Counter>,
}

impl Text {
    pub fn apply(&mut self, dot: Dot, edit: &TextEdit) {
        match edit {
            TextEdit::Appended(bytes) => self.appended.add(dot, bytes.clone()),
            TextEdit::Written(bits) => {
                let rests = self.written.iter().flat_map(|(dot, old)| {
                    [(*dot, old.start..old.end.min(bits.start)), (*dot, old.start.max(bits.end)..old.end)]
                });
                self.written =
                    rests.filter(|(_, rest)| !rest.is_empty()).chain([(dot, bits.clone())]).collect();
            }
            TextEdit::Added { offset, field, by, wraps } => {
                let counter = self.counters.entry((*offset, field.bits, field.signed)).or_default();
                counter.sums.add(dot, crate::Amount { integer: *by, float: 0.0 });
                counter.wraps = *wraps;
            }
        }
    }
}

/// Both texts must have these bits.
fn copy_bits(to: &mut [u8], from: &[u8], bits: Range<u64>) {
    let whole = bits.start.div_ceil(8) as usize..(bits.end / 8) as usize;
    if !whole.is_empty() {
        to[whole.clone()].copy_from_slice(&from[whole]);
    }
    for bit in bits.clone().take(8).chain(bits.rev().take(8)) {
        bitmap::set(to, bit, bitmap::get(from, bit));
    }
}

impl Edits for Text {
    type Value = Vec<u8>;

    fn parse(bytes: &[u8]) -> Option<Vec<u8>> {
        Some(bytes.to_vec())
    }

    fn print(value: Vec<u8>, _: &[u8]) -> Option<Vec<u8>> {
        Some(value)
    }

    fn read(input: &mut Input<'_>, seen: &Seen) -> Option<Text> {
        let appended = Appended::read(input, seen)?;
        let written =
            read_all(input, |input| Some((seen.read_dot(input)?, input.number()?..input.number()?)))?;
        let counters = read_all(input, |input| {
            let (offset, bits, signed) = (input.number()?, u32::from(input.byte()?), input.flag()?);
            let counter = Counter { wraps: input.flag()?, sums: Sums::read(input, seen)? };
            let is_valid = (1..=63 + u32::from(signed)).contains(&bits) && offset < 1 << 40;
            is_valid.then_some(((offset, bits, signed), counter))
        })?;
        Some(Text { appended, written, counters: counters.into_iter().collect() })
    }

    fn write(&self, out: &mut Vec<u8>, seen: &Seen) {
        self.appended.write(out, seen);
        write_all(&self.written, out, |(dot, bits), out| {
            seen.write_dot(*dot, out);
            out.number(bits.start);
            out.number(bits.end);
        });
        out.number(self.counters.len() as u64);
        for ((offset, bits, signed), counter) in &self.counters {
            out.number(*offset);
            out.raw(&[*bits as u8, (*signed).into(), counter.wraps.into()]);
            counter.sums.write(out, seen);
        }
    }

    fn join(own: (Vec<u8>, Text), other: (Vec<u8>, Text), seen: [&Seen; 2]) -> (Vec<u8>, Text) {
        let ((own_bytes, mut edits), (other_bytes, other)) = (own, other);
        let mut bytes = own_bytes.clone();
        let moved = edits.appended.join(&mut bytes, &other.appended, &other_bytes);
        bytes.resize(bytes.len().max(other_bytes.len()), 0);
        // Bytes that were appended just now have their writes already, and stand elsewhere.
        let is_moved = |bit: u64| moved.iter().any(|it| it.contains(&((bit / 8) as usize)));
        let own_writes =
            edits.written.iter().filter(|(dot, _)| !seen[1].covers(*dot)).map(|it| (it.clone(), false));
        let other_writes =
            other.written.iter().filter(|(dot, bits)| !seen[0].covers(*dot) && !is_moved(bits.start));
        let mut writes = Vec::from_iter(own_writes.chain(other_writes.map(|it| (it.clone(), true))));
        writes.sort_by_key(|((dot, _), _)| *dot);
        for ((dot, bits), is_other) in &writes {
            let from = if *is_other { &other_bytes } else { &own_bytes };
            copy_bits(&mut bytes, from, bits.start..bits.end.min(from.len() as u64 * 8));
            edits.written.extend(is_other.then(|| (*dot, bits.clone())));
        }
        for name in other.counters.keys() {
            edits.counters.entry(*name).or_insert_with(|| Counter { wraps: true, ..Counter::default() });
        }
        let none = Counter { wraps: true, ..Counter::default() };
        for (name @ &(offset, bits, signed), counter) in &mut edits.counters {
            let (theirs, end) = (other.counters.get(name).unwrap_or(&none), offset + u64::from(bits));
            if counter.sums == theirs.sums {
                continue;
            }
            // The bits that were written last have the increments that their writer knew.
            let last = writes.iter().rev().find(|((_, it), _)| it.start < end && offset < it.end);
            let lacking = match last {
                Some((_, true)) => counter.sums.beyond(&theirs.sums),
                _ => theirs.sums.beyond(&counter.sums),
            };
            counter.sums.join(&theirs.sums);
            counter.wraps &= theirs.wraps;
            let Some(by) = lacking.filter(|_| end <= bytes.len() as u64 * 8) else { continue };
            let (by, overflow) = match counter.wraps {
                true => (by.integer as i64, Overflow::Wrap),
                false => (by.integer.clamp(i64::MIN.into(), i64::MAX.into()) as i64, Overflow::Saturate),
            };
            let field = Field { signed, bits };
            if let Some(sum) = field.add(field.read(&bytes, offset), by, overflow) {
                field.write(&mut bytes, offset, sum);
            }
        }
        (bytes, edits)
    }
}
