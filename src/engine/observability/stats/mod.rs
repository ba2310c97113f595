//! Statistics that INFO, SLOWLOG and LATENCY show. This module only stores them: the code that does something
//! also counts it.

mod command_log;
mod cost;
mod durations;
mod latency;
mod private;
mod rate;
mod requests;
mod top_keys;

pub use command_log::{CommandLog, CommandLogEntry};
pub use cost::{Cost, SlotCosts};
pub use durations::Durations;
pub use latency::{LatencyMonitor, Series};
use private::PrivateStats;
pub use rate::Rate;
pub(crate) use requests::RequestCounts;
pub use top_keys::TopKeys;

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::Monotonic;

/// The statistics of one command.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CommandStats {
    /// The number of calls that ran.
    pub calls: u64,
    /// The total run time in nanoseconds.
    pub nanos: u64,
    /// The number of calls that were refused before they ran.
    pub rejected: u64,
    /// The number of calls that ran and replied with an error.
    pub failed: u64,
}

impl CommandStats {
    /// The total run time.
    pub fn duration(&self) -> Duration {
        Duration::from_nanos(self.nanos)
    }
}

/// The statistics of one thread that serves clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ThreadStats {
    /// The number of reads from clients.
    pub reads: u64,
    /// The number of writes to clients.
    pub writes: u64,
}

/// Counters since the start or the last CONFIG RESETSTAT. Most have the name of their field in INFO.
#[derive(Clone, Debug, Default)]
#[allow(missing_docs)] // the names are those of INFO
pub struct Stats {
    pub total_connections_received: u64,
    pub total_commands_processed: u64,
    pub total_net_input_bytes: u64,
    pub total_net_output_bytes: u64,
    /// The part of `total_net_output_bytes` that was sent to replicas.
    pub total_net_repl_output_bytes: u64,
    /// How many times a write had to wait until the replicas had caught up.
    pub writes_held_for_replicas: u64,
    pub sync_full: u64,
    pub sync_partial_ok: u64,
    pub sync_partial_err: u64,
    pub total_reads_processed: u64,
    pub total_writes_processed: u64,
    /// The parts of these two totals, for each I/O thread that has had clients.
    pub io_threads: Vec<ThreadStats>,
    pub bursts: u64,
    pub requests_in_bursts: u64,
    pub rejected_connections: u64,
    pub expired_keys: u64,
    pub expired_fields: u64,
    pub expired_time_cap_reached_count: u64,
    pub expire_cycle_cpu: Duration,
    /// An estimate of the share of expired keys among all keys with an expiry, in percent. It comes from the
    /// samples of expiry cycles.
    pub expired_stale_percent: f64,
    /// The time since which commands have left more memory in use than `maxmemory` allows. `None` if that is
    /// not the case now.
    pub memory_full_since: Option<Monotonic>,
    /// The total length of earlier periods with more memory in use than `maxmemory` allows.
    pub memory_full_time: Duration,
    pub evicted_keys: u64,
    pub evicted_clients: u64,
    /// Requests that had to wait for the budget.
    pub postponed_requests: u64,
    /// Requests that have failed, because they exceeded the budget.
    pub requests_over_budget: u64,
    pub keyspace_hits: u64,
    pub keyspace_misses: u64,
    pub total_error_replies: u64,
    /// Indexed by the reason in ACL LOG.
    pub denials: [u64; 6],
    pub client_query_buffer_limit_disconnections: u64,
    pub client_output_buffer_limit_disconnections: u64,
    pub lazyfreed_objects: u64,
    pub peak_memory_bytes: usize,
    /// Commands per second, as a recent mean.
    pub operations: Rate,
    /// Received bytes per second, as a recent mean.
    pub input: Rate,
    /// Sent bytes per second, as a recent mean.
    pub output: Rate,
    /// Bytes per second received from the primary, as a recent mean.
    pub replica_input: Rate,
    /// Bytes per second sent to replicas, as a recent mean.
    pub replica_output: Rate,
    /// The number of cycles of the event loop. Each is one turn of one connection.
    pub event_loop_cycles: u64,
    /// Cycles of the event loop per second, as a recent mean.
    pub cycles: Rate,
    /// The CPU time of the event loop in microseconds per second, as a recent mean.
    pub busy_micros: Rate,
    /// The statistics of each command, by its row in the command table.
    pub commands: Vec<CommandStats>,
    /// The histogram of each command's run times, by its row in the command table. It is `None` until the
    /// command first runs while `latency-tracking` is on.
    pub durations: Vec<Option<Box<Durations>>>,
    /// The number of error replies for each error code.
    pub errors: BTreeMap<String, u64>,
    /// What CLUSTER SLOT-STATS shows.
    pub slots: SlotCosts,
    /// Public only because `Stats { .., ..Default::default() }` needs every field to be. New counters go in here.
    #[doc(hidden)]
    pub private: PrivateStats,
}

