//! Begins saves: BGSAVE, automatic saves, FLUSHALL and SHUTDOWN.

use std::rc::Rc;

use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::persistence::{Purpose, SaveHead};
use seawall_runtime::Runtime;
use tracing::{info, warn};

use super::save::{keeps_from_saving, save};
use crate::clock::now;
use crate::shared::Shared;

/// Completes a save in a separate task.
pub(crate) fn save_in_background<R: Runtime>(shared: &Rc<Shared<R>>, head: SaveHead) {
    let shared = shared.clone();
    info!("Background saving started");
    sometimes!("rdb: background save begins");
    R::spawn(async move {
        if save(&shared, head).await {
            info!("Background saving terminated with success");
        } else {
            warn!("Background saving error");
        }
    });
}

/// Starts an automatic save if one is due.
pub(crate) fn save_if_due<R: Runtime>(shared: &Rc<Shared<R>>) {
    if !shared.engine.borrow().save_is_due(now::<R>()) || keeps_from_saving(shared) {
        return;
    }
    let begun = {
        let mut engine = shared.engine.borrow_mut();
        let at = now::<R>();
        info!("{} changes. Saving...", engine.unsaved_changes());
        engine.begin_save_in_background(at)
    };
    if let Ok(head) = begun {
        save_in_background(shared, head);
    }
}

/// Aborts saves and rewrites, because the node is shutting down.
pub(crate) fn abort_saves<R: Runtime>(shared: &Shared<R>) {
    shared.aof.borrow_mut().is_ending = true;
    shared.engine.borrow_mut().abort_save();
}

/// Saves before the node ends. Writes are paused then, and no other save is running. Returns false if the
/// data could not be saved.
pub(crate) async fn save_at_end<R: Runtime>(shared: &Rc<Shared<R>>) -> bool {
    // Data that a group has not committed must not be saved. Its log has all that counts.
    let is_uncommitted = |engine: &Engine| engine.replication_offset() > engine.committed_offset();
    if keeps_from_saving(shared) || is_uncommitted(&shared.engine.borrow()) {
        return true;
    }
    info!("Saving the final RDB snapshot before exiting.");
    shared.aof.borrow_mut().is_ending = true;
    let generation = || shared.engine.borrow().group.as_ref().map(|state| state.generation);
    let saved = generation();
    let begun = shared.engine.borrow_mut().begin_save(Purpose::Dump, now::<R>());
    let is_durable = match begun {
        // A member that drops its data cancels the save, and has nothing left to save.
        Ok(head) => save(shared, head).await || generation() != saved,
        Err(_) => false,
    };
    let shutdown = shared.engine.borrow().shutdown;
    if !is_durable && shutdown.is_under_way() {
        let outcome = if shutdown.is_forced() { ". Exit anyway." } else { ", can't exit." };
        warn!("Error trying to save the DB{outcome}");
    }
    is_durable
}

/// FLUSHALL: replaces the RDB file, which still contains the data. If that fails, it is tried again in the
/// background.
pub(crate) async fn save_flushed<R: Runtime>(shared: &Rc<Shared<R>>) {
    if keeps_from_saving(shared) {
        return;
    }
    let head = begin_when_free(shared, Purpose::Dump).await;
    if !save(shared, head).await {
        shared.engine.borrow_mut().persistence.schedule();
        sometimes!("rdb: save of FLUSHALL is tried again");
    }
}

/// Begins a snapshot as soon as nothing blocks it.
pub(super) async fn begin_when_free<R: Runtime>(shared: &Shared<R>, purpose: Purpose) -> SaveHead {
    loop {
        shared.wait_for(purpose.activity()).await;
        if let Ok(head) = shared.engine.borrow_mut().begin_save(purpose, now::<R>()) {
            return head;
        }
    }
}
