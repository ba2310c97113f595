//! Scores the matches of a segment, term by term. So each row's sum is in the order of the query.

use std::mem;
use std::ops::Range;
use std::rc::Rc;

use seawall_search_query::work::Work;

use super::context::{Context, Rows, TermCursor};
use super::leaves::{Leaves, Visit};
use super::plan::Plan;
use super::proximity::Distances;
use super::scorer::{Formula, Scorer, canonical};
use crate::collections::bytes_of;
use crate::segment::Segment;
use crate::segment::postings::{Reader, visit_some};
use crate::slices::{repeat, take_chunk};

const TERM_NS: usize = 8;

#[derive(Default, Debug)]
pub struct Scoring {
    matches: Matches,
    leaves: Leaves,
    task: Option<Task>,
    layer: Layer,
    /// For DISMAX, those of the unions and intersections around the current one.
    outer_layers: Vec<Layer>,
    /// For each match, the sum of its squared distances. Empty if the scorer needs none.
    squares: Vec<u64>,
    /// The matches whose sums are not yet scores.
    unfinished: Range<usize>,
}

/// Numbers the matches from 0, so that scores take memory only for them.
#[derive(Default, Debug)]
struct Matches {
    set: Rows,
    rows: Vec<u16>,
    /// For each 64 rows that have a match, the number of the first.
    firsts: Vec<u16>,
    /// The lengths of their documents. They are read in one short loop, in which the waits for memory overlap.
    lengths: Vec<u32>,
}

impl Matches {
    /// True if it had all of them.
    #[inline]
    fn read_lengths(&mut self, segment: &Segment, work: &mut Work) -> bool {
        let mut rest = self.lengths.len()..self.rows.len();
        if rest.is_empty() {
            return true;
        }
        self.lengths.extend(self.rows[take_chunk(&mut rest, 1, work)].iter().map(|row| segment.length(*row)));
        false
    }

    #[inline]
    fn number(&self, row: u16) -> usize {
        usize::from(self.firsts[usize::from(row / 64)]) + self.set.rank_in_word(row)
    }
}

/// A value for each match.
#[derive(Default, Debug)]
struct Layer {
    values: Vec<f64>,
    takes_maximum: bool,
}

impl Layer {
    #[inline]
    fn add(&mut self, at: usize, score: f64) {
        let value = &mut self.values[at];
        *value = if self.takes_maximum { value.max(score) } else { *value + score };
    }
}

#[derive(Debug)]
enum Task {
    Distances(Box<Distances>),
    Terms(TermCursor),
    Constant { weight: f64, within: Rows, rest: Range<usize> },
}

impl Scoring {
    pub fn start(&mut self, plan: &Plan, formula: Option<&Formula>, set: Rows, work: &mut Work) {
        work.spend(set.pass_units() + set.len() / 4);
        self.matches.rows = set.to_vec();
        self.matches.lengths.clear();
        self.layer.values.clear();
        self.layer.values.resize(set.len(), 0.0);
        self.unfinished = 0..set.len();
        if formula.is_some_and(|it| it.scorer != Scorer::DocScore) {
            self.start_terms(plan, set);
        }
    }

    fn start_terms(&mut self, plan: &Plan, set: Rows) {
        let Matches { rows, firsts, .. } = &mut self.matches;
        firsts.resize(rows.last().map_or(0, |last| usize::from(last / 64) + 1), 0);
        rows.iter().enumerate().rev().for_each(|(at, row)| firsts[usize::from(row / 64)] = at as u16);
        if plan.spread.is_some() {
            self.squares = vec![0; set.len()];
            self.task = Some(Task::Distances(Box::new(Distances::new(Rc::clone(&set)))));
        }
        self.leaves.start(plan.root(), Rc::clone(&set));
        self.matches.set = set;
    }

    pub fn step(&mut self, context: &Context, formula: &Formula, work: &mut Work) -> bool {
        repeat(work, |work| {
            if self.matches.read_lengths(context.segment, work) && self.run_task(context, formula, work) {
                let Some(visit) = self.leaves.next(context, work) else {
                    self.task = None;
                    return self.finish_some(context, formula, work);
                };
                self.task = self.task_for(visit, formula, work);
            }
            false
        })
    }

