//! The terms that this node's own keys give, at one moment.

use std::collections::VecDeque;
use std::rc::Rc;

use seawall_engine::state::Data;
use seawall_search_index::{Collect, Options, Order, Search, Snapshot, Terms};
use seawall_search_query::error::Error;
use seawall_search_query::query::{Node, Pattern, Query, Term};
use seawall_search_query::schema::TextFields;
use seawall_search_query::work::Work;

use super::counts::{Record, Usage};
use super::question::Question;
use crate::index::Index;

const BEGINNING_UNITS: usize = 100;

type Sink<'a> = &'a mut dyn FnMut(Record<'_>, &mut Work);

#[derive(Debug)]
pub struct Listing {
    question: Question,
    snapshot: Option<Snapshot>,
    begun_lists: usize,
    terms: Option<Terms>,
    /// What the last step of `terms` has found, with the numbers of documents.
    candidates: VecDeque<(Vec<u8>, u64)>,
    /// Whether the first candidate occurs in the wanted fields.
    testing: Option<Search>,
}

impl Listing {
    pub fn new(question: Question) -> Listing {
        Listing {
            question,
            snapshot: None,
            begun_lists: 0,
            terms: None,
            candidates: VecDeque::new(),
            testing: None,
        }
    }

    /// True if all records have been given to `out`.
    pub fn step(
        &mut self,
        index: &mut Index,
        data: Data<'_>,
        work: &mut Work,
        out: Sink<'_>,
    ) -> Result<bool, Error> {
        if self.snapshot.is_none() && data.has_foreign_keys() {
            return Err("TRYAGAIN A shard is deleting the keys of hash slots that it has lost".into());
        }
        if self.snapshot.is_none() && index.prepare_query(&|_| true, data, work)? {
            out(Record::Documents(self.snapshot.insert(index.store.snapshot()).len() as u64), work);
        }
        while let Some(snapshot) = self.snapshot.clone().filter(|_| !work.is_spent()) {
            if !self.advance(snapshot, work, out)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// False if nothing was left to do.
    fn advance(&mut self, snapshot: Snapshot, work: &mut Work, out: Sink<'_>) -> Result<bool, Error> {
        if !self.candidates.is_empty() {
            if let Some(is_wanted) = self.test_candidate(snapshot, work)?
                && let Some((term, documents)) = self.candidates.pop_front()
            {
                out(
                    Record::Term {
                        list: self.begun_lists - 1,
                        term: &term,
                        usage: Usage { documents, is_wanted },
                    },
                    work,
                );
            }
        } else if self.terms.is_some() {
            let keep = |term: &[u8], documents| self.candidates.push_back((term.to_vec(), documents));
            self.terms.take_if(|terms| terms.visit(work, keep));
        } else {
            work.spend(BEGINNING_UNITS);
            (self.terms, self.begun_lists) = (self.next_list(snapshot), self.begun_lists + 1);
            return Ok(self.terms.is_some());
        }
        Ok(true)
    }

    fn next_list(&self, snapshot: Snapshot) -> Option<Terms> {
        let (field, pattern) = match &self.question {
            Question::Tags(field) => {
                (self.begun_lists == 0).then_some((Some(*field), Pattern::Prefix(Vec::new())))?
            }
            Question::Similar(words, edits) => {
                (None, Pattern::Fuzzy(words.get(self.begun_lists)?.bytes.clone(), *edits))
            }
        };
        Some(Terms::new(snapshot, field, pattern))
    }

    /// Whether the first candidate occurs in the fields of its list. `None` if that takes more work.
    fn test_candidate(&mut self, snapshot: Snapshot, work: &mut Work) -> Result<Option<bool>, Error> {
        let Question::Similar(words, _) = &self.question else { return Ok(Some(true)) };
        let (word, term) = (&words[self.begun_lists - 1], &self.candidates[0].0);
        if word.fields == TextFields::MAX || term.is_empty() {
            return Ok(Some(!term.is_empty()));
        }
        let begin = || search_for(Term { bytes: term.clone(), fields: word.fields }, snapshot);
        let Some(found) = self.testing.get_or_insert_with(begin).step(work)? else { return Ok(None) };
        work.spend(BEGINNING_UNITS);
        self.testing = None;
        Ok(Some(found.total > 0))
    }

    pub fn held_bytes(&self) -> usize {
        self.terms.as_ref().map_or(0, Terms::held_bytes) + self.testing.as_ref().map_or(0, Search::held_bytes)
    }
}

fn search_for(term: Term, snapshot: Snapshot) -> Search {
    let query = Query { root: Node::Word(vec![term]), knn: None, ranges: Vec::new() };
    Search::new(
        snapshot,
        Rc::new(query),
        Options { collect: Collect::Best(Order::Any, 0), ..Options::default() },
    )
}
