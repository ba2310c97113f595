//! Removes replaced files of the AOF when they are older than `aof-history-seconds`, also if no rewrite comes.

use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::rewrite::{self, kept_after};
use crate::shared::Shared;

/// The time after which a removal that has failed is tried again.
const RETRY: Duration = Duration::from_secs(60);

/// Runs periodically. The removal changes the manifest, so it takes the place of the task that does rewrites.
pub(crate) fn expire_history<R: Runtime>(shared: &Rc<Shared<R>>) {
    if !is_due(shared) {
        return;
    }
    let mut log = shared.aof.borrow_mut();
    (log.has_rewriter, log.is_abandoned) = (true, false);
    let shared = shared.clone();
    R::spawn(async move {
        if !rewrite::collect(&shared).await {
            shared.aof.borrow_mut().history_retry = R::now() + RETRY;
        }
        rewrite::leave_if_off(&shared);
        rewrite::run(shared).await;
    });
}

fn is_due<R: Runtime>(shared: &Shared<R>) -> bool {
    let (engine, log) = (shared.engine.borrow(), shared.aof.borrow());
    let Some((_, oldest)) = log.manifest.as_ref().and_then(|manifest| manifest.kept.first()) else {
        return false;
    };
    let is_calm =
        engine.aof.policy.is_in_force() && !log.has_rewriter && !log.is_ending && !engine.aof.is_lost;
    is_calm
        && !engine.config.aof_disable_auto_gc
        && oldest.replacement.at <= kept_after::<R>(&engine.config)
        && R::now() >= log.history_retry
}
