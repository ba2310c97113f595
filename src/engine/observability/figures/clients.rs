//! Figures about clients, and what makes them wait.

use std::time::Duration;

use super::Unit::{Bytes, Count, Milliseconds};
use super::View;
use super::row::{Row, counter, gauge, own, state, text};
use crate::{PausePurpose, PauseScope};

pub(super) const ROWS: &[Row] = &[
    gauge("connected_clients", Count, |view| view.connected_clients().into()),
    gauge("cluster_connections", Count, |view| {
        view.engine.cluster.as_ref().map_or(0, |cluster| cluster.links.len()).into()
    }),
    gauge("maxclients", Count, |view| view.config.maxclients.into()),
    gauge("client_recent_max_input_buffer", Bytes, |view| view.clients().input_bytes_max.into()),
    gauge("client_recent_max_output_buffer", Bytes, |view| view.clients().output_bytes_max.into()),
    gauge("blocked_clients", Count, |view| {
        (view.waits().clients + view.clients().held_back.saturating_sub(view.engine.clients_held_for_disk()))
            .into()
    }),
    gauge("tracking_clients", Count, |view| view.engine.tracking.clients().into()),
    gauge("pubsub_clients", Count, |view| view.engine.pubsub.clients().into()),
    gauge("watching_clients", Count, |view| view.engine.watch_figures().clients.into()),
    gauge("clients_in_timeout_table", Count, |view| view.waits().clients_with_timeout.into()),
    gauge("active_clients", Count, |view| view.clients().active.into()),
    gauge("total_watched_keys", Count, |view| view.engine.watch_figures().keys.into()),
    gauge("total_blocking_keys", Count, |view| view.waits().keys.into()),
    gauge("total_blocking_keys_on_nokey", Count, |view| view.waits().keys_on_loss.into()),
    state("paused_reason", |view| paused_reason(view).into()),
    state("paused_actions", |view| paused_actions(view).into()),
    gauge("paused_timeout_milliseconds", Milliseconds, |view| paused_for(view).as_millis().into()),
    own(
        "Started work that waits, and for what: `rewrite=snapshot,backup=snapshot`. Expiry and scheduled saves are not listed.",
        text("waiting_activities", |view| waiting_activities(view).into()),
    ),
    own(
        "The memory that replies and intermediate results may take.",
        gauge("request_budget_bytes", Bytes, |view| view.engine.whole_budget_bytes().into()),
    ),
    own(
        "Reads that go on in slices.",
        gauge("long_reads", Count, |view| view.engine.budget.readers.len().into()),
    ),
    own(
        "The memory of their replies and intermediate results.",
        gauge("long_reads_bytes", Bytes, |view| view.engine.sessions.room.held().unfinished.into()),
    ),
    own(
        "Clients whose requests wait for the budget.",
        gauge("postponed_clients", Count, |view| view.engine.budget.queues.len().into()),
    ),
    own(
        "Requests that had to wait for the budget.",
        counter("postponed_requests", Count, |view| view.stats.postponed_requests.into()),
    ),
    own(
        "Requests that have failed, because they exceeded it.",
        counter("requests_over_budget", Count, |view| view.stats.requests_over_budget.into()),
    ),
];

fn waiting_activities(view: &View<'_>) -> Option<String> {
    let pairs = view.engine.waiters.activities().filter_map(|activity| {
        Some(format!("{}={}", activity.name(), view.engine.blocker(activity, view.now.mono)?.name()))
    });
    pairs.reduce(|all, next| format!("{all},{next}"))
}

fn paused_reason(view: &View<'_>) -> &'static str {
    match view.engine.pause.reason(view.now.mono) {
        None => "none",
        Some((PausePurpose::Client, ..)) => "client_pause",
        Some((PausePurpose::Shutdown, ..)) => "shutdown_in_progress",
        Some((PausePurpose::Failover, ..)) => "failover_in_progress",
        Some((PausePurpose::Reload, ..)) => "reload_in_progress",
    }
}

fn paused_actions(view: &View<'_>) -> &'static str {
    match view.engine.pause.reason(view.now.mono) {
        None => "none",
        Some((_, PauseScope::Writes, _)) => "write",
        Some((_, PauseScope::All, _)) => "all",
    }
}

fn paused_for(view: &View<'_>) -> Duration {
    let end = view.engine.pause.reason(view.now.mono).and_then(|(.., end)| end);
    end.map_or(Duration::ZERO, |end| end - view.now.mono)
}
