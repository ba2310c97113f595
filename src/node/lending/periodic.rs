//! The periodic work: measures the load, starts and ends I/O threads, and moves connections as the plan says.

use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use seawall_engine::{Engine, Lookup};
use seawall_runtime::{Monotonic, Runtime};
use tokio::sync::mpsc::UnboundedSender;
use tracing::{debug, warn};

use super::balance::{Load, Plan};
use super::link::Link;
use super::loans::Loans;
use crate::io_thread::{self, Order, Report, Setup};

const PERIOD: Duration = Duration::from_millis(100);
/// A connection that has been idle for this long is recalled. So the number of an I/O thread's connections
/// says how busy it is.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// The writes to the AOF that are delegated if there are spare cores. A smaller one costs less than waking a
/// thread, and a larger one is done in portions.
const DELEGATED_BYTES: Range<u64> = 8 << 10..1 << 20;

/// Totals from which a [`Load`] is computed.
#[derive(Clone, Copy, Default)]
struct Totals {
    at: Monotonic,
    engine: Duration,
    threads: Duration,
    calls: u64,
    /// Asked only while another I/O thread is wanted, since that takes long on a large machine.
    idle: Option<Duration>,
}

impl Totals {
    fn of(engine: &Engine, at: Monotonic) -> Totals {
        let (cpu, stats) = (engine.process_cpu, &engine.stats);
        let calls = stats.total_reads_processed + stats.total_writes_processed;
        Totals {
            at,
            engine: cpu.thread_user + cpu.thread_system,
            threads: engine.io_threads.worked.iter().sum(),
            idle: None,
            calls,
        }
    }

    fn since(self, before: Totals) -> Load {
        let seconds = (self.at - before.at).as_secs_f64();
        let percent = |now: Duration, then| (now.saturating_sub(then).as_secs_f64() * 100.0 / seconds) as u32;
        Load {
            engine_percent: percent(self.engine, before.engine),
            threads_percent: percent(self.threads, before.threads),
            idle_percent: self.idle.zip(before.idle).map_or(0, |(now, then)| percent(now, then)),
            calls_per_second: (self.calls.saturating_sub(before.calls) as f64 / seconds) as u64,
        }
    }
}

/// The state of the periodic work.
pub(crate) struct Balancer {
    has_spare_cores: bool,
    reports: UnboundedSender<(usize, Report)>,
    lookup: Arc<Lookup>,
    totals: Totals,
}

impl Balancer {
    pub(super) fn new(
        reports: UnboundedSender<(usize, Report)>,
        engine: &Engine,
        now: Monotonic,
    ) -> Balancer {
        let (lookup, totals) = (Arc::new(engine.lookup()), Totals::of(engine, now));
        Balancer { has_spare_cores: false, reports, lookup, totals }
    }

    /// Follows a new limit.
    pub(super) fn fit<R: Runtime>(
        &mut self,
        cores: usize,
        engine: &mut Engine,
        loans: &mut Loans,
    ) -> io::Result<()> {
        let has_spare_cores = cores > engine.io_threads.max.max(2);
        if std::mem::replace(&mut self.has_spare_cores, has_spare_cores) != has_spare_cores {
            loans.links.iter().for_each(|link| link.send_at_once(Order::SpareCores(has_spare_cores)));
        }
        let started = self.adopt::<R>(loans.plan, engine, loans);
        loans.rebalance();
        started
    }

    /// Call it at least once in a period, after the engine has been told its CPU time.
    pub fn tick<R: Runtime>(&mut self, engine: &mut Engine, loans: &mut Loans, now: Monotonic) {
        if now - self.totals.at < PERIOD {
            return;
        }
        loans.end_threads_beyond(engine.io_threads.max);
        engine.io_threads.worked = loans.links.iter_mut().map(|link| link.read_totals().worked).collect();
        let load = self.measure::<R>(engine, loans.plan, now);
        // It has logged its error, and lowered the limit.
        let _ = self.adopt::<R>(loans.plan.next(load, engine.io_threads.max), engine, loans);
        recall_idle(engine, loans, now);
        loans.rebalance();
        check_loans::<R>(engine, loans);
    }

    fn measure<R: Runtime>(&mut self, engine: &Engine, plan: Plan, now: Monotonic) -> Load {
        let before = std::mem::replace(&mut self.totals, Totals::of(engine, now));
        if plan.is_strained(self.totals.since(before), engine.io_threads.max) {
            // Where the system does not tell, one core counts as always idle.
            self.totals.idle = R::idle_time().or(Some(now - Monotonic::default()));
        }
        self.totals.since(before)
    }

    /// Follows the plan, as far as the limit allows and its threads can be started.
    fn adopt<R: Runtime>(&self, plan: Plan, engine: &mut Engine, loans: &mut Loans) -> io::Result<()> {
        let plan =
            if engine.config.io_threads_always_active { Plan::with(engine.io_threads.max) } else { plan };
        let mut missing = loans.links.len()..plan.threads.min(engine.io_threads.max);
        let started = missing.try_for_each(|_| self.add_thread::<R>(engine, loans));
        loans.plan =
            if plan.threads > engine.io_threads.max { Plan::with(engine.io_threads.max) } else { plan };
        engine.io_threads.delegated_bytes = match loans.plan.threads {
            1.. if engine.config.io_threads_always_active => 0..DELEGATED_BYTES.end,
            1.. if self.has_spare_cores => DELEGATED_BYTES,
            _ => 0..0,
        };
        if std::mem::replace(&mut engine.io_threads.active, loans.plan.threads) != loans.plan.threads {
            debug!("I/O threads in use besides the main thread: {}", loans.plan.threads);
        }
        started
    }

    fn add_thread<R: Runtime>(&self, engine: &mut Engine, loans: &mut Loans) -> io::Result<()> {
        let number = loans.links.len();
        let setup = Setup {
            number,
            reports: self.reports.clone(),
            lookup: self.lookup.clone(),
            has_spare_cores: self.has_spare_cores,
            faults: engine.io_threads.faults,
        };
        let (orders, totals) = io_thread::start::<R>(setup).inspect_err(|e| {
            warn!("Can't start a further I/O thread: {e}");
            engine.io_threads.max = number;
        })?;
        loans.links.push(Link::new(orders, totals));
        Ok(())
    }
}

/// An I/O thread does not report the beginning of a request. So a connection must be back before `timeout`
/// judges it.
fn recall_idle(engine: &Engine, loans: &mut Loans, now: Monotonic) {
    let timeout = Duration::from_secs(engine.config.timeout_seconds.into());
    let limit = if timeout.is_zero() { IDLE_MAX } else { IDLE_MAX.min(timeout / 2) };
    loans.recall_if(|client| engine.sessions.get(client).is_some_and(|s| now - s.active.mono > limit));
}

/// Does what is too costly for each burst: the memory of clients, and replies that the gate holds up for long.
fn check_loans<R: Runtime>(engine: &mut Engine, loans: &mut Loans) {
    loans.clients().for_each(|client| engine.sessions.set_traffic(client, engine.sessions[client].traffic));
    for thread in 0..loans.links.len() {
        if loans.links[thread].is_stalled() {
            loans.divert(thread);
        }
    }
    if engine.io_threads.faults.moves_by_chance {
        loans.recall_if(|_| R::random().is_multiple_of(8));
    }
}
