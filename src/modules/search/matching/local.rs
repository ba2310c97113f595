//! The rows that this node's own keys give.

use seawall_engine::state::Data;
use seawall_search_aggregate::StepCost;
use seawall_search_index::Search;
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::finding::Finding;
use super::loading::{Loaded, RowLoader};
use super::matches::Present;
use super::plan::Plan;
use super::report::Entries;
use super::selection::{Row, Step};
use crate::index::Index;

#[derive(Debug)]
pub struct LocalRows {
    loader: RowLoader,
    finding: Option<Finding>,
    /// The position of the next hit.
    at: usize,
    /// Whether the row that is loaded still matches.
    testing: Option<Box<Search>>,
    /// Whether the backfill had not ended.
    pub is_partial: bool,
}

impl LocalRows {
    pub fn new(plan: &Plan) -> LocalRows {
        LocalRows {
            loader: RowLoader::new(plan),
            finding: None,
            at: plan.selection.skip,
            testing: None,
            is_partial: false,
        }
    }

    pub fn total(&self) -> usize {
        self.finding.as_ref().map_or(0, |it| it.total)
    }

    /// `row` must stay as it is after [`Step::Pending`].
    pub fn next(
        &mut self,
        plan: &Plan,
        index: &mut Index,
        data: Data<'_>,
        row: &mut Row,
        work: &mut Work,
    ) -> Result<Step, Error> {
        loop {
            let step = if self.testing.is_some() {
                self.test(work)?
            } else if !self.prepare(plan, index, data, work)? {
                None
            } else {
                self.advance(plan, Present { index, data, row_bytes_max: plan.row_bytes_max }, row, work)?
            };
            if step.is_some() || work.is_spent() {
                return Ok(step.unwrap_or(Step::Pending));
            }
        }
    }

    /// Brings the index as far as the next step needs it. False if the slice has ended before.
    fn prepare(
        &self,
        plan: &Plan,
        index: &mut Index,
        data: Data<'_>,
        work: &mut Work,
    ) -> Result<bool, Error> {
        match &self.finding {
            None => index.prepare_query(&|first| plan.uses_field_from(first), data, work),
            Some(finding) => {
                Ok(!self.loader.reads_keyspace || finding.hits().is_none() || index.catch_up(data, work))
            }
        }
    }

    fn test(&mut self, work: &mut Work) -> Result<Option<Step>, Error> {
        let Some(found) = self.testing.as_mut().map_or(Ok(None), |it| it.step(work))? else {
            return Ok(None);
        };
        self.testing = None;
        Ok((found.total > 0).then_some(Step::Row))
    }

    fn advance(
        &mut self,
        plan: &Plan,
        present: Present<'_>,
        row: &mut Row,
        work: &mut Work,
    ) -> Result<Option<Step>, Error> {
        self.is_partial |= self.finding.is_none() && present.index.is_backfilling();
        let finding = self.finding.get_or_insert_with(|| Finding::new(plan, present.index));
        let Some(hits) = finding.hits() else { return finding.step(plan, present, work).map(|()| None) };
        let Some(&hit) = hits.get(self.at) else { return Ok(Some(Step::End)) };
        if present.data.may_fetch()
            && self.loader.waits_for_values(plan, (&finding.moment, &hits[self.at..]), present, work)
        {
            return Ok(None);
        }
        self.at += 1;
        let before_units = work.spent_units();
        let loaded = self.loader.load(plan, (&finding.moment, hit), present, row, work)?;
        finding.costs.iter_mut().for_each(|it| it.add_row(work.spent_units() - before_units));
        finding.explanations.iter_mut().for_each(|it| row.explanation = Some(it.take(hit, work)));
        match loaded {
            Loaded::Row => return Ok(Some(Step::Row)),
            Loaded::Changed(search) => self.testing = Some(search),
            Loaded::Gone => {}
        }
        Ok(None)
    }

    /// Empty unless the query is profiled and has begun. `later` are the steps that have taken its rows.
    pub fn profile(&self, plan: &Plan, later: &[StepCost]) -> Entries {
        let Some(finding @ Finding { costs: Some(costs), .. }) = &self.finding else { return Entries::new() };
        costs.entries(plan, finding.total, finding.hits().map_or(0, <[_]>::len), later)
    }

    pub fn held_bytes(&self) -> usize {
        self.finding.as_ref().map_or(0, Finding::held_bytes)
            + self.testing.as_ref().map_or(0, |it| it.held_bytes())
    }
}
