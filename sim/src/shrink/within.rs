//! Shrinks a run within its scenario, by leaving out its [parts](crate::variation). The clients and the checks stay
//! those of the scenario, so the first candidate always fails.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use super::reduced::{Failing, Grain, Reduced};
use super::trial::{Check, START_WORK};
use crate::events::{self, Request, Rule};
use crate::scenario::{Judgement, Report, Scenario, Settings};
use crate::variation::Variation;

/// What is left out in turn, and the share of the work that may be done by then, in percent. Runs with fewer clients
/// cost less, so the faults get a second turn.
const TURNS: [(Grain, u64); 7] = [
    (Grain::Faults, 15),
    (Grain::Clients, 35),
    (Grain::Faults, 45),
    (Grain::Rounds, 65),
    (Grain::Clients, 72),
    (Grain::Rounds, 85),
    (Grain::Faults, 92),
];
/// A whole client changes the timing of all else. So a run without it also gets this number of other branches.
const CLIENT_BRANCHES: u64 = 2;
/// A turn that has not succeeded in this number of runs is over.
const MISSES_MAX: u64 = 32;
/// The search for the cause halves the time this often, with this many branches each time.
const HALVINGS: u32 = 5;
const BRANCHES: u64 = 3;
/// A candidate is given up when it has lasted this much longer than the failing run.
const OVERTIME: Duration = Duration::from_secs(5);

/// The search ends when its runs have had `work_max` entries in their traces. `None` if the run does not fail.
pub fn reduce(
    scenario: &Scenario,
    settings: Settings,
    variation: Variation,
    work_max: u64,
) -> Option<Reduced> {
    let mut search = Search { scenario, settings, work_max, runs: 0, work: 0, tried: BTreeSet::new() };
    let mut last = search.play(variation)?;
    let before = last.size();
    // A client that sends nothing is not served either.
    let needs_clients = Rule::is_time_limit(last.check.name());
    for (grain, percent) in TURNS.into_iter().filter(|(grain, _)| *grain == Grain::Faults || !needs_clients) {
        search.leave_out(&mut last, grain, percent);
    }
    let decided = search.find_cause(&last);
    let fails_without_bug =
        search.settings.plant.take().is_some() && search.fails_like(&last, last.variation.clone()).is_some();
    Some(Reduced { before, last, decided, fails_without_bug, work: (search.runs, search.work) })
}

struct Search<'a> {
    scenario: &'a Scenario,
    settings: Settings,
    work_max: u64,
    runs: u64,
    work: u64,
    tried: BTreeSet<String>,
}

impl Search<'_> {
    fn has_work(&self, percent: u64) -> bool {
        self.work < self.work_max / 100 * percent
    }

    fn play(&mut self, variation: Variation) -> Option<Failing> {
        let with_replay = |report: Report| (report.replay(), report);
        let run = || with_replay((self.scenario.run)(self.settings));
        let (((replay, report), record), course) =
            variation.apply(|| events::record(Request::outline().with_traffic(), run));
        self.runs += 1;
        self.work += START_WORK + report.trace_entries;
        let Judgement::Failed(why) = &report.judgement else { return None };
        let (check, finding) = (Check::of(&record, why), record.finding(why));
        Some(Failing { check, finding, variation, course, record, replay, end: report.virtual_time })
    }

    fn fails_like(&mut self, last: &Failing, variation: Variation) -> Option<Failing> {
        // A scenario that goes on after a failure tells it only at its end, whose time varies.
        let time_limit = Some(last.end + last.end.saturating_sub(last.seen()) + OVERTIME);
        self.play(Variation { time_limit, ..variation }).filter(|other| other.check == last.check)
    }

    /// Leaves out all pieces, then halves, quarters and so on. Late pieces go first, since the run before them stays
    /// the same.
    fn leave_out(&mut self, last: &mut Failing, grain: Grain, percent: u64) {
        let (mut length, mut kept, mut succeeded) = (last.pieces(grain).len(), 0, self.runs);
        while length > 0 && self.has_work(percent) && self.runs - succeeded < MISSES_MAX {
            let pieces = last.pieces(grain);
            let Some(some) = pieces[..pieces.len().saturating_sub(kept)].rchunks(length).next() else {
                (length, kept) = (length.min(pieces.len()).div_ceil(2).min(length - 1), 0);
                continue;
            };
            let (without, branches) =
                (last.without(some), CLIENT_BRANCHES * u64::from(grain == Grain::Clients));
            let branched = (0..branches).map(|salt| without.branched(last.seen() / 2, salt));
            match [without.clone()].into_iter().chain(branched).find_map(|it| self.smaller(last, it)) {
                Some(smaller) => (*last, succeeded) = (smaller, self.runs),
                None => kept += length,
            }
        }
    }

    fn smaller(&mut self, last: &Failing, variation: Variation) -> Option<Failing> {
        self.tried.insert(variation.to_string()).then_some(())?;
        self.fails_like(last, variation).filter(|other| other.size() < last.size())
    }

    /// The time in which the failure becomes certain. `None` if no branch that was tried shows that.
    fn find_cause(&mut self, last: &Failing) -> Option<Range<Duration>> {
        let mut decided = Duration::ZERO..last.seen();
        for _ in 0..HALVINGS {
            if !self.has_work(100) {
                break;
            }
            let middle = (decided.start + decided.end) / 2;
            let is_decided = (0..BRANCHES)
                .all(|salt| self.fails_like(last, last.variation.branched(middle, salt)).is_some());
            *if is_decided { &mut decided.end } else { &mut decided.start } = middle;
        }
        (decided.end < last.seen()).then_some(decided)
    }
}
