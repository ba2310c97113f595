//! Searches for an order of the operations on one key that the model allows.
//!
//! This is Wing and Gong's search ("Testing and verifying concurrent objects", 1993). It places one operation
//! after the other. An operation can be placed only when all that had completed before its invocation are
//! placed. If nothing fits, the search goes back. With Lowe's cache ("Testing for linearizability", 2017)
//! each situation, which is the set of placed operations and the state of the key, is entered only once.
//!
//! *Sure* operations have a reply and must be placed. *Unsure* ones are indeterminate. They may be placed at
//! any time after their invocation, or never, so each could double the number of situations. Four rules
//! prevent most of that, and none of them loses a valid order:
//!
//! 1. A sure operation that fits, and is a read according to its reply, is placed at once, because it cannot
//!    affect other operations. (It is not enough that it changes nothing here: a write of the current value
//!    may be needed later.)
//! 2. An unsure operation is placed only if it changes the state, and if that makes a difference to an
//!    operation that can come next. If the same state is reached without it, it is not needed.
//! 3. Unsure operations with the same call are interchangeable, so they are placed in the order of
//!    invocation.
//! 4. A situation is not entered if the same one was entered with fewer unsure operations placed. Everything
//!    that is possible now was possible then.
//!
//! A first search allows only short chains of unsure steps, because long ones are rarely needed and cost
//! most. If no chain was cut short, its result is final. Otherwise a second search allows all chains,
//! and gets the second half of the budget.
//!
//! Rule 4 also counts situations that are still in progress. This is correct: assume that situations are left
//! without success although a valid order continues from them, and take the one with the shortest such order.
//! The next situation on that order was either entered and left wrongly, with a shorter order, or refused in
//! favour of one with an order that is as short. Both contradict the choice.

use crate::board::{Board, Step};
use crate::call::Call;
use crate::history::{Moment, Operation};
use crate::model::{Model, Need};
use crate::seen::{INITIAL, Seen, StateId, States};
use std::cmp::Reverse;

/// How a search ended.
pub(crate) enum Ending {
    /// An order was found.
    Order,
    /// There is no order.
    NoOrder(DeadEnd),
    /// The budget was exceeded.
    Exhausted,
}

/// The best attempt at an order.
pub(crate) struct DeadEnd {
    /// The longest order that was found: positions of operations, each with the key's value after it.
    pub(crate) order: Vec<(usize, String)>,
    /// Operations that could not be placed: first the one that had to come next, then the unplaced ones that
    /// are concurrent with it.
    pub(crate) unplaced: Vec<usize>,
    /// The key's values in all attempts to place the first of these.
    pub(crate) states: Vec<String>,
}

/// Most states that are kept for an explanation.
const STATES_SHOWN_MAX: usize = 12;

/// A situation on the path from the beginning to the current position of the search.
struct Frame {
    /// The step that led here; `None` at the beginning.
    taken: Option<Step>,
    state: StateId,
    /// The unsure steps since the last sure one.
    chain: Option<Chain>,
    /// The unplaced sure operation that completed first. It must be placed soonest.
    urgent: Option<usize>,
    /// Operations invoked after this moment cannot be placed yet.
    deadline: Option<Moment>,
    /// Steps to try. The last one is tried first.
    untried: Vec<(Step, StateId)>,
    /// Whether `untried` includes the unsure steps, or these need not be tried.
    unsure_listed: bool,
}

/// One or more consecutive unsure steps.
#[derive(Clone, Copy)]
struct Chain {
    length: usize,
    /// The state before the last step.
    before: StateId,
}

impl Frame {
    fn chain_after(&self, step: Step) -> Option<Chain> {
        let length = 1 + self.chain.map_or(0, |chain| chain.length);
        let before = self.state;
        matches!(step, Step::Unsure(_)).then_some(Chain { length, before })
    }
}

/// The longest chain of unsure steps in the first search.
const CHAIN_FIRST_MAX: usize = 2;

/// Searches for an order of `operations`, which must be sorted by invocation and contain no failed ones. Uses
/// at most `steps_max` steps of the model (a few more for the last situation). Also returns the number of
/// steps that were used.
pub(crate) fn search<M: Model>(model: &M, operations: &[&Operation], steps_max: u64) -> (Ending, u64) {
    let mut first = Search::new(model, operations, CHAIN_FIRST_MAX);
    let ending = first.run(steps_max);
    if !first.was_cut || matches!(ending, Ending::Order) {
        return (ending, first.steps);
    }
    let mut second = Search::new(model, operations, usize::MAX);
    let ending = second.run(steps_max.saturating_sub(first.steps));
    (ending, first.steps + second.steps)
}

struct Search<'a, M: Model> {
    model: &'a M,
    operations: &'a [&'a Operation],
    /// The model's hints for each operation.
    hints: Vec<Hints>,
    board: Board,
    states: States<M::State>,
    seen: Seen,
    deepest: Deepest,
    steps: u64,
    chain_max: usize,
    /// Whether a chain was cut short that could have continued.
    was_cut: bool,
}

