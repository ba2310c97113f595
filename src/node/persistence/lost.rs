//! Notices that files of the open AOF were removed or replaced. Writes and syncs still succeed then, but a start
//! would not find their data.
//!
//! Removed files are written again from memory. Files that were put in their place may be a backup that is to be
//! loaded, so they cause no rewrite.

use std::path::Path;
use std::time::Duration;

use seawall_data::persistence::aof::Manifest;
use seawall_engine::Engine;
use seawall_runtime::{File, Runtime};
use tracing::{info, warn};

use super::aof_writer::AofWriter;
use super::files::read_manifest;
use super::watch::Loss;
use crate::clock::now;
use crate::shared::Shared;

const LOOK_INTERVAL: Duration = Duration::from_millis(200);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// Runs periodically. During a rewrite the names change, and a removal makes it fail.
pub(crate) fn watch_files<R: Runtime>(shared: &Shared<R>) {
    let (engine, log) = (&mut *shared.engine.borrow_mut(), &mut *shared.aof.borrow_mut());
    engine.aof.is_lost &= engine.config.appendonly;
    if !engine.aof.policy.is_in_force() || log.has_rewriter || R::now() < log.watch.look_at {
        return;
    }
    log.watch.look_at = R::now() + LOOK_INTERVAL;
    let loss = find_loss(engine, log).or_else(|| find_shrunk(log));
    if std::mem::replace(&mut log.watch.seen, loss.clone()) != loss {
        // The repair waits for the next look, since a directory may still be being removed.
        report(engine, loss.as_ref());
        (log.watch.repair_at, log.watch.retry) = (R::now(), Duration::from_secs(1));
    } else if let Some(Loss::Removed(name)) = loss.filter(|_| R::now() >= log.watch.repair_at) {
        log.watch.repair_at = R::now() + log.watch.retry;
        log.watch.retry = RETRY_MAX.min(2 * log.watch.retry);
        repair(engine, log, &name);
    }
}

fn find_loss<R: Runtime>(engine: &Engine, log: &AofWriter<R>) -> Option<Loss> {
    let (home, manifest, file) = (log.owned.aof_home()?, log.manifest.as_ref()?, log.file.as_ref()?);
    let mut names = [manifest.names.manifest()].into_iter().chain(manifest.live().map(|it| it.name.clone()));
    match names.find(|name| R::is_missing(&home.join(name))) {
        Some(_) if has_other_aof::<R>(engine, home, manifest) => Some(Loss::Replaced),
        Some(name) => Some(Loss::Removed(name)),
        None if manifest.increments.iter().any(|it| file.is_at(&home.join(&it.name))) => None,
        None => Some(Loss::Replaced),
    }
}

/// A group truncates its log itself, and a member's start finds out whether entries are missing.
fn find_shrunk<R: Runtime>(log: &mut AofWriter<R>) -> Option<Loss> {
    let increments = &log.manifest.as_ref().filter(|_| log.group.is_none())?.increments;
    log.watch.note_length(&increments.last()?.name, log.file.as_ref()?.length().ok()?);
    log.watch.shrunk.take_if(|name| increments.iter().all(|it| it.name != *name));
    log.watch.shrunk.is_some().then_some(Loss::Replaced)
}

fn has_other_aof<R: Runtime>(engine: &Engine, home: &Path, own: &Manifest) -> bool {
    read_manifest::<R>(&engine.config, home)
        .is_ok_and(|found| !found.is_empty() && !found.live().eq(own.live()))
}

fn report(engine: &mut Engine, loss: Option<&Loss>) {
    match loss {
        Some(Loss::Removed(name)) => {
            warn!(
                "The AOF has lost its file {name}, and is rewritten. Until that has ended, a restart loses data."
            )
        }
        Some(Loss::Replaced) => warn!(
            "Files of the AOF were replaced while it was open. A restart loads those, without the writes since then. \
             BGREWRITEAOF overwrites them with the data in memory."
        ),
        None => info!("The AOF has all its files again."),
    }
    engine.aof.losses += u64::from(loss.is_some() && !engine.aof.is_lost);
    engine.aof.is_lost = loss.is_some();
}

fn repair<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>, name: &str) {
    match log.owned.take_aof(&engine.config) {
        Err(e) => warn!("The AOF can't be rewritten: {e}"),
        Ok(_) if engine.has_group_log() => engine.repair_log(&format!("{name} was removed"), now::<R>()),
        Ok(_) => engine.aof.scheduled = true,
    }
}
