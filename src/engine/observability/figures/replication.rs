//! Figures about replication: this node's primary and replicas, and the replication stream.

use std::ops::Range;

use seawall_base::time::Monotonic;
use seawall_ha::replication::{Link, Replica, ReplicationId, Upstream};

use super::Unit::{Bytes, Count, Milliseconds, Percent, Seconds};
use super::row::{Row, counter, flag, gauge, own, state, text};
use super::{Family, Field, Kind, Member, Unit, Value, View};

/// Links between primaries and replicas are never lent to I/O threads.
const MAIN_THREAD: usize = 0;

pub(super) const ROWS: &[Row] = &[
    state("role", |view| if upstream(view).is_some() { "slave" } else { "master" }.into()),
    text("master_host", |view| upstream(view).map(|primary| &primary.host).into()),
    text("master_port", |view| upstream(view).map(|primary| primary.port).into()),
    state("master_link_status", |view| {
        upstream(view).map(|primary| if primary.is_connected() { "up" } else { "down" }).into()
    }),
    gauge("master_last_io_seconds_ago", Seconds, |view| {
        let silent = |primary: &Upstream| seconds_since(view, primary.heard_at);
        upstream(view).map(|primary| if primary.is_connected() { silent(primary) } else { -1 }).into()
    }),
    own(
        "On a replica: how long it has heard nothing from a primary, also while the link is down. -1 \
         if it has not had a link.",
        gauge("master_last_io_milliseconds_ago", Milliseconds, |view| {
            // It goes on while the link is down. Sentinels see by it which replica has the primary's last data.
            let heard_at = |primary: &Upstream| {
                if primary.is_connected() { Some(primary.heard_at) } else { primary.left_at }
            };
            let silence = |at: Monotonic| (view.now.mono - at).as_millis() as i64;
            upstream(view).map(|primary| heard_at(primary).map_or(-1, silence)).into()
        }),
    ),
    flag("master_sync_in_progress", |view| upstream(view).map(|_| transfer(view).is_some()).into()),
    gauge("slave_read_repl_offset", Bytes, |view| upstream(view).map(|_| stream_offset(view)).into()),
    gauge("slave_repl_offset", Bytes, |view| upstream(view).map(|_| stream_offset(view)).into()),
    // The primary keeps the stream during a full resync.
    gauge("replica_full_sync_buffer_size", Bytes, |view| upstream(view).map(|_| 0).into()),
    gauge("replica_full_sync_buffer_peak", Bytes, |view| upstream(view).map(|_| 0).into()),
    gauge("master_current_sync_attempts", Count, |view| {
        upstream(view).map(|_| view.engine.following.links.current_attempts).into()
    }),
    gauge("master_total_sync_attempts", Count, |view| {
        upstream(view).map(|_| view.engine.following.links.total_attempts).into()
    }),
    gauge("master_sync_total_bytes", Bytes, |view| {
        transfer(view).map(|transfer| transfer.total.unwrap_or(0)).into()
    }),
    gauge("master_sync_read_bytes", Bytes, |view| transfer(view).map(|transfer| transfer.received).into()),
    gauge("master_sync_left_bytes", Bytes, |view| transfer(view).map(|transfer| transfer.left()).into()),
    gauge("master_sync_perc", Percent, |view| transfer(view).map(|transfer| transfer.percent()).into()),
    gauge("master_sync_last_io_seconds_ago", Seconds, |view| {
        transfer(view).map(|transfer| seconds_since(view, transfer.last)).into()
    }),
    gauge("master_link_down_since_seconds", Seconds, |view| {
        // Sentinels conclude from -1 that a replica has restarted, and may lack writes.
        let since = |primary: &Upstream| primary.down_since.filter(|_| view.engine.following.was_linked);
        cut_off(view).map(|primary| since(primary).map_or(-1, |at| seconds_since(view, at))).into()
    }),
    own(
        "On a replica whose link is down: why the last link or attempt has ended.",
        text("master_link_down_reason", |view| {
            cut_off(view).and_then(|primary| primary.failure.as_ref()).into()
        }),
    ),
    own(
        "On a replica whose link is down: 1 if it has taken over data of this primary since REPLICAOF \
         named it.",
        flag("master_sync_completed", |view| cut_off(view).map(|primary| primary.is_followed).into()),
    ),
    own(
        "On a replica that refuses a full resync from a primary that has lost its data: the reason.",
        text("master_sync_refused", |view| {
            upstream(view).and_then(|primary| primary.refused.as_ref()).into()
        }),
    ),
    gauge("master_link_up_since_seconds", Seconds, |view| {
        linked(view).and(view.engine.following.links.up_since).map(|at| seconds_since(view, at)).into()
    }),
    text("master_client_io_thread", |view| linked(view).map(|_| MAIN_THREAD).into()),
    counter("total_disconnect_time_sec", Seconds, |view| {
        upstream(view).map(|primary| seconds_down(view, primary)).into()
    }),
    gauge("slave_priority", Count, |view| upstream(view).map(|_| view.config.replica_priority).into()),
    flag("slave_read_only", |view| upstream(view).map(|_| view.config.replica_read_only).into()),
    flag("replica_announced", |view| upstream(view).map(|_| view.config.replica_announced).into()),
    gauge("connected_slaves", Count, |view| replicas(view).count().into()),
    gauge("min_slaves_good_slaves", Count, |view| {
        let is_required =
            view.config.min_replicas_to_write > 0 && view.config.min_replicas_max_lag_seconds > 0;
        is_required.then(|| view.engine.good_replicas(view.now.mono)).into()
    }),
    Row::Each(Family {
        prefix: "slave",
        label: "slave",
        fields: &[
            Field { name: "ip", kind: Kind::Text, unit: Unit::None },
            Field { name: "port", kind: Kind::Text, unit: Unit::None },
            Field { name: "state", kind: Kind::State, unit: Unit::None },
            Field { name: "offset", kind: Kind::Gauge, unit: Bytes },
            Field { name: "lag", kind: Kind::Gauge, unit: Seconds },
            Field { name: "io-thread", kind: Kind::Text, unit: Unit::None },
            Field { name: "repl_compression", kind: Kind::Text, unit: Unit::None },
            Field { name: "repl_compressed_bytes", kind: Kind::Counter, unit: Bytes },
            Field { name: "repl_uncompressed_bytes", kind: Kind::Counter, unit: Bytes },
        ],
        read: each_replica,
    }),
    own(
        "In a group: what this server is there, as in GROUP INFO.",
        state("group_state", |view| view.engine.group.as_ref().map(|state| state.group.state_word()).into()),
    ),
    own(
        "In a group: the latest epoch. It rises with each election.",
        gauge("group_epoch", Count, |view| {
            view.engine.directory.as_ref().map(|directory| directory.epoch).into()
        }),
    ),
    state("master_failover_state", |view| view.engine.replication.failover.word().into()),
    text("master_replid", |view| view.engine.replication.stream.id().to_string().into()),
    text("master_replid2", |view| {
        second_id(view).map_or_else(|| "0".repeat(40), |(id, _)| id.to_string()).into()
    }),
    gauge("master_repl_offset", Bytes, |view| view.engine.replication_offset().into()),
    // The first offset that the previous replication ID does not cover. Redis counts offsets from 1.
    gauge("second_repl_offset", Bytes, |view| second_id(view).map_or(-1, |(_, end)| end as i64 + 1).into()),
    flag("repl_backlog_active", |view| backlog(view).is_some().into()),
    gauge("repl_backlog_size", Bytes, |view| view.config.repl_backlog_size_bytes.into()),
    gauge("repl_backlog_first_byte_offset", Bytes, |view| {
        backlog(view).map_or(0, |kept| kept.start + 1).into()
    }),
    gauge("repl_backlog_histlen", Bytes, |view| backlog(view).map_or(0, |kept| kept.end - kept.start).into()),
];

