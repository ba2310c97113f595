//! Makes a failing run smaller: within its scenario, or as a scenario file.
//!
//! A run is a *plan* and *noise*. The plan is what a file can say: the deployment, the faults and the requests. The
//! noise is all else, such as latencies and the order of tasks, and comes from the seed with which the file is played.
//! Scenarios draw their plan while they run, so it is recorded. Then parts of it are left out for as long as the same
//! check fails with some noise.
//!
//! | file | job |
//! |---|---|
//! | `draft` | a scenario file in parts that can be changed |
//! | `recording` | writes a recorded run as drafts |
//! | `trial` | plays drafts, and counts the work |
//! | `edits` | the ways to make a draft smaller or plainer |
//! | `search` | the order in which they are tried |
//! | `within` | shrinks a run within its scenario, without a file |
//! | `reduced` | the parts of such a run, and what is printed about it |
//! | `explore` | looks for a failing run by short endings |

mod draft;
mod edits;
mod explore;
mod recording;
mod reduced;
mod search;
mod trial;
mod within;

use std::fmt;

use crate::bugs::Bug;
use crate::events::{self, Request};
use crate::scenario::{Judgement, Scenario, Settings, written};
use draft::Draft;
pub use trial::Rate;
use trial::{Check, Trials};
#[doc(hidden)]
pub use {explore::explore, reduced::Reduced, within::reduce};

/// The default limit of the search, in entries of the traces of all its runs.
pub const WORK_MAX: u64 = 2_000_000;

/// The result of shrinking.
#[derive(Debug)]
pub enum Outcome {
    /// The run does not fail.
    Passes,
    /// The run fails by this check, and no file of it does.
    NotReproduced {
        /// The name of the check.
        check: String,
        /// The number of runs of files.
        runs: u64,
        /// What the run had, and a file cannot say.
        left_out: Vec<String>,
    },
    /// A file fails.
    Shrunk(Box<Shrunk>),
}

/// A shrunk scenario. `Display` gives the text of its file, which begins with the figures as comments.
#[derive(Debug)]
pub struct Shrunk {
    origin: String,
    bug: Option<Bug>,
    /// The check that has failed in the run, and the one that fails in the file.
    checks: [Check; 2],
    /// The numbers of faults and requests at first.
    before: [usize; 2],
    draft: Draft,
    /// A noise seed with which the file fails.
    seed: u64,
    /// Whether the search has ended at its limit.
    is_cut_short: bool,
    /// How often the file fails.
    pub rate: Rate,
    /// How often it fails without the injected bug, if there is one.
    pub rate_without_bug: Option<Rate>,
    /// The number of runs that all this took, and the entries of their traces.
    pub work: (u64, u64),
}

/// Shrinks a run of a named scenario. The search ends when its runs have had `work_max` entries in their traces.
pub fn run(scenario: &Scenario, settings: Settings, work_max: u64) -> Outcome {
    let (report, record) = events::record(Request::outline().with_traffic(), || (scenario.run)(settings));
    let Judgement::Failed(why) = &report.judgement else { return Outcome::Passes };
    let drawn = written::drawn_file(scenario.name, settings.seed)
        .and_then(|text| Draft::read(&text, Some(settings.seed)).ok());
    let (drafts, left_out) =
        drawn.map_or_else(|| recording::drafts(&record), |(draft, _)| (vec![draft], Vec::new()));
    let drafts = [edits::excerpts(&drafts[0]), drafts].concat();
    let origin = format!("{}, seed {}", scenario.name, settings.seed);
    shrink(origin, drafts, Check::of(&record, why), left_out, Trials::new(settings, work_max))
}

/// Shrinks a scenario file, which has to fail with this seed, or else with its own, or with one of the first seeds.
/// Returns `Err` if the file is not valid.
pub fn file(
    name: &str,
    text: &str,
    seed: Option<u64>,
    bug: Option<Bug>,
    work_max: u64,
) -> Result<Outcome, String> {
    let (draft, seed) = Draft::read(text, seed)?;
    let mut trials = Trials::new(Settings { seed, plant: bug }, work_max);
    Ok(match trials.find_failure(vec![draft], None) {
        Some((draft, check)) => shrink(name.to_owned(), vec![draft], check, Vec::new(), trials),
        None => Outcome::Passes,
    })
}

fn shrink(
    origin: String,
    drafts: Vec<Draft>,
    first: Check,
    left_out: Vec<String>,
    mut trials: Trials,
) -> Outcome {
    let before = drafts.iter().map(Draft::size).max().unwrap_or_default();
    let Some((draft, check)) = trials.find_failure(drafts, Some(&first)) else {
        return Outcome::NotReproduced { check: first.name().into(), runs: trials.work().0, left_out };
    };
    let (draft, is_cut_short) = search::shrink(draft, &check, &mut trials);
    let bug = trials.bug;
    let (rate, rate_without_bug) = trials.rates(&draft, &check);
    let (seed, work) = (rate.first.unwrap_or(trials.last_failing_seed()), trials.work());
    let checks = [first, check];
    Outcome::Shrunk(Box::new(Shrunk {
        origin,
        bug,
        checks,
        before,
        draft,
        seed,
        is_cut_short,
        rate,
        rate_without_bug,
        work,
    }))
}

impl Shrunk {
    /// The numbers of its faults and of its requests.
    pub fn size(&self) -> [usize; 2] {
        self.draft.size()
    }

    /// The comments at the top of the file, without their signs.
    pub fn summary(&self) -> Vec<String> {
        let ([faults, requests], [all_faults, all_requests]) = (self.size(), self.before);
        let [first, check] = self.checks.each_ref().map(Check::name);
        let lines = [
            Some(format!("Shrunk from {}", self.origin.escape_debug())),
            crate::bugs::AnyBug::of_run(self.bug).map(|bug| format!("bug: {}", bug.name())),
            Some(format!("check: {check}")),
            (first != check).then(|| format!("The run itself has failed by another check: {first}")),
            Some(format!("size: {faults} of {all_faults} faults, {requests} of {all_requests} requests")),
            self.is_cut_short.then(|| "The search has ended at its limit of work".into()),
            Some(format!("fails with {}", self.rate)),
            self.rate_without_bug.as_ref().map(|rate| format!("without the bug it fails with {rate}")),
            (!self.draft.sim_faults.is_empty())
                .then(|| "Real servers cannot play it: it has sim-fault lines".into()),
        ];
        lines.into_iter().flatten().collect()
    }
}

impl fmt::Display for Shrunk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.summary().iter().try_for_each(|line| writeln!(f, "# {line}"))?;
        write!(f, "seed {}\n{}", self.seed, self.draft)
    }
}
