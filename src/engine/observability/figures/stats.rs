//! Counters of what the server has done.

use std::time::Duration;

use seawall_config::acl::log::Reason;

use super::Unit::{Bytes, Count, KibibytesPerSecond, Microseconds, Milliseconds, PerSecond, Percent};
use super::row::{Row, counter, gauge, never};
use super::{Value, View, ratio};
use crate::clients::pubsub::Space;
use crate::observability::stats::Rate;

pub(super) const ROWS: &[Row] = &[
    counter("total_connections_received", Count, |view| view.stats.total_connections_received.into()),
    counter("total_commands_processed", Count, |view| view.stats.total_commands_processed.into()),
    gauge("instantaneous_ops_per_sec", PerSecond, |view| whole_rate(&view.stats.operations)),
    counter("total_net_input_bytes", Bytes, |view| view.stats.total_net_input_bytes.into()),
    counter("total_net_output_bytes", Bytes, |view| view.stats.total_net_output_bytes.into()),
    counter("total_net_repl_input_bytes", Bytes, |view| view.engine.following.received_bytes.into()),
    counter("total_net_repl_output_bytes", Bytes, |view| view.stats.total_net_repl_output_bytes.into()),
    gauge("instantaneous_input_kbps", KibibytesPerSecond, |view| kibibytes(&view.stats.input)),
    gauge("instantaneous_output_kbps", KibibytesPerSecond, |view| kibibytes(&view.stats.output)),
    gauge("instantaneous_input_repl_kbps", KibibytesPerSecond, |view| kibibytes(&view.stats.replica_input)),
    gauge("instantaneous_output_repl_kbps", KibibytesPerSecond, |view| kibibytes(&view.stats.replica_output)),
    counter("rejected_connections", Count, |view| view.stats.rejected_connections.into()),
    counter("sync_full", Count, |view| view.stats.sync_full.into()),
    counter("sync_partial_ok", Count, |view| view.stats.sync_partial_ok.into()),
    counter("sync_partial_err", Count, |view| view.stats.sync_partial_err.into()),
    counter("expired_subkeys", Count, |view| view.stats.expired_fields.into()),
    counter("expired_subkeys_active", Count, |view| view.stats.private.expired_fields_active.into()),
    counter("expired_keys", Count, |view| view.stats.expired_keys.into()),
    counter("expired_keys_active", Count, |view| view.stats.private.expired_keys_active.into()),
    gauge("expired_stale_perc", Percent, |view| Value::Decimal(view.stats.expired_stale_percent, 2)),
    counter("expired_time_cap_reached_count", Count, |view| view.stats.expired_time_cap_reached_count.into()),
    counter("expire_cycle_cpu_milliseconds", Milliseconds, |view| {
        view.stats.expire_cycle_cpu.as_millis().into()
    }),
    gauge("blessed_keys", Count, |view| view.engine.keyspace.blessed_len().into()),
    counter("evicted_keys", Count, |view| view.stats.evicted_keys.into()),
    counter("total_eviction_exceeded_time", Milliseconds, |view| {
        (view.stats.memory_full_time + memory_full_for(view)).as_millis().into()
    }),
    gauge("current_eviction_exceeded_time", Milliseconds, |view| memory_full_for(view).as_millis().into()),
    counter("evicted_scripts", Count, |view| view.engine.scripts.evicted.into()),
    counter("evicted_clients", Count, |view| view.stats.evicted_clients.into()),
    counter("keyspace_hits", Count, |view| view.stats.keyspace_hits.into()),
    counter("keyspace_misses", Count, |view| view.stats.keyspace_misses.into()),
    gauge("pubsub_channels", Count, |view| view.engine.pubsub.len(Space::Channels).into()),
    gauge("pubsub_patterns", Count, |view| view.engine.pubsub.len(Space::Patterns).into()),
    gauge("pubsubshard_channels", Count, |view| view.engine.pubsub.len(Space::Shards).into()),
    gauge("tracking_total_keys", Count, |view| view.engine.tracking.keys().into()),
    gauge("tracking_total_items", Count, |view| view.engine.tracking.items().into()),
    gauge("tracking_total_prefixes", Count, |view| view.engine.tracking.prefixes().into()),
    gauge("slave_expires_tracked_keys", Count, |view| view.engine.following.own_expiries().into()),
    gauge("latest_fork_usec", Microseconds, |view| view.stats.private.latest_fork_us.into()),
    counter("total_forks", Count, |view| view.stats.private.forks.into()),
    gauge("migrate_cached_sockets", Count, |view| view.engine.migrations.cached_sockets.into()),
    counter("active_defrag_hits", Count, |view| view.stats.private.active_defrag_hits.into()),
    counter("active_defrag_misses", Count, |view| view.stats.private.active_defrag_misses.into()),
    counter("active_defrag_key_hits", Count, |view| view.stats.private.active_defrag_key_hits.into()),
    counter("active_defrag_key_misses", Count, never),
    counter("total_active_defrag_time", Milliseconds, |view| {
        (view.stats.private.defrag_time + view.engine.defrag.running_for(view.now.mono)).as_millis().into()
    }),
    gauge("current_active_defrag_time", Milliseconds, |view| {
        view.engine.defrag.running_for(view.now.mono).as_millis().into()
    }),
    counter("unexpected_error_replies", Count, |view| view.stats.private.failed_applied_commands.into()),
    counter("dump_payload_sanitizations", Count, never),
    counter("io_threaded_reads_processed", Count, |view| view.stats.of_io_threads().reads.into()),
    counter("io_threaded_writes_processed", Count, |view| view.stats.of_io_threads().writes.into()),
    counter("io_threaded_total_prefetch_batches", Count, |view| view.stats.bursts.into()),
    counter("io_threaded_total_prefetch_entries", Count, |view| view.stats.requests_in_bursts.into()),
    counter("reply_buffer_shrinks", Count, never),
    counter("reply_buffer_expands", Count, never),
    counter("acl_access_denied_cmd", Count, |view| denials(view, Reason::Command)),
    counter("acl_access_denied_key", Count, |view| denials(view, Reason::Key)),
    counter("acl_access_denied_channel", Count, |view| denials(view, Reason::Channel)),
    counter("total_error_replies", Count, |view| view.stats.total_error_replies.into()),
    counter("total_reads_processed", Count, |view| view.stats.total_reads_processed.into()),
    counter("total_writes_processed", Count, |view| view.stats.total_writes_processed.into()),
    counter("client_query_buffer_limit_disconnections", Count, |view| {
        view.stats.client_query_buffer_limit_disconnections.into()
    }),
    counter("client_output_buffer_limit_disconnections", Count, |view| {
        view.stats.client_output_buffer_limit_disconnections.into()
    }),
    counter("acl_access_denied_auth", Count, |view| denials(view, Reason::Auth)),
    counter("acl_access_denied_db", Count, |view| denials(view, Reason::Database)),
    counter("acl_access_denied_tls_cert", Count, |view| denials(view, Reason::Certificate)),
    // A cycle is one turn of one connection: its requests have run, and other clients have been notified. The
    // loop's thread does nothing else, so the thread's CPU time is the loop's.
    counter("eventloop_cycles", Count, |view| view.stats.event_loop_cycles.into()),
    counter("eventloop_duration_sum", Microseconds, |view| thread_time(view).as_micros().into()),
    counter("eventloop_duration_cmd_sum", Microseconds, |view| command_time(view).as_micros().into()),
    gauge("instantaneous_eventloop_cycles_per_sec", PerSecond, |view| whole_rate(&view.stats.cycles)),
    gauge("instantaneous_eventloop_duration_usec", Microseconds, |view| micros_per_cycle(view).into()),
    // The requests that an I/O thread has read run in bursts, each in one cycle.
    counter("eventloop_cycles_with_clients_processing", Count, |view| {
        (view.stats.total_reads_processed - view.stats.of_io_threads().reads + view.stats.bursts).into()
    }),
    counter("total_client_processing_events", Count, |view| view.stats.total_reads_processed.into()),
    counter("avg_pipeline_length_sum", Count, |view| requests(view).into()),
    counter("avg_pipeline_length_cnt", Count, |view| pipelines(view).into()),
    gauge("avg_pipeline_length", Count, |view| {
        Value::Decimal(ratio(requests(view) as f64, pipelines(view) as f64), 2)
    }),
    counter("slowlog_commands_count", Count, |view| view.stats.private.slow.count.into()),
    gauge("slowlog_commands_time_ms_max", Milliseconds, |view| Value::millis(view.stats.private.slow.max_us)),
    counter("slowlog_commands_time_ms_sum", Milliseconds, |view| {
        Value::millis(view.stats.private.slow.sum_us)
    }),
];

