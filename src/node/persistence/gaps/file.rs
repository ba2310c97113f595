//! Keeps the gap file up to date. Its first line is overwritten each second, and is not synced: an older one only
//! claims less. When another line changes, the file is replaced by a durable one.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_config::AppendFsync;
use seawall_runtime::{File, OpenMode, Runtime, append_all};

use crate::persistence::files::directory_of;
use crate::shared::Shared;

/// The wait after a failure.
const RETRY: Duration = Duration::from_secs(1);

pub(super) fn save<R: Runtime>(shared: &Rc<Shared<R>>) {
    let (engine, gaps) = (shared.engine.borrow(), &mut shared.aof.borrow_mut().gaps);
    let Some((tracker, file)) = &mut gaps.open else { return };
    // A write during a sync could block, which `everysec` avoids for the AOF too.
    let avoids_syncs = engine.config.appendfsync == AppendFsync::EverySecond && engine.group.is_none();
    let must_wait = gaps.is_saving || engine.aof.is_lost || avoids_syncs && engine.aof.policy.is_syncing();
    let record = &tracker.record;
    if must_wait || file.saved.as_ref() == Some(record) {
        return;
    }
    let has_lines = file.saved.replace(record.clone()).is_some_and(|it| it.has_lines_of(record));
    if !has_lines || write_head::<R>(&file.path, &record.head()).is_none() {
        gaps.is_saving = true;
        R::spawn(replace(shared.clone(), file.temporary.clone(), file.path.clone(), record.text()));
    }
}

fn write_head<R: Runtime>(path: &Path, head: &str) -> Option<()> {
    let file = (!R::is_missing(path)).then(|| R::open(path, OpenMode::ReadWrite))?.ok()?;
    (file.write_at(head.as_bytes(), 0).ok()? == head.len()).then_some(())
}

async fn replace<R: Runtime>(shared: Rc<Shared<R>>, temporary: PathBuf, path: PathBuf, text: String) {
    if write_durably::<R>(&temporary, &path, &text).await.is_err() {
        drop(R::remove(&temporary));
        R::sleep(RETRY).await;
        shared.aof.borrow_mut().gaps.open.iter_mut().for_each(|(_, file)| file.saved = None);
    }
    shared.aof.borrow_mut().gaps.is_saving = false;
}

async fn write_durably<R: Runtime>(temporary: &Path, path: &Path, text: &str) -> io::Result<()> {
    let file = R::open(temporary, OpenMode::ReadWrite)?;
    file.set_length(0)?;
    append_all(&file, text.as_bytes())?;
    file.sync().await?;
    R::rename(temporary, path)?;
    R::sync_directory(directory_of(path)).await
}
