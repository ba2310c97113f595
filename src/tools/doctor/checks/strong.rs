//! Whether the groups of a strong cluster are its shards, hear each other, and end their moves.

use super::cluster::{failed_names, unowned_text};
use crate::deployment::Role;
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, for_nodes};
use crate::doctor::survey::Survey;

pub const CHECKS: &[Check] = &[
    Check {
        name: "no-shard",
        run: outside_cluster,
        risk: "It refuses all requests for keys.",
        fix: "Form a cluster with 'seawall cluster create', or add the group to one with 'seawall cluster add'.",
    },
    Check {
        name: "needs-repair",
        run: needs_repair,
        risk: "Keys of these slots can be neither read nor written.",
        fix: "Run 'seawall cluster repair'.",
    },
    Check {
        name: "shard-unheard",
        run: unheard,
        risk: "It may send clients to a former primary, and no slots move between these shards.",
        fix: "Start a majority of that group. Let all members reach all others, and log in there with masterauth. If \
              the shard is lost for good, see 'seawall cluster repair --help'.",
    },
    Check {
        name: "stuck-move",
        run: stuck_moves,
        risk: "Requests for these slots fail until both shards have a primary. No timer ends that.",
        fix: "Start a majority of the other shard. If it is lost for good, see 'seawall cluster repair --help'.",
    },
];

fn outside_cluster(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let is_outside =
            matches!(node.shard.get("shard_state")?, "none" | "removed") && node.role() == Role::Primary;
        is_outside.then(|| (Danger, "Its group has cluster-enabled yes, and is in no cluster.".into()))
    })
}

fn needs_repair(survey: &Survey) -> Vec<Finding> {
    let mut all = for_nodes(survey, |node| {
        let problem = "Its shard may have lost records, as by GROUP FORCE, and serves no slot.";
        node.shard.is("shard_state", "needs-repair").then(|| (Danger, problem.into()))
    });
    let unowned = unowned_text(survey).filter(|_| survey.deployment.is_strong_cluster());
    all.extend(unowned.map(|slots| Finding::at([], Danger, format!("No shard owns {slots}."))));
    all
}

fn unheard(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let primaries = node.cluster.iter().filter(|line| node.is_member() && line.primary.is_none());
        Some((Warning, format!("It hears of no primary in the shard of {}.", failed_names(primaries)?)))
    })
}

fn stuck_moves(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let (partner, slots) = (node.shard.get("shard_job_partner")?, node.shard.get("shard_job_slots")?);
        survey
            .awaits_partner(node)
            .then(|| (Danger, format!("The handoff of the slots {slots} waits for the shard {partner}.")))
    })
}
