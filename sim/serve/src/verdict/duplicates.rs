//! Finds writes that have run twice, because the program sent them again when it had no answer.
//!
//! The program has *given up* a request if it got no reply, or its WAIT failed. A *retry* is a later request for the
//! same work. A write has *survived* if the deployment has it after all faults have ended. A change *adds* if a second
//! run leaves more behind, as INCR does. A *shape* is a command's name and the pattern of its key. Operations are named
//! by their places in the log.
//!
//! A duplicate needs two attempts that have both survived, and that add to the same key. But the traffic does not show
//! whether an equal request is a retry or the next step of a loop. So a finding is only a *suspicion* if there is such
//! a harmless explanation, above all a *habit*: the program also repeats that shape after a success.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use seawall_report::markup::counted;

use super::Habits;
use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::needs::{self, Needs};
use super::operation::Operation;
use super::rebuilt::{self, Rebuilt};
use crate::request::Shape;

/// A library may open its next connection this long before it closes the old one.
const OVERLAP_MAX: Duration = Duration::from_millis(50);
/// A request that has waited this long may have timed out in the program, although its connection stays open.
const TIMEOUT_MIN: Duration = Duration::from_millis(200);

const ON_PURPOSE: &str = "The program also repeats such requests when they succeed, so this may be no retry.";
const OTHER_PROCESS: &str = "The second came from another process, so it may be no retry.";
const STILL_OPEN: &str = "The first was still under way, so the second may be no retry.";
const OTHER_VALUES: &str =
    "The script has written other values the second time. That is harmless if they are only times.";
const IN_PART: &str =
    "The second run has repeated only some of the changes, so the script may have noticed the first.";

/// A request without an answer, and one that followed with the same work.
#[derive(Clone, Copy)]
struct Retry {
    first: usize,
    second: usize,
    /// The two were matched by a job's ID, and the program also sends one ID twice on purpose.
    shares_ids: bool,
}

/// What a retry has done to the data.
enum Outcome {
    Harmless,
    /// The write has certainly run twice.
    Duplicate,
    /// The write may have run twice. The text is the harmless explanation.
    Suspicion(&'static str),
}

/// The equal requests of a run, sorted by what they may mean.
#[derive(Default)]
struct Repeats {
    /// The pairs of equal requests that have both survived, and of which the second may be a retry.
    retries: Vec<Retry>,
    /// The shapes of the writes that the program has repeated without a reason for a retry.
    on_purpose: BTreeSet<Shape>,
}

/// The requests so far that are equal to each other.
#[derive(Default)]
struct Earlier {
    /// The latest of these requests.
    last: Option<usize>,
    /// Those that have survived, that the program may have given up, and that have no retry yet.
    uncertain: VecDeque<usize>,
}

impl Earlier {
    /// Checks what holds after each request, whatever the program sends. The older entries were checked when they came.
    fn check_invariants(&self, evidence: &Evidence<'_>) {
        let Some(&latest) = self.uncertain.back() else { return };
        debug_assert!(evidence.has_survived(latest), "the retry of a write that was lost is no duplicate");
        debug_assert!(Some(latest) <= self.last, "a first attempt comes before its retry");
    }
}

/// The shapes of the writes that the program repeats on purpose in this run.
pub(super) fn repeated(evidence: &Evidence<'_>) -> BTreeSet<Shape> {
    Repeats::of(evidence).on_purpose
}

/// The findings about duplicates: one for those that are certain, and one for each harmless explanation.
pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits, needs: &Needs) -> Vec<Finding> {
    let (repeats, resets) = (Repeats::of(evidence), Resets::of(evidence));
    let mut by_doubt = BTreeMap::<_, Vec<usize>>::new();
    for retry in repeats.retries.iter().copied().chain(unequal_retries(evidence)) {
        let shape = evidence.operation(retry.first).shape();
        let is_habit =
            retry.shares_ids || repeats.on_purpose.contains(&shape) || habits.repeated.contains(&shape);
        let doubt = match retry.judge(evidence, &resets, is_habit) {
            Outcome::Harmless => continue,
            Outcome::Duplicate => None,
            Outcome::Suspicion(explanation) => Some(explanation),
        };
        let is_accepted = needs::allow(&needs.may_repeat, repeated_keys(evidence.operation(retry.second)));
        by_doubt.entry((is_accepted, doubt)).or_default().extend([retry.first, retry.second]);
    }
    let finding = |((_, doubt), pairs): ((bool, _), Vec<usize>)| {
        with_needs(describe(evidence, &pairs), evidence, needs, &pairs).unless(doubt)
    };
    by_doubt.into_iter().map(finding).collect()
}

