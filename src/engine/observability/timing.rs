//! Counts how long a command took, and adds it to the logs whose thresholds it exceeds.

use std::time::Duration;

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_config::Config;

use super::identity::address_text;
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::table::CommandId;
use crate::durability::effects::ExportedChanges;
use crate::host::requests::shown_words;
use crate::request::executed::{Count, Rest};
use crate::{Engine, Prepared};

impl Engine {
    /// Counts a request that has left a rest, and serves the clients that wait for its changes. The time of DEBUG SLEEP
    /// counts already, although the node sleeps only afterwards.
    pub(crate) fn finish_with_rest(
        &mut self,
        client: SessionHandle,
        (request, prepared): (Request<'_>, Prepared),
        (count, rest): (Count, &Rest),
        nanos: u64,
        now: Now,
    ) {
        let elapsed = rest.flow.sleeps() + Duration::from_nanos(nanos);
        self.count_request(client, (&request, &prepared), count, elapsed.as_nanos() as u64, &now);
        self.serve_waiting(now);
    }

    /// Counts a request that has had to wait, and has now got a reply of this size.
    pub(crate) fn count_answered(
        &mut self,
        client: SessionHandle,
        (request, prepared): (Request<'_>, Prepared),
        reply_bytes: usize,
        elapsed: Duration,
        now: Now,
    ) {
        let count = Count::Now { reply_bytes };
        self.count_request(client, (&request, &prepared), count, elapsed.as_nanos() as u64, &now);
    }

    /// Updates the statistics of a command, and adds it to the slow log and the like. Every request comes here.
    #[doc(hidden)]
    #[inline(always)]
    pub fn count_request(
        &mut self,
        client: SessionHandle,
        (request, prepared): (&Request<'_>, &Prepared),
        count: Count,
        nanos: u64,
        now: &Now,
    ) {
        let Some(id) = prepared.command else { return };
        let Count::Now { reply_bytes } = count else {
            return self.finish_later(client, Duration::from_nanos(nanos));
        };
        self.stats.commands[id as usize].nanos += nanos;
        if self.config.latency_tracking {
            self.stats.durations[id as usize].get_or_insert_default().record(nanos);
        }
        if is_for_a_log(&self.config, request, reply_bytes, nanos / 1000) {
            self.log_command(client, (*request, id), reply_bytes, (nanos / 1000) as i64, *now);
        }
        if self.charges_costs()
            || self.config.latency_monitor_threshold_ms != 0
            || self.observation.spans.is_on
            || self.transfer.is_exporting()
        {
            self.observe_time(
                client,
                (*request, *prepared),
                (id, reply_bytes),
                Duration::from_nanos(nanos),
                *now,
            );
        }
    }

    /// For HOTKEYS, CLUSTER SLOT-STATS, the latency monitor, traces, and the lag of an export.
    #[inline(never)]
    fn observe_time(
        &mut self,
        client: SessionHandle,
        (request, prepared): (Request<'_>, Prepared),
        (id, reply_bytes): (CommandId, usize),
        elapsed: Duration,
        now: Now,
    ) {
        if self.charges_costs() {
            self.charge(client, (request, prepared), reply_bytes, elapsed, now);
        }
        self.effects
            .subscriber_mut::<ExportedChanges>()
            .into_iter()
            .for_each(|changes| changes.on_command_end(elapsed));
        let event = if self.table.row(id).has(Flag::Fast) { "fast-command" } else { "command" };
        self.note_latency(event, elapsed, now);
        if self.may_trace(client, elapsed.as_micros() as i64) {
            self.trace_request(client, (id, request), elapsed, now);
        }
    }

    #[cold]
    fn finish_later(&mut self, client: SessionHandle, elapsed: Duration) {
        if let Some(blocked) = &mut self.sessions[client].blocked {
            blocked.ran += elapsed;
            self.trace_blocking(client);
        } else if let Some(request) = &mut self.sessions[client].uncounted {
            request.ran += elapsed;
        }
    }

    /// Adds a command to the logs whose thresholds it exceeds.
    #[cold]
    fn log_command(
        &mut self,
        client: SessionHandle,
        (request, id): (Request<'_>, CommandId),
        reply_bytes: usize,
        micros: i64,
        now: Now,
    ) {
        let row = self.table.row(id);
        if row.has(Flag::SkipCommandLog) {
            return;
        }
        let (session, config) = (&self.sessions[client], &self.config);
        let words: Vec<&[u8]> = shown_words(self, client, row.command, request);
        let large_request = (
            request.bytes() as i64,
            config.commandlog_request_larger_than_bytes,
            config.commandlog_large_request_max_len,
        );
        let large_reply = (
            reply_bytes as i64,
            config.commandlog_reply_larger_than_bytes,
            config.commandlog_large_reply_max_len,
        );
        if (0..=micros).contains(&config.slowlog_log_slower_than_us) && config.slowlog_max_len > 0 {
            self.stats.private.slow.add(micros as u64);
            self.stats.private.slow_by_command.entry(id as usize).or_default().add(micros as u64);
        }
        self.slowlog.limit_entries(config.slowlog_entry_max_argc, config.slowlog_entry_max_string_bytes);
        let logs = [
            (&mut self.slowlog, (micros, config.slowlog_log_slower_than_us, config.slowlog_max_len)),
            (&mut self.large_requests, large_request),
            (&mut self.large_replies, large_reply),
        ];
        for (log, (figure, limit, length_max)) in logs {
            if limit >= 0 && figure >= limit && length_max > 0 {
                let who = (address_text(&session.peer), session.name.clone());
                log.add(words.iter().copied(), who, (now.wall, figure as u64), length_max as usize);
            }
        }
    }
}

/// Whether a command exceeds the threshold of the slow log, or of the log of large requests or replies.
#[inline(always)]
fn is_for_a_log(config: &Config, request: &Request<'_>, reply_bytes: usize, micros: u64) -> bool {
    // A negative limit turns its log off. As an unsigned number it is beyond every figure.
    micros >= config.slowlog_log_slower_than_us as u64
        || request.bytes() as u64 >= config.commandlog_request_larger_than_bytes as u64
        || reply_bytes as u64 >= config.commandlog_reply_larger_than_bytes as u64
}
