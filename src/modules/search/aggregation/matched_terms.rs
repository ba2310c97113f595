//! `matched_terms()`: splits a document's texts again, and looks for the words and patterns of the query.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use seawall_search_aggregate::Value;
use seawall_search_query::document::{Document, Values};
use seawall_search_query::error::Error;
use seawall_search_query::pattern::Matcher;
use seawall_search_query::query::{Node, PHONETIC_PREFIX, Query, STEM_PREFIX};
use seawall_search_query::schema::{Definition, Field, Kind, TextFields};
use seawall_search_query::words::{Analyzer, Occurrence};
use seawall_search_query::work::Work;

use crate::matching::{Row, Selection, Wanted};

/// One document is examined without a pause.
const DOCUMENT_MAX_UNITS: usize = 1 << 20;
const UNITS_PER_BYTE: usize = 2;

#[derive(Debug)]
pub struct MatchedTerms {
    definition: Rc<Definition>,
    analyzer: Analyzer,
    sought: Sought,
    /// Where the TEXT fields begin in [`Row::values`].
    first_value: usize,
}

/// What the query asks for. The numbers give the order of the query.
#[derive(Default, Debug)]
struct Sought {
    terms: BTreeMap<Vec<u8>, (usize, TextFields)>,
    patterns: Vec<(usize, TextFields, Matcher)>,
}

fn is_text(field: &Field) -> bool {
    matches!(field.kind, Kind::Text(_))
}

impl MatchedTerms {
    /// Adds the TEXT fields to the selection.
    pub fn new(query: &Query, definition: &Rc<Definition>, selection: &mut Selection) -> MatchedTerms {
        let (mut sought, first_value) = (Sought::default(), selection.fields.len());
        sought.add(&query.root);
        let stored = |field: &Field| Wanted::stored(&field.name);
        selection.fields.extend(definition.fields.iter().filter(|it| is_text(it)).map(stored));
        MatchedTerms { definition: definition.clone(), analyzer: Analyzer::default(), sought, first_value }
    }

    /// A list, unless there are none.
    pub fn in_row(&mut self, row: &Row, work: &mut Work) -> Result<Option<Value>, Error> {
        let (mut own, mut found) = (Work::of_units(DOCUMENT_MAX_UNITS), BTreeSet::new());
        let document = self.document(row, &mut own);
        if !own.is_spent() {
            self.analyzer.each_term(&self.definition, &document, &mut |occurrence| {
                found.extend(
                    self.sought.find(&occurrence, &mut own).map(|order| (order, spelled(occurrence.term))),
                );
            });
        }
        work.spend(own.spent_units());
        if own.is_spent() {
            return Err("A document is too large for matched_terms".into());
        }
        Ok((!found.is_empty()).then(|| Value::list(found.into_iter().map(|it| it.1))))
    }

    fn document<'a>(&self, row: &'a Row, work: &mut Work) -> Document<'a> {
        let mut values = row.values[self.first_value..].iter();
        let fields = self.definition.fields.iter().map(|field| {
            let text = is_text(field).then(|| values.next()?.as_ref()?.as_text()).flatten();
            work.spend(1 + text.map_or(0, <[u8]>::len) * UNITS_PER_BYTE);
            text.map_or(Values::Missing, |text| Values::Texts(vec![text.into()]))
        });
        Document { score: 1.0, language: self.definition.rule.language, fields: fields.collect() }
    }
}

impl Sought {
    fn add(&mut self, node: &Node) {
        let order = self.terms.len() + self.patterns.len();
        match node {
            Node::Word(terms) => {
                for (order, term) in (order..).zip(terms) {
                    self.terms.entry(term.bytes.clone()).or_insert((order, 0)).1 |= term.fields;
                }
            }
            Node::Pattern(fields, pattern) => self.patterns.push((order, *fields, Matcher::new(pattern))),
            Node::Not(_) => {}
            other => other.children().iter().for_each(|child| self.add(child)),
        }
    }

    fn find(&mut self, occurrence: &Occurrence<'_>, work: &mut Work) -> Option<usize> {
        let counts_in = |fields: TextFields| fields >> occurrence.text_number & 1 == 1;
        let exact = self.terms.get(occurrence.term).filter(|it| counts_in(it.1)).map(|it| it.0);
        if exact.is_some() || !occurrence.is_word || work.is_spent() {
            return exact;
        }
        work.spend(self.patterns.len());
        let mut patterns = self.patterns.iter_mut().filter(|it| counts_in(it.1));
        patterns.find_map(|(order, _, matcher)| {
            (!work.is_spent() && matcher.matches(occurrence.term, work)).then_some(*order)
        })
    }
}

fn spelled(term: &[u8]) -> Value {
    match term {
        [STEM_PREFIX, stem @ ..] => Value::text(&[b"+", stem].concat()),
        [PHONETIC_PREFIX, code @ ..] => Value::text(&[b"<", code].concat()),
        word => Value::text(word),
    }
}
