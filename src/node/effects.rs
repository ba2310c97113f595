//! Passes the effects of commands to the AOF and the replicas. There is no other way for effects to leave the
//! engine.
//!
//! Effects leave once in a turn of the event loop, for all clients together. Every task calls
//! [`flush_effects`] before it sends replies. The first call passes on the effects of all clients.

use std::rc::Rc;

use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::clock::now;
use super::persistence::aof::{begin_scheduled, execute, hand_in};
use super::shared::Shared;

/// Passes on the effects since the last call.
#[inline]
pub(super) fn flush_effects<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow().log_has_work() {
        hand_over_effects(shared);
    }
}

/// Passes on the effects, and executes what commands have requested of the AOF.
pub(super) fn hand_over_effects<R: Runtime>(shared: &Rc<Shared<R>>) {
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    // Requests of earlier commands must be executed before new effects are added.
    execute(shared, &mut engine, &mut log);
    hand_in(&mut engine, &mut log, now::<R>());
    execute(shared, &mut engine, &mut log);
    begin_scheduled(shared, &mut engine, &mut log);
    wake_replicas(shared, &mut engine);
    shared.wake_group(&mut engine);
}

/// Wakes the connections of replicas if there is something to send.
pub(super) fn wake_replicas<R: Runtime>(shared: &Rc<Shared<R>>, engine: &mut Engine) {
    if std::mem::take(&mut engine.replication.has_news) {
        engine.replication.served().for_each(|(client, _)| shared.wake(client));
    }
}
