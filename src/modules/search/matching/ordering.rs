//! Sorts hits where the segments cannot: by a distance, by a field without a column, and all results of KNN.

use std::cmp::Ordering;
use std::mem;

use seawall_engine::state::ColdCopy;
use seawall_search_aggregate::Value;
use seawall_search_index::{Hit, heap};
use seawall_search_query::document::{ColumnValue, compare_keys};
use seawall_search_query::error::Error;
use seawall_search_query::sorting::Sorting;
use seawall_search_query::work::Work;

use super::matches::{Moment, Origin, Present};
use super::sort_values::{Kept, SortValues};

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
        work.spend(COMPARISON_UNITS + one.value.map_or(0, |it| it.parts().1.len() / 256));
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
        Value::Stored(number, digits) if digits.is_empty() => Some(ColumnValue::Number(*number)),
        Value::Stored(number, digits) => Some(ColumnValue::Long(*number, digits)),
        other => other.as_text().map(ColumnValue::Text),
    }
}

/// A hit with its value.
type Entry = (Hit, Kept);

/// Keeps only the hits that may be among the first `most`.
#[derive(Debug)]
pub struct Sorter {
    origin: Option<Origin>,
    direction: Direction,
    most: usize,
    /// At first the hits that have not been looked at, and in the end the result.
    hits: Vec<Hit>,
    values: SortValues,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    /// A heap with the worst on top.
    Selecting(Vec<Entry>),
    Sorting(Sorting<Entry>),
    Sorted(Vec<Entry>),
}

impl Sorter {
    pub fn new(hits: Vec<Hit>, origin: Option<Origin>, direction: Direction, most: usize) -> Sorter {
        let stage = Stage::Selecting(Vec::with_capacity(most.min(hits.len())));
        Sorter { origin, direction, most, hits, values: SortValues::default(), stage }
    }

    /// The first hits, once they are sorted.
    pub fn step(
        &mut self,
        moment: &Moment,
        present: Present<'_>,
        work: &mut Work,
    ) -> Result<Option<Vec<Hit>>, Error> {
        loop {
            if present.data.may_fetch() && self.waits_for_values(moment, present, work) {
                return Ok(None);
            }
            if let Some(hit) = self.hits.pop_if(|_| matches!(self.stage, Stage::Selecting(_))) {
                let value = self.value_of(hit, moment, present, work)?;
                self.offer(hit, value.as_ref().and_then(sort_value), moment, work);
            } else if self.finish(moment, work) {
                return Ok(Some(mem::take(&mut self.hits)));
            }
            if work.is_spent() {
                return Ok(None);
            }
        }
    }

    fn waits_for_values(&self, moment: &Moment, present: Present<'_>, work: &mut Work) -> bool {
        matches!(self.stage, Stage::Selecting(_))
            && self.origin.as_ref().is_some_and(Origin::is_keyspace)
            && present.waits_for(&moment.snapshot, self.hits.iter().rev().map(|hit| hit.doc), work)
    }

    fn offer(&mut self, hit: Hit, value: Option<ColumnValue<'_>>, moment: &Moment, work: &mut Work) {
        let Stage::Selecting(best) = &mut self.stage else { return };
        let (order, values) = (HitOrder(self.direction, moment), &mut self.values);
        if best.len() < self.most {
            let entry = (hit, values.add(value));
            heap::push(best, entry, |a, b| order.of_entries(values, a, b, work).is_gt());
        } else if let Some(worst) = best.first_mut()
            && order.of_hits((hit, value), (worst.0, values.get(worst.1)), work).is_lt()
        {
            *worst = (hit, values.replace(worst.1, value));
            heap::sift_down(best, |a, b| order.of_entries(values, a, b, work).is_gt());
        }
    }

    /// A step after all hits were offered. True if `hits` is the result, and the values are freed.
    fn finish(&mut self, moment: &Moment, work: &mut Work) -> bool {
        let order = HitOrder(self.direction, moment);
        work.spend(1);
        match &mut self.stage {
            Stage::Selecting(best) => {
                self.hits = Vec::with_capacity(best.len());
                self.stage = Stage::Sorting(Sorting::new(mem::take(best)));
            }
            Stage::Sorting(it) => {
                if let Some(all) =
                    it.step_counting(|a, b, work| order.of_entries(&self.values, a, b, work), work)
                {
                    self.stage = Stage::Sorted(all);
                }
            }
            Stage::Sorted(all) if self.hits.len() < all.len() => self.hits.push(all[self.hits.len()].0),
            Stage::Sorted(_) => return !self.values.free_page(work),
        }
        false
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
            Some(Origin::Column(field) | Origin::ColumnItems(field)) => Ok(moment.column(*field, hit.doc)),
            Some(
                Origin::Tag(_, property)
                | Origin::FirstMatch(property)
                | Origin::AllMatches(property)
                | Origin::Items(property),
            ) => {
                let copy = &mut ColdCopy::default();
                let Some(mut loader) = present.loader(moment.snapshot.key(hit.doc), copy) else {
                    return Ok(None);
                };
                loader.first_match(property).inspect(|_| work.spend(loader.spent_units()))
            }
        }
    }

    pub fn held_bytes(&self) -> usize {
        let entries_bytes = match &self.stage {
            Stage::Selecting(all) | Stage::Sorted(all) => all.capacity() * size_of::<Entry>(),
            Stage::Sorting(sorting) => sorting.held_bytes(),
        };
        entries_bytes + self.hits.capacity() * size_of::<Hit>() + self.values.memory_bytes()
    }
}

#[derive(Clone, Copy)]
struct HitOrder<'a>(Direction, &'a Moment);

impl HitOrder<'_> {
    fn of_entries(self, values: &SortValues, one: &Entry, other: &Entry, work: &mut Work) -> Ordering {
        self.of_hits((one.0, values.get(one.1)), (other.0, values.get(other.1)), work)
    }

    fn of_hits(
        self,
        one: (Hit, Option<ColumnValue<'_>>),
        other: (Hit, Option<ColumnValue<'_>>),
        work: &mut Work,
    ) -> Ordering {
        let [rank, other_rank] = [one, other].map(|(hit, value)| Rank { score: hit.score, value });
        let key = |hit: Hit| self.1.snapshot.key(hit.doc);
        self.0.compare(rank, other_rank, work).then_with(|| compare_keys(key(one.0), key(other.0)))
    }
}
