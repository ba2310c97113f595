//! Terms with their posting lists. A term is known by its number.

use std::ops::Range;

use seawall_search_query::schema::FieldId;

use super::postings::Postings;
use crate::collections::bisection::{bisect, gallop};
use crate::collections::bytes_of;
use crate::collections::strings::{Ranges, Strings, head};
use crate::collections::table::Table;

const TERMS_PER_SAMPLE: usize = 16;

/// Which of a segment's two dictionaries is meant.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum TermKind {
    /// Words, stems and phonetic codes of all TEXT fields.
    #[default]
    Text,
    /// Tags after their [`tag_prefix`], and each [`presence_term`].
    Tag,
}

pub fn tag_prefix(field: FieldId) -> [u8; 2] {
    (field as u16).to_be_bytes()
}

/// The term of documents that have a field with INDEXMISSING. So a missing field takes no memory.
pub fn presence_term(field: FieldId) -> [u8; 2] {
    tag_prefix(field | 0x8000)
}

/// An open dictionary uses `table` and `growing_lists`. A sealed one is sorted, and uses `samples` and `lists`.
#[derive(Clone, Default, Debug)]
pub struct Dictionary {
    pub terms: Strings,
    pub postings: Postings,
    table: Table,
    growing_lists: Vec<Range<usize>>,
    /// The heads of some terms, so that a search touches little memory.
    samples: Vec<u64>,
    lists: Ranges,
}

impl Dictionary {
    /// Empty and sealed, with the capacity for all of these.
    pub fn sized_for<'a>(all: impl Iterator<Item = &'a Dictionary> + Clone) -> Dictionary {
        Dictionary {
            terms: Strings::sized_for(all.clone().map(|it| &it.terms)),
            postings: Postings::sized_for(all.clone().map(|it| &it.postings)),
            lists: Ranges::with_capacity(all.map(|it| it.terms.len()).sum()),
            ..Dictionary::default()
        }
    }

    pub fn is_sorted(&self) -> bool {
        self.growing_lists.is_empty()
    }

    #[inline]
    pub fn list(&self, term: usize) -> Range<usize> {
        if self.is_sorted() { self.lists.get(term) } else { self.growing_lists[term].clone() }
    }

    pub fn find(&self, term: &[u8]) -> Option<usize> {
        if !self.is_sorted() {
            return self.table.find(&self.terms, term).map(|number| number as usize);
        }
        Some(self.first_from(term)).filter(|at| *at < self.terms.len() && self.terms.get(*at) == term)
    }

    fn first_from(&self, term: &[u8]) -> usize {
        let wanted = head(term);
        let below = self.samples.partition_point(|sample| *sample < wanted);
        let above = gallop(below..self.samples.len(), |at| self.samples[at] == wanted);
        let near = below.saturating_sub(1) * TERMS_PER_SAMPLE..self.terms.len().min(above * TERMS_PER_SAMPLE);
        bisect(near, |at| {
            self.terms.head(at, 0).cmp(&wanted).then_with(|| self.terms.get(at).cmp(term)).is_lt()
        })
    }

    /// The terms that may begin with the prefix: all, unless they are sorted.
    pub fn candidates(&self, prefix: &[u8]) -> Range<usize> {
        if !self.is_sorted() {
            return 0..self.terms.len();
        }
        let first = self.first_from(prefix);
        first..self.skip_prefix(first..self.terms.len(), prefix)
    }

    /// Sorted: the end of the terms with the prefix, which are at the start of the range.
    pub fn skip_prefix(&self, terms: Range<usize>, prefix: &[u8]) -> usize {
        gallop(terms, |at| self.terms.get(at).starts_with(prefix))
    }

    /// Open: the number of a term, which may be new.
    #[inline]
    pub fn find_or_add(&mut self, term: &[u8]) -> u32 {
        let number = self.table.find_or_add(&mut self.terms, term);
        if number as usize == self.growing_lists.len() {
            self.growing_lists.push(0..0);
        }
        number
    }

    /// Open: adds the newest row to a term's list, unless it is there. Returns the new posting.
    #[inline]
    pub fn add_posting(&mut self, term: u32, row: u16) -> Option<usize> {
        let list = &mut self.growing_lists[term as usize];
        (self.postings.rows[list.clone()].last() != Some(&row)).then(|| self.postings.extend_list(list, row))
    }

    /// Sealed: appends a term, whose list is the postings since the last term.
    #[inline]
    pub fn push_term(&mut self, term: &[u8]) {
        if self.terms.len().is_multiple_of(TERMS_PER_SAMPLE) {
            self.samples.push(head(term));
        }
        self.terms.push(term);
        self.lists.push(self.postings.rows.len());
    }

    pub fn shrink(&mut self) {
        self.terms.shrink();
        self.postings.shrink();
        self.samples.shrink_to_fit();
        self.lists.shrink();
    }

    /// The memory without the postings. A merge frees it for each term that another of its segments has too.
    pub fn term_bytes(&self) -> usize {
        self.memory_bytes() - self.postings.memory_bytes()
    }

    pub fn memory_bytes(&self) -> usize {
        let open_bytes = self.table.memory_bytes() + bytes_of(&self.growing_lists);
        let sealed_bytes = bytes_of(&self.samples) + self.lists.memory_bytes();
        self.terms.memory_bytes() + self.postings.memory_bytes() + open_bytes + sealed_bytes
    }
}
