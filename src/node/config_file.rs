//! Rewrites the configuration file: CONFIG REWRITE.

use std::io;
use std::path::{Path, PathBuf};

use seawall_config::Config;
use seawall_runtime::{File, OpenMode, Runtime, append_all};
use tracing::{info, warn};

use super::persistence;
use super::shared::Shared;

/// Makes the new text of a configuration file from the old one.
type Rewrite = fn(&Config, &[u8]) -> Vec<u8>;

/// CONFIG REWRITE. The new file replaces the old one atomically, after it has been written and synced.
pub(super) async fn rewrite_config<R: Runtime>(
    shared: &Shared<R>,
    path: &str,
    rewrite: Rewrite,
    output: &mut Vec<u8>,
) {
    match try_rewrite::<R>(shared, Path::new(path), rewrite).await {
        Ok(()) => {
            info!("CONFIG REWRITE executed with success.");
            output.extend_from_slice(b"+OK\r\n");
        }
        Err(e) => {
            warn!("CONFIG REWRITE failed: {e}");
            output.extend_from_slice(format!("-ERR Rewriting config file: {e}\r\n").as_bytes());
        }
    }
}

async fn try_rewrite<R: Runtime>(shared: &Shared<R>, path: &Path, rewrite: Rewrite) -> io::Result<()> {
    let _turn = shared.rewriting.lock().await;
    replace::<R>(path, |old| rewrite(&shared.engine.borrow().config, old)).await
}

/// The end of the name under which a new file is written.
const TEMPORARY: &str = ".tmp";

/// Removes what a process has left that was killed while it replaced this file.
pub(super) fn remove_leftovers<R: Runtime>(path: &Path) {
    let directory = persistence::directory_of(path);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_leftover = |found: &&String| {
        let number =
            found.strip_prefix(&*name).and_then(|rest| rest.strip_prefix('.')?.strip_suffix(TEMPORARY));
        number.is_some_and(|number| u64::from_str_radix(number, 16).is_ok())
    };
    for leftover in R::list(directory).unwrap_or_default().iter().filter(is_leftover) {
        // It does no harm if it stays.
        let _ = R::remove(&directory.join(leftover));
    }
}

/// Replaces a file atomically and durably. `page` makes the new text from the old one.
pub(super) async fn replace<R: Runtime>(path: &Path, page: impl FnOnce(&[u8]) -> Vec<u8>) -> io::Result<()> {
    // /dev/null can be read, and /dev/stdin may lead to a regular file. But these names belong to the system.
    if persistence::directory_of(path) == Path::new("/dev") {
        return Err(io::Error::other("it is not a regular file"));
    }
    let old = match R::read_file(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    let new = page(&old);
    let temporary = PathBuf::from(format!("{}.{:x}{TEMPORARY}", path.display(), R::random()));
    let written = write_durably::<R>(&temporary, path, &new).await;
    if let Err(e) = written.and_then(|()| R::rename(&temporary, path)) {
        let _ = R::remove(&temporary);
        return Err(e);
    }
    R::sync_directory(persistence::directory_of(path)).await
}

/// Writes a file that is to replace `old`. It may have passwords, so it gets the permissions of the old one first.
async fn write_durably<R: Runtime>(path: &Path, old: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = R::open(path, OpenMode::CreateNew)?;
    R::copy_permissions(old, path);
    append_all(&file, bytes)?;
    file.sync().await.map(drop)
}
