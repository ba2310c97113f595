//! Finds acknowledged writes that the healed deployment lacks, and elements that were taken for a reply that never arrived.
//!
//! A write is *acknowledged* if it has succeeded, and so has the WAIT behind it, if there is one. It is *lost* if no
//! primary has it after all faults have ended, and has *survived* if one has it then. The program has *given it up* if it got no
//! reply, or its WAIT failed. Operations are named by their places in the log.
//!
//! A loss is certain only if the program had no way to know of it, and has not made it good by sending the write again.
//! If it may know, the finding is a *suspicion*, and says why.

use std::collections::{BTreeMap, BTreeSet};

use seawall_engine::command::Flag;
use seawall_report::markup::counted;

use super::Habits;
use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::needs::{self, Needs, changed_keys};
use super::remedies::explain;
use crate::request::{self, Shape};

const NO_WAIT_SEEN: &str =
    "The program may know: it sends WAIT after its writes, and the connection broke before that.";
const UNCONFIRMED: &str =
    "The program knows that, if it looks at the reply to its WAIT. It has not sent the write again.";

/// The findings about lost writes: one for those that are certain, one for each harmless explanation, and one for those
/// that the user accepts.
pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits, needs: &Needs) -> Vec<Finding> {
    let (mut by_doubt, confirmed) = (BTreeMap::<_, Vec<usize>>::new(), confirmed_shapes(evidence));
    let careless = careless_processes(evidence);
    let misses_wait = |id: usize| {
        let shape = evidence.operation(id).shape();
        evidence.next_wait(id).is_none()
            && evidence.connection(id).is_broken
            && !careless.contains(&evidence.process(id))
            && (confirmed.contains(&shape) || habits.confirmed.contains(&shape))
    };
    for id in lost_writes(evidence) {
        let doubt = if evidence.is_acknowledged(id) {
            misses_wait(id).then_some(NO_WAIT_SEEN)
        } else {
            Some(UNCONFIRMED)
        };
        by_doubt.entry((is_accepted(evidence, needs, id), doubt)).or_default().push(id);
    }
    let findings = by_doubt.into_iter().map(|((_, doubt), writes)| {
        with_needs(describe(evidence, &writes), evidence, needs, &writes).unless(doubt)
    });
    findings.chain(unseen_elements(evidence, needs)).collect()
}

fn is_accepted(evidence: &Evidence<'_>, needs: &Needs, write: usize) -> bool {
    needs::allow(&needs.may_lose, changed_keys(evidence.operation(write)))
}

/// Adds whether the user accepts the loss of these writes, or else the options that would.
pub(super) fn with_needs(
    finding: Finding,
    evidence: &Evidence<'_>,
    needs: &Needs,
    writes: &[usize],
) -> Finding {
    let keys = writes.iter().flat_map(|id| changed_keys(evidence.operation(*id)));
    let accept = needs::options(evidence, ("--may-lose", &needs.may_lose), keys);
    Finding { is_accepted: writes.iter().all(|id| is_accepted(evidence, needs, *id)), accept, ..finding }
}

/// The next requests that are equal to a write.
#[derive(Default)]
struct Later {
    /// The first of these requests whose write has survived.
    rewrite: Option<usize>,
    /// The first of these requests that was acknowledged, if it has changed nothing.
    retry: Option<usize>,
}

/// The writes that have succeeded and are lost, apart from those that the program has made good by an equal request.
fn lost_writes(evidence: &Evidence<'_>) -> BTreeSet<usize> {
    let (mut lost, mut all_later, mut next_reads) =
        (BTreeSet::new(), BTreeMap::<u64, Later>::new(), BTreeMap::new());
    // The log is read from its end. So at each write, its later repetitions and the next read of each key are known.
    for (id, operation) in evidence.all().rev() {
        if !operation.may_write() {
            next_reads.extend(operation.commands.iter().flat_map(request::keys).map(|key| (key, id)));
            continue;
        }
        let later = all_later.entry(operation.identity()).or_default();
        if evidence.is_lost(id) && !later.makes_good(evidence, id, &next_reads) {
            lost.extend(later.witness(evidence, id));
        }
        later.add(evidence, id);
    }
    lost
}

impl Later {
    /// Notes an equal request that was sent before all that were added so far.
    fn add(&mut self, evidence: &Evidence<'_>, id: usize) {
        if evidence.has_survived(id) {
            self.rewrite = Some(id);
        }
        if evidence.is_acknowledged(id) {
            self.retry = if evidence.operation(id).serial == 0 { Some(id) } else { None };
        }
        self.check_invariants(evidence);
    }

