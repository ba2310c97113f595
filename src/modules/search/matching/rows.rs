//! The rows of a query, one by one.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_engine::state::{Data, Rounds};
use seawall_engine::{Call, Failure};
use seawall_search_aggregate::StepCost;
use seawall_search_query::error::Error;
use seawall_search_query::query::Query;
use seawall_search_query::work::Work;

use super::local::LocalRows;
use super::plan::Plan;
use super::report::{Entries, Report};
use super::selection::{Detail, Row, Selection, Step};
use super::shards::Gathering;
use crate::index::{Handle, Index};

const TIMED_OUT: &str = "Timeout limit was reached";
const BACKFILLING: &str = "The index is still being built, so the results may be incomplete";
const MOVING_SLOTS: &str = "Keys are moving between shards, so a key may be missing or counted twice";
const SLOTS_GONE: Failure = Failure::fixed("TRYAGAIN Hash slots have changed their owner during the query");

#[derive(Debug)]
pub struct Rows {
    /// After [`Step::Row`]. Its parts may be taken then.
    pub row: Row,
    plan: Plan,
    handle: Handle,
    local: LocalRows,
    /// Takes the place of `local` in a cluster.
    gathering: Option<Box<Gathering>>,
    began: Option<Monotonic>,
    has_begun: bool,
    /// It began when all keys were here. It would take those that move away for deleted.
    needs_all_slots: bool,
    has_timed_out: bool,
}

impl Rows {
    /// `query` comes from [`QueryOptions::query`](super::QueryOptions::query). One row may take `budget_bytes`.
    pub fn new(
        index: &Index,
        selection: Selection,
        query: Query,
        budget_bytes: usize,
    ) -> Result<Rows, Error> {
        let plan = Plan::new(selection, query, index.definition().clone(), budget_bytes)?;
        let (local, handle) = (LocalRows::new(&plan), index.handle().clone());
        Ok(Rows {
            row: Row::default(),
            plan,
            handle,
            local,
            gathering: None,
            began: None,
            has_begun: false,
            needs_all_slots: false,
            has_timed_out: false,
        })
    }

    /// `index` is that of [`Rows::handle`]. After a row the caller has to see whether the slice is over.
    pub fn next(&mut self, index: &mut Index, data: Data<'_>, work: &mut Work) -> Result<Step, Error> {
        debug_assert!(self.has_begun && *index.handle() == self.handle);
        if self.check_timeout(data)? {
            // It may have done nothing but wait, and an empty result would pass for a true one.
            if index.is_backfilling() && !self.local.is_partial {
                return Err(TIMED_OUT.into());
            }
            return Ok(Step::End);
        }
        match &mut self.gathering {
            Some(gathering) => gathering.next(&self.plan, index, data, &mut self.row, work),
            None => self.local.next(&self.plan, index, data, &mut self.row, work),
        }
    }

    /// Each request that reads rows must call this first. In a cluster it makes them those of all shards.
    pub fn include_shards(&mut self, call: &Call<'_>) -> Result<(), Failure> {
        match (std::mem::replace(&mut self.has_begun, true), call.is_shard_query()) {
            (false, true) => self.needs_all_slots = !call.is_asked_by_shard(),
            (false, false) => self.gathering = Some(Box::new(Gathering::new(call.rounds()?))),
            (true, false) if self.needs_all_slots => return Err(SLOTS_GONE),
            (true, _) => {}
        }
        Ok(())
    }

    pub fn rounds(&mut self) -> Option<&mut Rounds> {
        self.gathering.as_mut().map(|it| &mut it.rounds)
    }

    /// True if the time is over, and `search-on-timeout` says to return what has been found.
    pub fn check_timeout(&mut self, data: Data<'_>) -> Result<bool, Error> {
        let timeout_ms = self.plan.selection.options.timeout_ms;
        if timeout_ms > 0 {
            let began = *self.began.get_or_insert(data.monotonic());
            self.has_timed_out |= data.monotonic() - began >= Duration::from_millis(timeout_ms);
        }
        if self.has_timed_out && data.config().search().fails_on_timeout() {
            Err(TIMED_OUT.into())
        } else {
            Ok(self.has_timed_out)
        }
    }

    /// Each read of a cursor has the whole time.
    pub fn restart_timeout(&mut self) {
        self.began = None;
    }

    /// The number of all matches, once there has been a row or the end.
    pub fn total(&self) -> usize {
        self.gathering.as_ref().and_then(|it| it.summary()).map_or(self.local.total(), |it| it.total)
    }

    pub fn warnings(&self) -> impl Iterator<Item = &'static str> {
        let shards = self.gathering.as_ref().and_then(|it| it.summary());
        let all = [
            (self.has_timed_out, TIMED_OUT),
            (shards.map_or(self.local.is_partial, |it| it.is_backfilling), BACKFILLING),
            (shards.is_some_and(|it| it.is_moving_slots), MOVING_SLOTS),
        ];
        all.into_iter().filter_map(|(applies, text)| applies.then_some(text))
    }

    /// Begins to count costs, before the first row.
    pub fn profile(&mut self, detail: Detail) {
        self.plan.selection.profile = Some(detail);
    }

    /// The profile of this node's keys, and of the steps that have taken their rows.
    pub fn own_profile(&self, later: &[StepCost]) -> Entries {
        self.local.profile(&self.plan, later)
    }

    /// `None` if it has asked no other shards.
    pub fn shard_profiles(&self) -> Option<&[Report]> {
        Some(self.gathering.as_ref()?.summary().map_or(&[], |it| &it.profiles))
    }

    pub fn handle(&self) -> &Handle {
        &self.handle
    }

    pub fn held_bytes(&self) -> usize {
        self.local.held_bytes() + self.gathering.as_ref().map_or(0, |it| it.held_bytes())
    }
}
