//! Visits the leaves of a plan in the order of the query, each with the rows in which all its ancestors match.

use std::rc::Rc;

use seawall_search_query::work::Work;

use super::context::{Context, Rows, TermCursor};
use super::plan::{Operator, OperatorId, ValueTest};
use crate::segment::dictionary::TermKind;

#[derive(Default, Debug)]
pub struct Leaves {
    /// Each operator with the number of its next child, once it has been entered.
    stack: Vec<(OperatorId, Option<usize>, Rows)>,
}

#[derive(Debug)]
pub enum Visit {
    Terms(TermKind, TermCursor),
    /// A leaf that matches all of these rows, with its weight.
    Constant(OperatorId, f64, Rows),
    /// The start of a union or an intersection.
    Open {
        is_union: bool,
    },
    Close,
    Nothing,
}

impl Leaves {
    /// The operator has been matched against these rows. It matches them all, or is a child of a union.
    pub fn start(&mut self, id: OperatorId, rows: Rows) {
        self.stack.push((id, None, rows));
    }

    pub fn next(&mut self, context: &Context, work: &mut Work) -> Option<Visit> {
        let (id, next_child, rows) = self.stack.pop()?;
        let (Some(at), Operator::And(children, _) | Operator::Or(children)) =
            (next_child, &context.plan.operators[id])
        else {
            return Some(self.enter(context, id, rows, work));
        };
        let Some(child) = children.get(at) else { return Some(Visit::Close) };
        self.stack.push((id, Some(at + 1), Rc::clone(&rows)));
        Some(self.enter(context, *child, rows, work))
    }

    fn enter(&mut self, context: &Context, id: OperatorId, rows: Rows, work: &mut Work) -> Visit {
        let (operator, note) = (&context.plan.operators[id], &context.notes[id]);
        match operator {
            _ if note.estimate == 0 || rows.is_empty() => {}
            Operator::Terms(set) => {
                return Visit::Terms(set.selector.kind(), TermCursor::new(set, note, rows));
            }
            Operator::All(weight) | Operator::Values(ValueTest { weight: Some(weight), .. }) => {
                return Visit::Constant(id, *weight, rows);
            }
            Operator::And(..) | Operator::Or(_) => {
                self.stack.push((id, Some(0), rows));
                return Visit::Open { is_union: matches!(operator, Operator::Or(_)) };
            }
            Operator::Optional(child) => self.start(*child, rows),
            Operator::Remember(child) => {
                work.spend(rows.pass_units());
                self.start(*child, Rc::new(rows.intersection(&note.matches)));
            }
            _ => {}
        }
        Visit::Nothing
    }
}
