//! Plays drafts, and counts the work that this takes. Work is counted in entries of traces and not in time, so the
//! result of a search is the same on every machine.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use seawall_scenario::Scenario;

use super::draft::Draft;
use crate::bugs::Bug;
use crate::events::{self, Record, Request, Rule};
use crate::scenario::{Judgement, Settings, written};

/// The number of noise seeds with which a candidate is played at most.
pub(super) const SEEDS: usize = 8;
/// The first failure is looked for with up to this number of seeds.
const FIRST_SEEDS: u64 = 32;
/// A failure by another check than that of the recorded run is taken after this number of seeds.
const SAME_CHECK_SEEDS: usize = 3;
/// The numbers of noise seeds for the final figures: with the bug, and without.
const SAMPLES: [u64; 2] = [50, 20];
/// The work of starting a run, beside its trace.
pub(super) const START_WORK: u64 = 2000;

/// The check that has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Check(String);

impl Check {
    /// Checks without a name, and panics, are told apart by the first words of their message.
    pub fn of(record: &Record, verdict: &str) -> Check {
        let rule = record.finding(verdict).rule;
        if ![Rule::EXPECTED, Rule::NO_PANIC].contains(&rule) {
            return Check(rule.name.into());
        }
        let is_word = |word: &&str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphabetic());
        let words: Vec<&str> = verdict.split([' ', ':', ',', '\n']).filter(is_word).take(5).collect();
        Check(format!("{} ({})", rule.name, words.join(" ")))
    }

    pub fn name(&self) -> &str {
        &self.0
    }
}

/// How often a file fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rate {
    /// The number of noise seeds with which it fails.
    pub failed: u64,
    /// The number of seeds that were tried, from 1 on.
    pub tried: u64,
    /// The first seed with which it fails.
    pub first: Option<u64>,
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} noise seeds", self.failed, self.tried)
    }
}

/// The runs of one search.
pub(super) struct Trials {
    pub bug: Option<Bug>,
    /// The noise seeds. Those that have failed last come first.
    seeds: Vec<u64>,
    runs: u64,
    work: u64,
    work_max: u64,
    /// The share of the work that may be done by now, in percent.
    pub allowed_percent: u64,
    /// What each run has shown, by the hash of its file, its seed, and whether it had the bug.
    known: BTreeMap<(u64, u64, bool), Option<Check>>,
}

impl Trials {
    /// The seed of the failed run is tried first, since it draws the same I/O threads and tuned values again.
    pub fn new(Settings { seed, plant }: Settings, work_max: u64) -> Trials {
        let seeds = std::iter::once(seed).chain((1..FIRST_SEEDS).filter(|other| *other != seed)).collect();
        Trials { bug: plant, seeds, runs: 0, work: 0, work_max, allowed_percent: 100, known: BTreeMap::new() }
    }

    pub fn is_spent(&self) -> bool {
        self.work >= self.work_max / 100 * self.allowed_percent
    }

    /// The number of runs so far, and their work.
    pub fn work(&self) -> (u64, u64) {
        (self.runs, self.work)
    }

    pub fn last_failing_seed(&self) -> u64 {
        self.seeds[0]
    }

    /// Looks for a draft and a seed that fail, if possible by the wanted check. It may take half of the work.
    pub fn find_failure(&mut self, drafts: Vec<Draft>, wanted: Option<&Check>) -> Option<(Draft, Check)> {
        let playable: Vec<_> =
            drafts.into_iter().filter_map(|draft| Some((File::of(&draft)?, draft))).collect();
        let mut found = None;
        for (place, (file, draft)) in
            (0..self.seeds.len()).flat_map(|place| playable.iter().map(move |it| (place, it)))
        {
            if found.is_some() && place >= SAME_CHECK_SEEDS || place > 0 && self.work >= self.work_max / 2 {
                break;
            }
            let seed = self.seeds[place];
            let Some(check) = self.play(file, seed, self.bug).filter(|_| self.needs_bug(file, seed)) else {
                continue;
            };
            let is_wanted = wanted.is_none_or(|wanted| *wanted == check);
            found = found.filter(|_| !is_wanted).or(Some((place, draft.clone(), check)));
            if is_wanted {
                break;
            }
        }
        let (place, draft, check) = found?;
        self.seeds[..=place].rotate_right(1);
        Some((draft, check))
    }

