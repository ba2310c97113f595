//! Figures about clients, and what makes them wait.

use std::time::Duration;

use super::Unit::{Bytes, Count, Milliseconds};
use super::View;
use super::row::{Row, gauge, state};
use crate::session::{ClientRole, Traffic};
use crate::{PausePurpose, PauseScope};

pub(super) const ROWS: &[Row] = &[
    gauge("connected_clients", Count, |view| connected(view).into()),
    gauge("cluster_connections", Count, |view| {
        view.engine.cluster.as_ref().map_or(0, |cluster| cluster.links.len()).into()
    }),
    gauge("maxclients", Count, |view| view.config.maxclients.into()),
    gauge("client_recent_max_input_buffer", Bytes, |view| {
        largest(view, |traffic| traffic.query_bytes + traffic.query_free_bytes).into()
    }),
    gauge("client_recent_max_output_buffer", Bytes, |view| {
        largest(view, |traffic| traffic.output_bytes).into()
    }),
    gauge("blocked_clients", Count, |view| (view.waits().clients + held_back(view)).into()),
    gauge("tracking_clients", Count, |view| view.engine.tracking.clients().into()),
    gauge("pubsub_clients", Count, |view| view.engine.pubsub.clients().into()),
    gauge("watching_clients", Count, |view| view.engine.watch_figures().clients.into()),
    gauge("clients_in_timeout_table", Count, |view| view.waits().clients_with_timeout.into()),
    gauge("total_watched_keys", Count, |view| view.engine.watch_figures().keys.into()),
    gauge("total_blocking_keys", Count, |view| view.waits().keys.into()),
    gauge("total_blocking_keys_on_nokey", Count, |view| view.waits().keys_on_loss.into()),
    state("paused_reason", |view| paused_reason(view).into()),
    state("paused_actions", |view| paused_actions(view).into()),
    gauge("paused_timeout_milliseconds", Milliseconds, |view| paused_for(view).as_millis().into()),
];

fn connected(view: &View<'_>) -> usize {
    let sessions = &view.engine.sessions;
    sessions.len() - sessions.iter().filter(|(_, session)| session.role == ClientRole::Replica).count()
}

fn largest(view: &View<'_>, bytes: fn(&Traffic) -> usize) -> usize {
    view.engine.sessions.iter().map(|(_, session)| bytes(&session.traffic)).max().unwrap_or(0)
}

/// The number of clients whose requests a pause or a script has made wait.
fn held_back(view: &View<'_>) -> usize {
    view.engine.sessions.iter().filter(|(_, session)| session.waiting).count()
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
