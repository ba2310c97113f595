//! The metadata of a key as a whole: the cells of its TTL, and a *part* for each type that it has cells of.
//!
//! A key has several parts only after concurrent writes of different types. A head is stored as bytes, in one of three
//! forms: [`Simple`], that of `packed_head.rs`, or the long form. That has the shown type, a reference dot, the cells of the
//! TTL, and the parts. The other dots are written relative to the reference, which makes them short.

use smallvec::SmallVec;

use super::packed::Numbers;
use super::packed_head::is_packed;
use crate::format::cell::{Cell, CellId, Content};
use crate::format::codec::{Buffer, Dot, Input, Output};
use crate::format::kind::PartKind;

/// The first byte of a [`Simple`] head. A head of the long form begins with a kind.
const SIMPLE: u8 = 0xff;

/// The usual head of a string: one write has set its value and its TTL.
#[derive(Clone, Copy)]
pub struct Simple {
    pub dot: Dot,
    pub expiry: Option<i64>,
}

impl Simple {
    /// `None` if the bytes are a head of another form, or are empty.
    #[inline]
    pub fn parse(bytes: &[u8]) -> Option<Simple> {
        let mut input = Input(bytes.strip_prefix(&[SIMPLE])?);
        Some(Simple { dot: input.whole_dot()?, expiry: input.word().map(u64::cast_signed) })
    }

    /// Writes the tag, the dot and the expiry into `room`, and returns the bytes that count. Without a TTL, the last
    /// eight are left out.
    #[inline]
    pub fn encode(self, room: &mut [u8; 25]) -> &[u8] {
        let words = [self.dot.time, self.dot.writer, self.expiry.unwrap_or(0).cast_unsigned()];
        room[0] = SIMPLE;
        room[1..].copy_from_slice(words.map(u64::to_le_bytes).as_flattened());
        &room[..if self.expiry.is_some() { 25 } else { 17 }]
    }
}

/// The cells that a key has of one type.
pub struct Part {
    pub kind: PartKind,
    /// The dot of the write that has made the part. Its stored cells are encoded relative to it. In a hash, set or sorted
    /// set, an element without stored cells has one value with this dot.
    pub base: Dot,
    /// The encoded cells of a string or document, or the short list of a collection (`stored.rs`).
    pub cells: Buffer,
    /// For a collection: the latest dot of each writer that has added a cell. A DEL sends these, and need not name each
    /// cell.
    pub highest: SmallVec<Dot, 2>,
    /// No cell is from before this time. A peer that was sent nothing as late cannot know this part.
    pub earliest_time: u64,
    /// False only if it has never had a sum. A DEL then need not look for sums to reset.
    pub may_have_sums: bool,
    /// The highest dot of its cells, if that is known. It is kept only while types conflict.
    pub latest: Option<Dot>,
}

impl Part {
    /// A part without cells, which the write with the dot `base` is about to fill.
    #[inline]
    pub fn new(kind: PartKind, base: Dot) -> Part {
        let (cells, highest) = Default::default();
        Part { kind, base, cells, highest, earliest_time: base.time, may_have_sums: false, latest: None }
    }

    /// The part of a value that one write has made. The cells of a collection are then all implied.
    pub fn whole(kind: PartKind, dot: Dot) -> Part {
        let mut part = Part::new(kind, dot);
        part.note(&Cell::shown(dot));
        if !kind.is_collection() {
            Cell::shown(dot).write(&mut part.cells, dot);
        }
        part
    }

    /// Whether its stored cells, if it has any, are in the table `CELLS`.
    #[inline]
    pub fn uses_table(&self) -> bool {
        self.kind.is_collection() && self.cells.is_empty()
    }

    /// Keeps `earliest_time`, `may_have_sums` and `highest` true. Must be called for each value and sum that the part
    /// gets, or a DEL would leave that cell at other servers.
    #[inline]
    pub fn note(&mut self, cell: &Cell<'_>) {
        self.earliest_time = self.earliest_time.min(cell.sum_name().unwrap_or(cell.dot).time);
        self.may_have_sums |= cell.sum_name().is_some();
        match self.highest.iter_mut().find(|dot| dot.writer == cell.dot.writer) {
            Some(dot) => dot.time = dot.time.max(cell.dot.time),
            None if self.kind.is_collection() => self.highest.push(cell.dot),
            None => {}
        }
    }

    /// Appends the part to an encoded head, beginning with its type.
    #[inline]
    fn write(&self, out: &mut Vec<u8>, reference: Dot) {
        out.raw(&[self.kind as u8, self.may_have_sums.into(), self.latest.is_some().into()]);
        if let Some(dot) = self.latest {
            out.whole_dot(dot);
        }
        out.dot(self.base, reference);
        out.number(self.base.time.wrapping_sub(self.earliest_time));
        out.text(&self.cells);
        out.number(self.highest.len() as u64);
        self.highest.iter().for_each(|dot| out.dot(*dot, reference));
    }

    /// Reads into a new part what [`Part::write`] has written after the type. `None` if the input ends too early.
    #[inline]
    fn read(&mut self, input: &mut Input<'_>, reference: Dot) -> Option<()> {
        self.may_have_sums = input.flag()?;
        self.latest = if input.flag()? { Some(input.whole_dot()?) } else { None };
        self.base = input.dot(reference)?;
        self.earliest_time = self.base.time.wrapping_sub(input.number()?);
        self.cells = Buffer::from(input.text()?);
        (0..input.size()?).try_for_each(|_| input.dot(reference).map(|dot| self.highest.push(dot)))
    }
}

