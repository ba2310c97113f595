//! Removes replaced files of the AOF when they are older than `aof-history-seconds`, also if no rewrite comes.
//!
//! The parameter is recorded beside the manifest. A start without its line continues with the recorded value, because
//! the default of 0 would delete the history.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_config::Config;
use seawall_data::persistence::aof::Manifest;
use seawall_runtime::{OpenMode, Runtime};
use tracing::warn;

use super::record;
use super::rewrite::{self, kept_after};
use crate::shared::Shared;

/// The time after which a removal that has failed is tried again.
const RETRY: Duration = Duration::from_secs(60);
/// Kept files without a record stay for this time after a start, in which the operator can give the parameter.
const UNRECORDED_SECONDS: i64 = 86_400;

fn record_path(directory: &Path, manifest: &Manifest) -> PathBuf {
    directory.join(format!("{}.history", manifest.names.file))
}

/// At the start, gives the parameter its last value if the configuration has no line for it.
pub(super) fn resume<R: Runtime>(
    config: &mut Config,
    directory: &Path,
    manifest: &Manifest,
) -> io::Result<()> {
    if config.aof_history_seconds > 0 || config.has_line("aof-history-seconds") {
        return Ok(());
    }
    let recorded =
        record::read::<R>(&record_path(directory, manifest))?.first().and_then(|it| it.parse().ok());
    let oldest = manifest.kept.first().map(|(_, kept)| kept.replacement.at);
    let covering = oldest
        .map(|at| R::wall_clock().seconds().saturating_sub(at).max(0).saturating_add(UNRECORDED_SECONDS));
    if let Some(seconds) = recorded.or(covering).filter(|seconds| *seconds > 0) {
        config.aof_history_seconds = seconds.min(i32::MAX.into()) as u32;
        warn!(
            "The AOF has a history, and the configuration has no aof-history-seconds. Continuing with {seconds} \
             seconds. To delete the history, set the parameter to 0."
        );
    }
    Ok(())
}

/// Runs periodically, and records the parameter when it has changed. A failure is tried again with the next change or start.
pub(crate) fn record_history_seconds<R: Runtime>(shared: &Shared<R>) {
    let (seconds, mut log) = (shared.engine.borrow().config.aof_history_seconds, shared.aof.borrow_mut());
    if log.recorded_history_seconds == Some(seconds) {
        return;
    }
    let manifest = log.manifest.as_ref().filter(|manifest| !manifest.is_empty());
    let Some((directory, manifest)) = log.owned.aof_home().zip(manifest) else { return };
    let path = record_path(directory, manifest);
    log.recorded_history_seconds = Some(seconds);
    // A server that has never kept a history gets no record.
    if seconds > 0 || R::open(&path, OpenMode::Read).is_ok() {
        match record::write::<R>(&path, &[&seconds.to_string()]) {
            Ok(synced) => R::spawn(async move { drop(synced.await) }),
            Err(e) => warn!("Can't write {}: {e}", path.display()),
        }
    }
}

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
