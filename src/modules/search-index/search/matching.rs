//! Finds the rows of a segment that match, one operator after the other.
//!
//! An operator is asked about a set of rows, and adds those that it matches to the current output. An intersection asks
//! its rarest child first, and each further child only about the rows that are left.

use std::cmp::Reverse;
use std::mem;
use std::rc::Rc;

use seawall_search_query::work::Work;

use super::context::{Context, Rows, TermCursor};
use super::meters::MatchMeter;
use super::plan::{Operator, OperatorId};
use super::proximity::NearnessTest;
use super::shapes::ShapeScan;
use super::values::ValueScan;
use crate::collections::bitmap::Bitmap;
use crate::slices::repeat;

#[derive(Default, Debug)]
pub struct Matching {
    tasks: Vec<(OperatorId, Task)>,
    output: Bitmap,
    /// The outputs of operators that wait for a child.
    outer_outputs: Vec<Bitmap>,
    remembered_bytes: usize,
    pub meter: Option<Box<MatchMeter>>,
}

#[derive(Debug)]
enum Task {
    Enter(Rows),
    /// With the number of the next child.
    Unite(usize, Rows),
    /// A child has its own output. These children are left, the rarest last.
    Intersect(Vec<OperatorId>),
    /// The only child has its own output.
    Leave(Rows),
    /// A metered operator has its own output. With the meter's clock when it was entered.
    Count(usize),
    Terms(TermCursor),
    Values(ValueScan),
    Shapes(ShapeScan),
    Nearness(Box<NearnessTest>),
    /// With the next row.
    KnowsField(usize, Rows),
}

impl Matching {
    pub fn start(&mut self, root: OperatorId, within: Rows) {
        self.tasks.push((root, Task::Enter(within)));
        self.remembered_bytes = 0;
    }

    pub fn step(&mut self, context: &mut Context, work: &mut Work) -> Option<Bitmap> {
        self.meter.iter_mut().for_each(|it| it.resume(work));
        let is_done = repeat(work, |work| {
            self.tasks.pop().map(|(id, task)| self.run(context, id, task, work)).is_none()
        });
        self.meter.iter_mut().for_each(|it| it.pause(work));
        is_done.then(|| mem::take(&mut self.output))
    }

    fn run(&mut self, context: &mut Context, id: OperatorId, task: Task, work: &mut Work) {
        match (task, &context.plan.operators[id]) {
            (Task::Enter(within), _) => self.enter(context, id, within, work),
            (Task::Unite(at, within), Operator::Or(children)) => {
                if at + 1 < children.len() {
                    self.tasks.push((id, Task::Unite(at + 1, Rc::clone(&within))));
                }
                self.enter(context, children[at], within, work);
            }
            (Task::Intersect(children), _) => {
                let left = self.take_inner_output(work);
                self.intersect(context, id, children, Rc::new(left));
            }
            (Task::Leave(within), _) => self.leave(context, id, within, work),
            (Task::Count(entered_units), _) => self.count(id, entered_units, work),
            (mut task, operator) => {
                if !repeat(work, |work| scan(context, operator, &mut task, &mut self.output, work)) {
                    self.tasks.push((id, task));
                }
            }
        }
    }

    fn enter(&mut self, context: &Context, id: OperatorId, within: Rows, work: &mut Work) {
        if let Some(meter) = &self.meter {
            self.tasks.push((id, Task::Count(meter.now_units(work))));
            self.outer_outputs.push(mem::take(&mut self.output));
        }
        match &context.plan.operators[id] {
            _ if context.notes[id].estimate == 0 => {}
            Operator::Or(_) => self.tasks.push((id, Task::Unite(0, within))),
            Operator::And(children, _) => {
                let mut children = children.clone();
                work.spend(4 * children.len());
                children.sort_unstable_by_key(|child| Reverse(context.notes[*child].estimate));
                self.intersect(context, id, children, within);
            }
            Operator::Not(child) | Operator::Optional(child) | Operator::Remember(child) => {
                self.ask_child((id, Task::Leave(Rc::clone(&within))), *child, within);
            }
            _ => self.enter_leaf(context, id, within, work),
        }
    }

