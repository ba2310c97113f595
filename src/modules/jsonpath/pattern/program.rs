//! An NFA whose classes match whole characters, and its simulation. A repeated class takes one state for each copy, so
//! `\w{1,1000}` compiles at once.

use std::collections::BTreeMap;

use regex_automata::util::look::{Look, LookMatcher};
use regex_syntax::hir::{Class, Hir, HirKind, Repetition};

use crate::error::SelectError;
use crate::limits::Budget;

/// Of a pattern with its repetitions written out.
const TERMS_MAX: usize = 700_000;
/// More than the bytes of a character.
const POSITIONS_AHEAD: usize = 8;

/// Each has the states that follow it.
#[derive(Clone, Copy, Debug)]
enum State {
    Byte(u8, u32),
    Class(u32, u32),
    Look(Look, u32),
    Either(u32, u32),
    Match,
}

#[derive(Debug, Default)]
pub(super) struct Program {
    states: Vec<State>,
    classes: Vec<Class>,
    class_bytes: usize,
    start: u32,
    /// For each state, the value of `positions` at its last visit.
    visited: Vec<u64>,
    /// Counts the positions of all texts so far.
    positions: u64,
}

/// The states that are yet to be visited at the present position of a text, and at the next ones.
#[derive(Default)]
pub(super) struct Threads {
    at: usize,
    waiting: [Vec<u32>; POSITIONS_AHEAD],
}

impl Threads {
    fn add(&mut self, bytes_ahead: usize, state: u32) {
        self.waiting[(self.at + bytes_ahead) % POSITIONS_AHEAD].push(state);
    }
}

/// Compiles from the end of a pattern to its start, so each term knows the state after it.
#[derive(Default)]
struct Compiler {
    program: Program,
    /// The numbers of the classes, by their address in the pattern.
    numbers: BTreeMap<usize, u32>,
    terms: usize,
}

impl Compiler {
    fn count(&mut self) -> Option<()> {
        self.terms += 1;
        (self.terms <= TERMS_MAX).then_some(())
    }

    fn add(&mut self, state: State) -> Option<u32> {
        self.program.states.push(state);
        self.count().map(|()| self.program.states.len() as u32 - 1)
    }

    /// The parser limits the depth.
    fn term(&mut self, tree: &Hir, next: u32) -> Option<u32> {
        self.count()?;
        match tree.kind() {
            HirKind::Empty => Some(next),
            HirKind::Literal(text) => {
                text.0.iter().try_rfold(next, |next, byte| self.add(State::Byte(*byte, next)))
            }
            HirKind::Class(class) => self.class(class, next),
            HirKind::Look(look) => self.add(State::Look(Look::from_repr(look.as_repr())?, next)),
            HirKind::Capture(group) => self.term(&group.sub, next),
            HirKind::Concat(parts) => parts.iter().try_rfold(next, |next, part| self.term(part, next)),
            HirKind::Repetition(repetition) => self.repetition(repetition, next),
            HirKind::Alternation(parts) => {
                let first = self.term(parts.first()?, next)?;
                parts[1..].iter().try_fold(first, |other, part| self.either(part, next, other))
            }
        }
    }

    fn either(&mut self, tree: &Hir, next: u32, other: u32) -> Option<u32> {
        self.term(tree, next).and_then(|start| self.add(State::Either(start, other)))
    }

    fn class(&mut self, class: &Class, next: u32) -> Option<u32> {
        let number = *self.numbers.entry(std::ptr::from_ref(class).addr()).or_insert_with(|| {
            self.program.class_bytes +=
                if let Class::Unicode(it) = class { size_of_val(it.ranges()) } else { 0 };
            self.program.classes.push(class.clone());
            self.program.classes.len() as u32 - 1
        });
        self.add(State::Class(number, next))
    }

    fn repetition(&mut self, it: &Repetition, end: u32) -> Option<u32> {
        let optional = match it.max {
            Some(max) => (it.min..max).try_fold(end, |next, _| self.either(&it.sub, next, end))?,
            None => {
                let again = self.add(State::Match)?;
                let start = self.term(&it.sub, again)?;
                self.program.states[again as usize] = State::Either(start, end);
                if it.min == 0 { again } else { start }
            }
        };
        (u32::from(it.max.is_none())..it.min).try_fold(optional, |next, _| self.term(&it.sub, next))
    }
}

impl Program {
    /// `None` if the pattern is too large.
    pub fn new(tree: &Hir) -> Option<Program> {
        let mut compiler = Compiler::default();
        let start = compiler.add(State::Match).and_then(|end| compiler.term(tree, end))?;
        Some(Program { start, visited: vec![0; compiler.program.states.len()], ..compiler.program })
    }

    pub fn memory_bytes(&self) -> usize {
        self.states.capacity() * size_of::<State>() + size_of_val(&self.visited[..]) + self.class_bytes
    }

    pub fn begin(&mut self) -> Threads {
        let mut threads = Threads::default();
        self.enter(0, &mut threads);
        threads
    }

    /// A match may begin at each position.
    fn enter(&mut self, at: usize, threads: &mut Threads) {
        (threads.at, self.positions) = (at, self.positions + 1);
        threads.add(0, self.start);
    }

    pub fn is_match(
        &mut self,
        text: &[u8],
        threads: &mut Threads,
        budget: &mut Budget,
    ) -> Result<bool, SelectError> {
        loop {
            match threads.waiting[threads.at % POSITIONS_AHEAD].pop() {
                Some(state) if self.visit(state as usize, text, threads) => return Ok(true),
                Some(_) => budget.step()?,
                None if threads.at == text.len() => return Ok(false),
                None => self.enter(threads.at + 1, threads),
            }
        }
    }

    /// True at a match.
    fn visit(&mut self, state: usize, text: &[u8], threads: &mut Threads) -> bool {
        let is_repeated = std::mem::replace(&mut self.visited[state], self.positions) == self.positions;
        match self.states[state] {
            _ if is_repeated => {}
            State::Match => return true,
            State::Either(one, other) => [one, other].into_iter().for_each(|next| threads.add(0, next)),
            State::Byte(byte, next) if text.get(threads.at) == Some(&byte) => threads.add(1, next),
            State::Look(look, next) if LookMatcher::new().matches(look, text, threads.at) => {
                threads.add(0, next)
            }
            State::Class(number, next) => {
                let bytes = matched_bytes(&self.classes[number as usize], &text[threads.at..]);
                bytes.into_iter().for_each(|bytes| threads.add(bytes, next));
            }
            State::Byte(..) | State::Look(..) => {}
        }
        false
    }
}

/// The length of the first character of a text, if the class has it.
fn matched_bytes(class: &Class, text: &[u8]) -> Option<usize> {
    let first = text.first()?;
    let ranges = match class {
        Class::Bytes(it) => {
            return it.iter().any(|range| (range.start()..=range.end()).contains(first)).then_some(1);
        }
        Class::Unicode(it) => it.ranges(),
    };
    let letter =
        std::str::from_utf8(text.get(..first.leading_ones().max(1) as usize)?).ok()?.chars().next()?;
    (ranges.get(ranges.partition_point(|range| range.end() < letter))?.start() <= letter)
        .then(|| letter.len_utf8())
}
