//! The work of modules between requests: timers, threads that hold the lock, and periodic events.

use std::mem::take;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::{Monotonic, Now};
use seawall_data::flex::KnownFiles;

use super::contract::Event;
use super::events::{at_end_of_batch, fire, settle};
use super::hosted::Hosting;
use super::propagation::propagate_deferred;
use super::rules::{may_answer, may_work};
use crate::changes::batch::{self, Origin, in_batch};
use crate::clients::client::SessionHandle;
use crate::{Engine, Job};

/// While no code of modules may run, the next step comes after at most this time.
const RETRY: Duration = Duration::from_millis(5);

/// Lets modules do what is due: the periodic event, queued events, answers to blocked clients, and timers. Returns the
/// latest time of the next call.
pub fn step(engine: &mut Engine, now: Now) -> Monotonic {
    if engine.flex.is_some() {
        // A thread that takes the lock may read cold blocks, and must know the files that have been opened since.
        engine.hosting.state().files = KnownFiles::here();
    }
    let tick = Duration::from_secs(1) / engine.config.hz.max(1);
    if !may_answer(engine) {
        return now.mono + tick.min(RETRY);
    }
    engine.hosting.state().check_invariants();
    if engine.hosting.state().events.next_tick <= now.mono {
        engine.hosting.state().events.next_tick = now.mono + tick;
        in_own_batch(engine, now, on_tick);
    }
    // The end of this empty batch delivers the events that were queued outside any command.
    in_own_batch(engine, now, at_end_of_batch);
    let timer = engine.hosting.state().host().clone().step(engine, now);
    if may_work(engine, now.mono) {
        // The timers up to now have fired.
        engine.hosting.state().unreplicated.awaited_timer.take_if(|at| *at <= now.mono);
        propagate_deferred(engine, 0, now);
    }
    engine.serve_waiting(now);
    let next_tick = engine.hosting.state().events.next_tick;
    timer.map_or(next_tick, |timer| timer.min(next_tick))
}

/// Tells modules of replicas that have come or gone, and gives them their periodic event. As in Redis, there is none
/// during a load.
fn on_tick(engine: &mut Engine) {
    engine.hosting.on_replicas(&engine.replication);
    if engine.persistence.loading().is_none() {
        fire(engine, Event::Tick);
    }
}

/// Runs a timer or another callback as one atomic batch.
pub fn in_own_batch<T>(engine: &mut Engine, now: Now, work: impl FnOnce(&mut Engine) -> T) -> T {
    in_batch(engine, Origin::Module, now, work)
}

/// Must be called on a module's thread when it has taken the lock, as [`may_work`](super::rules::may_work) allows. All
/// that it writes until [`end_hold`] is one atomic batch, which fires no triggers, since Lua runs on the node's thread.
pub fn begin_hold(engine: &mut Engine) {
    let hosted = engine.hosting.state();
    debug_assert!(!hosted.is_lent, "a second swap would give the thread its own state back");
    hosted.is_lent = true;
    hosted.swap_thread_state();
    batch::begin(engine, Origin::Node);
    settle(engine);
}

/// Must be called on that thread before it gives the lock back. True if the node must be woken: to pass on effects, to
/// serve clients, or to send invalidations.
pub fn end_hold(engine: &mut Engine, now: Now) -> bool {
    batch::end(engine, &now);
    engine.hosting.state().is_lent = false;
    if take(&mut engine.hosting.state().has_stray_write) {
        drop_stray_write(engine, now);
    }
    engine.hosting.state().swap_thread_state();
    !engine.effects.is_empty()
        || !engine.woken.is_empty()
        || engine.waiting.is_any_ready()
        || engine.tracking.is_on()
}

/// Has the data replaced, because they have a write that the new primary will never have. A member of a group loads its
/// files again, and a replica asks for a full resync.
fn drop_stray_write(engine: &mut Engine, now: Now) {
    sometimes!("module: thread writes after a demotion");
    tracing::warn!(
        "A module's thread has written after this server lost the role of primary. The data are loaded again."
    );
    if engine.has_group_log() {
        engine.invalidate_data(now);
        engine.ask_for_turn();
    } else {
        // Without its offset, the replica cannot get a partial resync. The new generation ends its present link.
        engine.lose_place();
        engine.following.generation += 1;
    }
}

impl Hosting {
    /// The work for the node that commands have begun which modules have called, such as a BGSAVE. The caller disconnects
    /// each session when its job has ended.
    pub fn take_jobs(&mut self) -> Vec<(SessionHandle, Job)> {
        take(&mut self.state().calls.jobs)
    }
}
