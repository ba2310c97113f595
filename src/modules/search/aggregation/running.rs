//! An aggregation that has begun. A reply or a cursor owns it.

use std::slice;

use seawall_engine::state::Data;
use seawall_search_aggregate::{Pipeline, Plan, Progress, Step, StepCost, Value};
use seawall_search_query::error::Error;
use seawall_search_query::schema::Definition;
use seawall_search_query::work::Work;

use super::feed::{Feed, Property};
use super::fusion::{Fusion, PART_NAMES};
use crate::index::{Handle, Index};
use crate::matching::{Detail, Rows};

/// The given properties are the first ones of its rows.
pub fn plan(
    steps: Vec<Step>,
    definition: &Definition,
    given: &[Property],
    counts_all: bool,
) -> Result<Plan, Error> {
    let names: Vec<_> = given.iter().map(|(_, name)| name.clone()).collect();
    Plan::new(steps, definition, &names, counts_all)
}

/// Where the first step gets its rows.
#[derive(Debug)]
pub enum Documents {
    Matches(Box<Feed>),
    Fused(Box<Fusion>),
}

#[derive(Debug)]
pub struct Aggregation {
    documents: Documents,
    pipeline: Pipeline,
    /// The properties that a reply shows, with their positions.
    shown: Vec<(usize, Value)>,
    /// The position of what `LOAD *` gives, and the sorted names that replace fields of it.
    whole: Option<(usize, Vec<Value>)>,
}

impl Aggregation {
    pub fn new(documents: Documents, plan: Plan) -> Aggregation {
        let names = plan.names.iter().enumerate();
        let shown: Vec<_> = names.filter_map(|(at, name)| Some((at, Value::text(name.as_ref()?)))).collect();
        let mut whole = plan.whole.map(|at| (at, Vec::from_iter(shown.iter().map(|it| it.1.clone()))));
        whole.iter_mut().for_each(|(_, names)| names.sort());
        Aggregation { documents, pipeline: plan.pipeline, shown, whole }
    }

    /// Works until it has the next row. `index` is that of [`Aggregation::handle`].
    pub fn next(&mut self, index: &mut Index, data: Data<'_>, work: &mut Work) -> Result<Progress, Error> {
        match &mut self.documents {
            Documents::Matches(feed) => {
                self.pipeline.next(|row, work| feed.next(index, data, row, work), work)
            }
            Documents::Fused(fusion) => {
                self.pipeline.next(|row, work| fusion.next(index, data, row, work), work)
            }
        }
    }

    /// The names and values of the row that [`Aggregation::next`] has announced.
    pub fn fields(&self) -> impl DoubleEndedIterator<Item = [&Value; 2]> {
        let row = self.pipeline.row();
        let (whole, replaced) = match self.whole.as_ref().map(|(at, names)| (&row[*at], names)) {
            Some((Some(Value::List(whole)), names)) => (whole.as_chunks().0, &names[..]),
            _ => Default::default(),
        };
        let rest = whole.iter().filter(|[name, _]| replaced.binary_search(name).is_err());
        self.shown
            .iter()
            .filter_map(|(at, name)| Some([name, row[*at].as_ref()?]))
            .chain(rest.map(<[_; 2]>::each_ref))
    }

    pub fn total(&self) -> usize {
        self.pipeline.total(match &self.documents {
            Documents::Matches(feed) => feed.rows.total(),
            Documents::Fused(fusion) => fusion.total,
        })
    }

    /// Fails if the time is over, also while no documents are being read. If `search-on-timeout` says to return what has
    /// been found, only the reading of documents ends early.
    pub fn check_timeout(&mut self, data: Data<'_>) -> Result<(), Error> {
        let first = match &mut self.documents {
            Documents::Matches(feed) => feed,
            Documents::Fused(fusion) => &mut fusion.feeds[0],
        };
        if data.config().search().fails_on_timeout() {
            first.rows.check_timeout(data).map(drop)
        } else {
            Ok(())
        }
    }

    pub fn warnings(&self) -> Vec<String> {
        if let [feed] = self.feeds() {
            return feed.rows.warnings().map(String::from).collect();
        }
        let parts = self.feeds().iter().zip(PART_NAMES);
        parts.flat_map(|(feed, part)| feed.rows.warnings().map(move |it| format!("{it} ({part})"))).collect()
    }

    /// The query that is being read, or was read last.
    pub fn rows_mut(&mut self) -> &mut Rows {
        match &mut self.documents {
            Documents::Matches(feed) => &mut feed.rows,
            Documents::Fused(fusion) => &mut fusion.current().rows,
        }
    }

    /// Begins to count costs, before the first row.
    pub fn profile(&mut self, detail: Detail) {
        self.pipeline.profile();
        self.feeds_mut().iter_mut().for_each(|it| it.rows.profile(detail));
    }

    /// Its one or two queries, and the costs of the steps behind them.
    pub fn costs(&self) -> (Vec<&Rows>, &[StepCost]) {
        (self.feeds().iter().map(|it| &it.rows).collect(), self.pipeline.costs())
    }

    pub fn handle(&self) -> &Handle {
        self.feeds()[0].rows.handle()
    }

    pub fn held_bytes(&self) -> usize {
        let fused = if let Documents::Fused(fusion) = &self.documents { fusion.entries_bytes } else { 0 };
        let feeds = self.feeds().iter().map(|feed| size_of::<Feed>() + feed.rows.held_bytes());
        let names = self.shown.iter().map(|it| size_of_val(it) + it.1.heap_bytes());
        fused + feeds.chain(names).sum::<usize>() + self.pipeline.held_bytes()
    }

    /// True if the rest can be dropped at once.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        self.pipeline.free_step(work)
            && match &mut self.documents {
                Documents::Matches(_) => true,
                Documents::Fused(fusion) => fusion.free_step(work),
            }
    }

    pub fn feeds_mut(&mut self) -> &mut [Feed] {
        match &mut self.documents {
            Documents::Matches(feed) => slice::from_mut(feed),
            Documents::Fused(fusion) => &mut fusion.feeds,
        }
    }

    fn feeds(&self) -> &[Feed] {
        match &self.documents {
            Documents::Matches(feed) => slice::from_ref(feed),
            Documents::Fused(fusion) => &fusion.feeds,
        }
    }
}