    fn enter_leaf(&mut self, context: &Context, id: OperatorId, within: Rows, work: &mut Work) {
        work.spend(within.pass_units());
        self.output.reserve_for(&within);
        let task = match &context.plan.operators[id] {
            Operator::Terms(set) => Task::Terms(TermCursor::new(set, &context.notes[id], within)),
            Operator::Values(test) => {
                let Some(column) = context.segment.column(test.field) else { return };
                Task::Values(ValueScan::new(test, column, within, work))
            }
            Operator::Shapes(_) => Task::Shapes(ShapeScan::new(within)),
            Operator::KnowsField(_) => Task::KnowsField(0, within),
            Operator::Given(at) => {
                return self.output.add_all(within.intersection(&context.inputs.ranges[at].to_sparse()));
            }
            Operator::All(_) => return self.output.add_all(Rc::unwrap_or_clone(within)),
            _ => return,
        };
        self.tasks.push((id, task));
    }

    fn ask_child(&mut self, then: (OperatorId, Task), child: OperatorId, within: Rows) {
        self.outer_outputs.push(mem::take(&mut self.output));
        self.tasks.extend([then, (child, Task::Enter(within))]);
    }

    fn take_inner_output(&mut self, work: &mut Work) -> Bitmap {
        work.spend(self.output.pass_units());
        mem::replace(&mut self.output, self.outer_outputs.pop().unwrap_or_default())
    }

    fn intersect(&mut self, context: &Context, id: OperatorId, mut children: Vec<OperatorId>, left: Rows) {
        match (children.pop(), &context.plan.operators[id]) {
            _ if left.is_empty() => {}
            (Some(child), Operator::And(_, None)) if children.is_empty() => {
                self.tasks.push((child, Task::Enter(left)))
            }
            (Some(child), _) => self.ask_child((id, Task::Intersect(children)), child, left),
            (None, Operator::And(_, Some(nearness))) => {
                self.tasks.push((id, Task::Nearness(Box::new(NearnessTest::new(nearness, left)))));
            }
            (None, _) => {}
        }
    }

    fn leave(&mut self, context: &mut Context, id: OperatorId, within: Rows, work: &mut Work) {
        let inner = self.take_inner_output(work);
        work.spend(2 * within.pass_units());
        self.output.add_all(match context.plan.operators[id] {
            Operator::Not(_) => within.without(&inner),
            Operator::Optional(_) => Rc::unwrap_or_clone(within),
            _ => {
                context.notes[id].matches = inner.to_sparse();
                self.remembered_bytes += context.notes[id].matches.memory_bytes();
                inner
            }
        });
    }

    /// The clock stands still while the outputs are joined, since only a profile needs that.
    fn count(&mut self, id: OperatorId, entered_units: usize, work: &mut Work) {
        let Some(mut meter) = self.meter.take() else { return };
        meter.tallies[id].units += meter.now_units(work) - entered_units;
        meter.pause(work);
        let inner = self.take_inner_output(work);
        meter.tallies[id].matches += inner.len();
        self.output.add_all(inner);
        meter.resume(work);
        self.meter = Some(meter);
    }

    pub fn held_bytes(&self) -> usize {
        let test_bytes =
            if let Some((_, Task::Nearness(test))) = self.tasks.last() { test.held_bytes() } else { 0 };
        let outputs = self.outer_outputs.iter().chain([&self.output]);
        let meter_bytes = self.meter.as_ref().map_or(0, |it| size_of_val(&it.tallies[..]));
        meter_bytes + test_bytes + self.remembered_bytes + outputs.map(Bitmap::memory_bytes).sum::<usize>()
    }
}

/// Goes on with a task that asks no child.
fn scan(
    context: &Context,
    operator: &Operator,
    task: &mut Task,
    output: &mut Bitmap,
    work: &mut Work,
) -> bool {
    match (task, operator) {
        (Task::Terms(cursor), _) => cursor.step(context, 3, work, |it| output.insert(it.row)),
        (Task::Values(scan), Operator::Values(test)) => {
            context.segment.column(test.field).is_none_or(|column| scan.step(test, column, output, work))
        }
        (Task::Shapes(scan), Operator::Shapes(test)) => {
            context.segment.column(test.field).is_none_or(|column| scan.step(test, column, output, work))
        }
        (Task::Nearness(test), Operator::And(_, Some(nearness))) => {
            test.step(context, nearness, output, work)
        }
        (Task::KnowsField(next, within), Operator::KnowsField(field)) => {
            let Some(row) = within.first_from(*next) else { return true };
            if usize::from(context.segment.row(row).field_count) > *field {
                output.insert(row);
            }
            *next = usize::from(row) + 1;
            false
        }
        _ => unreachable!("a task is made for its operator"),
    }
}
