//! Merges dictionaries. The lists of a term are appended to each other, in the order of the sources.

use std::cmp::Ordering;
use std::ops::Range;

use seawall_search_query::work::Work;

use super::source::Source;
use crate::collections::sorter::Sorter;
use crate::segment::Segment;
use crate::segment::dictionary::{Dictionary, TermKind};
use crate::segment::postings::{Postings, Reader};
use crate::slices::{copy_units, each, repeat, take_chunk};

#[derive(Debug)]
pub struct DictionaryMerge {
    kind: TermKind,
    target: Dictionary,
    /// One for each source.
    inputs: Vec<Input>,
    prepared_inputs: usize,
    /// A bit for each input whose list of the least term is not yet copied.
    pending_inputs: u32,
    /// The first posting of that term in the target.
    list_start: usize,
}

/// A term's head and number.
type Term = (u64, usize);

/// The terms of a source in byte order.
#[derive(Default, Debug)]
struct Input {
    unread: Range<usize>,
    /// Used if the source is not sorted.
    sorter: Sorter<Term>,
    term: Option<Term>,
    /// What is left of the term's list.
    list: Range<usize>,
    reader: Reader,
}

#[inline]
fn compare((one, a): (&Dictionary, &Term), (other, b): (&Dictionary, &Term)) -> Ordering {
    a.0.cmp(&b.0).then_with(|| one.terms.get(a.1).cmp(other.terms.get(b.1)))
}

impl DictionaryMerge {
    pub fn new(kind: TermKind, sources: &[Source]) -> DictionaryMerge {
        let all = sources.iter().map(|source| source.segment.dictionary(kind));
        let inputs = all.clone().map(|it| Input { unread: 0..it.terms.len(), ..Input::default() }).collect();
        let target = Dictionary::sized_for(all);
        DictionaryMerge { kind, target, inputs, prepared_inputs: 0, pending_inputs: 0, list_start: 0 }
    }

    pub fn step(&mut self, sources: &[Source], work: &mut Work) -> bool {
        if let Some(input) = self.inputs.get_mut(self.prepared_inputs) {
            let dictionary = sources[self.prepared_inputs].segment.dictionary(self.kind);
            self.prepared_inputs += usize::from(input.prepare(dictionary, work));
            return false;
        }
        repeat(work, |work| {
            let is_done = self.pending_inputs == 0 && !self.find_least_term(sources);
            if !is_done {
                self.copy_list(sources, work);
            }
            is_done
        })
    }

    fn find_least_term(&mut self, sources: &[Source]) -> bool {
        let mut least = None;
        for (at, (input, source)) in self.inputs.iter().zip(sources).enumerate() {
            let Some(term) = &input.term else { continue };
            let term = (source.segment.dictionary(self.kind), term);
            match least.map_or(Ordering::Less, |least| compare(term, least)) {
                Ordering::Less => (least, self.pending_inputs) = (Some(term), 1 << at),
                Ordering::Equal => self.pending_inputs |= 1 << at,
                Ordering::Greater => {}
            }
        }
        self.list_start = self.target.postings.rows.len();
        least.is_some()
    }

    fn copy_list(&mut self, sources: &[Source], work: &mut Work) {
        let at = self.pending_inputs.trailing_zeros() as usize;
        let (input, dictionary) = (&mut self.inputs[at], sources[at].segment.dictionary(self.kind));
        input.copy_some(&sources[at], &dictionary.postings, &mut self.target.postings, work);
        let (Some((_, term)), true) = (input.term, input.list.is_empty()) else { return };
        let term = dictionary.terms.get(term);
        work.spend(3 + copy_units(term.len()));
        self.pending_inputs &= self.pending_inputs - 1;
        if self.pending_inputs == 0 && self.target.postings.rows.len() > self.list_start {
            self.target.push_term(term);
        }
        input.advance(dictionary, work);
    }

    /// Adds the dictionary to the segment, and returns which it was.
    pub fn finish(mut self, segment: &mut Segment) -> TermKind {
        self.target.shrink();
        segment.posting_count += self.target.postings.rows.len();
        match self.kind {
            TermKind::Text => segment.texts = self.target,
            TermKind::Tag => segment.tags = self.target,
        }
        self.kind
    }

    pub fn memory_bytes(&self) -> usize {
        self.target.memory_bytes() + self.inputs.iter().map(|it| it.sorter.memory_bytes()).sum::<usize>()
    }
}

fn order(dictionary: &Dictionary) -> impl Fn(&Term, &Term) -> Ordering {
    |a, b| compare((dictionary, a), (dictionary, b))
}

impl Input {
    fn prepare(&mut self, dictionary: &Dictionary, work: &mut Work) -> bool {
        let push = |at, work: &mut Work| {
            self.sorter.push((dictionary.terms.head(at, 0), at), order(dictionary), work)
        };
        let is_done = dictionary.is_sorted() || each(&mut self.unread, work, push);
        if is_done {
            self.advance(dictionary, work);
        }
        is_done
    }

    #[inline]
    fn advance(&mut self, dictionary: &Dictionary, work: &mut Work) {
        self.term = match self.unread.next() {
            Some(at) => Some((dictionary.terms.head(at, 0), at)),
            None => self.sorter.pop(order(dictionary), work),
        };
        self.list = self.term.map_or(0..0, |(_, at)| dictionary.list(at));
    }

    #[inline]
    fn copy_some(&mut self, source: &Source, from: &Postings, to: &mut Postings, work: &mut Work) {
        for at in take_chunk(&mut self.list, 10, work) {
            let Some(row) = source.new_rows[usize::from(from.rows[at])] else { continue };
            to.rows.push(row);
            let Some(code) = from.codes.get(at) else { continue };
            to.push_code(*code);
            match &from.records[self.reader.record(from, at)] {
                [byte] => to.records.push(*byte),
                record => {
                    to.records.extend_from_slice(record);
                    work.spend(copy_units(record.len()));
                    if work.is_spent() {
                        self.list.start = at + 1;
                        return;
                    }
                }
            }
        }
    }
}
