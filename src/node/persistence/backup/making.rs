//! The task that writes a backup, from BACKUP START until it is sealed or has failed.

use std::cell::Cell;
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_data::persistence::aof::{BaseForm, SealedBackup, Sums};
use seawall_engine::activity::Activity;
use seawall_engine::backup::Stage;
use seawall_engine::persistence::SaveHead;
use seawall_runtime::{File, Runtime};
use tracing::{info, warn};

use super::super::behind::Behind;
use super::super::files::error_text;
use super::super::save::save_base;
use super::directory::Directory;
use crate::clock::{TICK_MAX, now};
use crate::effects::hand_over_effects;
use crate::persistence::files::data_file_mode;
use crate::shared::Shared;

/// How often effects are written, and how often a condition is checked.
pub(super) const POLL: Duration = Duration::from_millis(5);

/// Makes the backup, and removes its files if it fails.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>, directory: Directory<R>, marker: R::File) {
    match make(&shared, &directory, &marker).await {
        Ok(sealed) => {
            info!("Backup sealed: {} bytes", sealed.base_bytes + sealed.increment_bytes);
            sometimes!("backup: is sealed with an increment", sealed.increment_bytes > 0);
            shared.engine.borrow_mut().backup.end_seal(sealed.sealed);
        }
        Err(e) => {
            shared.engine.borrow_mut().fail_backup(&error_text(&e));
            warn!("Backup failed: {}", shared.engine.borrow().backup.error);
            sometimes!("backup: fails");
            directory.discard().await.unwrap_or_else(|e| warn!("Can't remove the files of the backup: {e}"));
        }
    }
    shared.engine.borrow_mut().backup.has_task = false;
}

async fn make<R: Runtime>(
    shared: &Rc<Shared<R>>,
    directory: &Directory<R>,
    marker: &R::File,
) -> io::Result<SealedBackup> {
    directory.sync_claim().await?;
    let (base_bytes, mut increment) = write_base(shared, directory).await?;
    shared.engine.borrow_mut().backup.stage = Stage::Incrementing;
    increment.follow(shared, || stage(shared) != Stage::Sealing).await?;
    let (started, sealed) = (shared.engine.borrow().backup.started, R::wall_clock().seconds());
    let increment_bytes = increment.end(shared).await?;
    let sealed = SealedBackup { started, sealed, base_bytes, increment_bytes };
    directory.publish(marker, &sealed).await?;
    check_running(shared).map(|()| sealed)
}

fn stage<R: Runtime>(shared: &Shared<R>) -> Stage {
    shared.engine.borrow().backup.stage
}

/// The engine knows why the backup has failed, so this error needs no text.
fn check_running<R: Runtime>(shared: &Shared<R>) -> io::Result<()> {
    if stage(shared).is_running() { Ok(()) } else { Err(io::ErrorKind::Interrupted.into()) }
}

/// Returns the size of the base, and the increment that continues it.
async fn write_base<R: Runtime>(
    shared: &Rc<Shared<R>>,
    directory: &Directory<R>,
) -> io::Result<(u64, Increment<R>)> {
    loop {
        let mut increment = Increment::create(shared, &directory.increment)?;
        let head = begin_base(shared).await?;
        let saved = save_and_follow(shared, &head, &directory.base, &mut increment).await;
        check_running(shared)?;
        match saved {
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {
                shared.engine.borrow_mut().repeat_backup_base()
            }
            saved => return Ok((saved?, increment)),
        }
        // No write may be under way when the file is emptied.
        increment.file.end().await?;
        R::sleep(POLL).await;
    }
}

async fn begin_base<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<SaveHead> {
    loop {
        hand_over_effects(shared);
        check_running(shared)?;
        if let Some(head) = shared.engine.borrow_mut().begin_backup_base(now::<R>()) {
            return Ok(head);
        }
        match shared.may_run(Activity::Backup) {
            // A group has not taken the last effects yet.
            true => R::sleep(POLL).await,
            false => _ = shared.wait_at_most(TICK_MAX, Activity::Backup).await,
        }
    }
}

/// Effects are written while the snapshot is saved, so that they do not collect in memory.
async fn save_and_follow<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: &SaveHead,
    path: &Path,
    increment: &mut Increment<R>,
) -> io::Result<u64> {
    let (is_saving, offset) = (Cell::new(true), shared.engine.borrow().replication_offset());
    let saving = async {
        let saved = save_base(shared, head, path, BaseForm::Dump).await;
        is_saving.set(false);
        saved
    };
    let following = async {
        if let Err(e) = increment.follow(shared, || is_saving.get()).await {
            shared.engine.borrow_mut().fail_backup(&error_text(&e));
        }
    };
    let bytes = tokio::join!(saving, following).0?.length()?;
    wait_for_commit(shared, offset).await.map(|()| bytes)
}

/// A backup must not have what a group may still undo. If it is undone, the engine lets the backup fail.
async fn wait_for_commit<R: Runtime>(shared: &Shared<R>, offset: u64) -> io::Result<()> {
    let timeout = shared.engine.borrow().group.as_ref().map(|state| state.group.settings.timeout);
    let until = R::now() + 2 * timeout.unwrap_or_default();
    loop {
        check_running(shared)?;
        if shared.engine.borrow().committed_offset() >= offset {
            return Ok(());
        }
        if R::now() > until {
            return Err(io::Error::other("the group has not committed its last writes"));
        }
        R::sleep(POLL).await;
    }
}

/// The file with the effects since the snapshot.
struct Increment<R: Runtime> {
    file: Behind<R>,
    /// `None` with `aof-checksum no`.
    sums: Option<Sums>,
}

impl<R: Runtime> Increment<R> {
    fn create(shared: &Shared<R>, path: &Path) -> io::Result<Increment<R>> {
        let file = R::open_with_mode(path, data_file_mode(&shared.engine.borrow()))?;
        file.set_length(0)?;
        let config = &shared.engine.borrow().config;
        let sums = config.aof_checksum.then(Sums::default);
        Ok(Increment { file: Behind::new(file, config.aof_rewrite_incremental_fsync), sums })
    }

    /// Writes the effects as they come.
    async fn follow(&mut self, shared: &Shared<R>, goes_on: impl Fn() -> bool) -> io::Result<()> {
        loop {
            check_running(shared)?;
            if !goes_on() {
                return Ok(());
            }
            let effects = shared.engine.borrow_mut().effects.take_copied();
            self.write(effects).await?;
            R::sleep(POLL).await;
        }
    }

    async fn write(&mut self, mut effects: Vec<u8>) -> io::Result<()> {
        if effects.is_empty() {
            return self.file.is_free().await.map(drop);
        }
        if let Some(sums) = &mut self.sums {
            sums.add(&effects);
            sums.write(&mut effects);
        }
        self.file.write(effects).await
    }

    /// Ends the file with the data of this moment, and makes it durable. Returns its size.
    async fn end(mut self, shared: &Rc<Shared<R>>) -> io::Result<u64> {
        hand_over_effects(shared);
        let offset = shared.engine.borrow().replication_offset();
        let effects = shared.engine.borrow_mut().effects.end_copy();
        self.write(effects).await?;
        let file = self.file.end().await?;
        file.sync().await?;
        wait_for_commit(shared, offset).await?;
        file.length()
    }
}
