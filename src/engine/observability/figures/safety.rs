//! What only Seawall can tell: which writes are at risk, which wait, and what failovers have cost. Each figure is
//! also a metric, with `seawall_` before its name.

use std::time::Duration;

use seawall_ha::overview::{FailoverRecord, between};

use super::Unit::{self, Bytes, Count, Seconds};
use super::row::{Row, counter, flag, gauge, own, state, text};
use super::{Family, Field, Kind, Member, Value, View};
use crate::access::SharedUsers;
use crate::audit::Audit;
use crate::background;
use crate::observability::observation::{DELAYS, LinkEnd};
use crate::roles::slot_jobs::{JobState, SlotJobs};

pub(super) const ROWS: &[Row] = &[
    own(
        "1 if `/readyz` answers 200.",
        flag("ready", |view| view.engine.check_ready(view.now.mono).is_ok().into()),
    ),
    own(
        "1 if `/primary` answers 200.",
        flag("accepts_writes", |view| view.engine.check_primary(view.now.mono).is_ok().into()),
    ),
    own(
        "On a primary with replicas: the writes that none of them has acknowledged. A failover may lose them.",
        gauge("unreplicated_bytes", Bytes, |view| {
            view.engine.unreplicated(view.now.mono).map(|it| it.0).into()
        }),
    ),
    own(
        "The age of the oldest write that no replica has acknowledged.",
        gauge("unreplicated_seconds", Seconds, |view| {
            view.engine.unreplicated(view.now.mono).map(|it| seconds(it.1)).into()
        }),
    ),
    own(
        "With an AOF that the server syncs: the writes that are not synced. A power loss may lose them.",
        gauge("unsynced_bytes", Bytes, |view| view.engine.unsynced(view.now.mono).map(|it| it.0).into()),
    ),
    own(
        "The age of the oldest write that is not synced.",
        gauge("unsynced_seconds", Seconds, |view| {
            view.engine.unsynced(view.now.mono).map(|it| seconds(it.1)).into()
        }),
    ),
    Row::Each(Family {
        prefix: "writes_delayed_",
        label: "reason",
        fields: &[Field { name: "", kind: Kind::Flag, unit: Unit::None }],
        read: delays,
    }),
    Row::Each(Family {
        prefix: "writes_delayed_seconds_total_",
        label: "reason",
        fields: &[Field { name: "", kind: Kind::Counter, unit: Seconds }],
        read: delay_times,
    }),
    own(
        "For how long a request or its reply has waited, for the client that has waited longest.",
        gauge("longest_wait_seconds", Seconds, |view| seconds(view.engine.observation.waits.longest)),
    ),
    own(
        "How many times the longest wait was a new one of more than a second.",
        counter("long_waits_total", Count, |view| view.engine.observation.waits.count.into()),
    ),
    own(
        "The reason of the last wait of more than a second, if there was one.",
        text("last_long_wait_reason", |view| view.engine.observation.waits.last.map(|it| it.0).into()),
    ),
    Row::Each(Family {
        prefix: "background_backlog_seconds_",
        label: "work",
        fields: &[Field { name: "", kind: Kind::Gauge, unit: Seconds }],
        read: |view| for_each_work(|kind| seconds(view.engine.background.scheduler.backlog_age(kind))),
    }),
    Row::Each(Family {
        prefix: "background_share_percent_",
        label: "work",
        fields: &[Field { name: "", kind: Kind::Gauge, unit: Unit::Percent }],
        read: |View { engine, .. }| {
            for_each_work(|kind| {
                u64::from(engine.background.scheduler.share_percent(kind, (kind.row().terms)(engine))).into()
            })
        },
    }),
    Row::Each(Family {
        prefix: "background_seconds_total_",
        label: "work",
        fields: &[Field { name: "", kind: Kind::Counter, unit: Seconds }],
        read: |view| for_each_work(|kind| seconds(view.engine.background.scheduler.time_spent(kind))),
    }),
    Row::Each(Family {
        prefix: "failovers_total_",
        label: "result",
        fields: &[Field { name: "", kind: Kind::Counter, unit: Count }],
        read: failovers,
    }),
    own(
        "When the last failover that this node has seen in its own shard ended, in Unix seconds.",
        gauge("last_failover_timestamp_seconds", Seconds, |view| {
            last(view).and_then(|it| it.ended).map(|at| at.seconds()).into()
        }),
    ),
    own(
        "How long the last failover took, as far as this node has seen it.",
        gauge("last_failover_duration_seconds", Seconds, |view| {
            last(view).and_then(FailoverRecord::duration).map(seconds).into()
        }),
    ),
    own(
        "The bytes of the old primary's stream that the new one never got. Absent while that is not known.",
        gauge("last_failover_lost_bytes_max", Bytes, |view| {
            last(view).and_then(|it| it.lost_bytes_max).into()
        }),
    ),
    own(
        "On a primary in a cluster: how much longer it may serve without a confirmation by a majority.",
        gauge("lease_remaining_seconds", Seconds, |view| {
            view.engine.cluster.as_ref().and_then(|it| it.lease_remaining(view.now.mono)).map(seconds).into()
        }),
    ),
    own(
        "In a group: the part of this member's log that is not known to be committed.",
        gauge("commit_lag_bytes", Bytes, |view| view.engine.commit_lag_bytes().into()),
    ),
    own(
        "In a group: 1 if this member knows a primary.",
        flag("group_has_primary", |view| {
            view.engine.group.as_ref().map(|state| state.group.primary_address().is_some()).into()
        }),
    ),
    own("In a group: its voters.", gauge("group_voters", Count, |view| voters(view).map(|it| it.0).into())),
    own(
        "In a group: the voters that answer this member, with itself.",
        gauge("group_voters_up", Count, |view| voters(view).map(|it| it.1).into()),
    ),
    own(
        "In a strong cluster: the slots whose shard is not heard, has no primary, needs a repair or has not taken them, or that have none.",
        gauge("slots_unserved", Count, |view| view.engine.unserved_slots().into()),
    ),
    own(
        "In a strong cluster: 1 if this shard serves nothing until `seawall cluster repair`.",
        flag("shard_needs_repair", |view| {
            view.engine
                .strong
                .state()
                .filter(|_| view.engine.strong.is_enabled)
                .map(|it| it.needs_repair)
                .into()
        }),
    ),
    own(
        "In a strong cluster: published messages that may not have reached another member, once for each such member.",
        counter("shard_messages_dropped_total", Count, |view| {
            view.engine.strong.is_enabled.then_some(view.engine.messages.dropped).into()
        }),
    ),
    own(
        "In a cluster: the atomic slot migrations of this node that run or wait.",
        gauge("slot_migrations", Count, |view| jobs(view).map(|it| it.active().count()).into()),
    ),
    own(
        "In a cluster: the atomic slot migrations of this node that have succeeded.",
        counter("slot_migrations_succeeded_total", Count, |view| jobs(view).map(|it| it.succeeded).into()),
    ),
    own(
        "In a cluster: the atomic slot migrations of this node that have failed.",
        counter("slot_migrations_failed_total", Count, |view| jobs(view).map(|it| it.failed).into()),
    ),
    own(
        "In a cluster: for how long a slot migration has been in one step of its handoff, in which no node serves writes to its slots.",
        gauge("slot_handoff_seconds", Seconds, |view| {
            jobs(view).map(|it| seconds(handoff_time(it, view))).into()
        }),
    ),
    own(
        "In a strong cluster: what the disks of this member and of a majority have left, beside the room for a rewrite.",
        gauge("shard_spare_disk_bytes", Bytes, |view| spare_disk_bytes(view).into()),
    ),
    own(
        "1 if sentinel.conf, nodes.conf or group.state cannot be saved. The node does not vote then.",
        flag("config_unsaved", |view| view.engine.unsaved_state().map(|why| why.is_some()).into()),
    ),
    own(
        "On a replica: 1 if it refuses the snapshot of a primary that has lost its data.",
        flag("sync_refused", |view| {
            view.engine.replication.is_replica().then(|| view.engine.is_refusing()).into()
        }),
    ),
    own(
        "On a replica: 1 if it cannot apply or store what its primary sends.",
        flag("link_stopped", |view| {
            view.engine
                .replication
                .is_replica()
                .then(|| view.engine.observation.link_end == LinkEnd::Lasting)
                .into()
        }),
    ),
    own(
        "The spans that exceeded a limit, or that the collector did not take.",
        counter("spans_dropped_total", Count, |view| view.engine.observation.spans.dropped.into()),
    ),
    own(
        "Once a trigger was loaded: the triggers of all libraries.",
        gauge("triggers", Count, |view| view.engine.triggers.if_used().map(|it| it.all().len()).into()),
    ),
    own(
        "How often triggers have run at this node.",
        counter("trigger_calls_total", Count, |view| {
            view.engine.triggers.if_used().map(|it| it.calls).into()
        }),
    ),
    own(
        "How often a trigger has failed or was stopped. Its write has stayed.",
        counter("trigger_failures_total", Count, |view| {
            view.engine.triggers.if_used().map(|it| it.failures).into()
        }),
    ),
    own(
        "With a change feed: the rules that are stored with it.",
        text("change_feed_rules", |view| view.engine.feed.stored_rules().into()),
    ),
    own(
        "The entries of the change feed.",
        gauge("change_feed_entries", Count, |view| feed(view).map(|it| it.entries).into()),
    ),
    own(
        "The memory of those entries. `change-feed-max-bytes` limits it.",
        gauge("change_feed_bytes", Bytes, |view| feed(view).map(|it| it.bytes).into()),
    ),
    own(
        "The most entries that one consumer group of the feed has not read, or not acknowledged.",
        gauge("change_feed_unacknowledged", Count, |view| feed(view).map(|it| it.unacknowledged).into()),
    ),
    own(
        "How often this node has dropped entries that a consumer group had not acknowledged.",
        counter("change_feed_gaps_total", Count, |view| feed(view).map(|it| it.gaps).into()),
    ),
    own(
        "1 if writes are refused because the feed is full.",
        flag("change_feed_full", |view| feed(view).map(|it| it.is_full).into()),
    ),
    own(
        "With a proxy in this process: its clients.",
        gauge("proxy_clients", Count, |view| view.engine.proxies.own.map(|it| it.clients).into()),
    ),
    own(
        "1 if a primary answers that proxy.",
        flag("proxy_has_primary", |view| view.engine.proxies.own.map(|it| it.has_primary).into()),
    ),
    own(
        "How often a connection of that proxy has gone on with a new link.",
        counter("proxy_resumed_connections", Count, |view| {
            view.engine.proxies.own.map(|it| it.resumed).into()
        }),
    ),
    own(
        "The connections that it has closed because they could not go on. The log tells why.",
        counter("proxy_closed_connections", Count, |view| view.engine.proxies.own.map(|it| it.closed).into()),
    ),
    own(
        "In a group: the proxies that it knows.",
        gauge("proxy_registered", Count, |view| proxies(view).map(|it| it.registered).into()),
    ),
    own(
        "The clients that have come to this member through a proxy.",
        gauge("proxy_links", Count, |view| proxies(view).map(|it| it.links).into()),
    ),
    own(
        "The memory of the replies that the group remembers for proxies.",
        gauge("proxy_reply_bytes", Bytes, |view| proxies(view).map(|it| it.reply_bytes).into()),
    ),
    own(
        "The memory of the messages that it keeps for their subscribers.",
        gauge("proxy_message_bytes", Bytes, |view| proxies(view).map(|it| it.message_bytes).into()),
    ),
    own(
        "With `acl-shared`: the shared users.",
        gauge("shared_users", Count, |view| users(view).map(SharedUsers::count).into()),
    ),
    own(
        "Equal at nodes that know the same changes of users. It is no metric.",
        text("shared_users_digest", |view| {
            users(view).map(|it| format!("{:016x}", it.known_digest())).into()
        }),
    ),
    own(
        "The shared users of an older version that a local user of the same name hides.",
        gauge("shared_users_shadowed", Count, |view| {
            let config = &view.engine.config;
            users(view)
                .map(|it| config.user_names().filter(|name| it.is_shadowed(config, name)).count())
                .into()
        }),
    ),
    own(
        "`err` while the node's file of shared users cannot be saved, and else `ok`.",
        state("shared_users_file_status", |view| {
            users(view).map(|it| if it.saves().failure.is_some() { "err" } else { "ok" }).into()
        }),
    ),
    own(
        "With `audit-log`: the records since the start, also those that wait for the disk.",
        counter("audit_records", Count, |view| Audit::of(view.engine).map(|it| it.records).into()),
    ),
    own(
        "The records for which the buffer of the audit log had no room.",
        counter("audit_dropped", Count, |view| Audit::of(view.engine).map(|it| it.dropped).into()),
    ),
    own(
        "`err` while the audit log cannot be written or synced, or a write hangs, and else `ok`.",
        state("audit_status", |view| {
            Audit::of(view.engine).map(|it| if it.has_failed { "err" } else { "ok" }).into()
        }),
    ),
];

