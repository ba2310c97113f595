//! The terms of a snapshot that fit some patterns, in byte order, each with its number of live documents.

use std::cmp::Ordering;
use std::ops::Range;

use seawall_base::injected;
use seawall_search_query::pattern::Matcher;
use seawall_search_query::query::{PHONETIC_PREFIX, Pattern, STEM_PREFIX};
use seawall_search_query::schema::FieldId;
use seawall_search_query::work::Work;

use crate::collections::sorter::Sorter;
use crate::segment::dictionary::{Dictionary, TermKind, tag_prefix};
use crate::slices::{repeat, take_chunk};
use crate::snapshot::State;

const LOOKUP_UNITS: usize = 15;

/// A set of terms.
#[derive(Debug)]
pub enum Selector {
    /// One term, as the dictionary has it.
    One(TermKind, Vec<u8>),
    /// The tags of a field, or else the words, that fit any of the patterns.
    Fitting(Option<FieldId>, Vec<Pattern>),
}

impl Selector {
    pub fn kind(&self) -> TermKind {
        match self {
            Selector::One(kind, _) => *kind,
            Selector::Fitting(Some(_), _) => TermKind::Tag,
            Selector::Fitting(None, _) => TermKind::Text,
        }
    }
}

/// A term in one part.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entry {
    head: u64,
    pub part: u32,
    pub term: u32,
}

#[derive(Clone, Copy)]
struct Dictionaries<'a>(&'a State, TermKind);

impl<'a> Dictionaries<'a> {
    fn of(self, entry: &Entry) -> &'a Dictionary {
        self.0.segment(entry.part as usize).dictionary(self.1)
    }

    fn term(self, entry: &Entry) -> &'a [u8] {
        self.of(entry).terms.get(entry.term as usize)
    }

    fn order(self) -> impl Fn(&Entry, &Entry) -> Ordering {
        move |a, b| a.head.cmp(&b.head).then_with(|| self.term(a).cmp(self.term(b)).then(a.part.cmp(&b.part)))
    }
}

/// When it is done with one selector, it is ready for another.
#[derive(Default, Debug)]
pub struct Expansion {
    stage: Stage,
    pattern: usize,
    part: usize,
    scan: Option<Box<Scan>>,
    sorter: Sorter<Entry>,
    /// The entries of the current term.
    entries: Vec<Entry>,
}

#[derive(Default, Debug)]
enum Stage {
    #[default]
    Finding,
    Grouping,
    Counting(Count),
}

impl Expansion {
    /// Visits each term with its entries and its number of documents. That is 0 unless it `counts`.
    pub fn step(
        &mut self,
        state: &State,
        (selector, counts): (&Selector, bool),
        work: &mut Work,
        mut visit: impl FnMut(&[u8], &[Entry], u64, &mut Work),
    ) -> bool {
        let all = Dictionaries(state, selector.kind());
        repeat(work, |work| {
            match &mut self.stage {
                Stage::Finding => self.find(all, selector, work),
                Stage::Grouping => return self.group(all, work),
                Stage::Counting(count) => {
                    if !counts || count.step(all, &self.entries, work) {
                        visit(all.term(&self.entries[0]), &self.entries, count.documents as u64, work);
                        self.entries.clear();
                        self.stage = Stage::Grouping;
                    }
                }
            }
            false
        })
    }

    fn find(&mut self, all: Dictionaries, selector: &Selector, work: &mut Work) {
        let has_parts = self.part < all.0.parts.len();
        match selector {
            Selector::One(_, term) if has_parts => {
                work.spend(LOOKUP_UNITS + term.len() / 32);
                let found = all.0.live_part(self.part).and_then(|it| it.segment.dictionary(all.1).find(term));
                self.entries.extend(found.map(|at| Entry {
                    head: 0,
                    part: self.part as u32,
                    term: at as u32,
                }));
                self.part += 1;
            }
            Selector::Fitting(field, patterns) if has_parts && self.pattern < patterns.len() => {
                self.scan(all, *field, &patterns[self.pattern], work);
            }
            _ => (self.stage, self.pattern, self.part) = (Stage::Grouping, 0, 0),
        }
    }

    fn scan(&mut self, all: Dictionaries, field: Option<FieldId>, pattern: &Pattern, work: &mut Work) {
        let scan = self.scan.get_or_insert_with(|| Box::new(Scan::new(field, pattern)));
        let dictionary = all.0.live_part(self.part).map(|it| it.segment.dictionary(all.1));
        let is_done = dictionary.is_none_or(|dictionary| {
            scan.step(dictionary, work, |at, work| {
                let entry =
                    Entry { head: dictionary.terms.head(at, 0), part: self.part as u32, term: at as u32 };
                self.sorter.push(entry, all.order(), work);
            })
        });
        self.part += usize::from(is_done);
        if self.part == all.0.parts.len() {
            (self.pattern, self.part, self.scan) = (self.pattern + 1, 0, None);
        }
    }

