//! Regular expressions, compiled when first used. They may come from the document.
//!
//! Matching must be able to stop anywhere in a text, so it drives the library's lazy DFA byte by byte. `program` takes the
//! patterns that the library would compile for too long, and word boundaries outside ASCII, at which the DFA gives up.

mod parsing;
mod program;

use regex_automata::Input;
use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_syntax::hir::Hir;

use crate::error::SelectError;
use crate::limits::Budget;
use crate::syntax::Dialect;
pub(crate) use parsing::Usage;
use program::{Program, Threads};

const CACHED_MAX: usize = 16;
/// The library compiles this much in about two milliseconds.
const NFA_BYTES_MAX: usize = 256 << 10;
const DFA_BYTES_MAX: usize = 512 << 10;
const COMPILED_BYTES_PER_STEP: usize = 4;
const MATCHED_BYTES_PER_STEP: usize = 8;
/// For a transition that the DFA has yet to compute. Most states of the NFA take no part in it.
const STATES_PER_STEP: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Patterns {
    cached: Vec<Pattern>,
}

/// A faulty pattern has no automaton, and matches nothing.
#[derive(Debug)]
pub(crate) struct Pattern {
    source: Vec<u8>,
    usage: Usage,
    dfa: Option<Dfa>,
    program: Option<Program>,
}

/// How far a text has been matched.
#[derive(Default)]
pub(crate) struct Matching {
    at: usize,
    state: Option<LazyStateID>,
    threads: Option<Box<Threads>>,
}

impl Patterns {
    pub fn get(
        &mut self,
        source: &[u8],
        usage: Usage,
        dialect: Dialect,
        budget: &mut Budget,
    ) -> Result<&mut Pattern, SelectError> {
        budget.read(source.len());
        let known = self.cached.iter().position(|known| known.usage == usage && known.source == source);
        if known.is_none() {
            // The latest goes, so a filter with more patterns than places still finds most of them.
            self.cached.truncate(CACHED_MAX - 1);
            self.cached.push(Pattern::compile(source, usage, dialect, budget)?);
            budget.check_room(self.memory_bytes())?;
        }
        let place = known.unwrap_or(self.cached.len() - 1);
        Ok(&mut self.cached[place])
    }

    pub fn memory_bytes(&self) -> usize {
        let dfas = self
            .cached
            .iter()
            .flat_map(|it| &it.dfa)
            .map(|it| it.dfa.get_nfa().memory_usage() + it.cache.memory_usage());
        dfas.chain(self.cached.iter().flat_map(|it| &it.program).map(Program::memory_bytes)).sum()
    }
}

impl Pattern {
    fn compile(
        source: &[u8],
        usage: Usage,
        dialect: Dialect,
        budget: &mut Budget,
    ) -> Result<Pattern, SelectError> {
        let tree = parsing::parse(source, usage, dialect, budget)?;
        let dfa = tree.as_ref().and_then(|tree| Dfa::new(tree, budget));
        let is_too_large_for_redis =
            || dialect.is_of_redis() && regex::Regex::new(&String::from_utf8_lossy(source)).is_err();
        let tree = tree.filter(|tree| match dfa {
            Some(_) => tree.properties().look_set().contains_word_unicode(),
            None => !is_too_large_for_redis(),
        });
        let program = tree.map(|tree| Program::new(&tree).ok_or(SelectError::PatternTooLarge)).transpose()?;
        budget.read(program.as_ref().map_or(0, Program::memory_bytes));
        Ok(Pattern { source: source.to_vec(), usage, dfa, program })
    }

    pub fn is_match(
        &mut self,
        text: &[u8],
        matching: &mut Matching,
        budget: &mut Budget,
    ) -> Result<bool, SelectError> {
        if let Some(dfa) = self.dfa.as_mut().filter(|_| matching.threads.is_none())
            && let Some(is_match) = dfa.is_match(text, matching, budget)?
        {
            return Ok(is_match);
        }
        let Some(program) = &mut self.program else { return Ok(false) };
        let threads = matching.threads.get_or_insert_with(|| Box::new(program.begin()));
        program.is_match(text, threads, budget)
    }
}

#[derive(Debug)]
struct Dfa {
    dfa: DFA,
    cache: Cache,
}

impl Dfa {
    fn new(tree: &Hir, budget: &mut Budget) -> Option<Dfa> {
        let config = thompson::Config::new()
            .utf8(false)
            .which_captures(WhichCaptures::None)
            .nfa_size_limit(Some(NFA_BYTES_MAX));
        let nfa = thompson::Compiler::new().configure(config).build_from_hir(tree).ok();
        budget.spend_at_once(
            nfa.as_ref().map_or(NFA_BYTES_MAX, |it| it.memory_usage()) / COMPILED_BYTES_PER_STEP,
        );
        let config = DFA::config().unicode_word_boundary(true).cache_capacity(DFA_BYTES_MAX);
        let dfa = DFA::builder().configure(config).build_from_nfa(nfa?).ok()?;
        Some(Dfa { cache: dfa.create_cache(), dfa })
    }

    /// `None` if it gives up. A tagged state is final: a match, a dead end, or giving up.
    fn is_match(
        &mut self,
        text: &[u8],
        matching: &mut Matching,
        budget: &mut Budget,
    ) -> Result<Option<bool>, SelectError> {
        let mut state =
            matching.state.or_else(|| self.dfa.start_state_forward(&mut self.cache, &Input::new(text)).ok());
        while let Some(from) = state.filter(|it| !it.is_tagged()) {
            let Some(bytes) = text[matching.at..].chunks(MATCHED_BYTES_PER_STEP).next() else {
                return Ok(self.dfa.next_eoi_state(&mut self.cache, from).ok().map(|it| it.is_match()));
            };
            state = bytes.iter().try_fold(from, |state, byte| self.next(state, *byte, budget));
            (matching.at, matching.state) = (matching.at + bytes.len(), state);
            state.map_or(Ok(()), |_| budget.step())?;
        }
        Ok(state.filter(|it| !it.is_quit()).map(|it| it.is_match()))
    }

    #[inline]
    fn next(&mut self, state: LazyStateID, byte: u8, budget: &mut Budget) -> Option<LazyStateID> {
        let next =
            if state.is_tagged() { state } else { self.dfa.next_state_untagged(&self.cache, state, byte) };
        if !next.is_unknown() {
            return Some(next);
        }
        budget.spend_at_once(16 + self.dfa.get_nfa().states().len() / STATES_PER_STEP);
        self.dfa.next_state(&mut self.cache, state, byte).ok()
    }
}
