//! Reads and writes the file that records that a directory belongs to a region. The engine decides what it says.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_engine::regions::{Figures, LAST_WRITE, missing_line, set_files, state_path};
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::warn;

use super::TICK;
use crate::persistence::directory_of;
use crate::shared::Shared;

const RETRY: Duration = Duration::from_secs(2);
/// Under writes the file is replaced at most this often.
const POSITION_PERIOD: Duration = Duration::from_secs(1);
/// A disk that hangs must not hold up a shutdown.
const LAST_WRITE_MAX: Duration = Duration::from_secs(2);

/// The text of the file, if there is one. Fails if it is there and the `region` line is not.
pub(crate) fn read<R: Runtime>(config: &Config) -> io::Result<Option<Vec<u8>>> {
    if config.sentinel.is_some() || config.proxy.is_sidecar() {
        return Ok(None);
    }
    let (path, is_region) = (state_path(config), config.region.is_enabled());
    match R::read_file(&path) {
        Ok(text) if is_region => Ok(Some(text)),
        Ok(text) => Err(io::Error::other(missing_line(config, &text))),
        Err(e) if e.kind() == io::ErrorKind::NotFound || !is_region => Ok(None),
        Err(e) => Err(io::Error::new(e.kind(), format!("Can't read {}: {e}", path.display()))),
    }
}

/// Must be called before any other file is changed.
pub(crate) fn load<R: Runtime>(engine: &mut Engine) -> io::Result<()> {
    let text = read::<R>(&engine.config)?;
    if engine.config.region.is_enabled() {
        set_files(engine, text.as_deref(), remove::<R>, super::merge_file::open::<R>);
    }
    Ok(())
}

/// The file stays as it is until the data are loaded.
fn due_state(engine: &Engine, has_saved: bool) -> Option<String> {
    Figures::of(engine).due_state(&engine.config, has_saved).filter(|_| engine.observation.has_started)
}

fn remove<R: Runtime>(config: &Config) {
    let path = state_path(config);
    if let Err(e) = R::remove(&path)
        && e.kind() != io::ErrorKind::NotFound
    {
        warn!("Can't remove {}: {e}. Remove it before the next start.", path.display());
    }
}

/// Keeps the file up to date, until the server is no region any more.
pub(crate) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let (mut written, mut written_at, mut has_failed) = (None::<(PathBuf, String)>, R::now(), false);
    while shared.engine.borrow().config.region.is_enabled() {
        let due = {
            let engine = shared.engine.borrow();
            let text = due_state(&engine, false).filter(|_| !engine.shutdown.is_under_way());
            text.map(|text| (state_path(&engine.config), text))
        };
        let is_due = |due: &(PathBuf, String)| match &written {
            Some(written) if R::now() < written_at + POSITION_PERIOD => {
                due.1.split(LAST_WRITE).next() != written.1.split(LAST_WRITE).next()
            }
            written => Some(due) != written.as_ref(),
        };
        let Some((path, text)) = due.filter(is_due) else {
            match written {
                Some(_) => R::sleep(TICK).await,
                None => _ = R::timeout(TICK, shared.region_news.notified()).await,
            }
            continue;
        };
        let result = replace::<R>(&path, "tmp", &text).await;
        if let (Err(e), false) = (&result, std::mem::replace(&mut has_failed, result.is_err())) {
            warn!("Can't write {}, and will try again: {e}", path.display());
        }
        match result {
            Ok(()) => (written, written_at) = (Some((path, text)), R::now()),
            Err(_) => R::sleep(RETRY).await,
        }
    }
    // A write may have been under way when the engine removed the file.
    let path = state_path(&shared.engine.borrow().config);
    remove::<R>(&shared.engine.borrow().config);
    _ = R::sync_directory(directory_of(&path)).await;
}

/// Records that the last snapshot has all writes.
pub(crate) async fn note_last_save<R: Runtime>(shared: &Shared<R>) {
    let (path, text) = {
        let engine = shared.engine.borrow();
        (state_path(&engine.config), due_state(&engine, true))
    };
    if let Some(text) = text
        && !matches!(R::timeout(LAST_WRITE_MAX, replace::<R>(&path, "last", &text)).await, Ok(Ok(())))
    {
        warn!("Can't write {}. After the next start, this region waits for a peer.", path.display());
    }
}

async fn replace<R: Runtime>(path: &Path, extension: &str, text: &str) -> io::Result<()> {
    let temporary = path.with_extension(extension);
    let written = async {
        let file = R::open(&temporary, OpenMode::ReadWrite)?;
        file.set_length(0)?;
        file.append_aside(text.into(), true).await?;
        R::rename(&temporary, path)
    };
    written.await.inspect_err(|_| _ = R::remove(&temporary))?;
    R::sync_directory(directory_of(path)).await
}
