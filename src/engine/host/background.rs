//! The work of modules between requests: timers, threads that hold the lock, and periodic events.

use std::mem::take;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::{Monotonic, Now};
use seawall_data::flex::KnownFiles;
use seawall_data::types::listpack::NameCounters;
use seawall_data::types::table::Slabs;

use super::contract::Event;
use super::events::{at_end_of_batch, fire, on_replicas, settle};
use super::rules::may_answer;
use super::state::Hosted;
use crate::changes::batch::{self, Origin, in_batch};
use crate::clients::client::SessionHandle;
use crate::{Engine, Job};

/// Does what is due, and returns the latest time of the next call.
pub fn step(engine: &mut Engine, now: Now) -> Monotonic {
    if engine.flex.is_some() {
        Hosted::of(engine).files = KnownFiles::here();
    }
    let tick = Duration::from_secs(1) / engine.config.hz.max(1);
    if !may_answer(engine) {
        return now.mono + tick.min(Duration::from_millis(5));
    }
    if Hosted::of(engine).events.next_tick <= now.mono {
        Hosted::of(engine).events.next_tick = now.mono + tick;
        in_own_batch(engine, now, on_tick);
    }
    in_own_batch(engine, now, at_end_of_batch);
    let timer = Hosted::of(engine).host().clone().step(engine, now);
    engine.serve_waiting(now);
    let next_tick = Hosted::of(engine).events.next_tick;
    timer.map_or(next_tick, |timer| timer.min(next_tick))
}

fn on_tick(engine: &mut Engine) {
    on_replicas(engine);
    if engine.persistence.loading().is_none() {
        fire(engine, Event::Tick);
    }
}

/// Runs a timer or another callback as one atomic batch.
pub fn in_own_batch<T>(engine: &mut Engine, now: Now, work: impl FnOnce(&mut Engine) -> T) -> T {
    in_batch(engine, Origin::Module, now, work)
}

/// A module's thread has taken the lock, as [`may_work`](super::rules::may_work) allows. Its writes fire no triggers.
pub fn begin_hold(engine: &mut Engine) {
    Hosted::of(engine).is_lent = true;
    swap_thread_state(Hosted::of(engine));
    batch::begin(engine, Origin::Node);
    settle(engine);
}

fn swap_thread_state(hosted: &mut Hosted) {
    hosted.files.swap();
    Slabs::swap(&mut hosted.slabs);
    NameCounters::swap(&mut hosted.names);
}

/// The thread gives the lock back. True if the node has something to do for it.
pub fn end_hold(engine: &mut Engine, now: Now) -> bool {
    batch::end(engine, &now);
    Hosted::of(engine).is_lent = false;
    if take(&mut Hosted::of(engine).has_stray_write) {
        drop_stray_write(engine, now);
    }
    swap_thread_state(Hosted::of(engine));
    !engine.effects.is_empty()
        || !engine.woken.is_empty()
        || engine.waiting.is_any_ready()
        || engine.tracking.is_on()
}

fn drop_stray_write(engine: &mut Engine, now: Now) {
    sometimes!("module: thread writes after a demotion");
    tracing::warn!(
        "A module's thread has written after this server lost the role of primary. The data are loaded again."
    );
    if engine.has_group_log() {
        engine.invalidate_data(now);
        engine.ask_for_turn();
    } else {
        engine.lose_place();
        engine.following.generation += 1;
    }
}

/// The jobs of commands that modules have called. The caller disconnects each session when its job has ended.
pub fn take_jobs(engine: &mut Engine) -> Vec<(SessionHandle, Job)> {
    take(&mut Hosted::of(engine).calls.jobs)
}
