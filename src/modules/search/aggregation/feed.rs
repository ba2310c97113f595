//! Turns the rows of one query into those that a plan takes.

use seawall_engine::state::Data;
use seawall_search_aggregate::{Plan, Progress, Source, Value};
use seawall_search_query::error::Error;
use seawall_search_query::query::Query;
use seawall_search_query::schema::{Definition, KeyType, Kind, Metric};
use seawall_search_query::work::Work;

use super::matched_terms::MatchedTerms;
use crate::index::Index;
use crate::matching::{Order, Row, Rows, Selection, Step, Wanted};

pub const KEY: &[u8] = b"__key";
pub const SCORE: &[u8] = b"__score";

/// A value that rows have without LOAD.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Given {
    Key,
    Score,
    /// The distance that the query yields under the property's name.
    Distance,
    /// The score in one of the two queries of FT.HYBRID.
    PartScore(usize),
}

/// A given value, and its name.
pub type Property = (Given, Vec<u8>);

#[derive(Debug)]
enum Origin {
    Given(Given),
    /// A position in [`Row::values`].
    Loaded(usize),
    Whole,
    MatchedTerms(Box<MatchedTerms>),
}

#[derive(Debug)]
pub struct Feed {
    pub rows: Rows,
    /// Each with its position in the plan's rows.
    origins: Vec<(usize, Origin)>,
    /// Set if the score is a similarity: the position of the distance in [`Row::values`], and its metric.
    similarity: Option<(usize, Metric)>,
}

impl Feed {
    /// Adds the plan's inputs to the selection. With a metric, the score comes from the distance that orders the selection.
    pub fn new(
        index: &Index,
        (mut selection, query): (Selection, Query),
        (plan, given): (&Plan, &[Property]),
        metric: Option<Metric>,
        budget_bytes: usize,
    ) -> Result<Feed, Error> {
        let mut selecting = Selecting { selection: &mut selection, query: &query, index, given };
        let origins =
            plan.inputs.iter().map(|input| (input.position, selecting.origin(&input.source))).collect();
        let similarity = metric.and_then(|metric| Some((selecting.sort_key()?, metric)));
        Ok(Feed { rows: Rows::new(index, selection, query, budget_bytes)?, origins, similarity })
    }

    #[inline]
    pub fn next(
        &mut self,
        index: &mut Index,
        data: Data<'_>,
        row: &mut [Option<Value>],
        work: &mut Work,
    ) -> Result<Progress, Error> {
        match self.rows.next(index, data, work)? {
            Step::Row => self.fill(row, work).map(|()| Progress::Row),
            Step::Pending => Ok(Progress::Pending),
            Step::End => Ok(Progress::End),
        }
    }

    /// Replaces a score in a row that it has filled.
    pub fn set(&self, row: &mut [Option<Value>], which: Given, score: f64) {
        let targets = self.origins.iter().filter(|it| matches!(it.1, Origin::Given(given) if given == which));
        targets.for_each(|(position, _)| row[*position] = Some(Value::Number(score)));
    }

    /// The least length of a row that it can fill.
    pub fn width(&self) -> usize {
        self.origins.last().map_or(0, |(position, _)| position + 1)
    }

    #[inline]
    fn fill(&mut self, row: &mut [Option<Value>], work: &mut Work) -> Result<(), Error> {
        let found = &mut self.rows.row;
        if let Some((at, metric)) = self.similarity {
            found.score =
                found.values[at].as_ref().and_then(Value::to_number).map_or(0.0, |it| similarity(it, metric));
        }
        for (position, origin) in &mut self.origins {
            row[*position] = take_value(origin, found, work)?;
        }
        Ok(())
    }
}

#[inline]
fn take_value(origin: &mut Origin, found: &mut Row, work: &mut Work) -> Result<Option<Value>, Error> {
    Ok(match origin {
        Origin::Loaded(at) => found.values[*at].take(),
        Origin::Given(Given::Key) => Some(Value::text(&found.key)),
        Origin::Given(Given::Score) => Some(Value::Number(found.score)),
        Origin::Given(_) => None,
        Origin::Whole => {
            Some(Value::list(found.whole.drain(..).flat_map(|(name, value)| [Value::text(&name), value])))
        }
        Origin::MatchedTerms(terms) => terms.in_row(found, work)?,
    })
}

/// 1 for equal vectors, and less for others. It stays between 0 and 1 unless an inner product exceeds 1 in size.
fn similarity(distance: f64, metric: Metric) -> f64 {
    match metric {
        Metric::L2 => 1.0 / (1.0 + distance),
        Metric::Cosine | Metric::InnerProduct => (2.0 - distance) / 2.0,
    }
}

/// The field whose column has exactly the values of the source.
pub fn column_of<'a>(source: &'a Source, definition: &Definition) -> Option<&'a [u8]> {
    let (Source::Column(name) | Source::Field(name)) = source else { return None };
    let field = definition.field(name)?.1;
    let is_verbatim =
        definition.rule.key_type == KeyType::Hash && field.kind == Kind::Numeric && !field.flags.no_index;
    (is_verbatim || field.has_column() && matches!(source, Source::Column(_))).then_some(name)
}

struct Selecting<'a> {
    selection: &'a mut Selection,
    query: &'a Query,
    index: &'a Index,
    given: &'a [Property],
}

impl Selecting<'_> {
    fn origin(&mut self, source: &Source) -> Origin {
        let (definition, given) = (self.index.definition(), self.given);
        match source {
            Source::Given(at) => self.given(&given[*at]),
            Source::Key => Origin::Given(Given::Key),
            Source::Field(name) | Source::Column(name) => match given.iter().find(|it| it.1 == *name) {
                Some(property) => self.given(property),
                None => Origin::Loaded(self.field(name, column_of(source, definition).is_some())),
            },
            Source::Items { name, is_column } => match given.iter().find(|it| it.1 == *name) {
                Some(property) => self.given(property),
                None => Origin::Loaded(self.add(Wanted {
                    is_column_enough: *is_column,
                    is_items: true,
                    ..Wanted::stored(name)
                })),
            },
            Source::Whole => {
                self.selection.whole = true;
                Origin::Whole
            }
            Source::MatchedTerms => {
                Origin::MatchedTerms(Box::new(MatchedTerms::new(self.query, definition, self.selection)))
            }
        }
    }

    fn given(&mut self, (given, name): &Property) -> Origin {
        if *given == Given::Distance { Origin::Loaded(self.field(name, true)) } else { Origin::Given(*given) }
    }

    fn sort_key(&mut self) -> Option<usize> {
        let Order::By { name, .. } = self.selection.order.clone() else { return None };
        Some(self.field(&name, true))
    }

    fn field(&mut self, name: &[u8], is_column_enough: bool) -> usize {
        let is_array = self.selection.options.parsing.dialect >= 3;
        self.add(Wanted { is_column_enough, is_array, ..Wanted::stored(name) })
    }

    fn add(&mut self, wanted: Wanted) -> usize {
        self.selection.fields.push(wanted);
        self.selection.fields.len() - 1
    }
}
