//! Finds writes that have run twice, because the program sent them again when it had no answer.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use seawall_report::markup::counted;

use super::Habits;
use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::finding::{Finding, Kind};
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
}

/// The equal requests of a run, sorted by what they may mean.
#[derive(Default)]
struct Repeats {
    retries: Vec<Retry>,
    on_purpose: BTreeSet<Shape>,
}

/// The requests so far that are equal to each other.
#[derive(Default)]
struct Earlier {
    last: Option<usize>,
    /// Those that have survived, that the program may have given up, and that have no retry yet.
    uncertain: VecDeque<usize>,
}

pub(super) fn repeated(evidence: &Evidence<'_>) -> BTreeSet<Shape> {
    Repeats::of(evidence).on_purpose
}

pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits) -> Vec<Finding> {
    let (repeats, resets) = (Repeats::of(evidence), Resets::of(evidence));
    let mut by_doubt = BTreeMap::<_, Vec<usize>>::new();
    let equal = repeats.retries.iter().map(|retry| (*retry, false));
    for (retry, shares_ids) in equal.chain(unequal_retries(evidence)) {
        let shape = evidence.operation(retry.first).shape();
        let is_habit = shares_ids || repeats.on_purpose.contains(&shape) || habits.repeated.contains(&shape);
        if let Some(doubt) = retry.judge(evidence, &resets, is_habit) {
            by_doubt.entry(doubt).or_default().extend([retry.first, retry.second]);
        }
    }
    by_doubt.into_iter().map(|(doubt, pairs)| describe(evidence, &pairs).unless(doubt)).collect()
}

/// Each with whether the program also repeats such IDs on purpose.
fn unequal_retries(evidence: &Evidence<'_>) -> impl Iterator<Item = (Retry, bool)> {
    let counts = |it: &Rebuilt| {
        evidence.operation(it.first).identity() != evidence.operation(it.second).identity()
            && may_be_retry(evidence, it.first, it.second)
            && evidence.has_survived(it.first)
            && evidence.has_survived(it.second)
    };
    rebuilt::find(evidence)
        .into_iter()
        .filter(counts)
        .map(|it| (Retry { first: it.first, second: it.second }, it.is_habit))
}

fn describe(evidence: &Evidence<'_>, pairs: &[usize]) -> Finding {
    let summary = format!("{} ran twice", counted(pairs.len() as u64 / 2, "write"));
    Finding::new(Kind::Duplicate, pairs.len() / 2, summary, evidence, pairs).because(
        "The first request ran, but the program got no confirmation, and sent it again.",
        "Give the write an ID, and let a script skip an ID that it has seen. Or turn the library's retries off. No server can prevent this.",
    )
}

/// The time from which an equal request may be a retry. `None` if the program has had its answer in time.
fn uncertain_from(evidence: &Evidence<'_>, id: usize) -> Option<Duration> {
    let operation = evidence.operation(id);
    let overdue = operation.sent + TIMEOUT_MIN;
    let given_up = evidence.given_up(id).map(|at| at.saturating_sub(OVERLAP_MAX).min(overdue));
    given_up.or(operation.answered().filter(|at| *at > overdue).map(|_| overdue))
}

fn may_be_retry(evidence: &Evidence<'_>, first: usize, second: usize) -> bool {
    let (one, other) = (evidence.operation(first), evidence.operation(second));
    let is_pending = one.answered().is_none_or(|at| other.sent < at);
    let is_in_pipeline =
        is_pending && one.connection == other.connection && other.sent < one.sent + TIMEOUT_MIN;
    uncertain_from(evidence, first).is_some_and(|from| other.sent >= from)
        && (is_pending || evidence.given_up(first).is_some())
        && !is_in_pipeline
}

