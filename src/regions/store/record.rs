//! Records: the arguments of REGION APPLY in the AOF and the replication stream. Only batches also go to peers.

use seawall_data::dump::Limits;

use super::state::Store;
use crate::format::codec::{Dot, Input, Output};
use crate::format::section::BATCH;
use crate::format::{Batch, Section, VERSION};
use crate::vector::Vector;

const BEGIN: u8 = 1;
const STAGE: u8 = 2;
const COMMIT: u8 = 3;
const DISCARD: u8 = 4;
const END: u8 = 5;

pub enum Record<'a> {
    Batch(Batch<'a>),
    /// The server becomes a region. If it has keys, the vector has their adoption.
    Begin(Vector),
    /// A part of a merge, with the number of parts before it. It changes no key yet.
    Stage(u64, &'a [u8]),
    /// Puts this number of parts into force, and joins the vectors.
    Commit(u64, Vector),
    /// Drops the parts of a merge that was given up.
    Discard,
    /// The server is no region any more.
    End,
}

impl<'a> Record<'a> {
    #[inline]
    pub fn parse(bytes: &'a [u8]) -> Option<Record<'a>> {
        let input = &mut Input(bytes.strip_prefix(&[VERSION])?);
        let record = match input.byte()? {
            BATCH => return Batch::parse(bytes).map(Record::Batch),
            STAGE => return Some(Record::Stage(input.number()?, input.0)),
            BEGIN => Record::Begin(Vector::read(input)?),
            COMMIT => Record::Commit(input.number()?, Vector::read(input)?),
            DISCARD => Record::Discard,
            END => Record::End,
            _ => return None,
        };
        input.0.is_empty().then_some(record)
    }

    #[inline]
    pub fn encode(&self) -> std::borrow::Cow<'a, [u8]> {
        let (tag, number, vector, sections) = match self {
            Record::Batch(batch) => return batch.bytes.into(),
            Record::Begin(vector) => (BEGIN, None, Some(vector), None),
            Record::Stage(number, sections) => (STAGE, Some(number), None, Some(sections)),
            Record::Commit(parts, vector) => (COMMIT, Some(parts), Some(vector), None),
            Record::Discard => (DISCARD, None, None, None),
            Record::End => (END, None, None, None),
        };
        let mut out = vec![VERSION, tag];
        number.into_iter().for_each(|number| out.number(*number));
        vector.into_iter().for_each(|vector| vector.write(&mut out));
        sections.into_iter().for_each(|sections| out.raw(sections));
        out.into()
    }
}

impl Store {
    /// Fails unless all of a record can be applied now.
    #[inline]
    pub fn check(&self, record: &Record<'_>, limits: &Limits) -> Result<(), &'static str> {
        let (sections, outer) = match record {
            Record::Batch(it) if self.vector.time_of(it.dot.writer) != it.previous => {
                return Err("a batch does not follow the last one of its writer");
            }
            Record::Stage(parts, _) | Record::Commit(parts, _) if *parts != self.staged_parts => {
                return Err("a part of a merge is missing");
            }
            Record::Batch(batch) => (batch.body, batch.dot),
            Record::Stage(_, sections) => (*sections, Dot::default()),
            _ => return Ok(()),
        };
        let is_valid = Section::are_valid(sections, outer, self.databases(), limits);
        is_valid.then_some(()).ok_or("a batch is damaged or names a database that does not exist")
    }

    /// Must be called for each batch, when its sections have been applied or recorded.
    #[inline]
    pub fn note_batch(&mut self, batch: Batch<'_>) {
        self.vector.raise(batch.dot, batch.region);
        self.backlog.push(batch);
    }
}
