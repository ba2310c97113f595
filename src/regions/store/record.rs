//! Records: the arguments of REGION APPLY in the AOF and the replication stream. Only batches also go to peers.
//!
//! A record is the version of the format, a tag, and the fields of its variant. A *section* has the operations on one
//! key.

use std::borrow::Cow;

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

/// One change of a region's data. Every server of the region applies the same records in the same order.
pub enum Record<'a> {
    /// The writes of one atomic batch of some writer.
    Batch(Batch<'a>),
    /// The server becomes a region. If it has keys, the vector has their adoption.
    Begin(Vector),
    /// A part of a merge, with the number of parts before it. It changes no key yet.
    Stage(u64, &'a [u8]),
    /// Puts this number of parts into force, and joins the vector of their sender to this server's.
    Commit(u64, Vector),
    /// Drops the parts of a merge that was given up.
    Discard,
    /// The server is no region any more.
    End,
}

impl<'a> Record<'a> {
    /// `None` if the bytes are damaged, or of a later version. [`Store::check`] looks at the sections.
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
        // Further bytes would be fields that this version does not know.
        if input.0.is_empty() { Some(record) } else { None }
    }

    /// The bytes that [`Record::parse`] reads. Those of a batch are not copied.
    #[inline]
    pub fn encode(&self) -> Cow<'a, [u8]> {
        let mut out = Vec::new();
        match self {
            Record::Batch(batch) => return batch.bytes.into(),
            Record::Begin(vector) => {
                out.raw(&[VERSION, BEGIN]);
                vector.write(&mut out);
            }
            Record::Stage(parts_before, sections) => {
                out.raw(&[VERSION, STAGE]);
                out.number(*parts_before);
                out.raw(sections);
            }
            Record::Commit(parts, vector) => {
                out.raw(&[VERSION, COMMIT]);
                out.number(*parts);
                vector.write(&mut out);
            }
            Record::Discard => out.raw(&[VERSION, DISCARD]),
            Record::End => out.raw(&[VERSION, END]),
        }
        out.into()
    }
}

impl Store {
    /// Fails unless all of a record can be applied now. Applying does not check again, and cannot be undone halfway.
    #[inline]
    pub fn check(&self, record: &Record<'_>, limits: &Limits) -> Result<(), &'static str> {
        let (sections, outer) = match record {
            // The vector would cover a batch in between that this server has never applied, and no peer would send it
            // again.
            Record::Batch(it) if self.vector.time_of(it.dot.writer) != it.previous => {
                return Err("a batch does not follow the last one of its writer");
            }
            // After the commit, the vector would cover the cells of the missing part, which would count as deleted.
            Record::Stage(parts, _) | Record::Commit(parts, _) if *parts != self.staged_parts => {
                return Err("a part of a merge is missing");
            }
            Record::Batch(batch) => (batch.body, batch.dot),
            Record::Stage(_, sections) => (*sections, Dot::default()),
            _ => return Ok(()),
        };
        if Section::are_valid(sections, outer, self.databases(), limits) {
            Ok(())
        } else {
            Err("a batch is damaged or names a database that does not exist")
        }
    }

    /// Lets the vector cover a batch, and keeps the batch for peers. Must be called when its sections have been applied
    /// or recorded.
    #[inline]
    pub fn note_batch(&mut self, batch: Batch<'_>) {
        debug_assert_eq!(
            self.vector.time_of(batch.dot.writer),
            batch.previous,
            "a writer's batches have no gap"
        );
        self.vector.raise(batch.dot, batch.region);
        self.backlog.push(batch);
    }
}
