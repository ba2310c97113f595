//! Makes the row of a hit.

use seawall_base::{injected, sometimes};
use seawall_engine::state::ColdCopy;
use seawall_search_aggregate::Value;
use seawall_search_index::{Collect, Hit, Options, Order, Search};
use seawall_search_query::document::DocId;
use seawall_search_query::error::Error;
use seawall_search_query::query::{Reach, VectorQuery};
use seawall_search_query::work::Work;

use super::finding::set_of;
use super::matches::{Moment, Origin, Present, vector_queries};
use super::neighbours::present_distance;
use super::plan::Plan;
use super::selection::Row;
use crate::index::AHEAD_MAX;
use crate::source::Loader;

const ROW_UNITS: usize = 4;
const LOOKUP_UNITS: usize = 20;

pub enum Loaded {
    Row,
    /// The row is of a changed document. It counts if this search finds it.
    Changed(Box<Search>),
    Gone,
}

#[derive(Debug)]
pub struct RowLoader {
    origins: Vec<Origin>,
    /// If so, the index must have caught up before each row.
    pub reads_keyspace: bool,
}

impl RowLoader {
    pub fn new(plan: &Plan) -> RowLoader {
        let origins: Vec<_> =
            plan.selection.fields.iter().map(|it| Origin::of(it, &plan.query, &plan.definition)).collect();
        // Distances come from the keys too, so they may be newer than the match.
        let has_distances = vector_queries(&plan.query).next().is_some();
        RowLoader {
            reads_keyspace: has_distances || plan.selection.whole || origins.iter().any(Origin::is_keyspace),
            origins,
        }
    }

    /// Whether the row of the first hit needs a cold value. Those of the next hits are fetched with it.
    pub fn waits_for_values(
        &self,
        plan: &Plan,
        (moment, hits): (&Moment, &[Hit]),
        present: Present<'_>,
        work: &mut Work,
    ) -> bool {
        let needs_value = |doc: &DocId| {
            plan.selection.whole
                || !self.is_in_index(moment, *doc)
                || !is_unchanged(moment, *doc, present, &mut Work::slice())
        };
        let mut docs = hits.iter().take(AHEAD_MAX).map(|hit| hit.doc).peekable();
        self.reads_keyspace
            && docs.peek().is_some_and(needs_value)
            && present.waits_for(&moment.snapshot, docs.filter(needs_value), work)
    }

    fn is_in_index(&self, moment: &Moment, doc: DocId) -> bool {
        self.origins.iter().all(|origin| match origin {
            Origin::Tag(field, _) => moment.snapshot.copied_tag(doc, *field).is_some(),
            other => !other.is_keyspace(),
        })
    }

    pub fn load(
        &self,
        plan: &Plan,
        (moment, hit): (&Moment, Hit),
        present: Present<'_>,
        row: &mut Row,
        work: &mut Work,
    ) -> Result<Loaded, Error> {
        if injected!("merge-under-query")
            && moment.snapshot.has_moved(hit.doc, &present.index.store.snapshot())
        {
            return Ok(Loaded::Gone);
        }
        moment.snapshot.key(hit.doc).clone_into(&mut row.key);
        row.score = hit.score;
        work.spend(ROW_UNITS + row.key.len() / 32 + 2 * self.origins.len());
        if !self.reads_keyspace || is_unchanged(moment, hit.doc, present, work) {
            return self.fill(plan, (moment, hit.doc), present, row, work).map(|()| Loaded::Row);
        }
        sometimes!("search: a hit has changed before its row");
        let Some((now, doc)) = moment_of_one(plan, &row.key, present, work) else { return Ok(Loaded::Gone) };
        self.fill(plan, (&now, doc), present, row, work)?;
        Ok(Loaded::Changed(search_of_one(plan, now, doc)))
    }

