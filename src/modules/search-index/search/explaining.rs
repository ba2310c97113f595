//! Explains the scores of a segment's matches. It visits the same leaves as scoring, and keeps what each adds to each row.

use std::collections::BTreeMap;
use std::mem;
use std::rc::Rc;

use seawall_search_query::document::DocId;
use seawall_search_query::schema::Definition;
use seawall_search_query::work::Work;

use super::context::{Context, Rows, TermCursor};
use super::explanation::{Explanation, Leaf};
use super::labels;
use super::leaves::{Leaves, Visit};
use super::plan::{Operator, OperatorId, Plan};
use super::scorer::{Formula, Scorer};
use super::scoring::Scoring;
use crate::collections::bytes_of;
use crate::segment::dictionary::TermKind;
use crate::segment::postings::Reader;
use crate::slices::repeat;

/// A line has several numbers to spell.
const LINE_UNITS: usize = 100;
const POSTING_NS: usize = 8;

#[derive(Debug)]
pub struct Explaining {
    pub explanations: BTreeMap<DocId, Explanation>,
    definition: Rc<Definition>,
    leaves: Leaves,
    /// The innermost union or intersection, or the whole query.
    group: Group,
    outer_groups: Vec<Group>,
    /// A group that has ended, and whose rows are moving to the one around it.
    closed: Group,
    cursor: Option<(TermKind, TermCursor)>,
    leaf: Leaf,
    /// The rows of `leaf` that have no line yet, with their frequencies.
    postings: Vec<(u16, u32)>,
    finished_matches: usize,
    line_bytes: usize,
}

#[derive(Default, Debug)]
struct Group {
    parts_by_row: BTreeMap<u16, Vec<Explanation>>,
    takes_maximum: bool,
}

impl Explaining {
    pub fn new(definition: Rc<Definition>) -> Explaining {
        let (explanations, leaves, group, outer_groups, closed, leaf, postings) = Default::default();
        Explaining {
            explanations,
            definition,
            leaves,
            group,
            outer_groups,
            closed,
            cursor: None,
            leaf,
            postings,
            finished_matches: 0,
            line_bytes: 0,
        }
    }

    pub fn start(&mut self, plan: &Plan, scorer: Option<Scorer>, matches: Rows) {
        self.finished_matches = 0;
        if !matches!(scorer, None | Some(Scorer::DocScore | Scorer::Hamming)) {
            self.leaves.start(plan.root(), matches);
        }
    }

    /// `scoring` has ended for the same matches.
    pub fn step(&mut self, context: &Context, formula: &Formula, scoring: &Scoring, work: &mut Work) -> bool {
        repeat(work, |work| {
            if let Some((row, frequency)) = self.postings.pop() {
                self.add(
                    row,
                    Explanation::of_leaf(formula, &self.leaf, frequency, context.segment.length(row)),
                    work,
                );
            } else if let Some((row, parts)) = self.closed.parts_by_row.pop_first() {
                self.close(row, parts, work);
            } else if let Some((kind, cursor)) = self.cursor.take() {
                self.read_postings(context, kind, cursor, work);
            } else if let Some(visit) = self.leaves.next(context, work) {
                self.visit(visit, context.plan, formula.scorer, work);
            } else {
                return self.finish_match(context, formula, scoring, work);
            }
            false
        })
    }

    fn add(&mut self, row: u16, part: Explanation, work: &mut Work) {
        work.spend(LINE_UNITS);
        self.line_bytes += part.own_bytes();
        self.group.parts_by_row.entry(row).or_default().push(part);
    }

    fn close(&mut self, row: u16, parts: Vec<Explanation>, work: &mut Work) {
        // A single part moves up, and is counted again there.
        if let [only] = &parts[..] {
            self.line_bytes -= only.own_bytes();
        }
        self.add(row, Explanation::of_group(parts, self.closed.takes_maximum), work);
    }

    fn visit(&mut self, visit: Visit, plan: &Plan, scorer: Scorer, work: &mut Work) {
        match visit {
            Visit::Terms(kind, cursor) => self.cursor = Some((kind, cursor)),
            Visit::Constant(id, weight, rows) => {
                work.spend(rows.pass_units() + rows.len() / 4);
                self.leaf = Leaf { name: self.constant_name(plan, id), weight, factor: weight };
                self.postings.extend(rows.to_vec().into_iter().map(|row| (row, 1)));
            }
            Visit::Open { is_union } => {
                let inner = Group { takes_maximum: is_union && scorer == Scorer::DisMax, ..Group::default() };
                self.outer_groups.push(mem::replace(&mut self.group, inner));
            }
            Visit::Close => {
                self.closed = mem::replace(&mut self.group, self.outer_groups.pop().unwrap_or_default())
            }
            Visit::Nothing => {}
        }
    }

    fn constant_name(&self, plan: &Plan, id: OperatorId) -> String {
        let Operator::Values(test) = &plan.operators[id] else { return "*".into() };
        format!("@{}", labels::field(&self.definition, test.field))
    }

    /// A step of a cursor stays within one term.
    fn read_postings(&mut self, context: &Context, kind: TermKind, mut cursor: TermCursor, work: &mut Work) {
        let mut reader = Reader::default();
        let is_done = cursor.step(context, POSTING_NS, work, |it| {
            self.postings.push((it.row, reader.usage(it.postings, it.at).frequency))
        });
        if let Some(list) = cursor.current_list(context).filter(|_| !self.postings.is_empty())
            && let Operator::Terms(set) = &context.plan.operators[list.operator as usize]
        {
            let term = context.segment.dictionary(kind).terms.get(list.term as usize);
            let name = labels::term_with_field(&self.definition, kind, term);
            self.leaf = Leaf { name, weight: set.weight, factor: list.factor };
        }
        self.cursor = (!is_done).then_some((kind, cursor));
    }

    /// True if no match was left.
    fn finish_match(
        &mut self,
        context: &Context,
        formula: &Formula,
        scoring: &Scoring,
        work: &mut Work,
    ) -> bool {
        let Some(&row) = scoring.results().0.get(self.finished_matches) else { return true };
        let parts = self.group.parts_by_row.remove(&row).unwrap_or_default();
        let spread = scoring.spread(context.plan, self.finished_matches);
        let whole = Explanation::of_row(formula, parts, spread, (context.segment, row));
        work.spend(LINE_UNITS);
        (self.finished_matches, self.line_bytes) =
            (self.finished_matches + 1, self.line_bytes + whole.own_bytes());
        self.explanations.insert(context.segment.row(row).doc, whole);
        false
    }

    pub fn held_bytes(&self) -> usize {
        self.line_bytes + bytes_of(&self.postings)
    }
}