/// The keys that show it when an operation runs twice.
fn repeated_keys(operation: &Operation) -> impl Iterator<Item = &[u8]> {
    let adds = operation.adds();
    operation.changes.iter().filter(move |it| it.adds() || !adds).map(|it| &it.key[..])
}

/// Adds whether the user accepts these duplicates, or else the options that would. `pairs` has both attempts of each.
pub(super) fn with_needs(
    finding: Finding,
    evidence: &Evidence<'_>,
    needs: &Needs,
    pairs: &[usize],
) -> Finding {
    let keys = || pairs.iter().skip(1).step_by(2).flat_map(|id| repeated_keys(evidence.operation(*id)));
    let accept = needs::options(evidence, ("--may-repeat", &needs.may_repeat), keys());
    Finding { is_accepted: needs::allow(&needs.may_repeat, keys()), accept, ..finding }
}

/// The retries whose bytes differ from their first attempt, and that carry the same job's ID. Equal ones are left out,
/// or they would count twice.
fn unequal_retries(evidence: &Evidence<'_>) -> impl Iterator<Item = Retry> {
    let counts = |it: &Rebuilt| {
        evidence.operation(it.first).identity() != evidence.operation(it.second).identity()
            && may_be_retry(evidence, it.first, it.second)
            && evidence.has_survived(it.first)
            && evidence.has_survived(it.second)
    };
    rebuilt::find(evidence).into_iter().filter(counts).map(|it| Retry {
        first: it.first,
        second: it.second,
        shares_ids: it.is_habit,
    })
}

/// The finding for some duplicates. `pairs` has the first attempt and the retry of each, one after the other.
fn describe(evidence: &Evidence<'_>, pairs: &[usize]) -> Finding {
    let summary = format!("{} ran twice", counted(pairs.len() as u64 / 2, "write"));
    let other = match evidence.connection(pairs[0]).is_proxied() {
        true => "Behind the one address, a timeout that outlasts a failover needs no retry.",
        false => "Behind Seawall's one address, a failover needs no retry (--topology one-address).",
    };
    Finding::new(Kind::Duplicate, pairs.len() / 2, summary, evidence, pairs).because(
        "The first request ran, but the program got no confirmation, and sent it again.",
        format!("Give the write an ID, and let a script skip an ID that it has seen. Or turn the library's retries off. {other}"),
    )
}

/// The time from which an equal request may be a retry of the operation `id`. `None` if the program has had its answer
/// in time.
fn uncertain_from(evidence: &Evidence<'_>, id: usize) -> Option<Duration> {
    let operation = evidence.operation(id);
    let overdue = operation.sent + TIMEOUT_MIN;
    if let Some(given_up) = evidence.given_up(id) {
        return Some(given_up.saturating_sub(OVERLAP_MAX).min(overdue));
    }
    // The reply has come, but the program's own timeout may have ended before.
    if operation.answered().is_some_and(|at| at > overdue) { Some(overdue) } else { None }
}

/// Whether the program had a reason to repeat the request `first` when it sent `second`: it had given the first up, or
/// had been waiting for it for long.
fn may_be_retry(evidence: &Evidence<'_>, first: usize, second: usize) -> bool {
    let (one, other) = (evidence.operation(first), evidence.operation(second));
    let is_pending = one.answered().is_none_or(|at| other.sent < at);
    // Equal requests in one pipeline are sent before any reply can be missed, so they are meant as two.
    let is_in_pipeline =
        is_pending && one.connection == other.connection && other.sent < one.sent + TIMEOUT_MIN;
    uncertain_from(evidence, first).is_some_and(|from| other.sent >= from)
        && (is_pending || evidence.given_up(first).is_some())
        && !is_in_pipeline
}

impl Repeats {
    /// Compares each write of a run with the earlier ones that are equal to it.
    fn of(evidence: &Evidence<'_>) -> Repeats {
        let (mut repeats, mut earlier) = (Repeats::default(), BTreeMap::<u64, Earlier>::new());
        for (id, operation) in evidence.all() {
            // A request that was refused has to be sent again, and says nothing about the program's habits.
            let is_refused = operation.answer.is_some() && !operation.has_succeeded();
            if operation.may_write() && !is_refused {
                let equal = earlier.entry(operation.identity()).or_default();
                repeats.add(evidence, equal, id);
                equal.check_invariants(evidence);
            }
        }
        repeats
    }

