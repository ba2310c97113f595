//! Turns the AOF off and on: while the data is replaced, and at a shutdown.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_data::persistence::aof::annotate_place;
use seawall_engine::Engine;
use seawall_runtime::Runtime;
use tracing::warn;

use super::aof::{append, execute, seal, want};
use super::aof_writer::AofWriter;
use super::rewrite;
use crate::effects::flush_effects;
use crate::shared::Shared;

/// How often a shutdown checks whether everything is durable.
const FINISH_POLL: Duration = Duration::from_millis(1);

/// Turns the AOF off, because the data is about to be replaced. The files stay, but no longer hold this
/// node's data.
pub(crate) fn leave_log<R: Runtime>(shared: &Rc<Shared<R>>) {
    flush_effects(shared);
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    log.gaps.changed_seconds = R::wall_clock().seconds();
    engine.aof.decide(|policy, out| policy.turn_off(R::now(), out));
    execute(shared, &mut engine, &mut log);
}

/// Starts the AOF again after the data was replaced, if it is configured.
pub(crate) fn renew_log<R: Runtime>(shared: &Rc<Shared<R>>) {
    {
        let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
        engine.log_settings_changed(R::now());
        execute(shared, &mut engine, &mut log);
    }
    rewrite::leave_if_off(shared);
}

/// For shutdown, while writes are paused: makes all effects durable and turns the AOF off. If the disk fails,
/// returns false and leaves the AOF on.
pub(crate) async fn close_aof<R: Runtime>(shared: &Rc<Shared<R>>) -> bool {
    flush_effects(shared);
    if shared.engine.borrow().has_group_log() {
        // All that it has acknowledged is durable, and it takes part until it ends.
        return true;
    }
    let (is_promised, is_beginning) = {
        let policy = &shared.engine.borrow().aof.policy;
        // A sync may have failed during the last save, which has taken the AOF out of force.
        let is_on = policy.collects() || policy.rewrite_kind().is_some();
        (is_on && !policy.is_beginning(), policy.is_beginning())
    };
    if is_beginning {
        warn!("The initial AOF was not written. A start with appendonly yes will lack the present data.");
    }
    {
        let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
        log.is_ending = true;
        note_place(&mut engine, &mut log);
        execute(shared, &mut engine, &mut log);
        seal(&mut engine, &mut log);
        execute(shared, &mut engine, &mut log);
        engine.aof.decide(|policy, out| policy.set_hurried(R::now(), true, out));
        execute(shared, &mut engine, &mut log);
    }
    if is_promised && !is_durable(shared).await {
        sometimes!("aof: cannot be completed at a shutdown");
        if !shared.engine.borrow().shutdown.is_forced() {
            warn!(
                "The AOF can't be completed, so exiting would lose acknowledged writes. SHUTDOWN FORCE exits anyway."
            );
        }
        return false;
    }
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    engine.aof.decide(|policy, out| policy.turn_off(R::now(), out));
    execute(shared, &mut engine, &mut log);
    true
}

/// Waits until all effects are durable. Returns false if that fails, or if the shutdown was aborted.
async fn is_durable<R: Runtime>(shared: &Rc<Shared<R>>) -> bool {
    loop {
        if !shared.aof.borrow().is_ending {
            return false;
        }
        {
            let policy = &shared.engine.borrow().aof.policy;
            let has_failed = policy.refusal().is_some() && !policy.is_syncing();
            if !policy.is_in_force() || has_failed {
                return false;
            }
            if policy.synced() >= policy.accepted() {
                return true;
            }
        }
        R::sleep(FINISH_POLL).await;
    }
}

/// Continues the AOF after a shutdown was aborted or has failed. Starts it again if it was turned off.
pub(crate) fn reopen_aof<R: Runtime>(shared: &Rc<Shared<R>>) {
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    log.is_ending = false;
    engine.aof.decide(|policy, out| policy.set_hurried(R::now(), false, out));
    engine.log_settings_changed(R::now());
    execute(shared, &mut engine, &mut log);
    if let Some(task) = log.wanted {
        want(shared, &mut engine, &mut log, task);
    }
}

/// Adds the position in the replication stream at which the AOF ends. It allows a partial resync after the
/// next start.
fn note_place<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>) {
    let Some(words) = engine.place_words().filter(|_| engine.aof.policy.is_in_force()) else { return };
    let mut line = Vec::new();
    annotate_place(&words, &mut line);
    sometimes!("aof: ends with the replication offset");
    log.sums.add(&line);
    append(engine, log, &line);
}
