//! Moves one row at a time through the stages. A slice can end between any two of them.

use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use crate::expression::Expression;
use crate::grouping::Grouper;
use crate::row::{self, Progress, Row};
use crate::sorter::Sorter;
use crate::value::Value;

/// A step whose properties are positions in a row.
#[derive(Debug)]
pub(crate) enum Stage {
    Apply {
        expression: Expression,
        positions: Vec<usize>,
        target: usize,
    },
    Filter {
        expression: Expression,
        positions: Vec<usize>,
        dropped: usize,
    },
    Limit {
        skip: usize,
        left: usize,
        ends_early: bool,
    },
    Sort(Sorter),
    /// `width` is that of the rows after it.
    Group {
        grouper: Grouper,
        width: usize,
    },
}

/// What a step has done, for FT.PROFILE.
#[derive(Clone, Copy, Debug)]
pub struct StepCost {
    /// The name of RediSearch's result processor.
    pub name: &'static str,
    /// The rows that it has passed on.
    pub rows: usize,
    /// Units of [`Work`].
    pub units: usize,
}

impl StepCost {
    fn of(stage: &Stage) -> StepCost {
        let name = match stage {
            Stage::Apply { .. } => "Projector",
            Stage::Filter { .. } => "Filter",
            Stage::Limit { .. } => "Pager/Limiter",
            Stage::Sort(_) => "Sorter",
            Stage::Group { .. } => "Grouper",
        };
        StepCost { name, rows: 0, units: 0 }
    }
}

/// The running steps of a request.
#[derive(Debug)]
pub struct Pipeline {
    stages: Vec<Stage>,
    row: Row,
    /// The stage that the row comes to next, if a row is on its way.
    at: Option<usize>,
    /// The stage that has taken all its rows and now gives rows. At first they come from the caller.
    producer: Option<usize>,
    /// The producer has no more rows, or a LIMIT wants no more.
    is_exhausted: bool,
    /// One for each stage if it is profiled, and else empty.
    costs: Vec<StepCost>,
}

impl Pipeline {
    pub(crate) fn new(stages: Vec<Stage>, width: usize) -> Pipeline {
        Pipeline {
            stages,
            row: vec![None; width],
            at: None,
            producer: None,
            is_exhausted: false,
            costs: Vec::new(),
        }
    }

    /// Begins to count the costs of its steps.
    pub fn profile(&mut self) {
        self.costs = self.stages.iter().map(StepCost::of).collect();
    }

    /// What has been counted since [`Pipeline::profile`].
    pub fn costs(&self) -> &[StepCost] {
        &self.costs
    }

    /// Works until it has the next [row](Pipeline::row). `source` has to set all inputs of the plan in the row that it gets.
    pub fn next(
        &mut self,
        mut source: impl FnMut(&mut [Option<Value>], &mut Work) -> Result<Progress, Error>,
        work: &mut Work,
    ) -> Result<Progress, Error> {
        loop {
            work.spend(1);
            match self.at.take() {
                Some(at) if at == self.stages.len() => return Ok(Progress::Row),
                Some(at) => {
                    let before_units = work.spent_units();
                    self.at = self.process(at, work)?;
                    self.count(at, self.at > Some(at), before_units, work);
                }
                None => match self.produce(&mut source, work)? {
                    Progress::Row => self.at = Some(self.first_consumer()),
                    Progress::End if self.advance_producer() => {}
                    other => return Ok(other),
                },
            }
            if work.is_spent() {
                return Ok(Progress::Pending);
            }
        }
    }

    /// The row that [`Pipeline::next`] has announced.
    pub fn row(&self) -> &[Option<Value>] {
        &self.row
    }

    /// The number of documents, or of the last groups, less the rows that filters have dropped from them so far.
    pub fn total(&self, documents: usize) -> usize {
        self.stages.iter().fold(documents, |total, stage| match stage {
            Stage::Group { grouper, .. } => grouper.count(),
            Stage::Filter { dropped, .. } => total.saturating_sub(*dropped),
            _ => total,
        })
    }

