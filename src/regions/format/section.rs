//! A *section* has operations for one key. A batch is a list of them, and so is a part of a merge.

use std::ops::Range;

use seawall_data::dump::Limits;

use super::VERSION;
use super::codec::{Dot, Input, Output, begin_text, end_text};
use super::operation::{Operation, Operations};

/// The second byte of a record that is a batch.
pub const BATCH: u8 = 0;
/// After a large batch, the buffer is shrunk to this size.
const KEPT_BYTES: usize = 64 << 10;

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
pub struct OpenBatch(Sections);

impl OpenBatch {
    #[inline]
    pub fn dot(&self) -> Option<Dot> {
        (!self.0.bytes.is_empty()).then_some(self.0.outer)
    }

    #[inline]
    pub fn begin(&mut self, dot: Dot, previous: u64, region: &str) {
        let Sections { bytes, outer, .. } = &mut self.0;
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
        self.0.begin(db, key, self.0.outer)
    }

    /// Takes back the last section if it has only set this string, so that edits in a row send it once. Returns the
    /// value that the section has replaced, and its place.
    pub(crate) fn undo_set(&mut self, db: usize, key: &[u8]) -> Option<(Dot, Operations<'_>)> {
        let Sections { bytes, open, .. } = &mut self.0;
        let open = open.as_ref().filter(|it| it.db == db && bytes[it.key.clone()] == *key)?;
        let mut input = Input(&bytes[open.start..]);
        let Operation::Set { old, .. } =
            Operation::read(&mut input, open.reference).filter(|_| input.0.is_empty())?
        else {
            return None;
        };
        bytes.truncate(open.start);
        Some((old, Operations { out: bytes, reference: open.reference }))
    }

    /// Passes the complete batch on, and forgets it.
    #[inline]
    pub fn end(&mut self, take: impl FnOnce(Batch<'_>)) {
        if let Some(batch) = Batch::parse(self.0.end()) {
            take(batch);
        }
        self.0.bytes.clear();
        self.0.bytes.shrink_to(KEPT_BYTES);
    }

    pub fn memory_bytes(&self) -> usize {
        self.0.bytes.len()
    }
}
