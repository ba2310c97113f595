//! A breadth-first search that keeps its graph. Stateright cannot tell whether an end is reachable from every state.

use std::collections::{HashMap, VecDeque};
use std::fmt::{Debug, Display};
use std::hash::{BuildHasher, Hash};

use foldhash::quality::FixedState;

use crate::report::{Report, Verdict};

/// The error says which property is broken.
pub type Checked = Result<(), &'static str>;

/// The state of all shards and of the network.
pub trait System: Clone + Hash + Display {
    type Event: Copy + Debug;

    /// What may happen next. An event that turns out to change nothing is skipped.
    fn events(&self) -> Vec<Self::Event>;
    /// Lets it happen, and checks the invariants.
    fn apply(&mut self, event: Self::Event) -> Checked;
    /// Whether an event happens sooner or later without a fault, a write or a new job.
    fn is_progress(&self, event: Self::Event) -> bool;
    /// Whether all work has ended: each slot is served without a job, or each request is answered.
    fn is_finished(&self) -> bool;
}

/// A kind of state that a search must reach, with its name.
pub type Goal<S> = (&'static str, fn(&S) -> bool);

pub fn fingerprint(value: &impl Hash) -> u64 {
    FixedState::default().hash_one(value)
}

pub fn demand(holds: bool, otherwise: &'static str) -> Checked {
    holds.then_some(()).ok_or(otherwise)
}

/// States are numbered in the order in which they are found.
struct Search<S: System> {
    start: S,
    numbers: HashMap<u64, u32, FixedState>,
    /// For each state, the one from which it was first reached.
    parents: Vec<Option<(u32, S::Event)>>,
    /// The end and the beginning of each step that is progress.
    progress: Vec<(u32, u32)>,
    finished: Vec<u32>,
    queue: VecDeque<(u32, S)>,
}

/// Explores all states, or those up to the first violation.
pub fn explore<S: System>(start: S, goals: &[Goal<S>]) -> Report {
    let (numbers, parents, progress, finished, queue) = Default::default();
    let mut search = Search { start: start.clone(), numbers, parents, progress, finished, queue };
    search.add(start, None);
    let verdict = search.run(goals.to_vec()).err().unwrap_or(Verdict::Safe);
    Report { states: search.parents.len(), verdict }
}

impl<S: System> Search<S> {
    fn run(&mut self, mut goals: Vec<Goal<S>>) -> Result<(), Verdict> {
        while let Some((number, state)) = self.queue.pop_front() {
            goals.retain(|(_, is_reached)| !is_reached(&state));
            self.finished.extend(state.is_finished().then_some(number));
            state.events().into_iter().try_for_each(|event| self.step(number, state.clone(), event))?;
        }
        match self.first_stuck() {
            Some(stuck) => Err(self.violation("the work can never end", self.parents[stuck])),
            None if goals.is_empty() => Ok(()),
            None => Err(Verdict::Unreached(goals.into_iter().map(|(name, _)| name).collect())),
        }
    }

    fn step(&mut self, from: u32, mut state: S, event: S::Event) -> Result<(), Verdict> {
        let is_progress = state.is_progress(event);
        state.apply(event).map_err(|text| self.violation(text, Some((from, event))))?;
        let to = self.add(state, Some((from, event)));
        self.progress.extend((to != from && is_progress).then_some((to, from)));
        Ok(())
    }

    fn add(&mut self, state: S, parent: Option<(u32, S::Event)>) -> u32 {
        *self.numbers.entry(fingerprint(&state)).or_insert_with(|| {
            let number = self.parents.len() as u32;
            self.parents.push(parent);
            self.queue.push_back((number, state));
            number
        })
    }

    /// A state from which no progress leads to a finished one.
    fn first_stuck(&mut self) -> Option<usize> {
        let mut can_finish = vec![false; self.parents.len()];
        self.progress.sort_unstable();
        while let Some(state) = self.finished.pop() {
            if !std::mem::replace(&mut can_finish[state as usize], true) {
                let steps = &self.progress[self.progress.partition_point(|(to, _)| *to < state)..];
                self.finished.extend(steps.iter().take_while(|(to, _)| *to == state).map(|(_, from)| *from));
            }
        }
        can_finish.iter().position(|can| !can)
    }

    fn violation(&self, text: &'static str, last: Option<(u32, S::Event)>) -> Verdict {
        let steps: Vec<_> = std::iter::successors(last, |(from, _)| self.parents[*from as usize]).collect();
        let mut state = self.start.clone();
        let describe = |(_, event): (u32, S::Event)| {
            _ = state.apply(event);
            format!("{event:?}\n        now {state}")
        };
        let start = format!("at the start: {}", self.start);
        Verdict::Violation {
            text,
            path: [start].into_iter().chain(steps.into_iter().rev().map(describe)).collect(),
        }
    }
}
