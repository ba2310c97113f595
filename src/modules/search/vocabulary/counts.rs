//! The terms that have been found, and their sums over shards.

use std::collections::BTreeMap;

use seawall_search_query::work::Work;

use crate::wire::{Reader, Writer};

const ENTRY_BYTES: usize = 96;
const ENTRY_UNITS: usize = 30;
const BYTES_PER_UNIT: usize = 16;

/// A part of a shard's answer.
#[derive(Clone, Copy, Debug)]
pub enum Record<'a> {
    /// The size of the index.
    Documents(u64),
    Term {
        list: usize,
        term: &'a [u8],
        documents: u64,
    },
}

impl<'a> Record<'a> {
    pub fn encode(self, out: &mut Writer) {
        let (Record::Documents(documents) | Record::Term { documents, .. }) = self;
        out.number(documents);
        out.flags([matches!(self, Record::Term { .. })]);
        if let Record::Term { list, term, .. } = self {
            out.count(list);
            out.bytes(term);
        }
    }

    pub fn decode(from: &mut Reader<'a>) -> Option<Record<'a>> {
        Some(match (from.number()?, from.flags()?) {
            (documents, [false]) => Record::Documents(documents),
            (documents, [true]) => Record::Term { list: from.count()?, term: from.bytes()?, documents },
        })
    }
}

#[derive(Default, Debug)]
pub struct Counts {
    /// The size of the index.
    pub documents: u64,
    terms: BTreeMap<(usize, Vec<u8>), u64>,
    /// Includes the terms that were taken, since their reader may keep them.
    pub peak_bytes: usize,
}

impl Counts {
    pub fn add(&mut self, record: Record<'_>, work: &mut Work) {
        let (sum, documents) = match record {
            Record::Documents(documents) => (&mut self.documents, documents),
            Record::Term { list, term, documents } => (self.sum_of(list, term, work), documents),
        };
        *sum = sum.saturating_add(documents);
    }

    fn sum_of(&mut self, list: usize, term: &[u8], work: &mut Work) -> &mut u64 {
        work.spend(ENTRY_UNITS + term.len() / BYTES_PER_UNIT);
        self.terms.entry((list, term.to_vec())).or_insert_with(|| {
            self.peak_bytes += ENTRY_BYTES + term.len();
            0
        })
    }

    pub fn contains(&self, list: usize, term: &[u8]) -> bool {
        self.terms.contains_key(&(list, term.to_vec()))
    }

    /// The least term of the lists up to this one, and its number of documents.
    pub fn take_first(&mut self, list: usize, work: &mut Work) -> Option<(Vec<u8>, u64)> {
        let ((_, term), documents) = self.terms.first_entry().filter(|it| it.key().0 <= list)?.remove_entry();
        work.spend(ENTRY_UNITS + term.len() / BYTES_PER_UNIT);
        Some((term, documents))
    }

    /// True if no term is left.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        while self.take_first(usize::MAX, work).is_some() && !work.is_spent() {}
        self.terms.is_empty()
    }
}
