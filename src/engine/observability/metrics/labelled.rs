//! The metrics that are no single field of INFO: those of each command, database, replica and monitored group, and
//! those for which redis_exporter sends other commands.

use seawall_ha::cluster::Cluster;
use seawall_ha::sentinel::{Group, Sentinel};

use super::text::Page;
use crate::observability::figures::{Value, View};
use crate::observability::stats::CommandStats;

/// The name of a metric without `redis_`, its description, and how it is read from one of several things.
type Reading<T> = (&'static str, &'static str, fn(&T) -> Value<'static>);

/// Further databases have series only while they have keys.
const EMPTY_DATABASES_MAX: usize = 16;

const OF_COMMAND: [Reading<CommandStats>; 4] = [
    ("commands_total", "The calls of a command.", |it| it.calls.into()),
    ("commands_duration_seconds_total", "Its execution time.", |it| {
        decimal(it.duration().as_micros() as f64 / 1e6)
    }),
    ("commands_rejected_calls_total", "Its calls that were refused.", |it| it.rejected.into()),
    ("commands_failed_calls_total", "Its calls that ended with an error.", |it| it.failed.into()),
];

const OF_BUS: [Reading<Cluster>; 2] = [
    ("cluster_messages_sent_total", "Messages sent on the bus.", |it| {
        it.report.sent.iter().sum::<u64>().into()
    }),
    ("cluster_messages_received_total", "Messages from the bus.", |it| {
        it.report.received.iter().sum::<u64>().into()
    }),
];

const OF_GROUP: [Reading<Group>; 4] = [
    ("sentinel_master_slaves", "The replicas of a group.", |it| it.listed().count().into()),
    ("sentinel_master_ok_slaves", "Its replicas that are not down.", |it| it.reachable_replicas().into()),
    ("sentinel_master_sentinels", "Its sentinels.", |it| (it.members().len() + 1).into()),
    ("sentinel_master_ok_sentinels", "Its sentinels that are not down.", |it| {
        it.reachable_sentinels().into()
    }),
];

pub(super) fn write_all(page: &mut Page, view: &View<'_>) {
    match &view.engine.sentinel {
        Some(sentinel) => groups(page, sentinel),
        None => {
            [commands, latencies, errors, databases, replicas, slow_log].iter().for_each(|it| it(page, view))
        }
    }
    cluster(page, view);
    certificates(page, view);
}

fn decimal(number: f64) -> Value<'static> {
    Value::Decimal(number, 0)
}

fn begin<'a>(page: &'a mut Page, name: &str, help: &str) -> &'a mut Page {
    page.metric(["redis_", name], if name.ends_with("_total") { "counter" } else { "gauge" }, &[help])
}

fn commands(page: &mut Page, view: &View<'_>) {
    let all = view.engine.table().rows().iter().zip(&view.stats.commands);
    let used: Vec<_> = all.filter(|(_, stats)| stats.calls + stats.rejected + stats.failed > 0).collect();
    for (name, help, read) in OF_COMMAND {
        begin(page, name, help);
        used.iter().for_each(|(row, stats)| page.sample(&[("cmd", row.command.name)], read(stats)));
    }
}

fn latencies(page: &mut Page, view: &View<'_>) {
    page.metric(["redis_", "latency_percentiles_usec"], "summary", &["The execution times of a command."]);
    let percentiles = &view.config.latency_tracking_info_percentiles.0;
    let names: Vec<String> = percentiles.iter().map(f64::to_string).collect();
    let all = view.engine.table().rows().iter().zip(&view.stats.commands).zip(&view.stats.durations);
    for ((row, stats), durations) in all.filter_map(|(command, it)| Some((command, it.as_ref()?))) {
        let command = ("cmd", row.command.name);
        for (at, percent) in
            percentiles.iter().enumerate().filter(|(at, it)| !percentiles[..*at].contains(it))
        {
            page.sample(&[command, ("quantile", &names[at])], decimal(durations.percentile_us(*percent)));
        }
        page.sample_of("_sum", &[command], stats.duration().as_micros());
        page.sample_of("_count", &[command], stats.calls);
    }
}

fn errors(page: &mut Page, view: &View<'_>) {
    begin(page, "errors_total", "Error replies, by their code.");
    view.stats.errors.iter().for_each(|(code, count)| page.sample(&[("err", code)], *count));
}

fn databases(page: &mut Page, view: &View<'_>) {
    let (engine, is_hidden) = (view.engine, view.engine.hides_data());
    let all = engine.keyspace.databases.iter().enumerate().filter(|_| !is_hidden);
    let shown = all.filter(|(index, db)| *index < EMPTY_DATABASES_MAX || !db.is_empty());
    let shown: Vec<_> = shown.map(|(index, db)| (format!("db{index}"), index, db)).collect();
    begin(page, "db_keys", "The keys of a database.");
    shown.iter().for_each(|(name, _, db)| page.sample(&[("db", name)], db.len()));
    begin(page, "db_keys_expiring", "Its keys with a TTL.");
    shown.iter().for_each(|(name, _, db)| page.sample(&[("db", name)], db.volatile_len()));
    begin(page, "db_avg_ttl_seconds", "Their mean TTL.");
    for (name, index, _) in shown.iter().filter(|(.., db)| !db.is_empty()) {
        page.sample(&[("db", name)], decimal(engine.average_ttl_ms(*index) as f64 / 1e3));
    }
}

