//! Whether each shard has one primary, and a replica that can take over.

use crate::deployment::{Failure, Role, Shard, copies};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, for_nodes};
use crate::doctor::survey::Survey;
use crate::doctor::writes::why_no_primary;

pub const CHECKS: &[Check] = &[
    Check {
        name: "no-answer",
        run: no_answer,
        risk: "Clients that are sent to this address fail. If the node is down, its copy or its vote is missing.",
        fix: "Start the node. If it runs, look at its 'bind', at firewalls, and at the address that it announces \
              (replica-announce-ip, cluster-announce-ip, sentinel announce-ip).",
    },
    Check {
        name: "no-primary",
        run: no_primary,
        risk: "All writes fail, and what only the last primary had can be lost.",
        fix: "Start the primary or a majority of the voters, or promote the replica with the highest offset. \
              Sentinels leave out a replica that lost its link long ago; SENTINEL FAILOVER NAME TO IP PORT promotes it.",
    },
    Check {
        name: "two-primaries",
        run: two_primaries,
        risk: "The writes that one of them accepts are lost when it becomes a replica, or is superseded.",
        fix: "Keep clients away from the second, save what only it has, and let it follow the first (REPLICAOF). \
              In a strong cluster, stop the copy that the other shards do not list, and keep its files.",
    },
    Check {
        name: "no-replica",
        run: no_replica,
        risk: "With this machine the service ends, and with its disk all data since the last backup are lost.",
        fix: "Add a replica on another machine (replicaof, CLUSTER REPLICATE, or a member with 'group-role data').",
    },
    Check {
        name: "no-candidate",
        run: no_candidate,
        risk: "If the primary fails, no replica takes over, and writes fail until an operator acts.",
        fix: "At one replica set replica-priority above 0, or in a cluster 'cluster-replica-no-failover no'.",
    },
];

fn no_answer(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let Some(Failure::Silent(why)) = &node.failure else { return None };
        let by = node.named_by.as_deref().unwrap_or("another node");
        Some((Warning, format!("{by} names this address, but it does not answer here: {why}.")))
    })
}

fn no_primary(survey: &Survey) -> Vec<Finding> {
    let first = survey.at(0);
    if first.role() == Role::Sentinel && first.monitored.is_empty() && first.denied.is_empty() {
        return vec![Finding::at([first], Danger, "This sentinel monitors no primary.")];
    }
    let finding = |shard| Some(Finding::at(survey.servers_of(shard), Danger, why_no_primary(survey, shard)?));
    survey.shards().filter_map(finding).collect()
}

/// A member of a group that has not noticed its successor serves nothing.
fn two_primaries(survey: &Survey) -> Vec<Finding> {
    let finding = |shard: &Shard| {
        let mut primaries = survey.servers_of(shard);
        primaries.retain(|it| it.role() == Role::Primary && !it.is_member());
        let problem = "Each of these servers acts as the primary of the same data.";
        (primaries.len() > 1).then(|| Finding::at(primaries, Danger, problem))
    };
    let nodes = &survey.deployment.nodes;
    let unconfirmed = nodes.iter().filter(|it| it.shard.is("shard_state", "unconfirmed"));
    let unconfirmed =
        unconfirmed.map(|it| (it, "its shard_state is unconfirmed, so it serves no slot.".into()));
    let suspects = copies::suspects(nodes).into_iter().chain(unconfirmed).map(|(node, why)| Finding {
        severity: Danger,
        nodes: vec![node.address.clone()],
        problem: format!("It may be a copy of its shard: {why}"),
    });
    survey.shards().filter_map(finding).chain(suspects).collect()
}

fn no_replica(survey: &Survey) -> Vec<Finding> {
    let finding = |shard: &Shard| {
        let primary = survey.primary_of(shard)?;
        let severity = Severity::danger_if(survey.fails_over());
        (survey.copies(primary) == 0)
            .then(|| Finding::at([primary], severity, "The primary has no replica that is up to date."))
    };
    survey.shards().filter_map(finding).collect()
}

fn no_candidate(survey: &Survey) -> Vec<Finding> {
    let shards = survey.shards().map(|shard| survey.all_at(&shard.replicas));
    let barred =
        shards.filter(|replicas| !replicas.is_empty() && replicas.iter().all(|it| survey.is_barred(it)));
    barred.map(|replicas| Finding::at(replicas, Danger, "No replica of the shard may be promoted.")).collect()
}