fn seconds(time: Duration) -> Value<'static> {
    Value::Decimal(time.as_secs_f64(), 3)
}

fn feed(view: &View<'_>) -> Option<crate::feed::Figures> {
    view.engine.feed.figures(&view.engine.config.feed)
}

fn proxies(view: &View<'_>) -> Option<crate::proxy::GroupFigures> {
    view.engine.group.as_ref().map(|_| view.engine.proxies.figures())
}

fn users<'a>(view: &View<'a>) -> Option<&'a SharedUsers> {
    view.engine.config.shares_users().then_some(&view.engine.shared_users)
}

fn last<'a>(view: &View<'a>) -> Option<&'a FailoverRecord> {
    view.engine.observation.history.last.as_ref()
}

fn jobs<'a>(view: &View<'a>) -> Option<&'a SlotJobs> {
    view.engine.is_in_cluster().then_some(&view.engine.slot_jobs)
}

fn spare_disk_bytes(view: &View<'_>) -> Option<u64> {
    let group = &view.engine.group.as_ref().filter(|_| view.engine.strong.is_enabled)?.group;
    Some(group.disk_room_bytes()?.saturating_sub(group.space.next_base_bytes()))
}

fn handoff_time(jobs: &SlotJobs, view: &View<'_>) -> Duration {
    let handoffs = jobs
        .active()
        .filter(|job| matches!(job.state, JobState::Paused | JobState::Requested | JobState::Granted));
    handoffs.map(|job| between(job.updated_at, view.now.wall)).max().unwrap_or_default()
}

fn voters(view: &View<'_>) -> Option<(usize, usize)> {
    view.engine.group.as_ref()?.group.voter_counts()
}

fn member(label: &'static str, value: Value<'static>) -> Member<'static> {
    Member { label: label.into(), values: vec![value] }
}

fn for_each_work(value: impl Fn(background::Kind) -> Value<'static>) -> Vec<Member<'static>> {
    background::Kind::ALL.iter().map(|kind| member(kind.name(), value(*kind))).collect()
}

fn delays<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let present = view.engine.write_delay(view.now.mono);
    DELAYS.iter().map(|reason| member(reason, (present == Some(reason)).into())).collect()
}

fn delay_times<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let times = DELAYS.iter().zip(view.engine.observation.delayed);
    times.map(|(reason, time)| member(reason, seconds(time))).collect()
}

fn failovers<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let history = &view.engine.observation.history;
    vec![member("done", history.done.into()), member("aborted", history.aborted.into())]
}
