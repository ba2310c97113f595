//! A *section* has operations for one key. A batch is a list of them, and so is a part of a merge.

use std::ops::Range;

use seawall_data::dump::Limits;

use super::VERSION;
use super::cell::Payload;
use super::codec::{Dot, Input, Output, begin_text, end_text};
use super::operation::{Operation, Operations};

/// The second byte of a record that is a batch.
pub const BATCH: u8 = 0;
/// After a large batch, the buffer is shrunk to this size.
const KEPT_BYTES: usize = 64 << 10;
const LONG_STRING_BYTES: usize = 256;
const LONG_SETS_MAX: usize = 16;

#[derive(Clone, Copy)]
pub struct Section<'a> {
    pub db: usize,
    pub key: &'a [u8],
    pub(crate) reference: Dot,
    pub(crate) operations: &'a [u8],
}

impl<'a> Section<'a> {
    #[inline]
    pub(crate) fn read(input: &mut Input<'a>, outer: Dot) -> Option<Section<'a>> {
        Some(Section {
            db: input.size()?,
            key: input.text()?,
            reference: input.dot(outer)?,
            operations: input.text()?,
        })
    }

    /// The sections in bytes that have been checked.
    #[inline]
    pub(crate) fn all(bytes: &'a [u8], outer: Dot) -> impl Iterator<Item = Section<'a>> {
        Input(bytes).checked_items(move |input| Section::read(input, outer))
    }

    /// Whether all can be applied. Nothing of damaged bytes may be.
    #[inline]
    pub(crate) fn are_valid(bytes: &[u8], outer: Dot, databases: usize, limits: &Limits) -> bool {
        let is_valid = |Section { db, reference, operations, .. }| {
            let mut operations = Input(operations).items(|input| Operation::read(input, reference));
            db < databases && operations.all(|it| it.is_some_and(|it| it.is_valid(reference, limits)))
        };
        Input(bytes).items(|input| Section::read(input, outer)).all(|section| section.is_some_and(is_valid))
    }
}

/// Sections that are being written. Operations for the same key in a row share one.
#[derive(Default)]
pub struct Sections {
    bytes: Vec<u8>,
    /// The dot of the batch. It is zero in a merge.
    outer: Dot,
    open: Option<OpenSection>,
}

struct OpenSection {
    db: usize,
    key: Range<usize>,
    reference: Dot,
    start: usize,
}

impl Sections {
    #[inline]
    pub fn begin(&mut self, db: usize, key: &[u8], reference: Dot) -> Operations<'_> {
        self.end();
        self.bytes.number(db as u64);
        self.bytes.text(key);
        let key = self.bytes.len() - key.len()..self.bytes.len();
        self.bytes.dot(reference, self.outer);
        self.open = Some(OpenSection { db, key, reference, start: begin_text(&mut self.bytes) });
        Operations { out: &mut self.bytes, reference }
    }

    /// Continues the last section if it is for this key.
    pub fn of(&mut self, db: usize, key: &[u8], reference: Dot) -> Operations<'_> {
        match self.open.as_ref().filter(|it| it.db == db && self.bytes[it.key.clone()] == *key) {
            Some(open) => Operations { reference: open.reference, out: &mut self.bytes },
            None => self.begin(db, key, reference),
        }
    }

    pub fn push(&mut self, section: Section<'_>) {
        self.begin(section.db, section.key, section.reference).out.raw(section.operations);
    }

    #[inline]
    pub fn end(&mut self) -> &[u8] {
        if let Some(open) = self.open.take() {
            end_text(&mut self.bytes, open.start);
        }
        &self.bytes
    }
}

/// One atomic batch of a writer.
#[derive(Clone, Copy)]
pub struct Batch<'a> {
    pub dot: Dot,
    /// The time of the writer's batch before this one, or 0.
    pub previous: u64,
    /// Only a writer's first batch names its region.
    pub region: &'a str,
    /// The whole record.
    pub bytes: &'a [u8],
    pub(crate) body: &'a [u8],
}

