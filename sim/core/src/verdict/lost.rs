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
use seawall_scenario::Arrangement;

use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use crate::request;

const NO_WAIT_SEEN: &str =
    "The program may know: it sends WAIT after its writes, and the connection broke before that.";
const UNCONFIRMED: &str =
    "The program knows that, if it looks at the reply to its WAIT. It has not sent the write again.";

/// The findings about lost writes: one for those that are certain, and one for each harmless explanation.
pub(super) fn find(evidence: &Evidence<'_>) -> Vec<Finding> {
    let (mut by_doubt, waiting) = (BTreeMap::<_, Vec<usize>>::new(), connections_that_miss_a_wait(evidence));
    for id in lost_writes(evidence) {
        let doubt = if !evidence.is_acknowledged(id) {
            Some(UNCONFIRMED)
        } else if evidence.next_wait(id).is_none() && waiting.contains(&evidence.operation(id).connection) {
            Some(NO_WAIT_SEEN)
        } else {
            None
        };
        by_doubt.entry(doubt).or_default().push(id);
    }
    let findings = by_doubt.into_iter().map(|(doubt, writes)| describe(evidence, &writes).unless(doubt));
    findings.chain(unseen_elements(evidence)).collect()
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

/// The connections that may have broken between a write and its WAIT: they have broken, and their process confirms its
/// writes. A process that sends its WAIT on a new connection is not among them. That WAIT confirms nothing, and the
/// program does not notice.
fn connections_that_miss_a_wait(evidence: &Evidence<'_>) -> BTreeSet<usize> {
    let (mut has_written, mut is_careful) = (BTreeSet::new(), BTreeMap::new());
    for (id, operation) in evidence.all() {
        if operation.may_write() {
            has_written.insert(operation.connection);
        } else if operation.is_wait() {
            *is_careful.entry(evidence.process(id)).or_insert(true) &=
                has_written.contains(&operation.connection);
        }
    }
    let all = evidence.log.connections.iter().enumerate();
    all.filter(|(_, it)| it.is_broken && is_careful.get(&it.process) == Some(&true))
        .map(|(number, _)| number)
        .collect()
}

/// The finding for these lost writes, which are all acknowledged or all unconfirmed. It gives the cause of the first.
fn describe(evidence: &Evidence<'_>, writes: &[usize]) -> Finding {
    let acknowledged = evidence.acknowledged_writes();
    let (count, all) = (writes.len(), counted(acknowledged.max(writes.len()) as u64, "acknowledged write"));
    let is_confirmed = evidence.is_acknowledged(writes[0]);
    let subject =
        if is_confirmed { format!("{count} of {all}") } else { counted(count as u64, "unconfirmed write") };
    let summary = format!("{subject} {} lost", if count == 1 { "is" } else { "are" });
    let (cause, remedy) = explain(evidence, writes[0]);
    Finding::new(Kind::Lost, count, summary, evidence, writes).because(cause, remedy)
}

/// The cause and the remedy for a lost write, as texts for the user. They are inferred from the topology, and from
/// which servers have restarted.
pub(super) fn explain(evidence: &Evidence<'_>, write: usize) -> (String, String) {
    let (observed, node) = (evidence.observed, &evidence.connection(write).node);
    // The server process that took the write was not the first on its machine.
    let has_returned = evidence.connection(write).server.is_some_and(|life| life.number > 0);
    let (cause, remedy) = match observed.topology {
        _ if evidence.log.versions.is_some() => return explain_in_region(evidence, write),
        topology if topology.is_strong() => {
            let cause = "A group loses a write only with a majority of its disks. If the faults have left one, this is a bug in Seawall.";
            return (cause.into(), "More members, or backups.".into());
        }
        _ if has_returned && !observed.has_restarted => (
            format!(
                "{node} had restarted, and took writes until it learnt that another server was the primary. That time is short, so a replay may miss it."
            ),
            "'min-replicas-to-write 1', or WAIT in one pipeline with the write",
        ),
        _ if observed.has_restarted => (
            format!("{node} replied, and a primary then started from files that lacked the write."),
            "'appendonly yes' with 'appendfsync always' (--persistence always), on a disk that outlives the server",
        ),
        _ if evidence.next_wait(write).is_some() && evidence.is_acknowledged(write) => (
            format!("WAIT at {node} was content with copies on servers that were not promoted."),
            "WAIT for all replicas",
        ),
        _ => (
            format!("{node} replied before its replicas had the write, and one of them took over."),
            "Send WAIT in one pipeline with the write, and treat too few copies as a failure",
        ),
    };
    let strong = if observed.topology == Arrangement::Cluster { "strong-cluster" } else { "group" };
    (cause, format!("{remedy}. Or Seawall's strong mode (--topology {strong})."))
}

/// The cause and the remedy for a write that was lost in active-active regions.
fn explain_in_region(evidence: &Evidence<'_>, write: usize) -> (String, String) {
    let node = &evidence.connection(write).node;
    let is_confirmed = evidence.is_acknowledged(write)
        && evidence.next_wait(write).is_some_and(|it| it.name() == "region|wait");
    let remedy = match is_confirmed {
        true => "REGION WAIT for more peers, or 'appendfsync always' (--persistence always).",
        false => "Send REGION WAIT in one pipeline with the write, and treat too few peers as a failure.",
    };
    (format!("{node} replied, and then each server that had the write lost it."), remedy.into())
}

/// The suspicion about pops that have removed an element for good, while their reply never reached the program. No
/// write is lost then, but a job may be.
fn unseen_elements(evidence: &Evidence<'_>) -> Option<Finding> {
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
    Some(finding.unless(Some("That is harmless if the element was only a signal.")))
}
