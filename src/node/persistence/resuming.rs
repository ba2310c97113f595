//! Makes a start load the files that have the server's last writes, where its lines would lead to older ones.
//!
//! - A missing line for `appendonly`, `appenddirname` or `appendfilename` gets its last value.
//! - An AOF that was turned off before the RDB file was saved is moved aside.

use std::io;
use std::path::PathBuf;

use seawall_config::Config;
use seawall_runtime::{OpenMode, Runtime};
use tracing::warn;

use super::aof_note::{Note, State, lock_path, lock_unused};
use super::files::{aof_directory, manifest_path, rdb_path, read_manifest};
use super::fingerprint::Fingerprint;
use super::record;

/// The directory within that of the AOF which gets outdated ones.
const OUTDATED: &str = "outdated";

/// Call it before anything depends on the parameters of the AOF.
pub(crate) fn resume_aof<R: Runtime>(config: &mut Config) -> io::Result<()> {
    resume_names::<R>(config);
    let Some(lock) = lock_unused::<R>(config) else { return Ok(()) };
    let (note, path) = (Note::read(&lock), rdb_path(config));
    let Ok(rdb) = Fingerprint::at::<R>(&path) else { return Ok(()) };
    match note.state(&path) {
        // An RDB file that an operator has put there or removed since is meant to decide the data.
        Some(State::On) if !config.appendonly && !config.has_line("appendonly") && note.names(rdb) => {
            config.appendonly = true;
            warn!(
                "The AOF was on when this server last ran, and the configuration has no appendonly. Continuing with \
                 the AOF. To go without it, set appendonly to no."
            );
        }
        Some(State::Off) if config.appendonly && rdb.is_some() && !note.names(rdb) => {
            move_aside::<R>(config)?
        }
        _ => {}
    }
    Ok(())
}

/// The manifest goes last, so that a start after a crash moves the rest.
fn move_aside<R: Runtime>(config: &Config) -> io::Result<()> {
    let (home, prefix) = (aof_directory(config), format!("{}.", config.appendfilename));
    let manifest = read_manifest::<R>(config, &home)?;
    let base = manifest.live().next().map_or("", |entry| &entry.name);
    let aside = home.join(OUTDATED);
    // Only the last one is kept, so that they cannot fill the disk.
    if R::open(&home.join(base), OpenMode::Read).is_ok() {
        let earlier =
            R::list(&aside).unwrap_or_default().into_iter().filter(|name| name.starts_with(&prefix));
        earlier.into_iter().try_for_each(|name| R::remove(&aside.join(name)))?;
    }
    R::create_directory(&aside)?;
    let mut names = Vec::from_iter(R::list(&home)?.into_iter().filter(|name| name.starts_with(&prefix)));
    names.retain(|name| home.join(name) != lock_path(config, &home));
    names.sort_by_key(|name| (name != base, *name == manifest.names.manifest()));
    names.iter().try_for_each(|name| R::rename(&home.join(name), &aside.join(name)))?;
    warn!(
        "The AOF was turned off before {} was saved, so that file is loaded. The outdated AOF is kept in {}.",
        config.dbfilename,
        aside.display()
    );
    Ok(())
}

fn names_path(config: &Config) -> PathBuf {
    config.in_directory(&format!("{}.aof-names", config.dbfilename))
}

/// Takes the recorded names for lines that are missing, if they lead to an AOF and the configured ones to none.
fn resume_names<R: Runtime>(config: &mut Config) {
    let lines = record::read::<R>(&names_path(config)).unwrap_or_default();
    let [directory, file] = &lines[..] else { return };
    let mut last = config.clone();
    if !config.has_line("appenddirname") {
        last.appenddirname.clone_from(directory);
    }
    if !config.has_line("appendfilename") {
        last.appendfilename.clone_from(file);
    }
    let has_aof = R::open(&manifest_path(config, &aof_directory(config)), OpenMode::Read).is_ok();
    let is_on = |lock: R::File| Note::read(&lock).state(&rdb_path(config)) == Some(State::On);
    if !has_aof && lock_unused::<R>(&last).is_some_and(is_on) {
        warn!(
            "The configuration lacks a name of the AOF that this server has last used. Continuing with {} in {}.",
            last.appendfilename, last.appenddirname
        );
        *config = last;
    }
}

/// Records the names of an AOF that the server begins to use, unless they are the defaults.
pub(super) fn record_names<R: Runtime>(config: &Config) {
    let (path, names) = (names_path(config), [&*config.appenddirname, &*config.appendfilename]);
    if names == ["appendonlydir", "appendonly.aof"] {
        return;
    }
    match record::write::<R>(&path, &names) {
        Ok(synced) => R::spawn(async move { drop(synced.await) }),
        Err(e) => warn!("Can't write {}: {e}", path.display()),
    }
}

/// Whether the configured AOF is on, and Seawall 0.2.0 has last used it.
pub(super) fn has_aof_without_state<R: Runtime>(config: &Config) -> bool {
    config.appendonly && lock_unused::<R>(config).is_some_and(|lock| Note::read(&lock).lacks_state())
}