    /// Notes whether the write `id` repeats an earlier equal one on purpose, or may be its retry.
    fn add(&mut self, evidence: &Evidence<'_>, earlier: &mut Earlier, id: usize) {
        let write = evidence.operation(id);
        if earlier.last.replace(id).is_some_and(|last| !may_be_retry(evidence, last, id)) {
            self.on_purpose.insert(write.shape());
        }
        // A write that was lost, or has changed nothing, is no half of a duplicate.
        if !evidence.has_survived(id) {
            return;
        }
        // A slow request whose reply has come meanwhile needs no retry any more.
        let is_settled = |it: &mut usize| {
            evidence.given_up(*it).is_none() && evidence.operation(*it).answered() <= Some(write.sent)
        };
        while earlier.uncertain.pop_front_if(is_settled).is_some() {}
        // An attempt gets only one retry, or each later step of a loop would count as another.
        if let Some(first) = earlier.uncertain.pop_front_if(|first| may_be_retry(evidence, *first, id)) {
            self.retries.push(Retry { first, second: id, shares_ids: false });
        }
        if uncertain_from(evidence, id).is_some() {
            earlier.uncertain.push_back(id);
        }
    }
}

impl Retry {
    /// Decides whether this retry has done its work twice. `is_habit` says that the program also repeats such requests
    /// on purpose.
    fn judge(&self, evidence: &Evidence<'_>, resets: &Resets<'_>, is_habit: bool) -> Outcome {
        let (first, second) = (evidence.operation(self.first), evidence.operation(self.second));
        let added = |changes: &'_ [Change]| -> BTreeSet<(&str, Vec<u8>)> {
            let lasting =
                changes.iter().filter(|it| it.adds() && !resets.undo(self, second.connection, &it.key));
            lasting.map(|it| (it.name, it.key.clone())).collect()
        };
        let (once, again) = (added(&first.changes), added(&second.changes));
        // The program was still waiting for the first request when it sent the second.
        let is_open = evidence.given_up(self.first).is_none_or(|at| at > second.sent + OVERLAP_MAX);
        if once.is_disjoint(&again) {
            // Nothing was added twice by a command. But a script can also add with GET and SET.
            let has_computed = !is_open && writes_other_values(&first.changes, &second.changes);
            return if has_computed { Outcome::Suspicion(OTHER_VALUES) } else { Outcome::Harmless };
        }
        if is_habit && is_open {
            // Two threads that count the same thing overlap whenever a server is slow.
            Outcome::Harmless
        } else if is_habit {
            Outcome::Suspicion(ON_PURPOSE)
        } else if evidence.process(self.first) != evidence.process(self.second) {
            Outcome::Suspicion(OTHER_PROCESS)
        } else if is_open {
            Outcome::Suspicion(STILL_OPEN)
        } else if again.len() < once.len() {
            Outcome::Suspicion(IN_PART)
        } else {
            Outcome::Duplicate
        }
    }
}

/// Whether two runs of a script have done the same steps with other arguments, as with a GET, an addition and a SET.
fn writes_other_values(first: &[Change], second: &[Change]) -> bool {
    first.iter().map(|it| (it.name, &it.key)).eq(second.iter().map(|it| (it.name, &it.key)))
        && first.iter().zip(second).any(|(one, other)| one.arguments != other.arguments)
}

/// The operations that have deleted or replaced a key. Each entry has the connection, the key and the operation, so
/// that a range finds those between two requests.
struct Resets<'a>(BTreeSet<(usize, &'a [u8], usize)>);

impl<'a> Resets<'a> {
    /// Collects the deletions and replacements of a run.
    fn of(evidence: &Evidence<'a>) -> Resets<'a> {
        let all = evidence.all().flat_map(|(id, operation)| {
            let resets = operation.changes.iter().filter(|it| it.effect == Effect::Resets);
            resets.map(move |it| (operation.connection, &it.key[..], id))
        });
        Resets(all.collect())
    }

    /// Whether the retry's connection has deleted or replaced the key since the first attempt, as DEL before RPUSH
    /// does. Then the first attempt is taken back, and nothing is there twice.
    fn undo(&self, retry: &Retry, connection: usize, key: &[u8]) -> bool {
        let resets: &BTreeSet<(usize, &[u8], usize)> = &self.0;
        resets.range((connection, key, retry.first + 1)..=(connection, key, retry.second)).next().is_some()
    }
}
