//! Executes BACKUP. [`seawall_engine::backup`] has its states.
//!
//! | file | what it does |
//! |---|---|
//! | `directory` | creates, publishes and removes the files, so that a crash leaves a whole backup or none |
//! | `making` | the task that writes base and increment |

mod directory;
mod making;

use std::io;
use std::rc::Rc;

use seawall_engine::backup::{Backup, Stage};
use seawall_engine::{BackupJob, Engine, Failure};
use seawall_runtime::Runtime;
use tracing::{info, warn};

use super::files::{aof_directory, error_text};
use crate::clock::now;
use crate::shared::Shared;
use directory::Directory;
use making::POLL;

/// Executes a subcommand.
pub(crate) async fn run<R: Runtime>(shared: &Rc<Shared<R>>, job: BackupJob) -> Result<(), Failure> {
    match job {
        BackupJob::Start => start(shared).await,
        BackupJob::Seal => seal(shared).await,
        BackupJob::Abort => abort(shared).await,
        BackupJob::CleanUp => clean_up(shared).await,
    }
}

/// Waits until the files of an earlier backup are removed, as long as `check` allows the command.
async fn wait_for_task<R: Runtime>(
    shared: &Shared<R>,
    check: fn(&Backup) -> Result<(), Failure>,
) -> Result<(), Failure> {
    loop {
        check(&shared.engine.borrow().backup)?;
        if !shared.engine.borrow().backup.has_task {
            return Ok(());
        }
        R::sleep(POLL).await;
    }
}

async fn start<R: Runtime>(shared: &Rc<Shared<R>>) -> Result<(), Failure> {
    wait_for_task(shared, Backup::check_start).await?;
    let mut engine = shared.engine.borrow_mut();
    let directory = Directory::<R>::configured(&engine.config);
    if directory.path == aof_directory(&engine.config) {
        return Err(Failure::fixed("ERR backupdirname must differ from appenddirname"));
    }
    let marker = directory.claim().map_err(|e| {
        Failure::new(format!("ERR Can't start a backup in {}: {}", directory.path.display(), error_text(&e)))
    })?;
    info!("Backup started in {}", directory.path.display());
    engine.backup.start(directory.path.clone(), R::wall_clock().seconds());
    engine.backup.has_task = true;
    R::spawn(making::run(shared.clone(), directory, marker));
    Ok(())
}

async fn seal<R: Runtime>(shared: &Shared<R>) -> Result<(), Failure> {
    shared.engine.borrow_mut().backup.begin_seal()?;
    let number = shared.engine.borrow().backup.number;
    loop {
        R::sleep(POLL).await;
        let backup = &shared.engine.borrow().backup;
        if backup.last_sealed.is_some_and(|(sealed, _)| sealed == number) {
            return Ok(());
        }
        if (backup.number, backup.stage) != (number, Stage::Sealing) {
            return Err(Failure::new(format!("ERR The backup has failed: {}", backup.error)));
        }
    }
}

async fn abort<R: Runtime>(shared: &Shared<R>) -> Result<(), Failure> {
    shared.engine.borrow().backup.check_open()?;
    shared.engine.borrow_mut().fail_backup("aborted by BACKUP ABORT");
    // If another client starts the next backup meanwhile, the files of this one are gone too.
    let _ = wait_for_task(shared, Backup::check_cleanup).await;
    Ok(())
}

async fn clean_up<R: Runtime>(shared: &Rc<Shared<R>>) -> Result<(), Failure> {
    wait_for_task(shared, Backup::check_cleanup).await?;
    if shared.engine.borrow().backup.stage == Stage::Idle {
        return Ok(());
    }
    begin_removal(shared);
    let _ = wait_for_task(shared, Backup::check_cleanup).await;
    let backup = &shared.engine.borrow().backup;
    if backup.stage == Stage::Failed { Err(Failure::new(format!("ERR {}", backup.error))) } else { Ok(()) }
}

/// Removes the files in a task of its own, which goes on if the client disconnects.
fn begin_removal<R: Runtime>(shared: &Rc<Shared<R>>) {
    let mut engine = shared.engine.borrow_mut();
    let directory = Directory::<R>::at(engine.backup.directory.clone(), &engine.config);
    engine.backup.forget();
    engine.backup.has_task = true;
    let shared = shared.clone();
    R::spawn(async move {
        let removed = directory.discard().await;
        let backup = &mut shared.engine.borrow_mut().backup;
        backup.has_task = false;
        removed.unwrap_or_else(|e| note_failure(backup, "Can't remove the backup", &e));
    });
}

fn note_failure(backup: &mut Backup, what: &str, error: &io::Error) {
    backup.error = format!("{what} in {}: {}", backup.directory.display(), error_text(error));
    backup.stage = Stage::Failed;
    warn!("{}", backup.error);
}

/// Runs periodically, but not during a load: `preload-file` may name the sealed backup.
pub(crate) fn tick<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow().effects.is_copy_beyond_bound() {
        shared.engine.borrow_mut().fail_backup("the disk is too slow for the writes");
    }
    let is_due = |engine: &Engine| {
        engine.backup.stage == Stage::Sealed
            && !engine.backup.has_task
            && engine.has_expired_backup(now::<R>())
    };
    if is_due(&shared.engine.borrow()) {
        info!("Removing the sealed backup, which is older than backup-sealed-ttl");
        begin_removal(shared);
    }
}

/// Whether an earlier process has left files that [`recover`] has to look at.
pub(super) fn has_files<R: Runtime>(engine: &Engine) -> bool {
    Directory::<R>::configured(&engine.config).has_files()
}

/// At the start: finds a sealed backup, and removes one that was not sealed. No error stops the start.
pub(crate) async fn recover<R: Runtime>(shared: &Shared<R>) {
    let directory = Directory::<R>::configured(&shared.engine.borrow().config);
    if !directory.has_files() || directory.path == aof_directory(&shared.engine.borrow().config) {
        return;
    }
    let found = directory.recover().await;
    let backup = &mut shared.engine.borrow_mut().backup;
    backup.directory.clone_from(&directory.path);
    match found {
        Ok(None) => {}
        Ok(Some(found)) => {
            backup.start(directory.path, found.started);
            backup.end_seal(found.sealed);
        }
        Err(e) => note_failure(backup, "Can't use the backup", &e),
    }
}