    /// Appends values up to the first that needs the key. True if there is none.
    fn fill_from_index(
        &self,
        moment: &Moment,
        doc: DocId,
        values: &mut Vec<Option<Value>>,
        work: &mut Work,
    ) -> bool {
        for origin in &self.origins {
            values.push(match origin {
                Origin::Distance(at) => moment.distance(*at, doc).map(Value::Number),
                Origin::Column(field) => moment.column(*field, doc),
                Origin::ColumnItems(field) => moment.column_items(*field, doc, work),
                Origin::Tag(field, _) if let Some(text) = moment.snapshot.copied_tag(doc, *field) => {
                    Some(Value::text(text))
                }
                _ => return false,
            });
        }
        true
    }

    fn fill(
        &self,
        plan: &Plan,
        (moment, doc): (&Moment, DocId),
        present: Present<'_>,
        row: &mut Row,
        work: &mut Work,
    ) -> Result<(), Error> {
        row.values.clear();
        row.whole.clear();
        if self.fill_from_index(moment, doc, &mut row.values, work) && !plan.selection.whole {
            return Ok(());
        }
        let copy = &mut ColdCopy::default();
        let mut loader = present.loader(&row.key, copy);
        for origin in &self.origins[row.values.len()..] {
            row.values.push(value_of(origin, moment, doc, loader.as_mut(), work)?);
        }
        let Some(mut loader) = loader else { return Ok(()) };
        if plan.selection.whole {
            loader.whole(
                &plan.definition.rule,
                plan.selection.options.parsing.dialect >= 3,
                &mut row.whole,
            )?;
        }
        work.spend(LOOKUP_UNITS + loader.spent_units());
        Ok(())
    }
}

fn value_of(
    origin: &Origin,
    moment: &Moment,
    doc: DocId,
    loader: Option<&mut Loader<'_>>,
    work: &mut Work,
) -> Result<Option<Value>, Error> {
    match (origin, loader) {
        (Origin::Distance(at), _) => Ok(moment.distance(*at, doc).map(Value::Number)),
        (Origin::Column(field), _) => Ok(moment.column(*field, doc)),
        (Origin::Tag(_, property) | Origin::FirstMatch(property), Some(loader)) => {
            loader.first_match(property)
        }
        (Origin::ColumnItems(field), _) => Ok(moment.column_items(*field, doc, work)),
        (Origin::Items(property), Some(loader)) => loader.items(property),
        (Origin::AllMatches(property), Some(loader)) => loader.all_matches(property),
        (_, None) => Ok(None),
    }
}

fn is_unchanged(moment: &Moment, doc: DocId, present: Present<'_>, work: &mut Work) -> bool {
    let store = &present.index.store;
    moment.version == present.index.version() || {
        work.spend(LOOKUP_UNITS);
        let key = moment.snapshot.key(doc);
        // A key keeps its number unless it was removed.
        let now = if !key.is_empty() && store.key(doc) == key { Some(doc) } else { store.find(key) };
        now.is_some_and(|now| store.snapshot().fingerprint(now) == moment.snapshot.fingerprint(doc))
    }
}

/// The present, with the distances of one key. `None` if it is no document, or has lost the vector that KNN needs.
fn moment_of_one(plan: &Plan, key: &[u8], present: Present<'_>, work: &mut Work) -> Option<(Moment, DocId)> {
    let doc = present.index.store.find(key)?;
    let near = |query: &VectorQuery| {
        let is_near = |it: &f64| if let Reach::Within(radius) = query.reach { *it <= radius } else { true };
        Vec::from_iter(present_distance(key, query, present, work).filter(is_near).map(|it| (doc, it)))
    };
    let moment =
        Moment { distances: vector_queries(&plan.query).map(near).collect(), ..Moment::of(present.index) };
    (!moment.distances.get(plan.query.ranges.len()).is_some_and(Vec::is_empty)).then_some((moment, doc))
}

fn search_of_one(plan: &Plan, moment: Moment, doc: DocId) -> Box<Search> {
    let ranges = moment.distances[..plan.query.ranges.len()].iter().map(|it| set_of(it)).collect();
    let collect = Collect::Best(Order::Any, 0);
    let options = Options { scorer: None, collect, within: Some(vec![doc]), ranges, statistics: None };
    Box::new(Search::new(moment.snapshot, plan.query.clone(), options))
}
