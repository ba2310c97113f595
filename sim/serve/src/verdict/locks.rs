//! Finds locks that were granted while another holder had not released them.
//!
//! A *grant* is a write that creates a key because it does not exist, such as SET NX. Its value is the *token*. A
//! *hold* is the time in which the program relies on a grant: from the reply until it sends a release, or else until
//! the TTL or its process ends. A hold's *basis* is the grant, or the last request that has extended its TTL. The
//! *pattern* of a key is what the keys from one line of a program have in common. *Habits* are what the program does in
//! a run without faults.
//!
//! Two holds of one key that overlap are not always a fault. The key may be an entry of a cache, one thread may have
//! asked twice, or the first holder may have finished without being able to say so. So a finding is certain only if the
//! traffic has no harmless explanation. Otherwise it is a *suspicion*, and names that explanation.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use seawall_report::markup::counted;

use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::holds::{self, Hold, push_bounded};
use super::{Habits, remedies};
use crate::request;

const NO_LOCK: &str = "The program never releases such a key, so it may be no lock.";
const UNREACHABLE: &str = "The first holder may have finished, and been unable to reach a server to say so.";

/// Why a server has granted a lock that was still held.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// A failover or a restart has lost one of the two grants, or an extension of the first.
    Lost,
    /// Two regions have each granted it.
    Concurrent,
    /// The TTL ended while the first holder was still at work.
    Expired,
}

/// How two holds conflict. Each value gets one finding, and those that are certain sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Conflict {
    /// The harmless explanation that makes it only a suspicion.
    doubt: Option<&'static str>,
    cause: Cause,
}

/// Two holds of one key, of which the second began before the first had ended.
#[derive(Clone, Copy)]
struct Overlap<'a> {
    first: &'a Hold<'a>,
    second: &'a Hold<'a>,
}

/// All holds of a run.
struct Holds<'a> {
    evidence: &'a Evidence<'a>,
    /// The holds, in the order in which they began.
    all: Vec<Hold<'a>>,
    /// The patterns of the keys that the program releases.
    released: BTreeSet<String>,
}

/// What a run without faults shows of the program's locks. Returns the longest hold for each pattern of keys, and the
/// requests that were granted a lock, at which later runs aim their faults.
pub(super) fn habits(evidence: &Evidence<'_>) -> (BTreeMap<String, Duration>, Vec<usize>) {
    let (holds, mut longest, mut grants) = (Holds::of(evidence), BTreeMap::new(), Vec::new());
    for hold in holds.all.iter().filter(|hold| holds.is_lock(hold)) {
        let time: &mut Duration = longest.entry(request::pattern(hold.key)).or_default();
        *time = hold.end(evidence).saturating_sub(hold.from).max(*time);
        grants.push(hold.grant);
    }
    (longest, grants)
}

/// The findings about second holders: one for each cause and each harmless explanation.
pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits) -> Vec<Finding> {
    let holds = Holds::of(evidence);
    let mut held = BTreeMap::<_, VecDeque<&Hold<'_>>>::new();
    let mut found = BTreeMap::<Conflict, Vec<Overlap<'_>>>::new();
    for second in &holds.all {
        let others = held.entry((second.db, second.key)).or_default();
        others.retain(|first| first.end(evidence) > second.from);
        // A grant counts once, by its most certain conflict, however many holders it has met.
        let judged = others.iter().filter_map(|first| Some((holds.judge(first, second, habits)?, *first)));
        if let Some((conflict, first)) = judged.min_by_key(|(conflict, _)| *conflict) {
            found.entry(conflict).or_default().push(Overlap { first, second });
        }
        push_bounded(others, second);
        check_invariants(others);
    }
    found.into_iter().map(|(it, overlaps)| holds.describe(it.cause, &overlaps).unless(it.doubt)).collect()
}

/// Checks the holds of one key that have not ended, after a further one has begun.
fn check_invariants(held: &VecDeque<&Hold<'_>>) {
    debug_assert!(
        held.iter().is_sorted_by_key(|hold| hold.from),
        "a hold is compared only with those that began before it"
    );
}