/// This node's primary. Figures about it exist only on a replica.
fn upstream<'a>(view: &View<'a>) -> Option<&'a Upstream> {
    view.engine.replication.upstream.as_ref()
}

/// The primary, if the link to it is down.
fn cut_off<'a>(view: &View<'a>) -> Option<&'a Upstream> {
    upstream(view).filter(|primary| !primary.is_connected())
}

/// The primary, if the link to it is up.
fn linked<'a>(view: &View<'a>) -> Option<&'a Upstream> {
    upstream(view).filter(|primary| primary.is_connected())
}

/// The length of all outages, including the present one.
fn seconds_down(view: &View<'_>, primary: &Upstream) -> u64 {
    let following = &view.engine.following;
    let present = primary.down_since.filter(|_| following.was_linked).map(|since| view.now.mono - since);
    (following.links.down_for + present.unwrap_or_default()).as_secs()
}

/// The snapshot that is being received.
struct Transfer {
    total: Option<u64>,
    received: u64,
    last: Monotonic,
}

impl Transfer {
    /// How many bytes are left, or -1 if the primary has not said how many there are.
    fn left(&self) -> i64 {
        self.total.map_or(-1, |total| total.saturating_sub(self.received) as i64)
    }

    fn percent(&self) -> Value<'static> {
        let percent = |total: u64| 100.0 * self.received as f64 / total.max(1) as f64;
        Value::Decimal(self.total.map_or(0.0, percent), 2)
    }
}

/// The full resync under way. Figures about it exist only meanwhile.
fn transfer(view: &View<'_>) -> Option<Transfer> {
    match upstream(view)?.link {
        Link::Transfer { total, received, last } => Some(Transfer { total, received, last }),
        _ => None,
    }
}

fn seconds_since(view: &View<'_>, at: Monotonic) -> i64 {
    (view.now.mono - at).as_secs() as i64
}

fn stream_offset(view: &View<'_>) -> u64 {
    view.engine.replication.stream.offset()
}

/// The replicas that have asked for the data.
fn replicas<'a>(view: &View<'a>) -> impl Iterator<Item = &'a Replica> {
    let is_shown = !view.is_forwarded;
    view.engine.replication.replicas.values().filter(move |replica| is_shown && replica.has_asked())
}

fn each_replica<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let member = |(number, replica): (usize, &Replica)| {
        let (state, lag) = (replica.stage().word(), replica.lag_seconds(view.now.mono));
        let (ip, port, acked) = (replica.address(), replica.port, replica.acked());
        let values = vec![
            ip.into(),
            port.into(),
            state.into(),
            acked.into(),
            lag.into(),
            MAIN_THREAD.into(),
            replica.compression.map(|it| it.codec.name()).into(),
            replica.compression.map(|it| it.compressed_bytes).into(),
            replica.compression.map(|it| it.uncompressed_bytes).into(),
        ];
        Member { label: number.to_string().into(), values }
    };
    replicas(view).enumerate().map(member).collect()
}

/// The previous replication ID, and the offset up to which it is valid.
fn second_id(view: &View<'_>) -> Option<(ReplicationId, u64)> {
    view.engine.replication.stream.second()
}

/// The offsets that the backlog holds.
fn backlog(view: &View<'_>) -> Option<Range<u64>> {
    view.engine.replication.backlog.as_ref().map(|backlog| backlog.range())
}
