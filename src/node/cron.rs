//! Periodic work, `hz` times a second: it starts background work, closes idle clients and updates statistics.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::activity::Activity;
use seawall_engine::flex::note_process_memory;
use seawall_engine::observation::waits;
use seawall_engine::replication::stall;
use seawall_engine::session::{ClientRole, Closing, Session, SessionHandle};
use seawall_engine::{Engine, address_text};
use seawall_runtime::{Monotonic, Now, Runtime};
use tracing::info;

use super::clock::{TICK_MAX, now};
use super::lending::limit::fit_threads;
use super::memory_limit::MemoryLimit;
use super::replication::following::link;
use super::replication::serving::missing::MissingReplicas;
use super::shards::Gossip;
use super::shared::Shared;
use super::{background, gate, persistence};

/// Maximum number of tracked keys that a tick invalidates because there are too many.
const TRACKED_KEYS_MAX: usize = 2000;
/// Minimum number of clients checked for idleness in a tick. All clients are checked within a second.
const CLIENTS_MIN: usize = 5;
/// The memory of the process is read once in so many ticks, and whenever `used_memory` has changed by so many bytes.
const MEMORY_TICKS: u64 = 10;
const MEMORY_CHANGE_BYTES: usize = 1 << 20;

/// A sentinel has no data, and few clients.
const SENTINEL_TICK: Duration = Duration::from_secs(1);

/// Runs the periodic work until the node ends.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    // It has logged its error. The node serves with the threads that it has.
    let _ = fit_threads(&shared);
    shared.engine.borrow_mut().process_memory = R::process_memory();
    let (mut ticks, mut used_bytes, mut gossip) = (0, 0, Gossip::default());
    let mut memory_limit = MemoryLimit::read::<R>();
    let mut missing_replicas = MissingReplicas::default();
    loop {
        let tick = tick_length(&shared.engine.borrow());
        R::sleep(tick).await;
        if shared.frozen_until.get() > R::now() {
            continue;
        }
        stall::tick(&mut shared.engine.borrow_mut(), R::now());
        missing_replicas.tick(&shared);
        crate::replication::serving::ask_replicas(&shared);
        if shared.engine.borrow().debug.pauses_cron {
            continue;
        }
        read_memory::<R>(&mut shared.engine.borrow_mut(), ticks, &mut used_bytes);
        background::tick(&shared);
        persistence::save_if_due(&shared);
        if shared.may_run(Activity::Cleanup) {
            shared.engine.borrow_mut().tick_imports(now::<R>());
            persistence::watch_files(&shared);
            persistence::record_history_seconds(&shared);
            persistence::expire_history(&shared);
            persistence::record_last_save(&shared);
            persistence::backup::tick(&shared);
        }
        shared.engine.borrow_mut().tend_replicas(R::now());
        persistence::tick(&shared);
        shared.engine.borrow_mut().wake_writers_of_aof(R::now());
        persistence::record_gaps(&shared);
        link::step_failover(&shared);
        shared.engine.borrow_mut().tick_export(R::now());
        if shared.engine.borrow().has_state() {
            shared.state_work.notify_one();
        }
        gossip.tick(&shared);
        super::users::tick(&shared);
        if seawall_engine::proxy::tick(&mut shared.engine.borrow_mut(), R::now()) {
            crate::effects::flush_effects(&shared);
        }
        let at = now::<R>();
        memory_limit.tick::<R>(&mut shared.engine.borrow_mut(), at.mono);
        housekeeping(&shared, ticks, at);
        shared.traces.tick(&shared, at.mono);
        if let Some(balancer) = &mut *shared.balancer.borrow_mut() {
            balancer.tick::<R>(&mut shared.engine.borrow_mut(), &mut shared.loans.borrow_mut(), at.mono);
        }
        shared.deliver();
        ticks += 1;
    }
}

fn tick_length(engine: &Engine) -> Duration {
    if engine.sentinel.is_some() {
        return SENTINEL_TICK;
    }
    Duration::from_millis(1000 / u64::from(engine.config.hz.clamp(1, 500))).min(TICK_MAX)
}

