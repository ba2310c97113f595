//! What the notes of strings and documents share: the edits that were seen, increments, and appended bytes.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::format::cell::Amount;
use crate::format::codec::{Dot, Input, Output};

/// The last edit of each writer. Other dots of the notes are written relative to these.
#[derive(Default)]
pub(crate) struct Seen(Vec<Dot>);

impl Seen {
    /// The zero dot stands for what the value had before its edits, which all have seen.
    pub fn covers(&self, dot: Dot) -> bool {
        dot == Dot::default() || self.0.iter().any(|it| it.writer == dot.writer && it.time >= dot.time)
    }

    pub fn raise(&mut self, dot: Dot) {
        match self.0.iter_mut().find(|it| it.writer == dot.writer) {
            Some(last) => last.time = last.time.max(dot.time),
            None => self.0.push(dot),
        }
    }

    pub fn join(&mut self, other: &Seen) {
        other.0.iter().for_each(|dot| self.raise(*dot));
    }

    pub fn write(&self, out: &mut Vec<u8>) {
        write_all(&self.0, out, |dot, out| out.whole_dot(*dot));
    }

    pub fn read(input: &mut Input<'_>) -> Option<Seen> {
        read_all(input, Input::whole_dot).map(Seen)
    }

    pub fn write_dot(&self, dot: Dot, out: &mut Vec<u8>) {
        let Some(at) = self.0.iter().position(|it| it.writer == dot.writer) else { return out.byte(0) };
        out.number(at as u64 + 1);
        out.number(self.0[at].time.wrapping_sub(dot.time));
    }

    pub fn read_dot(&self, input: &mut Input<'_>) -> Option<Dot> {
        let Some(at) = input.size()?.checked_sub(1) else { return Some(Dot::default()) };
        let last = self.0.get(at)?;
        Some(Dot { time: last.time.wrapping_sub(input.number()?), ..*last })
    }
}

pub(super) fn write_all<T>(items: &[T], out: &mut Vec<u8>, write: impl Fn(&T, &mut Vec<u8>)) {
    out.number(items.len() as u64);
    items.iter().for_each(|item| write(item, out));
}

pub(super) fn read_all<'a, T>(
    input: &mut Input<'a>,
    mut read: impl FnMut(&mut Input<'a>) -> Option<T>,
) -> Option<Vec<T>> {
    (0..input.size()?).map(|_| read(input)).collect()
}

/// All increments of one writer, from the one whose dot is its name.
#[derive(Clone, Copy, PartialEq)]
struct Sum {
    name: Dot,
    last: Dot,
    total: Amount,
}

/// The increments of one number.
#[derive(Default, PartialEq)]
pub(super) struct Sums(Vec<Sum>);

impl Sums {
    pub fn add(&mut self, dot: Dot, by: Amount) {
        let finite = |total: Amount| Amount { float: total.float.clamp(f64::MIN, f64::MAX), ..total };
        match self.0.iter_mut().filter(|it| it.name.writer == dot.writer).max_by_key(|it| it.name) {
            Some(sum) => (sum.last, sum.total) = (dot, finite(sum.total.plus(by))),
            None => self.0.push(Sum { name: dot, last: dot, total: finite(by) }),
        }
    }

    /// The increments that the other lacks. `None` if there are none.
    pub fn beyond(&self, other: &Sums) -> Option<Amount> {
        let new = self.0.iter().filter_map(|sum| match other.0.iter().find(|it| it.name == sum.name) {
            Some(theirs) => (theirs.last < sum.last).then(|| sum.total.minus(theirs.total)),
            None => Some(sum.total),
        });
        new.reduce(Amount::plus)
    }

    pub fn join(&mut self, other: &Sums) {
        for theirs in &other.0 {
            match self.0.iter_mut().find(|it| it.name == theirs.name) {
                Some(sum) if sum.last < theirs.last => *sum = *theirs,
                Some(_) => {}
                None => self.0.push(*theirs),
            }
        }
    }

    pub fn write(&self, out: &mut Vec<u8>, seen: &Seen) {
        write_all(&self.0, out, |sum, out| {
            seen.write_dot(sum.name, out);
            seen.write_dot(sum.last, out);
            sum.total.write(out);
        });
    }

    pub fn read(input: &mut Input<'_>, seen: &Seen) -> Option<Sums> {
        let read = |input: &mut Input<'_>| {
            Some(Sum {
                name: seen.read_dot(input)?,
                last: seen.read_dot(input)?,
                total: Amount::read(input)?,
            })
        };
        read_all(input, read).map(Sums)
    }
}

/// Where the appended bytes of a text stand. Those of one writer have the dot of the first as their name, and only grow. So
/// their number tells which of them another text has.
#[derive(Default, PartialEq)]
pub(super) struct Appended(Vec<(Dot, Range<usize>)>);

impl Appended {
    pub fn add(&mut self, dot: Dot, bytes: Range<usize>) {
        let name = self.0.iter().map(|(name, _)| *name).filter(|it| it.writer == dot.writer).max();
        self.push(name.unwrap_or(dot), bytes);
    }

    fn push(&mut self, name: Dot, bytes: Range<usize>) {
        match self.0.last_mut() {
            Some((last, before)) if *last == name && before.end == bytes.start => before.end = bytes.end,
            _ => self.0.push((name, bytes)),
        }
    }

    /// Appends to `text` the bytes that only the other has. Returns where they stand in the other's text.
    pub fn join(&mut self, text: &mut Vec<u8>, other: &Appended, other_text: &[u8]) -> Vec<Range<usize>> {
        let (mut known, mut taken) = (BTreeMap::<Dot, usize>::new(), Vec::new());
        for (name, bytes) in &self.0 {
            let count = known.entry(*name).or_default();
            *count = count.saturating_add(bytes.len());
        }
        // Damaged notes could name the same bytes again and again.
        let mut end = 0;
        for (name, bytes) in &other.0 {
            let left = known.entry(*name).or_default();
            let new = (bytes.start + bytes.len().min(*left)).max(end)..bytes.end;
            *left = left.saturating_sub(bytes.len());
            if let Some(more) = other_text.get(new.clone()).filter(|it| !it.is_empty()) {
                self.push(*name, text.len()..text.len() + more.len());
                text.extend_from_slice(more);
                end = new.end;
                taken.push(new);
            }
        }
        taken
    }

    pub fn write(&self, out: &mut Vec<u8>, seen: &Seen) {
        write_all(&self.0, out, |(name, bytes), out| {
            seen.write_dot(*name, out);
            out.number(bytes.start as u64);
            out.number(bytes.len() as u64);
        });
    }

    pub fn read(input: &mut Input<'_>, seen: &Seen) -> Option<Appended> {
        let read = |input: &mut Input<'_>| {
            let (name, start) = (seen.read_dot(input)?, input.size()?);
            Some((name, start..start.checked_add(input.size()?)?))
        };
        read_all(input, read).map(Appended)
    }
}
