//! CLUSTER INFO: the fields of Redis, and then the reasons for what this node refuses.

use std::fmt::Display;

use seawall_engine::routes::Summary;
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::Cluster;
use seawall_ha::cluster::message::KIND_NAMES;

use super::access::show;

pub(super) fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let migrations = migrations(call.engine.slot_jobs.active().count());
    let outage = call.engine.cluster_outage(call.now.mono);
    show(call, |engine, reply| {
        let (traffic, reasons) = match &engine.cluster {
            Some(cluster) => (traffic(cluster), reasons(cluster)),
            None => (line("strong", 1), outage.map(|why| line("down_reason", why)).unwrap_or_default()),
        };
        let state = engine.cluster_summary().map(state).unwrap_or_default();
        reply.verbatim("txt", [state, traffic, migrations, reasons].concat().as_bytes());
    })
}

fn state(summary: Summary) -> String {
    let figures = summary.figures().map(|(name, _, value)| format!("{name}:{value}\r\n"));
    line("state", if summary.is_ok { "ok" } else { "fail" }) + &figures.concat()
}

fn traffic(Cluster { report, .. }: &Cluster) -> String {
    let overfull = format!("total_cluster_links_buffer_limit_exceeded:{}\r\n", report.overfull_links);
    [messages("sent", &report.sent), messages("received", &report.received), overfull].concat()
}

fn messages(direction: &str, counts: &[u64]) -> String {
    let seen = KIND_NAMES.iter().zip(counts).filter(|(_, count)| **count > 0);
    let kinds: String =
        seen.map(|(kind, count)| line(&format!("stats_messages_{kind}_{direction}"), count)).collect();
    kinds + &line(&format!("stats_messages_{direction}"), counts.iter().sum::<u64>())
}

/// An active trim is the job in which Redis deletes keys one by one. Seawall has none.
fn migrations(tasks: usize) -> String {
    let jobs = ["running", "current_job_keys", "current_job_trimmed"]
        .map(|it| line(&format!("slot_migration_active_trim_{it}"), 0));
    let totals = ["started", "completed", "cancelled"]
        .map(|it| line(&format!("slot_migration_stats_active_trim_{it}"), 0));
    line("slot_migration_active_tasks", tasks) + &jobs.concat() + &totals.concat()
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