impl Repeats {
    fn of(evidence: &Evidence<'_>) -> Repeats {
        let (mut repeats, mut earlier) = (Repeats::default(), BTreeMap::<u64, Earlier>::new());
        // A request that was refused has to be sent again, and says nothing about the program's habits.
        let writes =
            evidence.all().filter(|(_, it)| it.may_write() && (it.answer.is_none() || it.has_succeeded()));
        writes
            .for_each(|(id, write)| repeats.add(evidence, earlier.entry(write.identity()).or_default(), id));
        repeats
    }

    fn add(&mut self, evidence: &Evidence<'_>, earlier: &mut Earlier, id: usize) {
        let write = evidence.operation(id);
        if earlier.last.replace(id).is_some_and(|last| !may_be_retry(evidence, last, id)) {
            self.on_purpose.insert(write.shape());
        }
        if evidence.has_survived(id) {
            let is_settled = |it: &mut usize| {
                evidence.given_up(*it).is_none() && evidence.operation(*it).answered() <= Some(write.sent)
            };
            while earlier.uncertain.pop_front_if(is_settled).is_some() {}
            let first = earlier.uncertain.pop_front_if(|first| may_be_retry(evidence, *first, id));
            self.retries.extend(first.map(|first| Retry { first, second: id }));
            earlier.uncertain.extend(uncertain_from(evidence, id).map(|_| id));
        }
    }
}

impl Retry {
    /// `None` if it is harmless. Otherwise the reason, if any, for which it is only a suspicion.
    fn judge(
        &self,
        evidence: &Evidence<'_>,
        resets: &Resets<'_>,
        is_habit: bool,
    ) -> Option<Option<&'static str>> {
        let (first, second) = (evidence.operation(self.first), evidence.operation(self.second));
        let added = |changes: &'_ [Change]| -> BTreeSet<(&str, Vec<u8>)> {
            let lasting =
                changes.iter().filter(|it| it.adds() && !resets.undo(self, second.connection, &it.key));
            lasting.map(|it| (it.name, it.key.clone())).collect()
        };
        let (once, again) = (added(&first.changes), added(&second.changes));
        let is_open = evidence.given_up(self.first).is_none_or(|at| at > second.sent + OVERLAP_MAX);
        let is_foreign = evidence.process(self.first) != evidence.process(self.second);
        let doubts = [
            (is_habit, ON_PURPOSE),
            (is_foreign, OTHER_PROCESS),
            (is_open, STILL_OPEN),
            (again.len() < once.len(), IN_PART),
        ];
        if once.is_disjoint(&again) {
            return (!is_open && writes_other_values(&first.changes, &second.changes))
                .then_some(Some(OTHER_VALUES));
        }
        (!(is_habit && is_open))
            .then(|| doubts.into_iter().find_map(|(applies, doubt)| applies.then_some(doubt)))
    }
}

/// Whether two runs of a script have done the same steps with other arguments, as with a GET, an addition and a SET.
fn writes_other_values(first: &[Change], second: &[Change]) -> bool {
    first.iter().map(|it| (it.name, &it.key)).eq(second.iter().map(|it| (it.name, &it.key)))
        && first.iter().zip(second).any(|(one, other)| one.arguments != other.arguments)
}

/// The operations that have deleted or replaced a key, by connection and key.
struct Resets<'a>(BTreeSet<(usize, &'a [u8], usize)>);

impl<'a> Resets<'a> {
    fn of(evidence: &Evidence<'a>) -> Resets<'a> {
        let all = evidence.all().flat_map(|(id, operation)| {
            let resets = operation.changes.iter().filter(|it| it.effect == Effect::Resets);
            resets.map(move |it| (operation.connection, &it.key[..], id))
        });
        Resets(all.collect())
    }

    /// Whether the retry has begun by taking the first attempt back, as DEL before RPUSH does.
    fn undo(&self, retry: &Retry, connection: usize, key: &[u8]) -> bool {
        let resets: &BTreeSet<(usize, &[u8], usize)> = &self.0;
        resets.range((connection, key, retry.first + 1)..=(connection, key, retry.second)).next().is_some()
    }
}