impl<'a> Batch<'a> {
    /// Reads only the header.
    #[inline]
    pub fn parse(bytes: &'a [u8]) -> Option<Batch<'a>> {
        let mut input = Input(bytes.strip_prefix(&[VERSION, BATCH])?);
        let dot = input.whole_dot()?;
        let previous = dot.time.checked_sub(input.number().filter(|step| *step > 0)?)?;
        let region = if previous == 0 { input.name()? } else { "" };
        Some(Batch { dot, previous, region, bytes, body: input.0 })
    }

    #[inline]
    pub fn sections(self) -> impl Iterator<Item = Section<'a>> {
        Section::all(self.body, self.dot)
    }
}

/// The batch that this server is writing, if there is one.
#[derive(Default)]
pub struct OpenBatch {
    sections: Sections,
    /// The places of the latest sections that only replace what this batch has written: by a long string, or if the flag is
    /// set, by an edit.
    long_sets: Vec<(Range<usize>, bool)>,
}

impl OpenBatch {
    #[inline]
    pub fn dot(&self) -> Option<Dot> {
        (!self.sections.bytes.is_empty()).then_some(self.sections.outer)
    }

    #[inline]
    pub fn begin(&mut self, dot: Dot, previous: u64, region: &str) {
        let Sections { bytes, outer, .. } = &mut self.sections;
        debug_assert!(bytes.is_empty() && dot.time > previous, "a dot names one batch");
        *outer = dot;
        bytes.raw(&[VERSION, BATCH]);
        bytes.whole_dot(dot);
        bytes.number(dot.time - previous);
        if previous == 0 {
            bytes.text(region.as_bytes());
        }
    }

    #[inline]
    pub(crate) fn section(&mut self, db: usize, key: &[u8]) -> Operations<'_> {
        self.sections.begin(db, key, self.sections.outer)
    }

    /// Replaces a string whose value and TTL are from the write `old`.
    #[inline]
    pub(crate) fn set(&mut self, db: usize, key: &[u8], old: Dot, payload: Payload<'_>) {
        if payload.bytes.len() < LONG_STRING_BYTES || old != self.sections.outer {
            return self.section(db, key).set(old, payload);
        }
        let start = self.forget(db, key, false);
        self.section(db, key).set(old, payload);
        self.note(start, false);
    }

    /// Must precede the section of an edit that replaces only cells of this batch. The result is for [`OpenBatch::note_edit`].
    pub(crate) fn forget_edit(&mut self, db: usize, key: &[u8]) -> usize {
        self.forget(db, key, true)
    }

    /// Must follow that section.
    pub(crate) fn note_edit(&mut self, start: usize) {
        self.note(start, true);
    }

    fn note(&mut self, start: usize, is_edit: bool) {
        self.long_sets.push((start..self.sections.end().len(), is_edit));
        self.long_sets.drain(..self.long_sets.len().saturating_sub(LONG_SETS_MAX));
    }

    /// Removes a section that has only replaced what this batch had set, so that many edits do not each send the value.
    /// Returns where the next section begins.
    fn forget(&mut self, db: usize, key: &[u8], is_edit: bool) -> usize {
        let (outer, bytes) = (self.sections.outer, self.sections.end());
        let is_of_key = |(at, was_edit): &(Range<usize>, bool)| {
            *was_edit == is_edit
                && Section::all(&bytes[at.clone()], outer).any(|it| (it.db, it.key) == (db, key))
        };
        if let Some(index) = self.long_sets.iter().position(is_of_key) {
            let removed = self.sections.bytes.drain(self.long_sets.remove(index).0).len();
            self.long_sets[index..].iter_mut().for_each(|(at, _)| *at = at.start - removed..at.end - removed);
        }
        self.sections.bytes.len()
    }

    /// Passes the complete batch on, and forgets it.
    #[inline]
    pub fn end(&mut self, take: impl FnOnce(Batch<'_>)) {
        if let Some(batch) = Batch::parse(self.sections.end()) {
            take(batch);
        }
        self.long_sets.clear();
        self.sections.bytes.clear();
        self.sections.bytes.shrink_to(KEPT_BYTES);
    }

    pub fn memory_bytes(&self) -> usize {
        self.sections.bytes.len()
    }
}