/// Prometheus refuses a page in which a series is repeated, as that of a replica with two links would be.
fn replicas(page: &mut Page, view: &View<'_>) {
    let served = view.engine.replication.served();
    let by_labels: std::collections::BTreeMap<_, _> =
        served.map(|(_, it)| ((it.address(), it.port.to_string(), it.stage().word()), it)).collect();
    let metrics = [
        ("connected_slave_offset_bytes", "The offset that a replica has acknowledged.", true),
        ("connected_slave_lag_seconds", "The time since a replica was last heard.", false),
    ];
    for (name, help, is_offset) in metrics {
        begin(page, name, help);
        for ((ip, port, state), replica) in &by_labels {
            let value = if is_offset { replica.acked() } else { replica.lag_seconds(view.now.mono) };
            page.sample(&[("slave_ip", ip), ("slave_port", port), ("slave_state", state)], value);
        }
    }
}

fn slow_log(page: &mut Page, view: &View<'_>) {
    let log = &view.engine.slowlog;
    let (id, micros) = log.entries().map(|entry| (entry.id, entry.figure)).max().unwrap_or_default();
    begin(page, "slowlog_length", "The entries of the slow log.").sample(&[], log.entries().len());
    begin(page, "slowlog_last_id", "The ID of its last entry.").sample(&[], id);
    let took = decimal(micros as f64 / 1e6);
    begin(page, "last_slow_execution_duration_seconds", "The time of its last entry.").sample(&[], took);
    begin(page, "config_io_threads", "The parameter io-threads.").sample(&[], view.config.io_threads);
}

fn cluster(page: &mut Page, view: &View<'_>) {
    let Some(summary) = view.engine.cluster_summary() else { return };
    begin(page, "cluster_state", "1 if the state is ok.").sample(&[], summary.is_ok);
    summary.figures().into_iter().for_each(|(name, help, value)| begin(page, name, help).sample(&[], value));
    if let Some(cluster) = &view.engine.cluster {
        OF_BUS.iter().for_each(|(name, help, read)| begin(page, name, help).sample(&[], read(cluster)));
    }
    page.metric(["seawall_", "cluster_down"], "gauge", &["1 while this node answers CLUSTERDOWN."]);
    view.engine
        .cluster_outage(view.now.mono)
        .into_iter()
        .for_each(|reason| page.sample(&[("reason", reason)], 1));
}

fn groups(page: &mut Page, sentinel: &Sentinel) {
    let by_name = sentinel.settings().announce_hostnames;
    let place = |group: &Group| {
        format!("{}:{}", group.primary().address().shown(by_name), group.primary().address().port)
    };
    let groups: Vec<(&Group, String)> = sentinel.groups().map(|group| (group, place(group))).collect();
    for (name, help, read) in OF_GROUP {
        begin(page, name, help);
        groups.iter().for_each(|(it, at)| {
            page.sample(&[("master_address", at), ("master_name", it.name())], read(it))
        });
    }
    begin(page, "sentinel_master_status", "1 if the primary is not down.");
    for (group, at) in &groups {
        let status = crate::observability::figures::status_of(group);
        let labels = [("master_address", &**at), ("master_name", group.name()), ("master_status", status)];
        page.sample(&labels, status == "ok");
    }
    abilities(page, sentinel);
}

fn abilities(page: &mut Page, sentinel: &Sentinel) {
    begin(page, "sentinel_master_ckquorum_status", "1 if SENTINEL CKQUORUM succeeds.");
    let can_vote = sentinel.saves().failure.is_none();
    sentinel.groups().for_each(|it| page.sample(&[("master_name", it.name())], it.has_quorum() && can_vote));
    page.metric(["seawall_", "sentinel_fenced"], "gauge", &["1 while this sentinel makes writes wait."]);
    sentinel.groups().for_each(|it| page.sample(&[("master_name", it.name())], it.is_primary_fenced()));
}

fn certificates(page: &mut Page, view: &View<'_>) {
    let help = ["When a certificate in use expires."];
    page.metric(["seawall_", "certificate_expiry_timestamp_seconds"], "gauge", &help);
    let tls = view.engine.sessions.tls.borrow();
    for (name, certificate) in [("server", &tls.server), ("client", &tls.client), ("ca", &tls.authority)] {
        page.sample(&[("certificate", name)], certificate.as_ref().map(|it| it.expiry.as_secs()));
    }
}