impl<'a> Holds<'a> {
    /// Finds the holds of a run, and the patterns of the keys that the program releases.
    fn of(evidence: &'a Evidence<'a>) -> Holds<'a> {
        let all = holds::all(evidence);
        let released = all.iter().filter(|hold| hold.is_deleted || hold.is_released_by_token);
        Holds { evidence, released: released.map(|hold| request::pattern(hold.key)).collect(), all }
    }

    /// Whether this run shows that the key is a lock: by its name, or because the program releases such keys. SET NX
    /// also fills caches and marks work as done.
    fn is_lock(&self, hold: &Hold<'_>) -> bool {
        hold.has_name_of_lock() || self.released.contains(&request::pattern(hold.key))
    }

    /// Judges two holds that overlap. `None` if they do not conflict.
    fn judge(&self, first: &Hold<'_>, second: &Hold<'_>, habits: &Habits) -> Option<Conflict> {
        let cause = self.cause(first, second)?;
        // A fault may have prevented each release of this run, so the run without faults also tells what is a lock.
        let longest = habits.longest_holds.get(&request::pattern(first.key)).copied();
        if longest.is_none() && !self.is_lock(first) {
            // A key that is no lock is meant to expire and be set again.
            if cause == Cause::Expired {
                return None;
            }
            return Some(Conflict { doubt: Some(NO_LOCK), cause });
        }
        let is_certain = self.was_still_held(Overlap { first, second }, cause, longest);
        Some(Conflict { doubt: if is_certain { None } else { Some(UNREACHABLE) }, cause })
    }

    /// Whether the first holder certainly still relied on its lock when the second got it. A hold ends with the release
    /// that was seen, and a fault can delay that long after the work is done. `longest` is the longest such hold
    /// without faults.
    fn was_still_held(
        &self,
        Overlap { first, second }: Overlap<'_>,
        cause: Cause,
        longest: Option<Duration>,
    ) -> bool {
        let evidence = self.evidence;
        // No fault had begun that could delay the release.
        if evidence.observed.disturbed_at().is_none_or(|at| at > first.end(evidence)) {
            return true;
        }
        // A release that a fault has delayed beyond the TTL looks the same as work that took too long.
        if cause == Cause::Expired {
            return false;
        }
        // A release on an open connection would have been seen, even if no server got it.
        let is_connected = evidence.connection(first.grant).closed.is_none_or(|at| at > second.from);
        // The holder has not yet had the lock for as long as its work can take.
        let is_at_work = longest.is_none_or(|longest| second.from < first.from + longest);
        is_connected || is_at_work
    }

    /// Why a server has granted the second of two holds that overlap. `None` if the overlap is harmless.
    fn cause(&self, first: &Hold<'_>, second: &Hold<'_>) -> Option<Cause> {
        let evidence = self.evidence;
        if self.may_be_one_holder(first, second) {
            return None;
        }
        // The server was right to grant it again. That does harm only if the first holder did not know.
        if second.from >= first.expires {
            return if self.has_outlasted_ttl(first) { Some(Cause::Expired) } else { None };
        }
        // If the data of one grant had the other, the key was removed between them in the ordinary way, as by another
        // client's DEL.
        let knows =
            |one, other| evidence.contains(evidence.operation(one).serial, evidence.operation(other).serial);
        if knows(second.grant, first.basis) || knows(first.grant, second.grant) {
            return None;
        }
        if evidence.is_lost(first.basis) || evidence.is_lost(second.grant) {
            return Some(Cause::Lost);
        }
        // Only regions keep two writes of which neither has seen the other. Elsewhere the deployment has not healed, so
        // it is not known which was lost.
        if evidence.log.versions.is_some() { Some(Cause::Concurrent) } else { None }
    }

    /// Whether both grants may have gone to the same thread, which does not conflict with itself.
    fn may_be_one_holder(&self, first: &Hold<'_>, second: &Hold<'_>) -> bool {
        let (evidence, asking) = (self.evidence, self.evidence.operation(second.grant));
        // A thread asks again on its connection, or on a new one after that has closed.
        let is_next = asking.connection == evidence.operation(first.grant).connection
            || evidence.connection(first.grant).closed.is_some_and(|at| at <= asking.sent);
        // Threads may share a connection too. Two tokens show two threads, unless the first hold had expired, and has
        // no release of its own.
        let is_alike =
            first.token == second.token || first.release == second.release && second.from >= first.expires;
        is_next && is_alike && evidence.process(first.grant) == evidence.process(second.grant)
    }

    /// Whether a holder went on relying on its lock after the TTL had ended. One that releases or extends a lock has
    /// taken itself for the holder until then.
    fn has_outlasted_ttl(&self, hold: &Hold<'_>) -> bool {
        // The key was deleted in time, so it has never expired.
        if hold.is_deleted {
            return false;
        }
        // A late DEL without the token may only drop an entry of a cache, so the key's name has to say that it is a
        // lock.
        let has_written = hold.release.is_some_and(|id| self.evidence.operation(id).may_write());
        hold.is_released_by_token || has_written && hold.has_name_of_lock()
    }

    /// The finding for all overlaps with one cause. It shows the requests of the first.
    fn describe(&self, cause: Cause, overlaps: &[Overlap<'_>]) -> Finding {
        let (evidence, Overlap { first, second }) = (self.evidence, overlaps[0]);
        let overlap = first.end(evidence).min(second.end(evidence)).saturating_sub(second.from).as_secs_f64();
        let mut summary = format!("{} had two holders for {overlap:.3} s", evidence.log.word(first.key));
        if overlaps.len() > 1 {
            summary +=
                &format!("; in all, {} went to a second holder", counted(overlaps.len() as u64, "grant"));
        }
        let witnesses = Vec::from_iter([first.grant, second.grant].into_iter().chain(first.release));
        let finding = Finding::new(Kind::SecondHolder, overlaps.len(), summary, evidence, &witnesses);
        match cause {
            Cause::Lost => {
                let write = if evidence.is_lost(first.basis) { first.basis } else { second.grant };
                finding.because_of(remedies::explain(evidence, write))
            }
            Cause::Concurrent => finding.because(
                "Two primaries granted it, each before it had heard of the other. There are no locks across regions.",
                "Take each lock in one region only, and make that region a group.",
            ),
            Cause::Expired => finding.because(
                "The TTL ended before the first holder released the lock.",
                "A TTL that outlasts the work and a failover, and a fencing token that the guarded resource checks.",
            ),
        }
    }
}
