//! Executes SHUTDOWN, SIGTERM and SIGINT. [`seawall_engine::shutdown`] decides which step comes next.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::shutdown::{Safeguards, Shutdown, ShutdownStep};
use seawall_runtime::{Now, Phase, Runtime};
use tokio::sync::oneshot;
use tracing::{info, warn};

use super::clock::now;
use super::config_file::{Rewrite, rewrite_config};
use super::persistence;
use super::shared::Shared;
use crate::effects::flush_effects;

/// How often a shutdown checks whether replicas have caught up, a script has ended, or an aborted save has
/// been cleaned up.
const POLL: Duration = Duration::from_millis(2);
/// A disk that hangs may be the reason for the shutdown, and must not hold it up.
const REWRITE_MAX: Duration = Duration::from_secs(2);

/// Begins a shutdown, or joins the present one.
pub(super) fn begin<R: Runtime>(shared: &Rc<Shared<R>>, how: Shutdown, safeguards: Safeguards) {
    flush_effects(shared);
    let needs_task = {
        let mut engine = shared.engine.borrow_mut();
        let is_first = !engine.shutdown.is_under_way();
        let needs_task = engine.begin_shutdown_with(how, safeguards, now::<R>());
        if is_first {
            info!("User requested shutdown...");
            R::tell_phase(Phase::Stopping);
        }
        if is_first && !how.now && !safeguards.failover && engine.replicas_behind().next().is_some() {
            info!("Waiting for replicas before shutting down.");
            sometimes!("shutdown: waits for replicas");
        }
        needs_task
    };
    if needs_task {
        R::spawn(carry_out(shared.clone(), how));
    }
}

/// SHUTDOWN. Returns true when the node ends, and false if it keeps running.
pub(super) async fn run<R: Runtime>(shared: &Rc<Shared<R>>, how: Shutdown, safeguards: Safeguards) -> bool {
    let (asker, outcome) = oneshot::channel();
    shared.shutdown_askers.borrow_mut().push(asker);
    begin(shared, how, safeguards);
    outcome.await.unwrap_or(false)
}

/// SHUTDOWN ABORT. Returns false if there is nothing to abort.
pub(super) fn abort<R: Runtime>(shared: &Rc<Shared<R>>) -> bool {
    let aborts = shared.engine.borrow_mut().abort_shutdown();
    if aborts {
        info!("Shutdown manually aborted.");
        serve_on(shared);
    }
    aborts
}

/// Executes the steps of a shutdown, until the node ends or keeps running.
async fn carry_out<R: Runtime>(shared: Rc<Shared<R>>, how: Shutdown) {
    hand_over(&shared).await;
    if !how.now {
        super::proxy::stopping::stop(&shared).await;
    }
    super::lending::serving::drain(&shared).await;
    let mut has_saved = false;
    loop {
        flush_effects(&shared);
        let step = shared.engine.borrow_mut().step_shutdown(now::<R>());
        // The step may have made a message for sentinels, or let replies leave.
        shared.deliver();
        match step {
            ShutdownStep::Wait => {
                // The step may have made an order for a replica.
                flush_effects(&shared);
                R::sleep(POLL).await;
            }
            ShutdownStep::SaveRole => save_role(&shared).await,
            ShutdownStep::AbortSave => {
                persistence::abort_saves(&shared);
                R::sleep(POLL).await;
            }
            ShutdownStep::Save => {
                tell_of_replicas(&shared.engine.borrow(), now::<R>());
                let is_durable = persistence::save_at_end(&shared).await;
                sometimes!("shutdown: last save has ended");
                has_saved = is_durable;
                shared.engine.borrow_mut().shutdown.on_saved(is_durable);
            }
            ShutdownStep::CloseAof => {
                let is_incomplete = shared.engine.borrow().is_aof_incomplete();
                let is_durable = persistence::close_aof(&shared).await;
                sometimes!("shutdown: AOF is closed");
                tell_of_aof(&shared.engine.borrow(), is_incomplete, is_durable);
                shared.engine.borrow_mut().shutdown.on_closed(is_durable);
            }
            ShutdownStep::End => {
                if has_saved {
                    super::regions::state_file::note_last_save(&shared).await;
                }
                super::audit::finish(&shared).await;
                shared.stop();
                return answer(&shared, true);
            }
            ShutdownStep::Fail => {
                if shared.engine.borrow().is_aof_incomplete() {
                    warn!("Writing initial AOF, can't exit.");
                }
                warn!("Errors trying to shut down the server. Check the logs for more information.");
                shared.engine.borrow_mut().end_shutdown();
                sometimes!("shutdown: fails");
                return serve_on(&shared);
            }
            ShutdownStep::Nothing => return,
        }
    }
}