fn requests(view: &View<'_>) -> u64 {
    view.stats.private.counts.requests(view.stats.total_commands_processed)
}

fn pipelines(view: &View<'_>) -> u64 {
    view.stats.private.counts.pipelines(view.stats.total_reads_processed)
}

fn denials(view: &View<'_>, reason: Reason) -> Value<'static> {
    view.stats.denials[reason as usize].into()
}

fn whole_rate(rate: &Rate) -> Value<'static> {
    (rate.per_second() as u64).into()
}

fn kibibytes(rate: &Rate) -> Value<'static> {
    Value::Decimal(rate.per_second() / 1024.0, 2)
}

/// How long more memory has been in use than `maxmemory` allows.
fn memory_full_for(view: &View<'_>) -> Duration {
    view.stats.memory_full_since.map_or(Duration::ZERO, |since| view.now.mono - since)
}

fn thread_time(view: &View<'_>) -> Duration {
    view.engine.process_cpu.thread_system + view.engine.process_cpu.thread_user
}

fn command_time(view: &View<'_>) -> Duration {
    view.stats.commands.iter().map(|command| command.duration()).sum()
}

fn micros_per_cycle(view: &View<'_>) -> u64 {
    let cycles = view.stats.cycles.per_second();
    if cycles < 1.0 { 0 } else { (view.stats.busy_micros.per_second() / cycles) as u64 }
}
