//! Writes a sentinel's state to its configuration file.

use std::io;
use std::path::{Path, PathBuf};

use seawall_engine::Engine;
use seawall_runtime::{File, OpenMode, Runtime, append_all};

use crate::config_file::replace;
use crate::shared::Shared;

/// The file that holds the state.
pub(super) fn file(engine: &Engine) -> PathBuf {
    let own = engine.sentinel.as_ref().map(|sentinel| sentinel.settings().state_file.as_str());
    own.filter(|own| !own.is_empty()).unwrap_or(&engine.identity.config_file).into()
}

/// Whether the file cannot be replaced, but perhaps written: it is mounted by itself, as `docker run -v` does, or
/// its directory belongs to another user.
fn is_fixed(error: &io::Error) -> bool {
    use io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(error.kind(), ResourceBusy | PermissionDenied | ReadOnlyFilesystem)
}

/// Writes over the old text in one call. Empty lines cover its rest, so the file is valid before it is cut, too.
async fn overwrite<R: Runtime>(path: &Path, page: impl FnOnce(&[u8]) -> Vec<u8>) -> io::Result<()> {
    let file = R::open(path, OpenMode::ReadWrite)?;
    let old = R::read_file(path)?;
    let mut new = page(&old);
    let length = new.len();
    new.resize(length.max(old.len()), b'\n');
    // A full disk must show before the old text is touched.
    append_all(&file, &vec![b'\n'; new.len() - old.len()])?;
    if file.write_at(&new, 0)? < new.len() {
        return Err(io::ErrorKind::WriteZero.into());
    }
    file.sync().await?;
    file.set_length(length as u64)
}

/// Writes the state that the sentinel has now. The error says why that is not possible.
pub(super) async fn save<R: Runtime>(shared: &Shared<R>) -> Result<(), String> {
    let path = file(&shared.engine.borrow());
    let page = |old: &[u8]| {
        let engine = shared.engine.borrow();
        engine.sentinel.as_ref().map(|sentinel| sentinel.page(&engine.config, old)).unwrap_or_default()
    };
    match replace::<R>(&path, page).await {
        Err(e) if is_fixed(&e) => overwrite::<R>(&path, page).await.map_err(|e| {
            format!("{e}. Make the file or its directory writable, or set 'sentinel state-config-file'")
        }),
        replaced => replaced.map_err(|e| e.to_string()),
    }
}

/// Whether the file may be written, and a second one fits beside it. It writes nothing.
pub(super) fn seems_writable<R: Runtime>(path: &Path) -> bool {
    let has_room =
        |free| R::open(path, OpenMode::Read).and_then(|file| file.length()).is_ok_and(|bytes| bytes < free);
    R::is_writable(path) && R::free_bytes(crate::persistence::directory_of(path)).is_none_or(has_room)
}
