//! CLUSTER INFO: the fields of Redis, and then the reasons for what this node refuses.

use std::fmt::Display;

use seawall_engine::{Call, Failure};
use seawall_ha::cluster::message::KIND_NAMES;
use seawall_ha::cluster::{Cluster, Health, Member};

use super::access::show;

pub(super) fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let migrations = migrations(call.engine.imports.saved_jobs().len());
    show(call, |cluster, reply| {
        let report = &cluster.report;
        let overfull = format!("total_cluster_links_buffer_limit_exceeded:{}\r\n", report.overfull_links);
        let parts = [
            state(cluster),
            messages("sent", &report.sent),
            messages("received", &report.received),
            overfull,
            migrations,
            reasons(cluster),
        ];
        reply.verbatim("txt", parts.concat().as_bytes());
    })
}

fn state(cluster: &Cluster) -> String {
    let slots = |counts: fn(&Member) -> bool| {
        cluster.voters().filter(|voter| counts(voter)).map(|voter| voter.slots.len()).sum::<usize>()
    };
    [
        line("state", if cluster.down().is_some() { "fail" } else { "ok" }),
        line("slots_assigned", slots(|_| true)),
        line("slots_ok", slots(|voter| voter.health == Health::Up)),
        line("slots_pfail", slots(|voter| voter.health == Health::Suspected)),
        line("slots_fail", slots(Member::has_failed)),
        line("known_nodes", cluster.members().count()),
        line("size", cluster.voters().count()),
        line("current_epoch", cluster.current_epoch),
        line("my_epoch", cluster.my_head().config_epoch),
    ]
    .concat()
}

fn messages(direction: &str, counts: &[u64]) -> String {
    let seen = KIND_NAMES.iter().zip(counts).filter(|(_, count)| **count > 0);
    let kinds: String =
        seen.map(|(kind, count)| line(&format!("stats_messages_{kind}_{direction}"), count)).collect();
    kinds + &line(&format!("stats_messages_{direction}"), counts.iter().sum::<u64>())
}

/// Only a replica has tasks: the imports of its primary. Keys are deleted without a job of that kind.
fn migrations(imports: usize) -> String {
    let jobs = ["running", "current_job_keys", "current_job_trimmed"]
        .map(|it| line(&format!("slot_migration_active_trim_{it}"), 0));
    let totals = ["started", "completed", "cancelled"]
        .map(|it| line(&format!("slot_migration_stats_active_trim_{it}"), 0));
    line("slot_migration_active_tasks", imports) + &jobs.concat() + &totals.concat()
}

/// Each is shown only while it applies.
fn reasons(cluster: &Cluster) -> String {
    let (why, since) =
        cluster.down().map(|(why, since)| (why, cluster.unix_ms(since).to_string())).unwrap_or_default();
    let reasons = [
        ("down_reason", why),
        ("writes_refused_since", &since),
        ("writes_delayed", if cluster.delays_writes() { "1" } else { "" }),
        ("config_unsaved", cluster.saves.failure.as_deref().unwrap_or_default()),
        ("last_failover", &cluster.report.last_failover),
        ("failover_obstacle", &cluster.report.obstacle),
        ("last_refused_vote", &cluster.report.refused_vote),
    ];
    // Client libraries split lines at each colon.
    reasons
        .iter()
        .filter(|(_, text)| !text.is_empty())
        .map(|(name, text)| line(name, text.replace(':', "")))
        .collect()
}

fn line(name: &str, value: impl Display) -> String {
    format!("cluster_{name}:{value}\r\n")
}
