//! Tells an RDB file that may lack this node's last writes from one that an operator has put in its place.
//!
//! Replicas protect their later writes against the first, and accept the second as a restore. Only a server in Cluster
//! or with sentinels needs to know, so only that writes the record `dump.rdb.last`. A file enters the record when the
//! node has saved it, or has started from it. The last save of a primary's shutdown does not, since it lacks nothing.

use std::io;
use std::path::{Path, PathBuf};

use seawall_runtime::{File, OpenMode, Runtime};
use tracing::warn;

use super::files::rdb_path;
use super::fingerprint::Fingerprint;
use super::owned::LastSave;
use super::record;
use crate::shared::Shared;

/// The line for a file. A copy of the same content has another time of change, also after `cp -p`.
fn line_of<R: Runtime>(file: &R::File) -> io::Result<String> {
    Ok(format!("{} {}", Fingerprint::of(file)?.text(), file.changed_at().unwrap_or_default().0))
}

fn record_path(rdb: &Path) -> PathBuf {
    rdb.with_added_extension("last")
}

/// A save is about to rename this file. The rename changes its time, so until [`note`] its fingerprint alone stands in
/// the record, beside the line of the file that it replaces. A crash between the two steps then finds either file there.
pub(super) async fn announce<R: Runtime>(shared: &Shared<R>, rdb: &Path, new: Fingerprint) {
    let path = record_path(rdb);
    if !is_kept(shared, &path) || is_final(shared) {
        return;
    }
    let old = shared.aof.borrow().owned.last_save.clone().filter(|last| last.path == path);
    let written = async { record::write::<R>(&path, &[&old.unwrap_or_default().line, &new.text()])?.await };
    if let Err(e) = written.await {
        warn!("Can't write {}: {e}", path.display());
    }
}

/// The node has saved the file at this path, or has loaded it at its start.
pub(super) fn note<R: Runtime>(shared: &Shared<R>, rdb: &Path) {
    let line = R::open(rdb, OpenMode::Read).and_then(|file| line_of::<R>(&file));
    let last = line.ok().filter(|_| !is_final(shared));
    shared.aof.borrow_mut().owned.last_save =
        last.map(|line| LastSave { path: record_path(rdb), line, is_recorded: false });
    if is_kept(shared, &record_path(rdb)) {
        write::<R>(shared);
    }
}

/// Writes the record if it is needed. Call it regularly, since sentinels may come after the save.
pub(crate) fn record_last_save<R: Runtime>(shared: &Shared<R>) {
    if is_needed(shared) {
        write::<R>(shared);
    }
}

/// A record that exists is kept up to date, since the sentinels may only have lost their connections.
fn is_kept<R: Runtime>(shared: &Shared<R>, path: &Path) -> bool {
    is_needed(shared) || R::open(path, OpenMode::Read).is_ok()
}

fn write<R: Runtime>(shared: &Shared<R>) {
    let owned = &mut shared.aof.borrow_mut().owned;
    let Some(last) = owned.last_save.as_mut().filter(|last| !last.is_recorded) else { return };
    last.is_recorded = true;
    match record::write::<R>(&last.path, &[&last.line]) {
        Ok(synced) => R::spawn(async move { drop(synced.await) }),
        Err(e) => warn!("Can't write {}: {e}", last.path.display()),
    }
}

fn is_needed<R: Runtime>(shared: &Shared<R>) -> bool {
    let engine = shared.engine.borrow();
    (engine.has_sentinel() || engine.cluster.is_some()) && !engine.config.appendonly
}

/// Whether this is the save of a primary that shuts down, after which it accepts no write. One that has started from a file
/// of the record may still lack what that has lacked.
fn is_final<R: Runtime>(shared: &Shared<R>) -> bool {
    let engine = shared.engine.borrow();
    shared.aof.borrow().is_ending
        && !engine.replication.is_replica()
        && !engine.following.has_loaded_own_file()
}

/// Whether the record names the RDB file.
pub(super) fn is_own<R: Runtime>(shared: &Shared<R>) -> bool {
    let rdb = rdb_path(&shared.engine.borrow().config);
    let is_named = || -> io::Result<bool> {
        let (file, lines) = (R::open(&rdb, OpenMode::Read)?, record::read::<R>(&record_path(&rdb))?);
        Ok(lines.contains(&line_of::<R>(&file)?) || lines.contains(&Fingerprint::of(&file)?.text()))
    };
    is_named().unwrap_or(false)
}