/// The primary of a group lets another member take over first, so that its clients wait only for moments.
async fn hand_over<R: Runtime>(shared: &Rc<Shared<R>>) {
    // Without another voter that answers, there is nothing to wait for.
    if shared.engine.borrow_mut().begin_handover(None, None, now::<R>()).is_err() {
        return;
    }
    shared.deliver();
    while shared.engine.borrow().group.as_ref().is_some_and(|state| state.is_handing_over()) {
        R::sleep(POLL).await;
    }
    while shared.engine.borrow().group.as_ref().is_some_and(|state| state.awaits_successor(R::now())) {
        R::sleep(POLL).await;
    }
}

/// Writes the new primary into the configuration file. A failure is logged, and does not stop the shutdown.
async fn save_role<R: Runtime>(shared: &Shared<R>) {
    let path = shared.engine.borrow().identity.config_file.clone();
    let rewrite = async { rewrite_config(shared, &path, Rewrite::Role, &mut Vec::new()).await };
    if !path.is_empty() && R::timeout(REWRITE_MAX, rewrite).await.is_err() {
        warn!(
            "The disk is too slow for CONFIG REWRITE. The configuration file may not name the new primary."
        );
    }
}

/// Continues normal operation after a shutdown was aborted or has failed.
fn serve_on<R: Runtime>(shared: &Rc<Shared<R>>) {
    R::tell_phase(Phase::Serving);
    shared.proxy.set_stopping(false);
    persistence::reopen_aof(shared);
    shared.deliver();
    answer(shared, false);
}

/// Tells the clients that have requested the shutdown whether the node ends.
fn answer<R: Runtime>(shared: &Shared<R>, ends: bool) {
    for asker in shared.shutdown_askers.take() {
        // The client may have disconnected.
        let _ = asker.send(ends);
    }
}

/// Logs what a forced shutdown loses because the AOF is incomplete.
fn tell_of_aof(engine: &Engine, is_incomplete: bool, is_durable: bool) {
    if !engine.shutdown.is_under_way() || !engine.shutdown.is_forced() {
        return;
    }
    if is_incomplete {
        warn!("Writing initial AOF. Exit anyway.");
    } else if !is_durable {
        warn!("Exit anyway, because of SHUTDOWN FORCE. Writes that are not in the AOF are lost.");
    }
}

/// Logs which replicas lag behind.
fn tell_of_replicas(engine: &Engine, now: Now) {
    let (count, written) = (engine.replication.served().count(), engine.replication.stream.offset());
    if count == 0 {
        return;
    }
    let mut behind = 0;
    for replica in engine.replicas_behind() {
        behind += 1;
        sometimes!("shutdown: leaves a replica behind");
        let (state, lag) = (replica.stage().word(), replica.lag_seconds(now.mono));
        info!(
            "Lagging replica {}:{} reported offset {} behind master, lag={lag}, state={state}.",
            replica.address(),
            replica.port,
            written.saturating_sub(replica.acked()),
        );
    }
    info!("{} of {count} replicas are in sync when shutting down.", count - behind);
}
