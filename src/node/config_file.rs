//! Rewrites the configuration file: CONFIG REWRITE.

use std::io;
use std::path::{Path, PathBuf};

use seawall_config::Config;
use seawall_config::merge::Baseline;
use seawall_engine::Engine;
use seawall_engine::session::SessionHandle;
use seawall_runtime::{File, OpenMode, Runtime, append_all};
use tracing::{info, warn};

use super::persistence;
use super::shared::Shared;

/// What a rewrite puts into the file.
#[derive(Clone, Copy)]
pub(super) enum Rewrite {
    /// The present configuration.
    Whole,
    /// The present configuration, also where it is the default.
    WithDefaults,
    /// The line `replicaof`.
    Role,
    /// The role. Also what CONFIG SET has changed, as in Redis, unless that would undo an edit of the file.
    ForSentinel,
}

impl Rewrite {
    /// What CONFIG REWRITE means for this client. Sentinels send it with each new role, also when a primary only
    /// restarts to read an edited file. Those of Redis, Valkey and Seawall name their connections alike.
    pub fn asked_by(engine: &Engine, client: SessionHandle) -> Rewrite {
        let name = &engine.sessions[client].name;
        match name.starts_with(b"sentinel-") && name.ends_with(b"-cmd") {
            true if engine.shutdown.is_under_way() => Rewrite::Role,
            true => Rewrite::ForSentinel,
            false => Rewrite::Whole,
        }
    }

    /// The new text of the file. The baseline becomes that of this text.
    fn text(self, config: &Config, baseline: &mut Option<Baseline>, old: &[u8]) -> Vec<u8> {
        // A file that has been removed has no edit to keep, and the next start needs more than the role.
        let whole = match (self, baseline.as_mut().filter(|_| !old.is_empty())) {
            (Rewrite::Role, Some(baseline)) => return baseline.merge_role(config, old),
            (Rewrite::ForSentinel, Some(baseline)) => return baseline.merge_changes(config, old),
            (Rewrite::WithDefaults, _) => config.rewrite_all(old),
            _ => config.rewrite(old),
        };
        *baseline = Some(Baseline::new(config, &whole));
        whole
    }
}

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
    let mut baseline = shared.rewriting.lock().await;
    let (mut next, mut written) = (baseline.clone(), None);
    let new_text = |old: &[u8]| {
        let Engine { shared_users, config, .. } = &mut *shared.engine.borrow_mut();
        let is_whole = matches!(rewrite, Rewrite::Whole | Rewrite::WithDefaults);
        written = shared_users.before_rewrite(config, false).filter(|_| is_whole);
        let text = rewrite.text(config, &mut next, old);
        next.iter().for_each(|next| warn_of_unsaved(&Vec::from_iter(next.unsaved(config, &text))));
        text
    };
    replace::<R>(path, new_text).await?;
    *baseline = next;
    written.iter().for_each(|users| shared.engine.borrow_mut().shared_users.after_rewrite(users));
    Ok(())
}

fn warn_of_unsaved(names: &[&str]) {
    if !names.is_empty() {
        warn!(
            "The next start takes these from the configuration file, although commands have changed them: {}.",
            names.join(", ")
        );
    }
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
    replace_with::<R>(path, |old, _| page(old)).await
}

/// [`replace`] for a text that also depends on the new file, which is still empty then.
pub(super) async fn replace_with<R: Runtime>(
    path: &Path,
    page: impl FnOnce(&[u8], &R::File) -> Vec<u8>,
) -> io::Result<()> {
    // /dev/null can be read, and /dev/stdin may lead to a regular file. But these names belong to the system.
    if persistence::directory_of(path) == Path::new("/dev") {
        return Err(io::Error::other("it is not a regular file"));
    }
    let old = match R::read_file(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    let temporary = PathBuf::from(format!("{}.{:x}{TEMPORARY}", path.display(), R::random()));
    let written = write_durably::<R>(&temporary, path, |file| page(&old, file)).await;
    if let Err(e) = written.and_then(|()| R::rename(&temporary, path)) {
        let _ = R::remove(&temporary);
        return Err(e);
    }
    R::sync_directory(persistence::directory_of(path)).await
}

/// Writes a file that is to replace `old`. It may have passwords, so it gets the permissions of the old one first.
async fn write_durably<R: Runtime>(
    path: &Path,
    old: &Path,
    text: impl FnOnce(&R::File) -> Vec<u8>,
) -> io::Result<()> {
    let file = R::open(path, OpenMode::CreateNew)?;
    R::copy_permissions(old, path);
    append_all(&file, &text(&file))?;
    file.sync().await.map(drop)
}
