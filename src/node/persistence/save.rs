//! Writes RDB files, and the base of the AOF.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seawall_base::{sometimes, tuned};
use seawall_config::Config;
use seawall_data::compression;
use seawall_data::keyspace::SnapshotStep;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::Engine;
use seawall_engine::background::Kind;
use seawall_engine::persistence::{Purpose, SaveHead};
use seawall_ha::replication::{Needs, Parts};
use seawall_runtime::{File, Runtime};
use tracing::{info, warn};

use super::behind::Behind;
use super::files::{data_file_mode, directory_of, rdb_path};
use super::fingerprint::read_exactly;
use super::fingerprint::{END_BYTES, Fingerprint};
use super::group::rewriting::wait_for_commit;
use super::pace::Pace;
use super::sliced::clear_slice;
use super::snapshot::Snapshot;
use crate::background::turn::give_turn;
use crate::clock::now;
use crate::shared::Shared;

/// Approximate size of one write.
const CHUNK_BYTES: usize = 128 * 1024;
/// A file that is being written.
struct Writing<R: Runtime> {
    file: Behind<R>,
    snapshot: Snapshot,
    /// Whether the file leaves the page cache once it is synced. There it would displace other files, and count as
    /// the memory of a container.
    is_uncached: bool,
}

/// Whether no RDB file may be saved, because the present one is foreign and the data is safe in the AOF.
pub(crate) fn keeps_from_saving<R: Runtime>(shared: &Shared<R>) -> bool {
    let engine = shared.engine.borrow();
    shared.aof.borrow_mut().owned.protects(&rdb_path(&engine.config), &engine)
}

/// Completes a save, and tells the engine how it ended. Returns whether it has succeeded.
pub(crate) async fn save<R: Runtime>(shared: &Rc<Shared<R>>, head: SaveHead) -> bool {
    let started = R::now();
    let written = write(shared, &head).await;
    let (aborted, lasted) = (shared.engine.borrow().persistence.is_aborted(), R::now() - started);
    sometimes!("rdb: save is aborted", written.is_err() && aborted);
    sometimes!("rdb: save fails", written.is_err() && !aborted);
    match &written {
        Ok(()) => info!("DB saved on disk in {:.3} seconds", lasted.as_secs_f64()),
        Err(_) if aborted => info!("Saving cancelled"),
        Err(e) => warn!("Error saving DB on disk: {e}"),
    }
    end(shared, written.is_ok()).await;
    written.is_ok()
}

/// Saves the base of an AOF to this path and syncs it. Returns the open file. The caller must make the file's
/// name durable.
pub(super) async fn save_base<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: &SaveHead,
    path: &Path,
    form: BaseForm,
) -> io::Result<R::File> {
    let written = write_to(shared, head, path, form).await;
    end(shared, written.is_ok()).await;
    if written.is_err() {
        let _ = R::remove(path);
    }
    written
}

/// Tells the engine how a save has ended. Cleans up if it has failed.
pub(crate) async fn end<R: Runtime>(shared: &Rc<Shared<R>>, well: bool) {
    if !well {
        shared.engine.borrow_mut().abort_failed_save();
        clear_away(shared).await;
    }
    shared.engine.borrow_mut().end_save(well, now::<R>());
    shared.wake_waiters(&shared.engine.borrow());
}

/// Releases the old values that the engine has kept for a failed save.
async fn clear_away<R: Runtime>(shared: &Rc<Shared<R>>) {
    while clear_slice(&mut shared.engine.borrow_mut()) != SnapshotStep::Done {
        R::yield_between_slices().await;
    }
}

/// The temporary path of an RDB file that is being written.
fn temporary(config: &Config) -> PathBuf {
    config.temporary_path(&config.dbfilename)
}

/// Removes the incomplete file of a running save, because the process ends at once.
pub(crate) fn remove_temporary<R: Runtime>(config: &Config) {
    // In most cases there is no such file.
    let _ = R::remove(&temporary(config));
}

async fn write<R: Runtime>(shared: &Rc<Shared<R>>, head: &SaveHead) -> io::Result<()> {
    // If CONFIG SET changes the path meanwhile, that applies to the next save.
    let (path, temporary) = {
        let config = &shared.engine.borrow().config;
        (rdb_path(config), temporary(config))
    };
    if let Err(e) = replace(shared, head, &temporary, &path).await {
        let _ = R::remove(&temporary);
        return Err(e);
    }
    sometimes!("rdb: file is renamed, and its name not synced yet");
    R::sync_directory(directory_of(&path)).await?;
    super::last_save::note(shared, &path);
    Ok(())
}

