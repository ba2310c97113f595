//! The order in which edits are tried. Runs are dear while a draft is large. So the first rounds leave out only large
//! parts, and give up on a candidate after few seeds.

use super::draft::Draft;
use super::edits::{self, Edit, Parts};
use super::trial::{Check, SEEDS, Trials};

/// For each round, the seeds for a candidate, and into how many pieces the parts are divided at most.
const ROUNDS: [(usize, usize); 3] = [(1, 8), (3, 16), (SEEDS, usize::MAX)];
/// The share of the work for making a draft smaller. The rest is for making it plainer.
const REDUCING_PERCENT: u64 = 85;
const PARTS: [Parts; 6] =
    [edits::FAULTS, edits::CLIENTS, edits::KEYS, edits::REQUESTS, edits::COMMANDS, edits::LINES];
/// Edits that make a file plainer, or its failure more likely. Each counts if this many more seeds fail than before.
const POLISH: [(Edit, usize); 6] = [
    (edits::portable_faults, 0),
    (edits::plain_requests, 0),
    (edits::roles, 0),
    (edits::delays, 1),
    (edits::round_times, 0),
    (edits::fewer_hosts, 0),
];

/// The smallest draft that was found to fail by this check, and whether the limit of work has ended that.
pub(super) fn shrink(draft: Draft, check: &Check, trials: &mut Trials) -> (Draft, bool) {
    let mut search = Search { draft, check, trials, seeds: 1, pieces_max: 1, is_wary: false };
    search.trials.allowed_percent = REDUCING_PERCENT;
    for round in ROUNDS {
        (search.seeds, search.pieces_max) = round;
        while search.reduce() {}
    }
    let is_cut_short = search.trials.is_spent();
    (search.trials.allowed_percent, search.is_wary) = (100, true);
    search.polish();
    (search.draft, is_cut_short)
}

struct Search<'a> {
    /// It fails.
    draft: Draft,
    check: &'a Check,
    trials: &'a mut Trials,
    seeds: usize,
    pieces_max: usize,
    /// Whether each candidate is also played without the injected bug.
    is_wary: bool,
}

impl Search<'_> {
    /// Tries each way to make the draft smaller. Returns whether it has fewer faults or requests now.
    fn reduce(&mut self) -> bool {
        let before = self.draft.size();
        self.guarded(|search| search.repeat(edits::spans, Search::accept));
        PARTS.into_iter().for_each(|parts| self.guarded(|search| search.leave_out(parts)));
        self.guarded(|search| search.repeat(edits::sizes, Search::accept));
        self.guarded(|search| search.repeat(edits::gaps, Search::accept));
        self.draft.size() != before
    }

    /// Few candidates fail without the bug, so only the result of a step is tried for that. If it does, the step is
    /// done again, and from then on each candidate is tried.
    fn guarded(&mut self, step: impl Fn(&mut Self)) {
        let before = self.draft.clone();
        step(self);
        if self.draft != before && !self.trials.passes_without_bug(&self.draft) {
            (self.draft, self.is_wary) = (before, true);
            step(self);
        }
    }

    fn polish(&mut self) {
        let Some(mut failures) = self.trials.count_failures(&self.draft, self.check, 1) else { return };
        for (edit, gain) in POLISH {
            self.repeat(edit, |search, candidate| {
                let least = Some(failures + gain).filter(|least| *least <= SEEDS);
                let count =
                    least.and_then(|least| search.trials.count_failures(&candidate, search.check, least));
                count.filter(|_| search.accept(candidate)).inspect(|count| failures = *count).is_some()
            });
        }
    }

    /// Leaves out all parts, then halves, quarters and so on, the last ones first.
    fn leave_out(&mut self, parts: Parts) {
        let mut length = (parts.count)(&self.draft);
        while length > 0 && (parts.count)(&self.draft).div_ceil(length) <= self.pieces_max {
            let mut end = (parts.count)(&self.draft);
            while end > 0 && !self.trials.is_spent() {
                let (start, mut candidate) = (end.saturating_sub(length), self.draft.clone());
                (parts.remove)(&mut candidate, start..end);
                self.accept(candidate.tidied());
                end = start.min((parts.count)(&self.draft));
            }
            length = if length == 1 { 0 } else { length.min((parts.count)(&self.draft)).div_ceil(2) };
        }
    }

    /// Goes through the candidates of an edit. After a success it goes on at the same place among the new ones.
    fn repeat(&mut self, edit: Edit, mut accept: impl FnMut(&mut Self, Draft) -> bool) {
        let mut place = 0;
        while !self.trials.is_spent() {
            let mut candidates = edit(&self.draft).into_iter().map(Draft::tidied).enumerate().skip(place);
            let is_taken = |(next, candidate): (usize, Draft)| {
                (candidate != self.draft && accept(self, candidate)).then_some(next)
            };
            let Some(next) = candidates.find_map(is_taken) else { return };
            place = next;
        }
    }

    /// Replaces the draft if the candidate fails too.
    fn accept(&mut self, candidate: Draft) -> bool {
        let fails = self.trials.fails(&candidate, self.check, self.seeds)
            && (!self.is_wary || self.trials.passes_without_bug(&candidate));
        if fails {
            self.draft = candidate;
        }
        fails
    }
}
