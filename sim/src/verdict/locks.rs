//! Finds locks that were granted while another holder had not released them.
//!
//! A grant is a write that creates a key because it does not exist. The program holds the lock from the reply until it sends
//! a request that may release it, or until its process ends.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use seawall_report::markup::counted;

use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::{Habits, lost};
use crate::request;

/// Only this many holds of one key are followed at a time. A key that is never released has a hold for each grant.
const HOLDS_MAX: usize = 64;
/// A key with one of these words counts as a lock, even if it is never released.
const NAMES: [&str; 4] = ["lock", "mutex", "leader", "lease"];

const NO_LOCK: &str = "The program never releases such a key, so it may be no lock.";
const UNREACHABLE: &str = "The first holder may have finished, and been unable to reach a server to say so.";

/// A database and a key.
type Lock<'a> = (usize, &'a [u8]);

/// The time in which a process relies on having a lock.
struct Hold<'a> {
    lock: Lock<'a>,
    token: &'a [u8],
    grant: usize,
    /// The grant, or its last extension.
    basis: usize,
    from: Duration,
    /// When the TTL ends, counted from the request that has set it.
    expires: Duration,
    release: Option<usize>,
    /// Whether any client has deleted the key before it expired.
    is_deleted: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// The data of the second grant lacked the first.
    Lost,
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
        let time: &mut Duration = longest.entry(request::pattern(hold.lock.1)).or_default();
        *time = holds.end(hold).saturating_sub(hold.from).max(*time);
        grants.push(hold.grant);
    }
    (longest, grants)
}

pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits) -> Vec<Finding> {
    let holds = Holds::of(evidence);
    let (mut held, mut found) =
        (BTreeMap::<Lock<'_>, VecDeque<&Hold<'_>>>::new(), BTreeMap::<_, Vec<_>>::new());
    for second in &holds.all {
        let others = held.entry(second.lock).or_default();
        others.retain(|first| holds.end(first) > second.from);
        let judged = others.iter().filter_map(|first| Some((holds.judge(first, second, habits)?, *first)));
        if let Some((kind, first)) = judged.min_by_key(|(kind, _)| *kind) {
            found.entry(kind).or_default().push((first, second));
        }
        push_bounded(others, second);
    }
    found.into_iter().map(|((doubt, cause), pairs)| holds.describe(cause, &pairs).unless(doubt)).collect()
}

fn push_bounded<T>(all: &mut VecDeque<T>, new: T) {
    all.push_back(new);
    all.drain(..all.len().saturating_sub(HOLDS_MAX));
}

/// The last change that an operation has made to a key.
fn last_change<'a>(evidence: &Evidence<'a>, id: usize, lock: Lock<'_>) -> Option<&'a Change> {
    evidence.operation(id).changes.iter().rfind(|it| (it.db, &it.key[..]) == lock)
}

impl<'a> Hold<'a> {
    fn begin(evidence: &Evidence<'a>, grant: usize, change: &'a Change) -> Option<Hold<'a>> {
        let (Effect::Grants(token), lock) = (&change.effect, (change.db, &change.key[..])) else {
            return None;
        };
        let operation = evidence.operation(grant);
        let from = operation.answered().filter(|_| evidence.is_acknowledged(grant))?;
        let ttl = change.ttl.or_else(|| last_change(evidence, grant, lock)?.ttl);
        let expires = ttl.map_or(Duration::MAX, |ttl| operation.sent + ttl);
        Some(Hold { lock, token, grant, basis: grant, from, expires, release: None, is_deleted: false })
    }

    /// Follows a later request that names the key.
    fn follow(&mut self, evidence: &Evidence<'_>, id: usize) {
        let (operation, change) = (evidence.operation(id), last_change(evidence, id, self.lock));
        self.is_deleted |= change.is_some_and(|it| !it.exists) && operation.sent < self.expires;
        match change.and_then(|it| it.ttl) {
            _ if !self.is_from_holder(evidence, id) => {}
            Some(ttl) if evidence.is_acknowledged(id) => {
                (self.basis, self.expires) = (id, operation.sent + ttl)
            }
            _ => self.release = Some(id),
        }
    }

    /// The threads of a process differ by their tokens and connections. A shell script has a process for each request.
    fn is_from_holder(&self, evidence: &Evidence<'_>, id: usize) -> bool {
        let (operation, own) = (evidence.operation(id), evidence.connection(self.grant));
        let is_closed = own.closed.is_some_and(|at| at <= operation.sent);
        let is_own_process = evidence.process(id) == own.process;
        let is_own_connection = operation.connection == evidence.operation(self.grant).connection;
        let has_ended = is_closed && !own.is_broken && evidence.end_of_process(own.process) <= operation.sent;
        operation.commands.iter().any(|words| match request::name(words) {
            "set" | "setnx" => false,
            "del" | "unlink" | "getdel" | "expire" | "pexpire" => is_own_process || has_ended,
            "get" | "watch" => is_own_connection || is_own_process && is_closed,
            _ => (is_own_process || is_closed) && words.iter().skip(2).any(|word| word == self.token),
        })
    }
}