    /// Takes one entry from the sorter. Returns whether all terms have been visited.
    fn group(&mut self, all: Dictionaries, work: &mut Work) -> bool {
        let entry = self.sorter.pop(all.order(), work);
        // Several patterns may have found the same entry.
        self.entries.extend(entry.filter(|entry| self.entries.last() != Some(entry)));
        let Some(first) = self.entries.first() else {
            self.stage = Stage::Finding;
            return true;
        };
        if self.sorter.peek().is_none_or(|next| next.head != first.head || all.term(next) != all.term(first))
        {
            self.stage = Stage::Counting(Count::default());
        }
        false
    }

    pub fn held_bytes(&self) -> usize {
        self.sorter.memory_bytes()
    }
}

/// Counts the live rows in the lists of a term.
#[derive(Default, Debug)]
struct Count {
    entry: usize,
    /// How much of that entry's list is counted.
    postings: usize,
    documents: usize,
}

impl Count {
    fn step(&mut self, all: Dictionaries, entries: &[Entry], work: &mut Work) -> bool {
        let entry = &entries[self.entry];
        let (part, list) = (all.0.part(entry.part as usize), all.of(entry).list(entry.term as usize));
        if part.live.len() == part.segment.rows.len() || injected!("dead-documents-count") {
            self.documents += list.len();
            self.postings = list.len();
        } else {
            let rows = &all.of(entry).postings.rows
                [take_chunk(&mut (list.start + self.postings..list.end), 1, work)];
            self.documents += rows.iter().filter(|row| part.live.contains(**row)).count();
            self.postings += rows.len();
        }
        if self.postings == list.len() {
            (self.entry, self.postings) = (self.entry + 1, 0);
        }
        self.entry == entries.len()
    }
}

/// Finds the terms that fit one pattern, in one dictionary after the other.
#[derive(Debug)]
struct Scan {
    matcher: Matcher,
    is_exact: bool,
    /// How all of them begin in the dictionary.
    prefix: Vec<u8>,
    /// How much of that names the field.
    field_bytes: usize,
    rest: Option<Range<usize>>,
}

impl Scan {
    fn new(field: Option<FieldId>, pattern: &Pattern) -> Scan {
        let (matcher, field) = (Matcher::new(pattern), field.map(tag_prefix));
        let field = field.as_slice().as_flattened();
        let (prefix, is_exact) = ([field, matcher.prefix()].concat(), matches!(pattern, Pattern::Exact(_)));
        Scan { matcher, is_exact, prefix, field_bytes: field.len(), rest: None }
    }

    fn step(
        &mut self,
        dictionary: &Dictionary,
        work: &mut Work,
        mut found: impl FnMut(usize, &mut Work),
    ) -> bool {
        work.spend(LOOKUP_UNITS + self.prefix.len() / 32);
        let mut rest = self.rest.take().unwrap_or_else(|| self.candidates(dictionary));
        let is_done = repeat(work, |work| {
            let Some(at) = rest.next() else { return true };
            match self.test(dictionary.terms.get(at), work) {
                Ok(()) => found(at, work),
                Err(Some(prefix)) if dictionary.is_sorted() => {
                    work.spend(3);
                    rest.start = dictionary.skip_prefix(rest.clone(), prefix);
                }
                Err(_) => {}
            }
            false
        });
        self.rest = (!is_done).then_some(rest);
        is_done
    }

    fn candidates(&self, dictionary: &Dictionary) -> Range<usize> {
        if self.is_exact {
            return dictionary.find(&self.prefix).map_or(0..0, |at| at..at + 1);
        }
        dictionary.candidates(&self.prefix)
    }

    /// If the term does not fit, it may return a beginning with which none does.
    #[inline]
    fn test<'a>(&mut self, term: &'a [u8], work: &mut Work) -> Result<(), Option<&'a [u8]>> {
        if self.prefix.iter().zip(term).take(4).any(|(a, b)| a != b) {
            return Err(None);
        }
        if self.field_bytes == 0 && matches!(term, [STEM_PREFIX | PHONETIC_PREFIX, ..]) {
            return Err(Some(&term[..1]));
        }
        if self.matcher.matches(&term[self.field_bytes..], work) {
            return Ok(());
        }
        Err(self.matcher.rejected_prefix().map(|prefix| &term[..self.field_bytes + prefix.len()]))
    }
}
