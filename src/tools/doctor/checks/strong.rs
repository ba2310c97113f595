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
        risk: "Requests for these slots fail or wait until the two shards have ended the handoff.",
        fix: "Start the servers of both shards. Let them reach each other, and log in there with masterauth. A failover \
              at the source lets another server try. If a shard is lost for good, see 'seawall cluster repair --help'.",
    },
    Check {
        name: "superseded",
        run: superseded,
        risk: "It refuses all requests for keys. Its files may hold writes that the living shard lacks.",
        fix: "Stop these servers, and see that they do not start again. Their files are kept: look for such writes \
              before you delete them.",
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
        let problem = match node
            .shard
            .get("shard_job_slots")
            .filter(|it| !it.is_empty())
            .zip(node.shard.get("shard_job_partner"))
        {
            Some((slots, partner)) => {
                format!("The handoff of the slots {slots} waits for the shard {partner}.")
            }
            None => "A handoff of slots does not end. CLUSTER GETSLOTMIGRATIONS shows it.".into(),
        };
        (survey.awaits_partner(node) || node.has_late_handoff()).then_some((Danger, problem))
    })
}

fn superseded(survey: &Survey) -> Vec<Finding> {
    let problem = "It is an old copy of a shard that now runs at other addresses.";
    for_nodes(survey, |node| node.shard.is("shard_state", "superseded").then(|| (Danger, problem.into())))
}
