//! Whether the audit logs have all records.

use crate::doctor::finding::Severity::Warning;
use crate::doctor::finding::{Check, Finding, for_nodes};
use crate::doctor::survey::{Examined, Survey};
use crate::replies::counted;

pub const CHECKS: &[Check] = &[
    Check {
        name: "audit-fails",
        run: |survey| for_nodes(survey, |node| failing(node).map(|it| (Warning, it))),
        risk: "Requests go on. Their records wait in memory, and are dropped when the buffer is full.",
        fix: "Free space on the disk of audit-log, or repair it. The server's log has the error.",
    },
    Check {
        name: "audit-dropped",
        run: |survey| for_nodes(survey, |node| dropped(node).map(|it| (Warning, it))),
        risk: "The audit log does not show all that has happened.",
        fix: "Give the file a faster or larger disk, or record less with audit-events and audit-users.",
    },
    Check {
        name: "audit-missing",
        run: missing,
        risk: "Each node records only its own clients. Logins and commands at this one leave no record.",
        fix: "Start all servers and sentinels with audit-log. Only Seawall has it.",
    },
];

fn failing(node: Examined) -> Option<String> {
    (node.audit_status()? == "err").then(|| "It cannot write its audit log.".into())
}

fn dropped(node: Examined) -> Option<String> {
    let count = node.details.safety.number::<u64>("audit_dropped").filter(|it| *it > 0)?;
    Some(format!("It has dropped {} of its audit log.", counted(count, "record")))
}

fn missing(survey: &Survey) -> Vec<Finding> {
    let (with, without): (Vec<_>, Vec<_>) = survey.processes().partition(|it| it.audit_status().is_some());
    let first = with.first().filter(|_| !without.is_empty());
    Vec::from_iter(
        first.map(|it| {
            Finding::at(without, Warning, format!("It has no audit log, and {} has one.", it.address))
        }),
    )
}