    /// Bytes that it has allocated.
    pub fn held_bytes(&self) -> usize {
        let stage_bytes = |stage: &Stage| match stage {
            Stage::Apply { expression, .. } | Stage::Filter { expression, .. } => expression.memory_bytes(),
            Stage::Limit { .. } => 0,
            Stage::Sort(sorter) => sorter.held_bytes(),
            Stage::Group { grouper, .. } => grouper.held_bytes(),
        };
        size_of_val(&self.stages[..])
            + row::heap_bytes(&self.row)
            + self.stages.iter().map(stage_bytes).sum::<usize>()
    }

    /// Frees a part, and says whether all is free. It gives no rows afterwards.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        (self.row, self.at, self.is_exhausted) = (Row::new(), None, true);
        while let Some(stage) = self.stages.last_mut() {
            let had_more = match stage {
                Stage::Sort(sorter) => sorter.take_row(&mut Row::new(), work) == Progress::Row,
                Stage::Group { grouper, .. } => grouper.free_one(work),
                _ => false,
            };
            if !had_more {
                self.stages.pop();
            } else if work.is_spent() {
                return false;
            }
        }
        true
    }

    #[inline]
    fn count(&mut self, at: usize, has_passed_row: bool, before_units: usize, work: &Work) {
        if let Some(cost) = self.costs.get_mut(at) {
            cost.rows += usize::from(has_passed_row);
            cost.units += 1 + work.spent_units() - before_units;
        }
    }

    #[inline]
    fn first_consumer(&self) -> usize {
        self.producer.map_or(0, |at| at + 1)
    }

    fn produce(
        &mut self,
        source: &mut impl FnMut(&mut [Option<Value>], &mut Work) -> Result<Progress, Error>,
        work: &mut Work,
    ) -> Result<Progress, Error> {
        if self.is_exhausted {
            return Ok(Progress::End);
        }
        work.spend(self.row.len());
        let Some(at) = self.producer else { return source(&mut self.row, work) };
        let before_units = work.spent_units();
        let progress = self.take_held_row(at, work);
        self.count(at, progress == Progress::Row, before_units, work);
        Ok(progress)
    }

    fn take_held_row(&mut self, at: usize, work: &mut Work) -> Progress {
        match &mut self.stages[at] {
            Stage::Sort(sorter) => sorter.take_row(&mut self.row, work),
            Stage::Group { grouper, width } => {
                let progress = grouper.take_row(&mut self.row, work);
                self.row.resize(*width, None);
                progress
            }
            _ => Progress::End,
        }
    }

    /// Makes the next stage that holds rows the producer, and says whether there is one.
    fn advance_producer(&mut self) -> bool {
        let holds_rows = |at: &usize| matches!(self.stages[*at], Stage::Sort(_) | Stage::Group { .. });
        let next = (self.first_consumer()..self.stages.len()).find(holds_rows);
        self.producer = next.or(self.producer);
        self.is_exhausted = next.is_none();
        next.is_some()
    }

    /// Gives the row to a stage, and returns the stage that it comes to next.
    #[inline]
    fn process(&mut self, at: usize, work: &mut Work) -> Result<Option<usize>, Error> {
        let passes = match &mut self.stages[at] {
            Stage::Apply { expression, positions, target } => {
                self.row[*target] = Some(expression.evaluate(&self.row, positions, work)?);
                true
            }
            Stage::Filter { expression, positions, dropped } => {
                let passes = expression.evaluate(&self.row, positions, work)?.is_true();
                *dropped += usize::from(!passes);
                passes
            }
            Stage::Limit { skip, left, ends_early } => {
                let passes = !count_down(skip) && count_down(left);
                self.is_exhausted |= *ends_early && *left == 0;
                passes
            }
            Stage::Sort(sorter) => {
                sorter.add(&self.row, work);
                false
            }
            Stage::Group { grouper, .. } => return Ok((!grouper.add(&self.row, work)?).then_some(at)),
        };
        Ok(passes.then_some(at + 1))
    }
}

/// Subtracts one unless it is zero, and says whether it did.
fn count_down(count: &mut usize) -> bool {
    count.checked_sub(1).map(|less| *count = less).is_some()
}