/// The maximum number of different error codes. As in Redis, further ones are not counted: only scripts that
/// invent codes produce that many.
const ERROR_CODES_MAX: usize = 128;

impl Stats {
    /// Counts a read from a client and a write to it, as far as they have bytes.
    #[inline]
    pub fn count_traffic(&mut self, received: usize, sent: usize) {
        self.total_net_input_bytes += received as u64;
        self.total_reads_processed += u64::from(received > 0);
        self.total_net_output_bytes += sent as u64;
        self.total_writes_processed += u64::from(sent > 0);
    }

    /// Creates counters for a table of `commands` commands.
    pub fn new(commands: usize) -> Stats {
        Stats {
            commands: vec![CommandStats::default(); commands],
            durations: vec![None; commands],
            ..Stats::default()
        }
    }

    /// Resets the counters for CONFIG RESETSTAT. The peak of memory use is kept.
    pub fn reset(&mut self) {
        *self = Stats {
            peak_memory_bytes: self.peak_memory_bytes,
            private: PrivateStats { peak_memory_time: self.private.peak_memory_time, ..Default::default() },
            io_threads: vec![ThreadStats::default(); self.io_threads.len()],
            ..Stats::new(self.commands.len())
        };
    }

    /// [`Stats::reset`] that keeps the number of the commands that the replay of an AOF has skipped.
    #[doc(hidden)]
    pub fn reset_after_replay(&mut self) {
        let failed = self.private.failed_applied_commands;
        self.reset();
        self.private.failed_applied_commands = failed;
    }

    /// The sums over all I/O threads.
    pub fn of_io_threads(&self) -> ThreadStats {
        let sum = |count: fn(&ThreadStats) -> u64| self.io_threads.iter().map(count).sum();
        ThreadStats { reads: sum(|thread| thread.reads), writes: sum(|thread| thread.writes) }
    }

    /// Adds the result of an expiry cycle to `expired_stale_percent`. As in Redis, it has a weight of 5%.
    pub fn note_expire_cycle(&mut self, examined: usize, expired: usize) {
        let share = if examined == 0 { 0.0 } else { expired as f64 * 100.0 / examined as f64 };
        self.expired_stale_percent = share * 0.05 + self.expired_stale_percent * 0.95;
    }

    /// Notes whether more memory is in use than `maxmemory` allows.
    #[inline]
    pub fn note_memory_full(&mut self, is_full: bool, now: Monotonic) {
        match self.memory_full_since {
            None if is_full => self.memory_full_since = Some(now),
            Some(since) if !is_full => {
                self.memory_full_time += now - since;
                self.memory_full_since = None;
            }
            _ => {}
        }
    }

    /// Counts a key that a reading command has looked up.
    #[inline]
    pub fn count_lookup(&mut self, found: bool) {
        self.keyspace_hits += u64::from(found);
        self.keyspace_misses += u64::from(!found);
    }

    /// Counts an error reply.
    pub fn count_error(&mut self, code: &str) {
        self.total_error_replies += 1;
        if let Some(count) = self.errors.get_mut(code) {
            *count += 1;
        } else if self.errors.len() < ERROR_CODES_MAX {
            self.errors.insert(code.to_owned(), 1);
        }
    }
}