impl<'a> Holds<'a> {
    fn of(evidence: &'a Evidence<'a>) -> Holds<'a> {
        let (mut all, mut open) =
            (Vec::<Hold<'a>>::new(), BTreeMap::<(usize, Vec<u8>), VecDeque<usize>>::new());
        for (id, operation) in evidence.all() {
            let commands = if open.is_empty() { &[][..] } else { &operation.commands };
            let changed = operation.changes.iter().filter(|_| !commands.is_empty()).map(|it| it.key.clone());
            for key in BTreeSet::from_iter(commands.iter().flat_map(request::keys).chain(changed)) {
                let Some(holds) = open.get_mut(&(operation.db, key)) else { continue };
                holds.iter().for_each(|hold| all[*hold].follow(evidence, id));
                holds.retain(|hold| all[*hold].release.is_none());
            }
            for hold in operation.changes.iter().filter_map(|change| Hold::begin(evidence, id, change)) {
                push_bounded(open.entry((hold.lock.0, hold.lock.1.to_vec())).or_default(), all.len());
                all.push(hold);
            }
        }
        all.sort_by_key(|hold| hold.from);
        let released =
            all.iter().filter(|hold| hold.is_deleted).map(|hold| request::pattern(hold.lock.1)).collect();
        Holds { evidence, all, released }
    }

    fn is_lock(&self, hold: &Hold<'_>) -> bool {
        let pattern = request::pattern(hold.lock.1);
        let words =
            pattern.to_ascii_lowercase().replace("block", "").replace("clock", "").replace("release", "");
        self.released.contains(&pattern) || NAMES.iter().any(|name| words.contains(name))
    }

    /// A holder that never releases its lock is taken to know the TTL.
    fn end(&self, hold: &Hold<'_>) -> Duration {
        let unreleased = || hold.expires.min(self.evidence.end_of_process(self.evidence.process(hold.grant)));
        hold.release.map_or_else(unreleased, |id| self.evidence.operation(id).sent)
    }

    /// For two holds that overlap: why that is only a suspicion, if it is, and its cause. `None` if they do not conflict.
    fn judge(
        &self,
        first: &Hold<'_>,
        second: &Hold<'_>,
        habits: &Habits,
    ) -> Option<(Option<&'static str>, Cause)> {
        let (evidence, cause) = (self.evidence, self.cause(first, second)?);
        let longest = habits.longest_holds.get(&request::pattern(first.lock.1));
        if longest.is_none() && !self.is_lock(first) {
            return (cause == Cause::Lost).then_some((Some(NO_LOCK), cause));
        }
        // A release on an open connection would have been seen, even if no server got it.
        let is_connected = evidence.connection(first.grant).closed.is_none_or(|at| at > second.from);
        let is_undisturbed = evidence.observed.disturbed_at.is_none_or(|at| at > self.end(first));
        let is_at_work = longest.is_none_or(|longest| second.from < first.from + *longest);
        let is_certain = is_undisturbed || cause == Cause::Lost && (is_connected || is_at_work);
        Some(((!is_certain).then_some(UNREACHABLE), cause))
    }

    fn cause(&self, first: &Hold<'_>, second: &Hold<'_>) -> Option<Cause> {
        let (evidence, serial) = (self.evidence, |id| self.evidence.operation(id).serial);
        let is_retry =
            first.token == second.token && evidence.process(first.grant) == evidence.process(second.grant);
        let knows = |one, other| evidence.lineage.contains(serial(one), serial(other));
        let is_split = !knows(second.grant, first.basis) && !knows(first.grant, second.grant);
        if is_split && second.from < first.expires {
            return (!is_retry && (evidence.is_lost(first.basis) || evidence.is_lost(second.grant)))
                .then_some(Cause::Lost);
        }
        let has_tried_to_release = first.release.is_some_and(|id| evidence.operation(id).may_write());
        (!is_retry && has_tried_to_release && !first.is_deleted && second.from >= first.expires)
            .then_some(Cause::Expired)
    }

    fn describe(&self, cause: Cause, pairs: &[(&Hold<'_>, &Hold<'_>)]) -> Finding {
        let (evidence, (first, second)) = (self.evidence, pairs[0]);
        let overlap = self.end(first).min(self.end(second)).saturating_sub(second.from).as_secs_f64();
        let mut summary = format!("{} had two holders for {overlap:.3} s", evidence.log.word(first.lock.1));
        if pairs.len() > 1 {
            summary += &format!("; in all, {} went to a second holder", counted(pairs.len() as u64, "grant"));
        }
        let witnesses = Vec::from_iter([first.grant, second.grant].into_iter().chain(first.release));
        let (cause, remedy) = match cause {
            Cause::Lost => lost::explain(evidence, if evidence.is_lost(first.basis) { first.basis } else { second.grant }),
            Cause::Expired => (
                "The TTL ended before the first holder released the lock.".into(),
                "A TTL that outlasts the work and a failover, and a fencing token that the guarded resource checks.".into(),
            ),
        };
        Finding::new(Kind::SecondHolder, pairs.len(), summary, evidence, &witnesses).because(cause, remedy)
    }
}
