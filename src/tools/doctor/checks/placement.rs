//! Whether copies and votes survive the loss of one machine, and whether the voters use the same timeout.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::deployment::{Kind, Role, Shard};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, some_of};
use crate::doctor::survey::{Examined, Survey};
use crate::replies::{counted, host_of};

pub const CHECKS: &[Check] = &[
    Check {
        name: "shard-on-one-host",
        run: shard_on_one_host,
        risk: "With that machine all copies are lost at once.",
        fix: "Move a replica to another machine.",
    },
    Check {
        name: "majority-on-one-host",
        run: majority_on_one_host,
        risk: "Without that machine there is no majority: no failover happens, and writes can fail until it is back.",
        fix: "Spread the voters over three machines or more, so that none has half of them.",
    },
    Check {
        name: "few-voters",
        run: few_voters,
        risk: "If one of them fails with the primary's machine, no failover happens, and writes fail.",
        fix: "Run at least three, each on a machine of its own.",
    },
    Check {
        name: "timeouts-differ",
        run: timeouts_differ,
        risk: "One node replaces a primary that still accepts writes, which are then lost, or failovers come late.",
        fix: "Give all nodes the same value, also in their files.",
    },
];

/// The machine of a node, as far as its addresses tell. The first address can be that of a tunnel.
fn host(node: &Examined) -> String {
    let written = node.aliases.iter().chain([&node.address]).filter_map(|it| host_of(it).parse().ok());
    let all: Vec<IpAddr> = node.peer.ip.into_iter().chain(written).map(|ip| ip.to_canonical()).collect();
    match all.iter().find(|ip| !ip.is_loopback()) {
        Some(ip) => ip.to_string(),
        None if all.is_empty() => host_of(&node.address).to_owned(),
        None => "localhost".to_owned(),
    }
}

fn grouped<'a>(
    nodes: impl IntoIterator<Item = (String, Examined<'a>)>,
) -> BTreeMap<String, Vec<Examined<'a>>> {
    let mut groups: BTreeMap<String, Vec<Examined>> = BTreeMap::new();
    nodes.into_iter().for_each(|(key, node)| groups.entry(key).or_default().push(node));
    groups
}

fn shard_on_one_host(survey: &Survey) -> Vec<Finding> {
    let finding = |shard: &Shard| {
        let servers = survey.servers_of(shard).into_iter().filter(|it| it.role() != Role::Log);
        let mut hosts = grouped(servers.map(|it| (host(&it), it)));
        let (host, servers) =
            hosts.pop_first().filter(|(_, servers)| hosts.is_empty() && servers.len() > 1)?;
        let problem = format!("The primary and all its replicas run on {host}.");
        Some(Finding::at(servers, Severity::danger_if(survey.fails_over()), problem))
    };
    survey.shards().filter_map(finding).collect()
}

/// Nodes of which a majority decides about a failover.
struct Voters<'a> {
    /// What one of them is.
    noun: &'static str,
    nodes: Vec<Examined<'a>>,
}

fn voters(survey: &Survey) -> Vec<Voters<'_>> {
    let is_known = |shard: &&Shard| survey.deployment.views_of(&shard.name).next().is_some();
    let sentinels = |shard: &Shard| Voters {
        noun: "sentinel",
        nodes: Vec::from_iter(shard.sentinels.iter().map(|at| survey.at(*at))),
    };
    let primaries = || survey.shards().filter_map(|shard| Some(survey.at(shard.primary?))).collect();
    match survey.deployment.kind {
        Kind::Single | Kind::Replicas => Vec::new(),
        Kind::Sentinel => survey.shards().filter(is_known).map(sentinels).collect(),
        Kind::Cluster if !survey.has_groups() => vec![Voters { noun: "shard", nodes: primaries() }],
        Kind::Cluster | Kind::Group => survey
            .shards()
            .map(|it| Voters { noun: "voting member", nodes: voting_members(survey, it) })
            .collect(),
    }
}

fn voting_members<'a>(survey: &'a Survey, shard: &Shard) -> Vec<Examined<'a>> {
    let latest = survey
        .servers_of(shard)
        .into_iter()
        .filter(|it| !it.group.0.is_empty())
        .max_by_key(|it| it.rank_in_group());
    let members = latest.into_iter().flat_map(|it| it.node.group.numbered("member"));
    let places =
        members.filter(|it| it.is("voter", "yes")).filter_map(|it| survey.deployment.at(it.get("address")?));
    places.map(|place| survey.at(place)).collect()
}

fn majority_on_one_host(survey: &Survey) -> Vec<Finding> {
    let finding = |Voters { noun, nodes }| {
        let (count, hosts) = (nodes.len(), grouped(nodes.iter().map(|it| (host(it), *it))));
        let (host, there) = hosts.into_iter().find(|(_, there)| count >= 3 && there.len() * 2 >= count)?;
        let noun = if noun == "shard" { "primaries".to_owned() } else { format!("{noun}s") };
        let problem = format!("{} of the {count} {noun} run on {host}.", there.len());
        Some(Finding::at(there, Danger, problem))
    };
    voters(survey).into_iter().filter_map(finding).collect()
}

fn few_voters(survey: &Survey) -> Vec<Finding> {
    let finding = |Voters { noun, nodes }| {
        let problem = format!("A failover needs a majority of only {}.", counted(nodes.len(), noun));
        (1..3).contains(&nodes.len()).then(|| Finding::at(nodes, Danger, problem))
    };
    voters(survey).into_iter().filter_map(finding).collect()
}

fn timeouts_differ(survey: &Survey) -> Vec<Finding> {
    let of_servers = |name: &'static str, has_it: fn(&Examined) -> bool| {
        let servers = survey.nodes().filter(has_it);
        differing(name, servers.filter_map(|it| Some((it.details.config.get(name)?.to_owned(), it))))
    };
    let of_sentinels = |shard: &Shard| {
        const NAME: &str = "down-after-milliseconds";
        let value = |it: &Examined| {
            Some(it.monitored.iter().find(|it| it.name == shard.name)?.primary.get(NAME)?.to_owned())
        };
        differing(NAME, survey.nodes().filter_map(|it| Some((value(&it)?, it))))
    };
    let servers = [
        of_servers("cluster-node-timeout", |it| it.is_in_cluster() && !it.is_member()),
        of_servers("group-timeout", |it| it.is_member()),
    ];
    servers.into_iter().chain(survey.shards().map(of_sentinels)).flatten().collect()
}

/// Names the nodes that do not have the most common value.
fn differing<'a>(name: &str, values: impl Iterator<Item = (String, Examined<'a>)>) -> Option<Finding> {
    let mut groups = grouped(values);
    let common = groups.iter().max_by_key(|(_, nodes)| nodes.len())?.0.clone();
    groups.remove(&common);
    let problem = format!(
        "{name} is {} here, and {common} at the others.",
        some_of(&Vec::from_iter(groups.keys().cloned()))
    );
    (!groups.is_empty()).then(|| Finding::at(groups.into_values().flatten(), Warning, problem))
}
