//! Whether each write gets what its triggers are meant to do.

use std::collections::BTreeSet;

use crate::deployment::Kind;
use crate::doctor::finding::Severity::Warning;
use crate::doctor::finding::{Check, Finding, for_nodes, some_of};
use crate::doctor::survey::{Examined, Survey};
use crate::replies::counted;
use crate::triggers::Trigger;

pub const CHECKS: &[Check] = &[
    Check {
        name: "trigger-failures",
        run: |survey| survey.nodes().flat_map(failures).collect(),
        risk: "The writes stand without the rest of the trigger's work, such as an entry in an outbox. Nothing repeats it.",
        fix: "Correct the library with FUNCTION LOAD REPLACE, or raise trigger-max-instructions. Then make up for the failed runs, which FUNCTION FAILURES lists.",
    },
    Check {
        name: "triggers-differ",
        run: triggers_differ,
        risk: "What a write causes depends on its shard. Slots cannot move to a shard that lacks a trigger.",
        fix: "Load the same libraries at each primary with FUNCTION LOAD REPLACE.",
    },
    Check {
        name: "triggers-with-eviction",
        run: |survey| for_nodes(survey, |node| eviction(node).map(|it| (Warning, it))),
        risk: "An eviction fires no trigger. The policy also applies to what triggers write, so an outbox can be evicted.",
        fix: "Set maxmemory-policy noeviction. A volatile policy at least spares an outbox that has no TTL.",
    },
];

/// Without FUNCTION LIST, INFO still has the sum.
fn failures(node: Examined) -> Vec<Finding> {
    let total = node.details.safety.number::<u64>("trigger_failures_total").filter(|it| *it > 0);
    let problems = match &node.details.triggers {
        Some(all) => all.iter().filter(|it| it.failures > 0).map(failures_text).collect(),
        None => {
            Vec::from_iter(total.map(|it| format!("INFO counts {} of triggers.", counted(it, "failure"))))
        }
    };
    problems.into_iter().map(|it| Finding::at([node], Warning, it)).collect()
}

fn failures_text(Trigger { name, library, failures, last_error, .. }: &Trigger) -> String {
    let last = last_error.as_ref().map(|it| format!(" The last error was: {it}")).unwrap_or_default();
    format!("The trigger '{name}' of the library '{library}' has had {}.{last}", counted(failures, "failure"))
}

fn triggers_differ(survey: &Survey) -> Vec<Finding> {
    let primaries =
        survey.shards().filter(|_| survey.is(Kind::Cluster)).filter_map(|it| survey.primary_of(it));
    let mut told = primaries
        .filter(Examined::has_told_safety)
        .filter_map(|it| Some((it, it.details.triggers.as_ref()?)));
    let Some((first, expected)) = told.next() else { return Vec::new() };
    let findings = told.filter_map(|(node, own)| {
        let names = unequal_names(expected, own);
        let problem = format!("These triggers differ from those at {}: {}.", first.address, some_of(&names));
        (!names.is_empty()).then(|| Finding::at([node], Warning, problem))
    });
    findings.collect()
}

fn unequal_names(one: &[Trigger], other: &[Trigger]) -> Vec<String> {
    let [one, other] =
        [one, other].map(|all| BTreeSet::from_iter(all.iter().map(|it| (&it.name, it.code_hash))));
    Vec::from_iter(BTreeSet::from_iter(one.symmetric_difference(&other).map(|it| it.0.clone())))
}

fn eviction(node: Examined) -> Option<String> {
    let count = node.details.safety.number::<u64>("triggers").filter(|it| *it > 0)?;
    let policy =
        node.maxmemory_bytes().and(node.info.get("maxmemory_policy")).filter(|it| *it != "noeviction")?;
    Some(format!("It has {}, and evicts keys by {policy}.", counted(count, "trigger")))
}
