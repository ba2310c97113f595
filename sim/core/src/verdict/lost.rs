//! Finds acknowledged writes that the healed deployment lacks, and elements that were taken for a reply that never arrived.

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

pub(super) fn find(evidence: &Evidence<'_>) -> Vec<Finding> {
    let (mut by_doubt, waiting) = (BTreeMap::<_, Vec<usize>>::new(), connections_that_miss_a_wait(evidence));
    for id in lost_writes(evidence) {
        let lacks_wait =
            evidence.next_wait(id).is_none() && waiting.contains(&evidence.operation(id).connection);
        let doubt =
            if evidence.is_acknowledged(id) { lacks_wait.then_some(NO_WAIT_SEEN) } else { Some(UNCONFIRMED) };
        by_doubt.entry(doubt).or_default().push(id);
    }
    let findings = by_doubt.into_iter().map(|(doubt, writes)| describe(evidence, &writes).unless(doubt));
    findings.chain(unseen_elements(evidence)).collect()
}

/// The next requests that are equal to a write.
#[derive(Default)]
struct Later {
    /// The first that has survived.
    rewrite: Option<usize>,
    /// The first acknowledged one, if it has changed nothing.
    retry: Option<usize>,
}

/// The writes that have succeeded and are lost, apart from those that the program has made good by an equal request.
fn lost_writes(evidence: &Evidence<'_>) -> BTreeSet<usize> {
    let (mut lost, mut all_later, mut next_reads) =
        (BTreeSet::new(), BTreeMap::<u64, Later>::new(), BTreeMap::new());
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
    fn add(&mut self, evidence: &Evidence<'_>, id: usize) {
        self.rewrite = evidence.has_survived(id).then_some(id).or(self.rewrite);
        if evidence.is_acknowledged(id) {
            self.retry = (evidence.operation(id).serial == 0).then_some(id);
        }
    }

    /// An equal request is the same write if it is a retry, or if it cannot depend on the data: it does not add, is no
    /// script, and follows no read of its keys.
    fn makes_good(&self, evidence: &Evidence<'_>, id: usize, next_reads: &BTreeMap<Vec<u8>, usize>) -> bool {
        let (Some(rewrite), write) = (self.rewrite, evidence.operation(id)) else { return false };
        let is_blind = |change: &Change| {
            matches!(change.effect, Effect::Resets | Effect::Other)
                && next_reads.get(&change.key).is_none_or(|read| *read > rewrite)
        };
        let has_script = write.commands.iter().filter_map(request::row).any(|it| it.has(Flag::RunsScript));
        evidence.given_up(id).is_some() || !has_script && write.changes.iter().all(is_blind)
    }

    /// The request whose reply has told the program of this write. That may be a retry which has found the work done.
    fn witness(&self, evidence: &Evidence<'_>, id: usize) -> Option<usize> {
        let write = evidence.operation(id);
        let has_found_it = |retry: &usize| evidence.contains(evidence.operation(*retry).found, write.serial);
        self.retry
            .filter(|retry| !evidence.is_acknowledged(id) && has_found_it(retry))
            .or(write.has_succeeded().then_some(id))
    }
}

/// The connections that have broken, and whose process confirms its writes. A process that sends its WAIT on the next
/// connection is not among them: that WAIT confirms nothing, and the program does not notice.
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

fn describe(evidence: &Evidence<'_>, writes: &[usize]) -> Finding {
    let acknowledged =
        evidence.all().filter(|(id, it)| it.serial != 0 && evidence.is_acknowledged(*id)).count();
    let (count, all) = (writes.len(), counted(acknowledged.max(writes.len()) as u64, "acknowledged write"));
    let is_confirmed = evidence.is_acknowledged(writes[0]);
    let subject =
        if is_confirmed { format!("{count} of {all}") } else { counted(count as u64, "unconfirmed write") };
    let summary = format!("{subject} {} lost", if count == 1 { "is" } else { "are" });
    let (cause, remedy) = explain(evidence, writes[0]);
    Finding::new(Kind::Lost, count, summary, evidence, writes).because(cause, remedy)
}

/// Why this write was lost, and what would have kept it.
pub(super) fn explain(evidence: &Evidence<'_>, write: usize) -> (String, String) {
    let (observed, node) = (evidence.observed, &evidence.connection(write).node);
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

fn unseen_elements(evidence: &Evidence<'_>) -> Option<Finding> {
    let is_unseen = |id: &usize| {
        let operation = evidence.operation(*id);
        let only_takes =
            !operation.changes.is_empty() && operation.changes.iter().all(|it| it.effect == Effect::Takes);
        only_takes && operation.answer.is_none() && evidence.has_survived(*id)
    };
    let pops = Vec::from_iter((0..evidence.log.operations.len()).filter(is_unseen));
    let summary =
        format!("{} removed data that never reached the program", counted(pops.len() as u64, "request"));
    let finding = Finding::new(Kind::Lost, pops.len(), summary, evidence, &pops).because(
        "The reply was the only copy.",
        "Move a job to a second list (LMOVE), or use a stream with XACK, and delete it when it is done.",
    );
    (!pops.is_empty()).then(|| finding.unless(Some("That is harmless if the element was only a signal.")))
}