    fn task_for(&mut self, visit: Visit, formula: &Formula, work: &mut Work) -> Option<Task> {
        let len = self.matches.rows.len();
        match visit {
            Visit::Terms(_, cursor) => return Some(Task::Terms(cursor)),
            Visit::Constant(_, weight, within) => {
                return Some(Task::Constant { weight, within, rest: 0..len });
            }
            Visit::Open { is_union } if formula.scorer == Scorer::DisMax => {
                let inner = Layer { values: vec![0.0; len], takes_maximum: is_union };
                self.outer_layers.push(mem::replace(&mut self.layer, inner));
            }
            Visit::Close => {
                let inner = mem::replace(&mut self.layer, self.outer_layers.pop()?);
                inner.values.iter().enumerate().for_each(|(at, score)| self.layer.add(at, *score));
            }
            _ => return None,
        }
        work.spend(len / 8);
        None
    }

    fn run_task(&mut self, context: &Context, formula: &Formula, work: &mut Work) -> bool {
        let (matches, mut reader) = (&self.matches, Reader::default());
        match (&mut self.task, &context.plan.spread) {
            (Some(Task::Terms(cursor)), _) => cursor.step(context, TERM_NS, work, |it| {
                let (at, frequency) = (matches.number(it.row), reader.usage(it.postings, it.at).frequency);
                self.layer.add(at, formula.term_score(it.factor, frequency, matches.lengths[at]));
            }),
            (Some(Task::Constant { weight, within, rest }), _) => {
                visit_some((&matches.rows, rest), within, TERM_NS, work, |at, _| {
                    self.layer.add(at, formula.term_score(*weight, 1, matches.lengths[at]));
                });
                rest.start == rest.end
            }
            (Some(Task::Distances(distances)), Some(spread)) => {
                distances.step(context, spread, work, |row, distance| {
                    let sum = &mut self.squares[matches.number(row)];
                    *sum = sum.saturating_add(u64::from(distance).pow(2));
                })
            }
            _ => true,
        }
    }

    fn finish_some(&mut self, context: &Context, formula: &Formula, work: &mut Work) -> bool {
        let default = default_spread(context.plan);
        if formula.scorer == Scorer::Bm25Std
            && let [score] = context.segment.scores[..]
        {
            let sums = &mut self.layer.values[take_chunk(&mut self.unfinished, 1, work)];
            sums.iter_mut().for_each(|sum| *sum = canonical(*sum * score));
            return self.unfinished.is_empty();
        }
        for at in
            take_chunk(&mut self.unfinished, if formula.scorer == Scorer::Bm25Std { 2 } else { 15 }, work)
        {
            let spread = self.measured_spread(at).unwrap_or(default);
            let value = &mut self.layer.values[at];
            *value = formula.row_score(*value, spread, context.segment, self.matches.rows[at]);
        }
        self.unfinished.is_empty()
    }

    #[inline]
    fn measured_spread(&self, at: usize) -> Option<u32> {
        self.squares.get(at).filter(|sum| **sum > 0).map(|sum| sum.isqrt() as u32)
    }

    /// What some scorers divide the score of the match with this number by.
    pub fn spread(&self, plan: &Plan, at: usize) -> u32 {
        self.measured_spread(at).unwrap_or(default_spread(plan))
    }

    /// The matches and their scores.
    pub fn results(&self) -> (&[u16], &[f64]) {
        (&self.matches.rows, &self.layer.values)
    }

    pub fn held_bytes(&self) -> usize {
        let task_bytes = if let Some(Task::Distances(it)) = &self.task { it.held_bytes() } else { 0 };
        let layer_bytes = (1 + self.outer_layers.len()) * bytes_of(&self.layer.values);
        task_bytes
            + layer_bytes
            + bytes_of(&self.squares)
            + bytes_of(&self.matches.rows)
            + bytes_of(&self.matches.lengths)
    }
}

fn default_spread(plan: &Plan) -> u32 {
    plan.spread.as_ref().map_or(1, |it| it.default)
}
