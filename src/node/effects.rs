//! Passes the effects of commands to the AOF and the replicas. There is no other way for effects to leave the
//! engine.
//!
//! Effects leave once in a turn of the event loop, for all clients together. Every task calls
//! [`flush_effects`] before it sends replies. The first call passes on the effects of all clients: to the
//! AOF, and then to the sockets of replicas.

use std::rc::Rc;

use seawall_runtime::Runtime;

use super::audit::write_urgent;
use super::clock::now;
use super::persistence::aof::{begin_scheduled, execute, hand_in};
use super::replication::serving::offer_stream;
use super::shared::Shared;

/// Passes on the effects since the last call.
#[inline]
pub(super) fn flush_effects<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow().log_has_work() {
        return hand_over_effects(shared);
    }
    write_urgent(shared);
    if shared.engine.borrow().replication.has_news {
        // A rewrite of the AOF has taken the effects, a group has committed them, or they came from a primary.
        offer_stream(shared, &mut shared.engine.borrow_mut());
    }
}

/// Passes on the effects, and executes what commands have requested of the AOF.
pub(super) fn hand_over_effects<R: Runtime>(shared: &Rc<Shared<R>>) {
    write_urgent(shared);
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    // Requests of earlier commands must be executed before new effects are added.
    execute(shared, &mut engine, &mut log);
    hand_in(&mut engine, &mut log, now::<R>());
    execute(shared, &mut engine, &mut log);
    begin_scheduled(shared, &mut engine, &mut log);
    offer_stream(shared, &mut engine);
    shared.wake_group(&mut engine);
}
