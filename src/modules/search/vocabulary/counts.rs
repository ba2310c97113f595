//! The terms that have been found, and their sums over shards.

use std::collections::BTreeMap;

use seawall_search_query::work::Work;

use crate::wire::{Reader, Writer};

const ENTRY_BYTES: usize = 96;
const ENTRY_UNITS: usize = 30;
const BYTES_PER_UNIT: usize = 16;

/// How a term is used.
#[derive(Clone, Copy, Default, Debug)]
pub struct Usage {
    /// Those that have it in any field.
    pub documents: u64,
    /// Whether it occurs in the fields of the question. If it does on one shard, the documents of all count.
    pub is_wanted: bool,
}

/// A part of a shard's answer.
#[derive(Clone, Copy, Debug)]
pub enum Record<'a> {
    /// The size of the index.
    Documents(u64),
    Term {
        list: usize,
        term: &'a [u8],
        usage: Usage,
    },
}

impl<'a> Record<'a> {
    pub fn encode(self, out: &mut Writer) {
        let (Record::Documents(documents) | Record::Term { usage: Usage { documents, .. }, .. }) = self;
        out.number(documents);
        let Record::Term { list, term, usage } = self else { return out.flags([false, false]) };
        out.flags([true, usage.is_wanted]);
        out.count(list);
        out.bytes(term);
    }

    pub fn decode(from: &mut Reader<'a>) -> Option<Record<'a>> {
        let (documents, [is_term, is_wanted]) = (from.number()?, from.flags()?);
        if !is_term {
            return Some(Record::Documents(documents));
        }
        Some(Record::Term { list: from.count()?, term: from.bytes()?, usage: Usage { documents, is_wanted } })
    }
}

#[derive(Default, Debug)]
pub struct Counts {
    /// The size of the index.
    pub documents: u64,
    terms: BTreeMap<(usize, Vec<u8>), Usage>,
    /// Includes the terms that were taken, since their reader may keep them.
    pub peak_bytes: usize,
}

impl Counts {
    pub fn add(&mut self, record: Record<'_>, work: &mut Work) {
        match record {
            Record::Documents(documents) => self.documents = self.documents.saturating_add(documents),
            Record::Term { list, term, usage } => {
                let sum = self.sum_of(list, term, work);
                sum.documents = sum.documents.saturating_add(usage.documents);
                sum.is_wanted |= usage.is_wanted;
            }
        }
    }

    fn sum_of(&mut self, list: usize, term: &[u8], work: &mut Work) -> &mut Usage {
        work.spend(ENTRY_UNITS + term.len() / BYTES_PER_UNIT);
        self.terms.entry((list, term.to_vec())).or_insert_with(|| {
            self.peak_bytes += ENTRY_BYTES + term.len();
            Usage::default()
        })
    }

    pub fn contains(&self, list: usize, term: &[u8]) -> bool {
        self.terms.contains_key(&(list, term.to_vec()))
    }

    /// The least term of the lists up to this one.
    pub fn take_first(&mut self, list: usize, work: &mut Work) -> Option<(Vec<u8>, Usage)> {
        let ((_, term), usage) = self.terms.first_entry().filter(|it| it.key().0 <= list)?.remove_entry();
        work.spend(ENTRY_UNITS + term.len() / BYTES_PER_UNIT);
        Some((term, usage))
    }

    /// True if no term is left.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        while self.take_first(usize::MAX, work).is_some() && !work.is_spent() {}
        self.terms.is_empty()
    }
}
