//! Finds locks that were granted while another holder had not released them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use seawall_report::markup::counted;

use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::holds::{self, Hold, push_bounded};
use super::{Habits, lost};
use crate::request;

const NO_LOCK: &str = "The program never releases such a key, so it may be no lock.";
const UNREACHABLE: &str = "The first holder may have finished, and been unable to reach a server to say so.";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// The data of the second grant lacked the first.
    Lost,
    /// Two regions have each granted it.
    Concurrent,
    Expired,
}

/// All holds of a run.
struct Holds<'a> {
    evidence: &'a Evidence<'a>,
    /// In the order of their grants.
    all: Vec<Hold<'a>>,
    /// The patterns of the keys that the program releases.
    released: BTreeSet<String>,
}

/// The longest hold for each pattern of keys, and all grants.
pub(super) fn habits(evidence: &Evidence<'_>) -> (BTreeMap<String, Duration>, Vec<usize>) {
    let (holds, mut longest, mut grants) = (Holds::of(evidence), BTreeMap::new(), Vec::new());
    for hold in holds.all.iter().filter(|hold| holds.is_lock(hold)) {
        let time: &mut Duration = longest.entry(request::pattern(hold.key)).or_default();
        *time = hold.end(evidence).saturating_sub(hold.from).max(*time);
        grants.push(hold.grant);
    }
    (longest, grants)
}

pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits) -> Vec<Finding> {
    let holds = Holds::of(evidence);
    let (mut held, mut found) = (BTreeMap::<_, VecDeque<&Hold<'_>>>::new(), BTreeMap::<_, Vec<_>>::new());
    for second in &holds.all {
        let others = held.entry((second.db, second.key)).or_default();
        others.retain(|first| first.end(evidence) > second.from);
        let judged = others.iter().filter_map(|first| Some((holds.judge(first, second, habits)?, *first)));
        if let Some((kind, first)) = judged.min_by_key(|(kind, _)| *kind) {
            found.entry(kind).or_default().push((first, second));
        }
        push_bounded(others, second);
    }
    found.into_iter().map(|((doubt, cause), pairs)| holds.describe(cause, &pairs).unless(doubt)).collect()
}

impl<'a> Holds<'a> {
    fn of(evidence: &'a Evidence<'a>) -> Holds<'a> {
        let all = holds::all(evidence);
        let released = all.iter().filter(|hold| hold.is_deleted || hold.is_released_by_token);
        Holds { evidence, released: released.map(|hold| request::pattern(hold.key)).collect(), all }
    }

    fn is_lock(&self, hold: &Hold<'_>) -> bool {
        hold.has_name_of_lock() || self.released.contains(&request::pattern(hold.key))
    }

    /// For two holds that overlap: why that is only a suspicion, if it is, and its cause. `None` if they do not conflict.
    fn judge(
        &self,
        first: &Hold<'_>,
        second: &Hold<'_>,
        habits: &Habits,
    ) -> Option<(Option<&'static str>, Cause)> {
        let (evidence, cause) = (self.evidence, self.cause(first, second)?);
        let longest = habits.longest_holds.get(&request::pattern(first.key));
        if longest.is_none() && !self.is_lock(first) {
            return (cause != Cause::Expired).then_some((Some(NO_LOCK), cause));
        }
        // A release on an open connection would have been seen, even if no server got it.
        let is_connected = evidence.connection(first.grant).closed.is_none_or(|at| at > second.from);
        let is_undisturbed = evidence.observed.disturbed_at.is_none_or(|at| at > first.end(evidence));
        let is_at_work = longest.is_none_or(|longest| second.from < first.from + *longest);
        let is_certain = is_undisturbed || cause != Cause::Expired && (is_connected || is_at_work);
        Some(((!is_certain).then_some(UNREACHABLE), cause))
    }

    fn cause(&self, first: &Hold<'_>, second: &Hold<'_>) -> Option<Cause> {
        let (evidence, serial) = (self.evidence, |id| self.evidence.operation(id).serial);
        let knows = |one, other| evidence.contains(serial(one), serial(other));
        let is_split = !knows(second.grant, first.basis) && !knows(first.grant, second.grant);
        match () {
            () if self.may_be_one_holder(first, second) => None,
            () if second.from >= first.expires => self.has_outlasted_ttl(first).then_some(Cause::Expired),
            () if !is_split => None,
            () if evidence.is_lost(first.basis) || evidence.is_lost(second.grant) => Some(Cause::Lost),
            () => evidence.log.versions.is_some().then_some(Cause::Concurrent),
        }
    }

    /// A thread asks again on its connection, or on the next one. Other tokens that are each released show two threads.
    fn may_be_one_holder(&self, first: &Hold<'_>, second: &Hold<'_>) -> bool {
        let (evidence, asking) = (self.evidence, self.evidence.operation(second.grant));
        let is_next = asking.connection == evidence.operation(first.grant).connection
            || evidence.connection(first.grant).closed.is_some_and(|at| at <= asking.sent);
        let is_alike =
            first.token == second.token || first.release == second.release && second.from >= first.expires;
        is_next && is_alike && evidence.process(first.grant) == evidence.process(second.grant)
    }

    /// A holder that releases or extends a lock has taken itself for the holder until then.
    fn has_outlasted_ttl(&self, hold: &Hold<'_>) -> bool {
        let has_written = hold.release.is_some_and(|id| self.evidence.operation(id).may_write());
        !hold.is_deleted && (hold.is_released_by_token || has_written && hold.has_name_of_lock())
    }

    fn describe(&self, cause: Cause, pairs: &[(&Hold<'_>, &Hold<'_>)]) -> Finding {
        let (evidence, (first, second)) = (self.evidence, pairs[0]);
        let overlap = first.end(evidence).min(second.end(evidence)).saturating_sub(second.from).as_secs_f64();
        let mut summary = format!("{} had two holders for {overlap:.3} s", evidence.log.word(first.key));
        if pairs.len() > 1 {
            summary += &format!("; in all, {} went to a second holder", counted(pairs.len() as u64, "grant"));
        }
        let witnesses = Vec::from_iter([first.grant, second.grant].into_iter().chain(first.release));
        let (cause, remedy) = match cause {
            Cause::Lost => lost::explain(evidence, if evidence.is_lost(first.basis) { first.basis } else { second.grant }),
            Cause::Concurrent => (
                "Two primaries granted it, each before it had heard of the other. There are no locks across regions.".into(),
                "Take each lock in one region only, and make that region a group.".into(),
            ),
            Cause::Expired => (
                "The TTL ended before the first holder released the lock.".into(),
                "A TTL that outlasts the work and a failover, and a fencing token that the guarded resource checks.".into(),
            ),
        };
        Finding::new(Kind::SecondHolder, pairs.len(), summary, evidence, &witnesses).because(cause, remedy)
    }
}
