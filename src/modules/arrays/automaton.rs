//! A regular expression whose search can stop after any byte.
//!
//! The automaton is deterministic, and built while it runs. A known transition is cheap. A new one may look at the whole
//! expression, and is charged for that.

use std::collections::BTreeSet;

use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{NFA, WhichCaptures};
use regex_automata::util::prefilter::Prefilter;
use regex_automata::util::syntax;
use regex_automata::{Input, MatchKind};
use seawall_base::work::Work;

use crate::work::{BYTES_PER_UNIT, step_bytes};

const KNOWN_TRANSITIONS_PER_UNIT: usize = 4;
/// The size of a prefilter cannot be limited, so an automaton with less room than this gets none.
const PREFILTER_ROOM_BYTES: usize = 1 << 20;
const NEVER_FAILS: &str = "the automaton has no byte at which it quits, and may always clear its cache";

#[derive(Debug)]
pub struct Automaton {
    dfa: DFA,
    cache: Cache,
    /// Finds the literals with which a match must begin.
    prefilter: Option<Prefilter>,
    /// The state and the offset of a search that has stopped.
    paused: Option<(LazyStateID, usize)>,
    /// The states whose transition at the end of a text is known.
    ends: BTreeSet<LazyStateID>,
    /// How often the cache had been cleared when `ends` was last used.
    clear_count: usize,
}

impl Automaton {
    /// `None` if the expression needs more than `bytes_max`. The cache takes about as much again.
    pub fn new(source: &str, ignores_case: bool, bytes_max: usize) -> Option<Automaton> {
        let dialect = syntax::Config::new().unicode(false).utf8(false).dot_matches_new_line(true);
        let tree = syntax::parse_with(source, &dialect.case_insensitive(ignores_case)).ok()?;
        let limit =
            NFA::config().utf8(false).which_captures(WhichCaptures::None).nfa_size_limit(Some(bytes_max));
        let nfa = NFA::compiler().configure(limit).build_from_hir(&tree).ok()?;
        let has_prefilter = bytes_max >= PREFILTER_ROOM_BYTES && !nfa.is_always_start_anchored();
        let prefilter =
            has_prefilter.then(|| Prefilter::from_hir_prefix(MatchKind::LeftmostFirst, &tree)).flatten();
        let limit = DFA::config().cache_capacity(bytes_max).skip_cache_capacity_check(true);
        let dfa = DFA::builder().configure(limit).build_from_nfa(nfa).ok()?;
        let cache = dfa.create_cache();
        Some(Automaton { dfa, cache, prefilter, paused: None, ends: BTreeSet::new(), clear_count: 0 })
    }

    pub fn memory_bytes(&self) -> usize {
        let prefilter_bytes = self.prefilter.as_ref().map_or(0, Prefilter::memory_usage);
        self.dfa.get_nfa().memory_usage() + self.cache.memory_usage() + prefilter_bytes
    }

    /// Whether a part of the text matches. After `None` the next call must get the same text.
    pub fn search(&mut self, text: &[u8], work: &mut Work) -> Option<bool> {
        let Some((mut state, mut at)) = self.paused.take().or_else(|| self.start(text, work)) else {
            return Some(false);
        };
        // Only the states after a match and those without a way to one are tagged.
        while !state.is_tagged() {
            let Some(&byte) = text.get(at) else { return Some(self.end(state, work)) };
            (state, at) = (self.next(state, byte, work), at + 1);
            if !work.spend_step(at.is_multiple_of(KNOWN_TRANSITIONS_PER_UNIT).into()) {
                self.paused = Some((state, at));
                return None;
            }
        }
        Some(state.is_match())
    }

    /// `None` if no match can begin anywhere.
    fn start(&mut self, text: &[u8], work: &mut Work) -> Option<(LazyStateID, usize)> {
        let mut at = 0;
        if let Some(prefilter) = self.prefilter.as_ref().filter(|_| text.len() <= step_bytes()) {
            work.spend_step(text.len() / BYTES_PER_UNIT);
            at = prefilter.find(text, (0..text.len()).into())?.start;
        }
        let state = self.dfa.start_state_forward(&mut self.cache, &Input::new(text).range(at..));
        Some((state.expect(NEVER_FAILS), at))
    }

    #[inline]
    fn next(&mut self, state: LazyStateID, byte: u8, work: &mut Work) -> LazyStateID {
        let known = self.dfa.next_state_untagged(&self.cache, state, byte);
        if !known.is_unknown() {
            return known;
        }
        work.spend_step(self.new_transition_units());
        self.dfa.next_state(&mut self.cache, state, byte).expect(NEVER_FAILS)
    }

    fn end(&mut self, state: LazyStateID, work: &mut Work) -> bool {
        if std::mem::replace(&mut self.clear_count, self.cache.clear_count()) != self.clear_count {
            self.ends.clear();
        }
        if self.ends.insert(state) {
            work.spend_step(self.new_transition_units());
        }
        self.dfa.next_eoi_state(&mut self.cache, state).expect(NEVER_FAILS).is_match()
    }

    fn new_transition_units(&self) -> usize {
        25 + self.dfa.get_nfa().memory_usage() / 40
    }
}
