//! The part of one shard. The asked node makes its own in the same way as the others.

use seawall_engine::state::Data;
use seawall_search_index::{Collect, Options, Scorer, Search};
use seawall_search_query::document::DocSet;
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::question::Question;
use super::records::{Summary, TERMS_MAX, write_record};
use super::values::Forms;
use crate::index::Index;
use crate::matching::local::LocalRows;
use crate::matching::plan::Plan;
use crate::matching::report::Report;
use crate::matching::selection::{Order, Row, Step};
use crate::wire::Writer;

const RECORD_UNITS: usize = 15;

#[derive(Debug)]
pub struct Part {
    plan: Plan,
    task: Task,
    was_moving_slots: bool,
}

#[derive(Debug)]
enum Task {
    Statistics(Option<Box<Search>>),
    Rows(Box<LocalRows>, Row, Forms),
}

impl Part {
    pub fn new(question: Question, index: &Index, budget_bytes: usize) -> Result<Part, Error> {
        let query = question.selection.options.query(&question.selection.text, index.definition())?;
        let plan = Plan::new(question.selection, query, index.definition().clone(), budget_bytes)?;
        let plan = widened(Plan { statistics: question.statistics, ..plan });
        let forms = if question.has_appendix { Forms::All } else { Forms::FirstRelease };
        let rows = || Task::Rows(Box::new(LocalRows::new(&plan)), Row::default(), forms);
        Ok(Part {
            task: if question.is_for_statistics { Task::Statistics(None) } else { rows() },
            plan,
            was_moving_slots: false,
        })
    }

    /// Appends the chunks of this slice. True if the summary was among them.
    pub fn step(
        &mut self,
        index: &mut Index,
        data: Data<'_>,
        chunks: &mut Vec<Vec<u8>>,
        work: &mut Work,
    ) -> Result<bool, Error> {
        if data.has_foreign_keys() {
            return Err("TRYAGAIN A shard is deleting the keys of hash slots that it has lost".into());
        }
        self.was_moving_slots |= data.is_moving_slots();
        let mut out = Writer::default();
        let summary = match &mut self.task {
            Task::Statistics(search) => count_terms(&self.plan, search, index, data, work)?,
            Task::Rows(rows, row, forms) => {
                write_rows(&self.plan, (rows, row, *forms), index, data, &mut out, work)?
            }
        };
        chunks.extend(Some(out.0).filter(|it| !it.is_empty()));
        Ok(summary
            .map(|it| chunks.push(Summary { is_moving_slots: self.was_moving_slots, ..it }.encode()))
            .is_some())
    }

    pub fn held_bytes(&self) -> usize {
        match &self.task {
            Task::Statistics(search) => search.as_ref().map_or(0, |it| it.held_bytes()),
            Task::Rows(rows, ..) => rows.held_bytes(),
        }
    }
}

/// All rows that the asked node may need, and at the end of each the values by which it sorts them.
fn widened(mut plan: Plan) -> Plan {
    let (further, selection) = (plan.sort_key().into_iter().chain(plan.knn_distance()), &mut plan.selection);
    selection.fields.extend(further);
    // Only the asked node can know the highest score.
    let is_normalized = selection.needs_scores() && selection.options.scorer == Scorer::Bm25StdNorm;
    if is_normalized {
        selection.options.scorer = Scorer::Bm25Std;
    }
    let needs_all = plan.query.knn.is_some() || is_normalized && selection.order != Order::Score;
    (selection.skip, selection.most) = (0, if needs_all { usize::MAX } else { selection.end() });
    plan
}

fn count_terms(
    plan: &Plan,
    search: &mut Option<Box<Search>>,
    index: &mut Index,
    data: Data<'_>,
    work: &mut Work,
) -> Result<Option<Summary>, Error> {
    if search.is_none() && !index.prepare_query(&|first| plan.uses_field_from(first), data, work)? {
        return Ok(None);
    }
    let search = search.get_or_insert_with(|| {
        let (scorer, ranges) =
            (Some(plan.selection.options.scorer), vec![DocSet::default(); plan.query.ranges.len()]);
        let options = Options { scorer, collect: Collect::Statistics, ranges, ..Options::default() };
        Box::new(Search::new(index.store.snapshot(), plan.query.clone(), options))
    });
    search
        .step(work)?
        .map(|found| checked(Summary { statistics: found.statistics, ..Summary::default() }))
        .transpose()
}

pub fn checked(summary: Summary) -> Result<Summary, Error> {
    if summary.statistics.terms.len() > TERMS_MAX {
        return Err(format!(
            "A query with scores may have {TERMS_MAX} terms in a cluster. Use a longer pattern, or SORTBY"
        )
        .into());
    }
    Ok(summary)
}

fn write_rows(
    plan: &Plan,
    (rows, row, forms): (&mut LocalRows, &mut Row, Forms),
    index: &mut Index,
    data: Data<'_>,
    out: &mut Writer,
    work: &mut Work,
) -> Result<Option<Summary>, Error> {
    let further = [plan.knn_distance().is_some(), plan.sort_key().is_some()];
    loop {
        match rows.next(plan, index, data, row, work)? {
            Step::End => {
                return Ok(Some(Summary {
                    total: rows.total(),
                    is_backfilling: rows.is_partial,
                    profiles: plan
                        .selection
                        .profile
                        .iter()
                        .map(|_| Report::map(rows.profile(plan, &[])))
                        .collect(),
                    ..Summary::default()
                }));
            }
            Step::Pending => return Ok(None),
            Step::Row => work.spend(RECORD_UNITS),
        }
        let [distance, sort_key] = further.map(|is_there| row.values.pop_if(|_| is_there).flatten());
        write_record(out, row, [sort_key, distance], forms);
        if work.is_spent() {
            return Ok(None);
        }
    }
}