/// The allocator's figures cost as much as hundreds of commands, and more with each thread. `used_bytes` is
/// `used_memory` at the last reading.
fn read_memory<R: Runtime>(engine: &mut Engine, ticks: u64, used_bytes: &mut usize) {
    let used = engine.used_memory();
    if used.abs_diff(*used_bytes) >= MEMORY_CHANGE_BYTES || ticks.is_multiple_of(MEMORY_TICKS) {
        note_process_memory(engine, R::process_memory());
        *used_bytes = used;
    }
}

fn housekeeping<R: Runtime>(shared: &Shared<R>, ticks: u64, at: Now) {
    let mut engine = shared.engine.borrow_mut();
    engine.process_cpu = R::process_cpu();
    engine.sample_peak_memory(at);
    engine.sample_rates(at.mono);
    engine.tick_budget(at.mono);
    engine.observe(at);
    let awaited_at_gate = gate::awaited(shared, &engine);
    waits::tick(&mut engine, awaited_at_gate, at.mono);
    let cpu = engine.process_cpu;
    engine.hot_keys.stop_if_due(at.mono, cpu);
    engine.sessions.ticked_at = at.mono;
    close_idle(&mut engine, ticks, at.mono);
    if ticks.is_multiple_of(u64::from(engine.config.hz.max(1))) {
        look_after_unsent(&mut engine);
        engine.sessions.sample();
    }
    if engine.sentinel.is_some() || ticks.is_multiple_of(u64::from(engine.config.hz.max(1))) {
        engine.close_unauthenticated(at.mono);
    }
    shared.tls.tick::<R>(&engine.config, at.mono);
    engine.evict_clients();
    // An invalidation must not overtake the reply of a script that has read the key.
    if engine.may_run(Activity::WaitReply, at.mono) {
        engine.evict_tracked_keys(TRACKED_KEYS_MAX);
    }
    engine.migrations.cached_sockets = shared.targets.borrow_mut().close_idle(at.mono);
    if engine.pause.take_ended(at.mono) {
        sometimes!("client: pause ends by time");
        engine.wake_held_back();
    }
    engine.retry_waiting(at);
    // Clients may be waiting for memory, or for the end of a pause.
    engine.serve_waiting(at);
}

/// `timeout`: checks this tick's share of the clients.
fn close_idle(engine: &mut Engine, ticks: u64, now: Monotonic) {
    if engine.config.timeout_seconds == 0 {
        return;
    }
    let hz = u64::from(engine.config.hz.max(1));
    let count = (engine.sessions.len() / hz as usize).max(CLIENTS_MIN);
    let all: Vec<_> = engine.sessions.iter().map(|(client, _)| client).collect();
    let start = (ticks as usize * count) % all.len().max(1);
    for client in all.iter().cycle().skip(start).take(count.min(all.len())) {
        close_if_idle(engine, *client, now);
    }
}

/// `timeout`: checks all clients at once.
pub(super) fn close_all_idle(engine: &mut Engine, now: Monotonic) {
    if engine.config.timeout_seconds > 0 {
        let all: Vec<_> = engine.sessions.iter().map(|(client, _)| client).collect();
        all.into_iter().for_each(|client| close_if_idle(engine, client, now));
    }
}

/// Clients that run MONITOR, have subscribed, are held by a pause, or wait for a key are exempt. A proxy looks after its own.
fn close_if_idle(engine: &mut Engine, client: SessionHandle, now: Monotonic) {
    let (session, limit) =
        (&engine.sessions[client], Duration::from_secs(engine.config.timeout_seconds.into()));
    if !session.monitor
        && !session.is_forwarded()
        && session.role == ClientRole::Ordinary
        && session.subscriptions.is_none()
        && !session.waiting
        && session.blocked.is_none()
        && engine.test_clock.elapsed(session.active.mono, now) > limit
    {
        info!("Closing idle client {}", address_text(&session.peer));
        engine.close_session(client, Closing::Now);
    }
}

/// Wakes clients with unsent output, so that they check their soft limit even if the socket takes nothing.
fn look_after_unsent(engine: &mut Engine) {
    let unsent = |session: &Session| session.traffic.output_bytes > 0 || !session.outbox.is_empty();
    let clients: Vec<_> =
        engine.sessions.iter().filter(|(_, s)| unsent(s)).map(|(client, _)| client).collect();
    clients.into_iter().for_each(|client| engine.wake(client));
}
