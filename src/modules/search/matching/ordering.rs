//! Sorts hits where the segments cannot: by a distance, by a field without a column, and all results of KNN.

use std::cmp::Ordering;

use seawall_search_aggregate::Value;
use seawall_search_index::Hit;
use seawall_search_query::document::{ColumnValue, compare_keys};
use seawall_search_query::error::Error;
use seawall_search_query::sorting::Sorting;
use seawall_search_query::work::Work;

use super::matches::{Moment, Origin, Present};

const HIT_UNITS: usize = 20;
const COMPARISON_UNITS: usize = 3;

/// The place of a hit in an order.
#[derive(Clone, Copy, Debug)]
pub struct Rank<'a> {
    pub score: f64,
    pub value: Option<ColumnValue<'a>>,
}

/// How ranks are compared. Keys decide after that.
#[derive(Clone, Copy, Debug)]
pub struct Direction {
    pub is_by_score: bool,
    pub is_ascending: bool,
}

impl Direction {
    pub fn compare(self, one: Rank<'_>, other: Rank<'_>, work: &mut Work) -> Ordering {
        work.spend(
            COMPARISON_UNITS + if let Some(ColumnValue::Text(it)) = one.value { it.len() / 256 } else { 0 },
        );
        let by_score = if self.is_by_score { other.score.total_cmp(&one.score) } else { Ordering::Equal };
        by_score.then_with(|| match (one.value, other.value) {
            (Some(one), Some(other)) if self.is_ascending => {
                one.partial_cmp(&other).unwrap_or(Ordering::Equal)
            }
            (Some(one), Some(other)) => other.partial_cmp(&one).unwrap_or(Ordering::Equal),
            (one, other) => one.is_none().cmp(&other.is_none()),
        })
    }
}

pub fn sort_value(value: &Value) -> Option<ColumnValue<'_>> {
    match value {
        Value::Number(number) => (!number.is_nan()).then_some(ColumnValue::Number(*number)),
        other => other.as_text().map(ColumnValue::Text),
    }
}

#[derive(Clone, Copy, Debug)]
enum Kept {
    Number(f64),
    Text { start: usize, end: usize },
}

/// The values of all hits, in two allocations.
#[derive(Default, Debug)]
struct SortValues {
    all: Vec<Option<Kept>>,
    texts: Vec<u8>,
}

impl SortValues {
    fn push(&mut self, value: Option<ColumnValue<'_>>) {
        self.all.push(value.map(|it| match it {
            ColumnValue::Number(number) => Kept::Number(number),
            ColumnValue::Text(text) => {
                self.texts.extend_from_slice(text);
                Kept::Text { start: self.texts.len() - text.len(), end: self.texts.len() }
            }
        }));
    }

    fn rank(&self, (hit, at): &(Hit, usize)) -> Rank<'_> {
        let value = self.all[*at].map(|it| match it {
            Kept::Number(number) => ColumnValue::Number(number),
            Kept::Text { start, end } => ColumnValue::Text(&self.texts[start..end]),
        });
        Rank { score: hit.score, value }
    }
}

#[derive(Debug)]
pub struct Sorter {
    origin: Option<Origin>,
    direction: Direction,
    hits: Vec<Hit>,
    values: SortValues,
    /// Each hit with the position of its value.
    numbered: Vec<(Hit, usize)>,
    sorting: Option<Sorting<(Hit, usize)>>,
}

impl Sorter {
    pub fn new(hits: Vec<Hit>, origin: Option<Origin>, direction: Direction) -> Sorter {
        let values = SortValues { all: Vec::with_capacity(hits.len()), texts: Vec::new() };
        Sorter { origin, direction, numbered: Vec::with_capacity(hits.len()), hits, values, sorting: None }
    }

    /// The first `most` hits, once they are sorted.
    pub fn step(
        &mut self,
        moment: &Moment,
        present: Present<'_>,
        most: usize,
        work: &mut Work,
    ) -> Result<Option<Vec<Hit>>, Error> {
        while let Some(hit) = self.hits.pop() {
            let value = self.value_of(hit, moment, present, work)?;
            self.numbered.push((hit, self.numbered.len()));
            self.values.push(value.as_ref().and_then(sort_value));
            if work.is_spent() {
                return Ok(None);
            }
        }
        Ok(self.sort(moment, work).map(|all| all.into_iter().take(most).map(|it| it.0).collect()))
    }

    fn sort(&mut self, moment: &Moment, work: &mut Work) -> Option<Vec<(Hit, usize)>> {
        let key = |it: &(Hit, usize)| moment.snapshot.key(it.0.doc);
        let compare = |one: &_, other: &_, work: &mut Work| {
            let by_rank = self.direction.compare(self.values.rank(one), self.values.rank(other), work);
            by_rank.then_with(|| compare_keys(key(one), key(other)))
        };
        self.sorting
            .get_or_insert_with(|| Sorting::new(std::mem::take(&mut self.numbered)))
            .step_counting(compare, work)
    }

    fn value_of(
        &self,
        hit: Hit,
        moment: &Moment,
        present: Present<'_>,
        work: &mut Work,
    ) -> Result<Option<Value>, Error> {
        work.spend(HIT_UNITS);
        match &self.origin {
            None => Ok(None),
            Some(Origin::Distance(at)) => Ok(moment.distance(*at, hit.doc).map(Value::Number)),
            Some(Origin::Column(field)) => Ok(moment.column(*field, hit.doc)),
            Some(Origin::FirstMatch(property) | Origin::AllMatches(property)) => {
                let Some(mut loader) = present.loader(moment.snapshot.key(hit.doc)) else { return Ok(None) };
                loader.value(property).inspect(|_| work.spend(loader.spent_units()))
            }
        }
    }

    pub fn held_bytes(&self) -> usize {
        let bytes_of_hit = size_of::<Hit>() + size_of::<Option<Kept>>() + 2 * size_of::<(Hit, usize)>();
        self.values.all.capacity() * bytes_of_hit + self.values.texts.capacity()
    }
}