/// Writes the new file, then replaces the old one with it.
async fn replace<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: &SaveHead,
    temporary: &Path,
    path: &Path,
) -> io::Result<()> {
    let file = write_to(shared, head, temporary, BaseForm::Dump).await?;
    sometimes!("rdb: temporary file is synced");
    wait_for_commit(shared, head).await;
    let new = claim(shared, &file, path).await.inspect_err(|e| {
        warn!("Not saved: {e}");
        // This is no disk error, so the save counts as aborted and not as failed.
        shared.engine.borrow_mut().abort_save();
    })?;
    super::last_save::announce(shared, path, new).await;
    // The save may have been aborted during the sync: by a flush of the data, or because the node is shutting
    // down.
    if shared.engine.borrow().persistence.is_aborted() {
        return Err(io::ErrorKind::Interrupted.into());
    }
    shared.aof.borrow_mut().owned.replace(path, new, temporary)
}

/// Records a new RDB file as this node's before it replaces the old one. Fails if it must not replace it.
async fn claim<R: Runtime>(shared: &Rc<Shared<R>>, file: &R::File, path: &Path) -> io::Result<Fingerprint> {
    if shared.aof.borrow_mut().owned.protects(path, &shared.engine.borrow()) {
        let text = "the existing RDB file does not belong to this server";
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, text));
    }
    let new = Fingerprint::of(file)?;
    let noted = shared.aof.borrow().owned.claim(new, &shared.engine.borrow());
    if let Some(noted) = noted
        && let Err(e) = noted.await
    {
        warn!("Can't record which RDB file belongs to this server: {e}");
    }
    Ok(new)
}

async fn write_to<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: &SaveHead,
    path: &Path,
    form: BaseForm,
) -> io::Result<R::File> {
    let (file, needs) = write_parts(shared, head, path, form, Parts::ALL).await?;
    if let Some(needs) = needs {
        info!("The RDB file can only be loaded by servers that support {needs}");
    }
    Ok(file)
}

/// Writes a snapshot to a file and syncs it. Also returns what the file needs from its readers, if that is
/// more than they are known to support.
pub(crate) async fn write_parts<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: &SaveHead,
    path: &Path,
    form: BaseForm,
    parts: Parts,
) -> io::Result<(R::File, Option<Needs>)> {
    let snapshot =
        Snapshot::begin(form, &mut shared.engine.borrow_mut(), head.clone(), parts, None, shared.faults);
    let mut writing = Writing::<R>::begin(&shared.engine.borrow(), head.purpose, path, snapshot)?;
    let mut pace = Pace::Save(0);
    loop {
        let step = writing.snapshot.slice::<R>(&mut shared.engine.borrow_mut());
        shared.pause_for_snapshot().await;
        pace.keep(shared).await;
        if shared.engine.borrow().persistence.is_aborted() {
            return Err(io::ErrorKind::Interrupted.into());
        }
        writing.flush(tuned!(CHUNK_BYTES, 1..=2048)).await?;
        if step == SnapshotStep::Done {
            return writing.end().await;
        }
        sometimes!("rdb: save takes several slices");
        give_turn(shared, Kind::Snapshot).await;
    }
}

impl<R: Runtime> Writing<R> {
    fn begin(engine: &Engine, purpose: Purpose, path: &Path, snapshot: Snapshot) -> io::Result<Writing<R>> {
        let file = R::open_with_mode(path, data_file_mode(engine))?;
        file.set_length(0)?;
        let incremental = match purpose {
            Purpose::Dump | Purpose::Sync => engine.config.rdb_save_incremental_fsync,
            Purpose::Base | Purpose::Backup => engine.config.aof_rewrite_incremental_fsync,
        };
        // A file for replicas is read again at once. With cold values, even that one may not fit into the memory.
        let is_uncached = purpose != Purpose::Sync || engine.flex.is_some();
        Ok(Writing { file: Behind::new(file, incremental).uncached_if(is_uncached), snapshot, is_uncached })
    }

    /// Writes the next piece, which is made of at least `bytes`, if the last write has ended or too many are waiting.
    async fn flush(&mut self, bytes: usize) -> io::Result<()> {
        if self.snapshot.has_room() && !self.file.is_free().await? {
            return Ok(());
        }
        let piece = self.snapshot.take::<R>(bytes).await?;
        if piece.is_empty() { Ok(()) } else { self.file.write(piece).await }
    }

    async fn end(mut self) -> io::Result<(R::File, Option<Needs>)> {
        let (rest, header) = self.snapshot.end::<R>().await?;
        self.file.write(rest).await?;
        let file = self.file.end().await?;
        if let Some(header) = header {
            replace_header(&file, &header)?;
        }
        file.sync().await?;
        if self.is_uncached {
            // The end stays cached, because the event loop reads it for the file's fingerprint.
            file.drop_pages(file.length()?.saturating_sub(END_BYTES));
        }
        Ok((file, self.snapshot.needs()))
    }
}

fn replace_header(file: &impl File, header: &[u8]) -> io::Result<()> {
    let head = read_exactly(file, 0, header.len() as u64)?;
    let end = head.first_chunk().map_or(0, compression::plain_start) + header.len();
    let mut rest = header;
    while !rest.is_empty() {
        rest = &rest[file.write_at(rest, (end - rest.len()) as u64)?..];
    }
    Ok(())
}