impl<'a, M: Model> Search<'a, M> {
    fn new(model: &'a M, operations: &'a [&'a Operation], chain_max: usize) -> Self {
        let mut states = States::new(model.initial());
        let hints = operations.iter().map(|operation| Hints::new(model, operation, &mut states));
        let hints: Vec<Hints> = hints.collect();
        Self {
            model,
            operations,
            board: Board::new(operations, |position| hints[position].is_read),
            hints,
            states,
            seen: Seen::default(),
            deepest: Deepest::default(),
            steps: 0,
            chain_max,
            was_cut: false,
        }
    }

    /// The depth-first search. It uses its own stack, because an order can have thousands of steps.
    fn run(&mut self, steps_max: u64) -> Ending {
        self.seen.is_new(&self.board, INITIAL);
        let mut path = vec![self.enter(None, INITIAL, None)];
        while let Some(top) = path.last_mut() {
            if self.board.is_complete() {
                return Ending::Order;
            }
            // If a longer chain is needed, going back through all earlier situations could use up any budget.
            if self.steps > if self.was_cut { steps_max / 2 } else { steps_max } {
                return Ending::Exhausted;
            }
            if let Some((step, state)) = top.untried.pop() {
                let chain = top.chain_after(step);
                self.board.place(step);
                if self.seen.is_new(&self.board, state) {
                    path.push(self.enter(Some(step), state, chain));
                } else {
                    self.board.take_back(step);
                }
            } else if !top.unsure_listed {
                top.untried = self.unsure_steps(top);
                top.unsure_listed = true;
            } else {
                self.deepest.note_dead_end(&path, &self.board);
                if let Some(step) = path.pop().and_then(|frame| frame.taken) {
                    self.board.take_back(step);
                }
            }
        }
        Ending::NoOrder(self.dead_end())
    }

    /// Makes a frame for the current situation, with the possible sure steps.
    fn enter(&mut self, taken: Option<Step>, state: StateId, chain: Option<Chain>) -> Frame {
        let (mut candidates, deadline) = self.board.candidates();
        candidates.sort_by_key(|&index| self.board.sure[index].completed);
        let urgent = candidates.first().copied();
        if let Some(urgent) = urgent {
            let completed = self.board.sure[urgent].completed;
            self.deepest.note_state(urgent, completed, state);
        }
        let (untried, at_once) = self.sure_steps(state, &candidates);
        Frame {
            taken,
            state,
            chain,
            urgent,
            deadline,
            untried,
            unsure_listed: at_once || self.board.unsure.is_empty(),
        }
    }

    /// The steps that place one of `candidates`, and whether there is only one, which must be taken at once
    /// (rule 1).
    fn sure_steps(&mut self, state: StateId, candidates: &[usize]) -> (Vec<(Step, StateId)>, bool) {
        let mut steps = Vec::new();
        for &index in candidates.iter().rev() {
            let (step, position) = (Step::Sure(index), self.board.sure[index].position);
            let nexts = self.nexts(state, position);
            if self.hints[position].is_read && !nexts.is_empty() {
                return (vec![(step, state)], true);
            }
            steps.extend(nexts.into_iter().map(|next| (step, next)));
        }
        (steps, false)
    }

    /// The unsure steps that are possible and useful in the situation of `frame` (rules 2 and 3). The best
    /// one is last.
    fn unsure_steps(&mut self, frame: &Frame) -> Vec<(Step, StateId)> {
        let needs = self.needs();
        let mut left = self.board.unsure_left(frame.deadline);
        if !self.might_help(&needs, frame.state, &left) {
            return Vec::new();
        }
        left.retain(|&index| self.board.is_first_twin(index));
        let builds = |&index: &usize| self.hints[self.board.unsure[index].position].leaves.is_none();
        let can_build = left.iter().any(builds);
        let mut steps = Vec::new();
        for index in left.into_iter().rev() {
            let mut nexts = self.unsure_nexts(frame, self.board.unsure[index].position);
            nexts.retain(|&next| can_build || needs.iter().any(|need| need.allows(next)));
            steps.extend(nexts.into_iter().map(|next| (Step::Unsure(index), next)));
        }
        if frame.chain.is_some_and(|chain| chain.length >= self.chain_max) && !steps.is_empty() {
            self.was_cut = true;
            steps.clear();
        }
        steps.sort_by_key(|(_, next)| needs.contains(&Need::Only(*next)));
        steps
    }

    /// The states in which an unsure operation may leave that of `frame`. States that can be reached without
    /// it, or without the unsure step before it, are left out.
    fn unsure_nexts(&mut self, frame: &Frame, position: usize) -> Vec<StateId> {
        let mut nexts = match (self.hints[position].leaves, frame.chain) {
            (Some(_), Some(_)) => return Vec::new(),
            (Some(next), None) => vec![next],
            (None, _) => self.nexts(frame.state, position),
        };
        let without = frame.chain.map(|chain| self.nexts(chain.before, position));
        let without = without.unwrap_or_default();
        nexts.retain(|next| *next != frame.state && !without.contains(next));
        nexts
    }

    /// What the sure operations need that may be placed next.
    fn needs(&self) -> Vec<Need<StateId>> {
        let (candidates, _) = self.board.candidates();
        let need = |&index: &usize| self.hints[self.board.sure[index].position].need;
        candidates.iter().map(need).collect()
    }

    /// Whether the unsure operations in `left` could lead to a state that is needed.
    fn might_help(&self, needs: &[Need<StateId>], from: StateId, left: &[usize]) -> bool {
        let call = |&index: &usize| &self.operations[self.board.unsure[index].position].call;
        let calls: Vec<&Call> = left.iter().map(call).collect();
        let (model, from) = (self.model, self.states.get(from));
        needs.iter().any(|need| match *need {
            Need::Nothing => false,
            Need::Only(to) => model.might_lead(from, &calls, self.states.get(to)),
            Need::Unknown => true,
        })
    }

    /// The states in which the operation may leave `state`.
    fn nexts(&mut self, state: StateId, position: usize) -> Vec<StateId> {
        self.steps += 1;
        let operation = self.operations[position];
        let state = self.states.get(state).clone();
        let nexts = self.model.step(&state, &operation.call, operation.reply());
        nexts.map(|next| self.states.number(next)).collect()
    }

    fn dead_end(&self) -> DeadEnd {
        let show = |&state: &StateId| self.model.show(self.states.get(state));
        let position = |&index: &usize| self.board.sure[index].position;
        let order = self.deepest.order.iter();
        DeadEnd {
            order: order.map(|(step, state)| (self.board.position(*step), show(state))).collect(),
            unplaced: self.deepest.unplaced.iter().map(position).collect(),
            states: self.deepest.states.iter().map(show).collect(),
        }
    }
}

impl Need<StateId> {
    /// Whether this state makes a difference to the call.
    fn allows(self, state: StateId) -> bool {
        match self {
            Self::Nothing => false,
            Self::Only(wanted) => wanted == state,
            Self::Unknown => true,
        }
    }
}

/// The model's hints for one operation.
struct Hints {
    is_read: bool,
    leaves: Option<StateId>,
    need: Need<StateId>,
}

impl Hints {
    fn new<M: Model>(model: &M, operation: &Operation, states: &mut States<M::State>) -> Self {
        let (call, reply) = (&operation.call, operation.reply());
        let need = reply.map_or(Need::Unknown, |reply| model.need(call, reply));
        Self {
            is_read: model.is_read(call, reply),
            leaves: model.leaves(call).map(|state| states.number(state)),
            need: match need {
                Need::Nothing => Need::Nothing,
                Need::Only(state) => Need::Only(states.number(state)),
                Need::Unknown => Need::Unknown,
            },
        }
    }
}

/// The best attempt of the search, which explains a violation.
///
/// The urgent operation of a situation is the unplaced one whose reply came first. The situation whose urgent
/// operation completed last explains most of the history.
#[derive(Default)]
struct Deepest {
    /// The urgent operation that completed last, and its completion.
    urgent: Option<(usize, Moment)>,
    /// The states of the situations in which it was urgent.
    states: Vec<StateId>,
    /// The quality of the best path to such a situation: more sure steps are better, then fewer steps
    /// overall.
    merit: Option<(usize, Reverse<usize>)>,
    /// The best path.
    order: Vec<(Step, StateId)>,
    /// The operations that could have come next there, but did not fit.
    unplaced: Vec<usize>,
}

impl Deepest {
    fn note_state(&mut self, urgent: usize, completed: Moment, state: StateId) {
        if self.urgent.is_none_or(|(_, latest)| completed > latest) {
            *self = Self { urgent: Some((urgent, completed)), ..Self::default() };
        }
        let is_latest = self.urgent.is_some_and(|(latest, _)| latest == urgent);
        if is_latest && self.states.len() < STATES_SHOWN_MAX && !self.states.contains(&state) {
            self.states.push(state);
        }
    }

    fn note_dead_end(&mut self, path: &[Frame], board: &Board) {
        let urgent = path.last().and_then(|frame| frame.urgent);
        let latest = self.urgent.map(|(latest, _)| latest);
        // Among paths with the same number of sure steps, the one with the fewest unsure steps is easiest to
        // follow.
        let merit = (board.highest.len(), Reverse(path.len()));
        if urgent != latest || self.merit.is_some_and(|best| merit <= best) {
            return;
        }
        self.merit = Some(merit);
        let placed = path.iter().filter_map(|frame| Some((frame.taken?, frame.state)));
        self.order = placed.collect();
        self.unplaced = board.candidates().0;
        self.unplaced.sort_by_key(|&index| board.sure[index].completed);
    }
}
