//! Finds a process that has lost its SELECT with a connection, and goes on in another database.

use std::collections::BTreeMap;

use seawall_report::markup::counted;

use super::Habits;
use super::evidence::Evidence;
use super::finding::{Finding, Kind};

const UNKNOWN_ROUTINE: &str = "The program may use both databases on purpose.";

/// The finding for requests that a process has sent to one database before a fault, and to another after it. The
/// program never sends them there without faults.
pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits) -> Option<Finding> {
    let (log, disturbed_at) = (evidence.log, evidence.observed.disturbed_at()?);
    let (mut earlier, mut strays) = (BTreeMap::new(), Vec::new());
    for (id, operation) in evidence.all().filter(|(_, it)| it.has_succeeded()) {
        let Some(work) = operation.works[0].map(|number| log.works.get(number)) else { continue };
        let databases: &mut BTreeMap<_, _> =
            earlier.entry((evidence.process(id), &work.shape.name)).or_default();
        if operation.sent <= disturbed_at {
            databases.insert(work.db, id);
        } else if !databases.contains_key(&work.db) && !habits.routine.as_ref().is_some_and(|it| it.has(work))
        {
            let before =
                databases.values().find(|it| evidence.operation(**it).connection != operation.connection);
            strays.extend(before.map(|before| (*before, id)));
        }
    }
    let finding = describe(evidence, *strays.first()?, strays.len());
    Some(finding.unless(habits.routine.is_none().then_some(UNKNOWN_ROUTINE)))
}

fn describe(evidence: &Evidence<'_>, (before, after): (usize, usize), count: usize) -> Finding {
    let [right, wrong] = [before, after].map(|id| evidence.operation(id).db);
    let who = evidence.log.process_name(evidence.process(after));
    let summary =
        format!("{} of {who} went to database {wrong} instead of {right}", counted(count as u64, "request"));
    Finding::new(Kind::Stuck, 1, summary, evidence, &[before, after]).because(
        format!("The process has reconnected, and has not selected database {right} again."),
        "Name the database in the client's URL or options, and not by a SELECT of your own.",
    )
}