    /// Checks what holds after each request, whatever the program sends.
    fn check_invariants(&self, evidence: &Evidence<'_>) {
        debug_assert!(
            self.rewrite.is_none_or(|id| evidence.has_survived(id)),
            "only a write that has survived makes a lost one good"
        );
        debug_assert!(
            self.retry.is_none_or(|id| evidence.is_acknowledged(id) && evidence.operation(id).serial == 0),
            "a retry speaks for an earlier write only if it was acknowledged, and wrote nothing itself"
        );
    }

    /// Whether a later equal request has made up for the lost write `id`. `next_reads` has the next read of each key.
    fn makes_good(&self, evidence: &Evidence<'_>, id: usize, next_reads: &BTreeMap<Vec<u8>, usize>) -> bool {
        let (Some(rewrite), write) = (self.rewrite, evidence.operation(id)) else { return false };
        // The later request is a retry, so the program meant only one write.
        if evidence.given_up(id).is_some() {
            return true;
        }
        // Otherwise it meant two, and the second replaces the first only if it cannot depend on the data. Two
        // increments look alike, whether by INCR, by a script, or by GET and SET, and one of them is missing.
        let has_script = write.commands.iter().filter_map(request::row).any(|it| it.has(Flag::RunsScript));
        let is_blind = |change: &Change| {
            matches!(change.effect, Effect::Resets | Effect::Other)
                && next_reads.get(&change.key).is_none_or(|read| *read > rewrite)
        };
        !has_script && write.changes.iter().all(is_blind)
    }

    /// The request whose reply has told the program of the write `id`. `None` if none has, so that the program cannot
    /// miss the write.
    fn witness(&self, evidence: &Evidence<'_>, id: usize) -> Option<usize> {
        let write = evidence.operation(id);
        // A retry that has found the work done confirms the first attempt, as a second SADD does.
        if let Some(retry) = self.retry
            && !evidence.is_acknowledged(id)
            && evidence.contains(evidence.operation(retry).found, write.serial)
        {
            return Some(retry);
        }
        if write.has_succeeded() { Some(id) } else { None }
    }
}

/// The shapes of the writes that a WAIT has followed on their connection. If such a write is lost, and its connection
/// has broken before a WAIT, the program knows that it is unconfirmed.
pub(super) fn confirmed_shapes(evidence: &Evidence<'_>) -> BTreeSet<Shape> {
    let confirmed = evidence.all().filter(|(id, it)| evidence.next_wait(*id).is_some() && it.may_write());
    confirmed.map(|(_, it)| it.shape()).collect()
}

/// The processes that send a WAIT on a new connection. That WAIT confirms nothing, and they do not notice.
fn careless_processes(evidence: &Evidence<'_>) -> BTreeSet<usize> {
    let (mut has_written, mut careless) = (BTreeSet::new(), BTreeSet::new());
    for (id, operation) in evidence.all() {
        if operation.may_write() {
            has_written.insert(operation.connection);
        } else if operation.is_wait() && !has_written.contains(&operation.connection) {
            careless.insert(evidence.process(id));
        }
    }
    careless
}

/// The finding for these lost writes, which are all acknowledged or all unconfirmed. It gives the cause of the first.
fn describe(evidence: &Evidence<'_>, writes: &[usize]) -> Finding {
    let acknowledged = evidence.acknowledged_writes();
    let (count, all) = (writes.len(), counted(acknowledged.max(writes.len()) as u64, "acknowledged write"));
    let is_confirmed = evidence.is_acknowledged(writes[0]);
    let subject =
        if is_confirmed { format!("{count} of {all}") } else { counted(count as u64, "unconfirmed write") };
    let summary = format!("{subject} {} lost", if count == 1 { "is" } else { "are" });
    Finding::new(Kind::Lost, count, summary, evidence, writes).because_of(explain(evidence, writes[0]))
}

/// The suspicion about pops that have removed an element for good, while their reply never reached the program. No
/// write is lost then, but a job may be.
fn unseen_elements(evidence: &Evidence<'_>, needs: &Needs) -> Option<Finding> {
    let is_unseen = |id: &usize| {
        let operation = evidence.operation(*id);
        // A script that also writes may have kept the element elsewhere.
        let only_takes =
            !operation.changes.is_empty() && operation.changes.iter().all(|it| it.effect == Effect::Takes);
        only_takes && operation.answer.is_none() && evidence.has_survived(*id)
    };
    let pops = Vec::from_iter((0..evidence.log.operations.len()).filter(is_unseen));
    if pops.is_empty() {
        return None;
    }
    let summary =
        format!("{} removed data that never reached the program", counted(pops.len() as u64, "request"));
    let finding = Finding::new(Kind::Lost, pops.len(), summary, evidence, &pops).because(
        "The reply was the only copy.",
        "Move a job to a second list (LMOVE), or use a stream with XACK, and delete it when it is done.",
    );
    Some(
        with_needs(finding, evidence, needs, &pops)
            .unless(Some("That is harmless if the element was only a signal.")),
    )
}