    /// Whether the draft passes without the bug, with the seed that has failed last.
    pub fn passes_without_bug(&mut self, draft: &Draft) -> bool {
        File::of(draft).is_some_and(|file| self.needs_bug(&file, self.seeds[0]))
    }

    /// Whether the check fails with one of the first `seeds` seeds.
    pub fn fails(&mut self, draft: &Draft, check: &Check, seeds: usize) -> bool {
        let Some(file) = File::of(draft) else { return false };
        let place =
            (0..seeds).find(|place| !self.is_spent() && self.fails_with(&file, self.seeds[*place], check));

        place.inspect(|place| self.seeds[..=*place].rotate_right(1)).is_some()
    }

    /// With how many of the seeds the check fails. `None` as soon as that is less than `least`.
    pub fn count_failures(&mut self, draft: &Draft, check: &Check, least: usize) -> Option<usize> {
        let (file, mut passed) = (File::of(draft)?, 0);
        for place in 0..SEEDS {
            passed += usize::from(!self.fails_with(&file, self.seeds[place], check));
            if SEEDS - passed < least || self.is_spent() {
                return None;
            }
        }
        Some(SEEDS - passed)
    }

    /// How often the check fails, and how often any check fails without the bug. A file whose runs are long gets
    /// fewer seeds, so that this adds at most half to the limit of work.
    pub fn rates(&mut self, draft: &Draft, check: &Check) -> (Rate, Option<Rate>) {
        let file = File::of(draft).expect("it has been played");
        let with_bug =
            self.rate(SAMPLES[0], self.work_max / 3, |trials, seed| trials.fails_with(&file, seed, check));
        let fails = |trials: &mut Trials, seed| trials.play(&file, seed, None).is_some();
        (with_bug, self.bug.map(|_| self.rate(SAMPLES[1], self.work_max / 6, fails)))
    }

    fn rate(&mut self, seeds: u64, work_max: u64, fails: impl Fn(&mut Trials, u64) -> bool) -> Rate {
        let (mut rate, until) =
            (Rate { failed: 0, tried: 0, first: None }, self.work.saturating_add(work_max));
        while rate.tried < seeds && (rate.tried == 0 || self.work < until) {
            rate.tried += 1;
            if fails(self, rate.tried) {
                rate.failed += 1;
                rate.first.get_or_insert(rate.tried);
            }
        }
        rate
    }

    fn fails_with(&mut self, file: &File, seed: u64, check: &Check) -> bool {
        self.play(file, seed, self.bug).as_ref() == Some(check)
    }

    /// A file that fails without the injected bug shows something else.
    fn needs_bug(&mut self, file: &File, seed: u64) -> bool {
        self.bug.is_none() || self.play(file, seed, None).is_none()
    }

    /// The check that fails, if one does.
    fn play(&mut self, file: &File, seed: u64, bug: Option<Bug>) -> Option<Check> {
        let check = self.known.entry((file.hash, seed, bug.is_some())).or_insert_with(|| {
            let (played, record) =
                events::record(Request::outline(), || written::play_with_bug(&file.scenario, seed, bug));
            self.runs += 1;
            self.work += START_WORK + played.trace_entries;
            if let Judgement::Failed(why) = &played.judgement { Some(Check::of(&record, why)) } else { None }
        });
        check.clone()
    }
}

/// A draft that can be played.
struct File {
    scenario: Arc<Scenario>,
    hash: u64,
}

impl File {
    fn of(draft: &Draft) -> Option<File> {
        let mut hasher = DefaultHasher::new();
        draft.to_string().hash(&mut hasher);
        Some(File { scenario: draft.scenario()?, hash: hasher.finish() })
    }
}
