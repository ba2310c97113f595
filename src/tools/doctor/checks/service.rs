//! Whether writes succeed now, and still would after the next failure.

use seawall_base::text::size::human;

use crate::deployment::{Kind, Shard};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, for_nodes};
use crate::doctor::survey::{Examined, Survey};
use crate::doctor::writes;
use crate::replies::counted;

pub const CHECKS: &[Check] = &[
    Check {
        name: "writes-fail",
        run: writes_fail,
        risk: "Service is being lost: clients cannot write.",
        fix: "OOM: raise maxmemory (or flex-max-storage, if the file is full), or delete keys. If the error names the change feed, let its readers catch up. NOREPLICAS: bring replicas back, or lower min-replicas-to-write. \
              MISCONF: repair the disk. A pause: CLIENT UNPAUSE, unless a failover or a fence has caused it.",
    },
    Check {
        name: "no-spare-replica",
        run: |survey| for_possible_primaries(survey, no_spare_replica),
        risk: "When any server of the shard fails or restarts, all writes fail until it is back.",
        fix: "Add a replica, or lower min-replicas-to-write at all servers of the shard.",
    },
    Check {
        name: "small-replica",
        run: small_replicas,
        risk: "As the primary it evicts keys, or refuses writes or clients. With 'replica-ignore-maxmemory no' it \
               evicts keys as a replica too.",
        fix: "Give all servers of the shard the same maxmemory, value-compression and maxclients. With enable-flex, give \
              them the same flex-max-storage too.",
    },
    Check {
        name: "many-clients",
        run: many_clients,
        risk: "At the limit new connections are refused, also those of replicas, sentinels and operators.",
        fix: "Raise maxclients and the limit of open files, or find the clients that leave connections open (CLIENT LIST).",
    },
];

/// `no-primary` and `cluster-down` have their own findings.
fn writes_fail(survey: &Survey) -> Vec<Finding> {
    let served = survey.shards().filter(|shard| writes::why_no_primary(survey, shard).is_none());
    let primaries = served.filter_map(|shard| Some(survey.at(shard.primary?)));
    let primaries = primaries.filter(|it| !it.details.cluster_info.is("cluster_state", "fail"));
    primaries.filter_map(|it| Some(Finding::at([it], Danger, writes::refusal(it)?))).collect()
}

/// Runs a check on each primary, and on each replica that can replace it. Its last argument is the primary.
fn for_possible_primaries(
    survey: &Survey,
    check: fn(&Survey, Examined, Examined) -> Option<String>,
) -> Vec<Finding> {
    let in_shard = |shard: &Shard| {
        let (primary, severity) = (survey.primary_of(shard)?, Severity::danger_if(survey.fails_over()));
        let servers = survey.candidates(shard).into_iter().chain([primary]);
        Some(servers.filter_map(move |it| Some(Finding::at([it], severity, check(survey, it, primary)?))))
    };
    survey.shards().filter_map(in_shard).flatten().collect()
}

/// Whichever server fails, the primary has one replica fewer afterwards.
fn no_spare_replica(survey: &Survey, server: Examined, primary: Examined) -> Option<String> {
    let (wanted, _) = server.min_replicas().filter(|_| !survey.is(Kind::Single))?;
    let good = primary.info.number("min_slaves_good_slaves").unwrap_or_else(|| survey.copies(primary));
    (wanted >= good).then(|| {
        format!("min-replicas-to-write is {wanted}, and the shard has {}.", counted(good, "good replica"))
    })
}

fn small_replicas(survey: &Survey) -> Vec<Finding> {
    let evicting = for_nodes(survey, |node| {
        let primary = survey.at(survey.deployment.at(&node.primary_address()?)?);
        let is_evicting = survey.is_barred(&node) && node.details.config.is("replica-ignore-maxmemory", "no");
        Some((Warning, lacks_memory(survey, node, primary).filter(|_| is_evicting)?))
    });
    [for_possible_primaries(survey, lacks_memory), for_possible_primaries(survey, lacks_clients), evicting]
        .concat()
}

fn lacks_memory(_: &Survey, server: Examined, primary: Examined) -> Option<String> {
    lacks_capacity(server, primary)
        .or_else(|| lacks_memory_for_keys(server, primary))
        .or_else(|| lacks_compression(server, primary))
}

fn lacks_capacity(server: Examined, primary: Examined) -> Option<String> {
    let (limit, cold) = (server.capacity_bytes()?, primary.flex().live_bytes);
    let used = primary.counted_bytes()?.saturating_add(cold);
    let is_smaller = limit < used.min(primary.capacity_bytes().unwrap_or(u64::MAX));
    let subject =
        if server.flex().live_bytes_max > 0 { "maxmemory and flex-max-storage hold" } else { "maxmemory is" };
    let with = if cold > 0 { " with its cold values" } else { "" };
    is_smaller.then(|| format!("Its {subject} {}, and its primary uses {}{with}.", human(limit), human(used)))
}

fn lacks_memory_for_keys(server: Examined, primary: Examined) -> Option<String> {
    let (limit, used) =
        (server.maxmemory_bytes()?, server.flex().unspillable_bytes.max(primary.flex().unspillable_bytes));
    let is_smaller = limit < used.min(primary.maxmemory_bytes().unwrap_or(u64::MAX));
    is_smaller.then(|| format!("Its maxmemory is {}, and {} cannot be cold.", human(limit), human(used)))
}

fn lacks_compression(server: Examined, primary: Examined) -> Option<String> {
    let (limit, saved) = (server.capacity_bytes()?, primary.compression_saved_bytes());
    let plain = primary.counted_bytes()?.saturating_add(primary.flex().live_bytes).saturating_add(saved);
    // The primary keeps the values that it has compressed, also when it compresses no more.
    (saved > 0 && server.node.address != primary.node.address && !server.compresses() && limit < plain).then(|| {
        let (limit, plain) = (human(limit), human(plain));
        format!("It has room for {limit}, and lacks value-compression. Its primary's data take {plain} without that.")
    })
}

fn lacks_clients(_: &Survey, server: Examined, primary: Examined) -> Option<String> {
    let (limit, used) = (server.info.number::<u64>("maxclients")?, connections(primary));
    let is_smaller = limit < used.min(primary.info.number("maxclients")?);
    is_smaller.then(|| format!("Its maxclients is {limit}, and its primary has {used} connections."))
}

/// All that count for `maxclients`.
fn connections(node: Examined) -> u64 {
    let kinds = ["connected_clients", "connected_slaves", "cluster_connections"];
    kinds.iter().filter_map(|name| node.info.number(name)).fold(0, u64::saturating_add)
}

fn many_clients(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let (used, limit) = (connections(node), node.info.number::<u64>("maxclients")?);
        let percent = used.saturating_mul(100).checked_div(limit).filter(|percent| *percent >= 90)?;
        Some((
            Severity::danger_if(percent >= 100),
            format!("It has {used} connections, and maxclients is {limit}."),
        ))
    })
}