/// The head of one key. That of a key without cells is empty, and is not stored.
#[derive(Default)]
pub struct Head {
    /// The cells of the TTL, each with an expiry in Unix milliseconds, or with none. There are several after concurrent
    /// writes.
    pub ttls: Vec<(Dot, Option<i64>)>,
    /// One part for each type that the key has values or sums of.
    pub parts: Vec<Part>,
    /// The part whose value is in the keyspace. The values of the others are hidden in a table.
    pub shown: Option<PartKind>,
}

impl Head {
    #[inline]
    pub fn part(&self, kind: PartKind) -> Option<&Part> {
        self.parts.iter().find(|part| part.kind == kind)
    }

    #[inline]
    pub fn part_mut(&mut self, kind: PartKind) -> Option<&mut Part> {
        self.parts.iter_mut().find(|part| part.kind == kind)
    }

    /// Adds a part. It is shown if no other is. Otherwise it is hidden until the conflict of types is decided.
    pub fn add_part(&mut self, part: Part) {
        self.shown.get_or_insert(part.kind);
        self.parts.push(part);
    }

    /// The expiry that the key has, in Unix milliseconds. Of concurrent TTLs the longest wins, and no TTL is the longest,
    /// so that a conflict never deletes data early.
    #[inline]
    pub fn expiry(&self) -> Option<i64> {
        self.ttls.iter().map(|(_, expiry)| *expiry).reduce(|a, b| Some(a?.max(b?)))?
    }

    /// Whether the key has cells of a TTL and no others. Such a key is absent. It is left by a DEL and a concurrent write
    /// of the TTL.
    #[inline]
    pub fn has_only_ttl(&self) -> bool {
        self.parts.is_empty() && !self.ttls.is_empty()
    }

    /// The sum of a string without a TTL after an increment by `by`, and the cell that it replaces. `None` unless that is
    /// the key's only cell, is of the writer of `dot`, and amounts to `old`.
    #[inline]
    pub fn only_sum_after(
        &self,
        dot: Dot,
        (old, by): (i64, i64),
        numbers: &Numbers,
    ) -> Option<(CellId, Cell<'static>)> {
        let ([(_, None)], [part @ Part { kind: PartKind::String, .. }]) = (&self.ttls[..], &self.parts[..])
        else {
            return None;
        };
        let mut cells = numbers.cells(&part.cells, part.base);
        let cell = cells.next()?;
        let Content::Sum { since, total, rounded: None } = cell.content else { return None };
        if cells.next().is_some() || cell.dot.writer != dot.writer || total != old.into() {
            return None;
        }
        Some((
            cell.id(),
            Cell { dot, content: Content::Sum { since, total: total.plus(by.into()), rounded: None } },
        ))
    }

    /// The short form of this head, if it is that of a string whose value and TTL are from one write, with no other cell.
    fn simple(&self, numbers: &Numbers) -> Option<Simple> {
        let (&[(dot, expiry)], [part]) = (&self.ttls[..], &self.parts[..]) else { return None };
        let is_simple =
            part.kind == PartKind::String && numbers.cells(&part.cells, part.base).eq([Cell::shown(dot)]);
        if is_simple { Some(Simple { dot, expiry }) } else { None }
    }

    /// Appends the head in the shortest form that fits it and the format. It writes nothing for a key without cells.
    pub fn write(&self, numbers: &mut Numbers, has_format_2: bool, out: &mut Vec<u8>) {
        if let Some(simple) = self.simple(numbers) {
            return out.raw(simple.encode(&mut [0; _]));
        }
        if has_format_2 && self.write_packed(numbers, out) {
            return;
        }
        let Some(reference) = self.parts.first().map(|it| it.base).or(self.ttls.first().map(|it| it.0))
        else {
            return;
        };
        // No part has the type `Ttl`, so that stands for a key which shows none.
        out.byte(self.shown.unwrap_or(PartKind::Ttl) as u8);
        out.whole_dot(reference);
        out.number(self.ttls.len() as u64);
        for (dot, expiry) in &self.ttls {
            out.dot(*dot, reference);
            out.optional(expiry.map(i64::cast_unsigned));
        }
        self.parts.iter().for_each(|part| part.write(out, reference));
    }

    /// Becomes the head in these bytes, and keeps its allocations. No bytes give an empty head. `expiry` looks up that
    /// of the real value. A caller that does not use the expiries of the TTL's cells need not do so.
    #[inline]
    pub fn load(&mut self, bytes: &[u8], numbers: &Numbers, expiry: impl FnOnce() -> Option<i64>) {
        self.ttls.clear();
        self.parts.clear();
        self.shown = None;
        match Simple::parse(bytes) {
            Some(Simple { dot, expiry }) => {
                self.ttls.push((dot, expiry));
                self.add_part(Part::whole(PartKind::String, dot));
            }
            None if is_packed(bytes) => _ = self.read_packed(&mut Input(bytes), numbers, expiry),
            None => _ = self.read(&mut Input(bytes)),
        }
    }

    /// Reads the long form into an empty head. The parts have no count, so it reads them until the input ends, and always
    /// returns `None`.
    fn read(&mut self, input: &mut Input<'_>) -> Option<()> {
        self.shown = match PartKind::read(input)? {
            PartKind::Ttl => None,
            kind => Some(kind),
        };
        let reference = input.whole_dot()?;
        for _ in 0..input.size()? {
            self.ttls.push((input.dot(reference)?, input.optional()?.map(u64::cast_signed)));
        }
        loop {
            self.parts.push(Part::new(PartKind::read(input)?, reference));
            self.parts.last_mut()?.read(input, reference)?;
        }
    }
}
