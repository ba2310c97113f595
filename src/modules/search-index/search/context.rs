//! What is known about each operator in the segment that is being searched.

use std::ops::Range;
use std::rc::Rc;

use seawall_search_query::schema::TextFields;
use seawall_search_query::work::Work;

use super::lookup::{Inputs, List};
use super::plan::{Operator, OperatorId, Plan, TermSet};
use crate::collections::bitmap::{Bitmap, SparseBitmap};
use crate::segment::Segment;
use crate::segment::dictionary::TermKind;
use crate::segment::postings::{Postings, Reader, visit_some};
use crate::slices::repeat;

/// The rows that an operator is asked about.
pub type Rows = Rc<Bitmap>;

#[derive(Default, Debug)]
pub struct Note {
    /// No more rows than this can match.
    pub estimate: usize,
    /// Its part of [`Inputs::lists`].
    pub lists: Range<usize>,
    /// Of `Operator::Remember`.
    pub matches: SparseBitmap,
}

pub struct Context<'a> {
    pub plan: &'a Plan,
    pub segment: &'a Segment,
    pub inputs: &'a Inputs,
    /// One for each operator.
    pub notes: &'a mut Vec<Note>,
}

impl Context<'_> {
    /// Writes the notes, which must be empty at first.
    pub fn estimate(&mut self, work: &mut Work) -> bool {
        repeat(work, |work| {
            let (id, next_list) = (self.notes.len(), self.notes.last().map_or(0, |note| note.lists.end));
            if let Some(list) =
                self.inputs.lists.get(next_list).filter(|list| list.operator as usize + 1 == id)
                && let Operator::Terms(set) = &self.plan.operators[id - 1]
            {
                let (note, dictionary) =
                    (&mut self.notes[id - 1], self.segment.dictionary(set.selector.kind()));
                note.estimate = note.estimate.saturating_add(dictionary.list(list.term as usize).len());
                note.lists.end += 1;
                return false;
            }
            let Some(operator) = self.plan.operators.get(id) else { return true };
            let estimate = self.estimate_of(operator, work);
            self.notes.push(Note { estimate, lists: next_list..next_list, ..Note::default() });
            false
        })
    }

    fn estimate_of(&self, operator: &Operator, work: &mut Work) -> usize {
        let of = |child: &OperatorId| self.notes[*child].estimate;
        match operator {
            Operator::Nothing | Operator::Terms(_) => 0,
            Operator::Values(test) => self.segment.column(test.field).map_or(0, |column| {
                work.spend(20);
                column.between(test.bounds).map_or(column.rows.len(), |values| values.len())
            }),
            // They cost more than any other test, so they come last.
            Operator::Shapes(test) => {
                self.segment.column(test.field).map_or(0, |_| self.segment.rows.len() + 1)
            }
            Operator::Given(at) => self.inputs.ranges.get(at).map_or(0, Bitmap::len),
            Operator::And(children, _) => children.iter().map(of).min().unwrap_or(0),
            Operator::Or(children) => children.iter().map(of).fold(0, usize::saturating_add),
            Operator::Remember(child) => of(child),
            Operator::Not(_) => self.segment.rows.len(),
            Operator::All(_) | Operator::KnowsField(_) | Operator::Optional(_) => usize::MAX,
        }
    }
}

/// Reads the postings of a [`TermSet`], term by term.
#[derive(Debug)]
pub struct TermCursor {
    kind: TermKind,
    fields: Option<TextFields>,
    within: Rows,
    lists: Range<usize>,
    /// What is left of the current list, and its factor.
    rest: Range<usize>,
    factor: f64,
}

pub struct Posting<'a> {
    pub postings: &'a Postings,
    pub at: usize,
    pub row: u16,
    pub factor: f64,
}

impl TermCursor {
    pub fn new(set: &TermSet, note: &Note, within: Rows) -> TermCursor {
        let lists = note.lists.clone();
        TermCursor { kind: set.selector.kind(), fields: set.fields, within, lists, rest: 0..0, factor: 0.0 }
    }

    /// The list that the last step has read.
    pub fn current_list(&self, context: &Context) -> Option<List> {
        context.inputs.lists.get(self.lists.start.checked_sub(1)?).copied()
    }

    /// Visits some thousand postings at most: those of the wanted rows and fields.
    #[inline]
    pub fn step(
        &mut self,
        context: &Context,
        visit_ns: usize,
        work: &mut Work,
        mut visit: impl FnMut(Posting),
    ) -> bool {
        let dictionary = context.segment.dictionary(self.kind);
        if self.rest.is_empty() {
            let Some(list) = self.lists.next().map(|at| context.inputs.lists[at]) else { return true };
            (self.rest, self.factor) = (dictionary.list(list.term as usize), list.factor);
        }
        let (postings, factor, fields, mut reader) =
            (&dictionary.postings, self.factor, self.fields, Reader::default());
        visit_some((&postings.rows, &mut self.rest), &self.within, visit_ns, work, |at, row| {
            if fields.is_none_or(|fields| reader.usage(postings, at).fields & fields != 0) {
                visit(Posting { postings, at, row, factor });
            }
        });
        self.rest.is_empty() && self.lists.is_empty()
    }
}
