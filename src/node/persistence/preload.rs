//! `preload-file`: loads a backup at the start, instead of the node's own files. The backup is only read.
//!
//! The line is often left in the configuration, and a second load would drop all later writes. So the record
//! `dump.rdb.preloaded` names the backup, and the node's own files as they were before it was loaded. Once those files
//! have changed, they hold the backup and what came after it, and a start with the same line loads them.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seawall_config::Config;
use seawall_data::persistence::aof::{Manifest, Names, SealedBackup, Sums};
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::{info, warn};

use super::files::{aof_directory, directory_of, error_text, rdb_path, read_manifest};
use super::fingerprint::{Fingerprint, digest};
use super::load::{self, Found};
use super::record;
use super::replay::{self, Files, TornEnd};
use super::resuming::has_aof_without_state;
use crate::shared::Shared;

/// The open files that `preload-file` names.
pub(crate) enum Preload<R: Runtime> {
    Dump(Found<R>),
    Log(Files<R>),
}

impl<R: Runtime> Preload<R> {
    /// Opens the files. `None` without the parameter, and if an earlier start has loaded them.
    pub(super) fn find(config: &Config) -> io::Result<Option<Preload<R>>> {
        let Some(opened) = Preload::open(config) else { return Ok(None) };
        let Some(loaded) = loaded_content::<R>(config)? else {
            if has_aof_without_state::<R>(config) {
                return Err(io::Error::other(format!(
                    "preload-file would replace an AOF of Seawall 0.2.0, which may have loaded this backup already. \
                     Not starting, to prevent data loss. To keep this server's data, remove the parameter. To replace \
                     them with the backup, move {} away.",
                    config.appenddirname
                )));
            }
            return opened.map(Some);
        };
        let (name, record) = (&config.preload_file, record_path(config));
        // A backup that has been removed since is not needed any more.
        if opened.and_then(|preload| preload.content()).is_ok_and(|content| content != loaded) {
            return Err(io::Error::other(format!(
                "preload-file {name} was loaded by an earlier start, and is another backup now. Not starting, to \
                 prevent data loss. To keep this server's data, remove the parameter. To replace them with that \
                 backup, remove {}.",
                record.display()
            )));
        }
        warn!(
            "preload-file {name} is not loaded, because an earlier start has loaded it. To load it again and drop all \
             later writes, remove {} and restart.",
            record.display()
        );
        Ok(None)
    }

    fn open(config: &Config) -> Option<io::Result<Preload<R>>> {
        let (kind, name) = config.preload_file.split_once(':')?;
        let (path, name) = (config.in_directory(name), Path::new(name).file_name().unwrap_or_default());
        let found = match name.to_string_lossy().strip_suffix(".manifest") {
            _ if kind.eq_ignore_ascii_case("rdb") => open(&path).map(Preload::Dump),
            Some(file) => open_manifest(&path, Names { file: file.to_owned() }).map(Preload::Log),
            None => open(&path).map(|found| Preload::Log(Files::of(vec![found], false, TornEnd::Skipped))),
        };
        Some(found.map_err(|e| io::Error::new(e.kind(), format!("Can't load preload-file: {e}"))))
    }

    /// A word that tells this backup from others.
    fn content(&self) -> io::Result<String> {
        let files = match self {
            Preload::Dump(found) => std::slice::from_ref(found),
            Preload::Log(files) => files.found(),
        };
        let texts = files.iter().map(|found| Fingerprint::of(&found.file).map(Fingerprint::text));
        Ok(word_for(&texts.collect::<io::Result<String>>()?))
    }

    /// Total size of the files.
    pub(super) fn bytes(&self) -> u64 {
        match self {
            Preload::Dump(found) => found.bytes,
            Preload::Log(files) => files.bytes(),
        }
    }

    /// Loads the files. After an error the node must not serve.
    pub(super) async fn load(&self, shared: &Rc<Shared<R>>) -> io::Result<()> {
        shared.engine.borrow_mut().replication.origin = None;
        match self {
            Preload::Dump(found) => load::load(shared, found).await?,
            Preload::Log(files) => replay::load(shared, files).await?,
        }
        self.record(shared).await?;
        // The node's own AOF does not continue these files.
        shared.aof.borrow_mut().sums = Sums::default();
        let mut engine = shared.engine.borrow_mut();
        engine.forget_loaded_position();
        engine.end_dump_load();
        if !engine.config.save.0.is_empty() {
            engine.persistence.schedule();
        }
        info!("The data were loaded from preload-file {}.", engine.config.preload_file);
        Ok(())
    }

    /// Writes the record, before the node's own files change. A node that saves nothing may have no directory to write to.
    async fn record(&self, shared: &Shared<R>) -> io::Result<()> {
        let config = shared.engine.borrow().config.clone();
        let (path, [aof, rdb]) =
            (record_path(&config), own_files::<R>(&config)?.map(Option::unwrap_or_default));
        let (line, content) = (word_for(&config.preload_file), self.content()?);
        match async { record::write::<R>(&path, &[&line, &content, &aof, &rdb])?.await }.await {
            Err(e) if config.appendonly || !config.save.0.is_empty() => {
                Err(io::Error::new(e.kind(), format!("Can't write {}: {e}", path.display())))
            }
            _ => Ok(()),
        }
    }
}

/// A start without the parameter shows that its line was not left over. If it returns, it is a new order.
pub(super) fn forget_if_unset<R: Runtime>(config: &Config) -> io::Result<()> {
    let path = record_path(config);
    if config.preload_file.is_empty() && R::open(&path, OpenMode::Read).is_ok() {
        R::remove(&path).map_err(|e| about(&path, &e))?;
    }
    Ok(())
}

fn record_path(config: &Config) -> PathBuf {
    config.in_directory(&format!("{}.preloaded", config.dbfilename))
}

fn word_for(text: &str) -> String {
    format!("{:016x}", digest(text.as_bytes()))
}

/// Words for the base of the node's AOF and for its RDB file, if they exist. A load changes both, once it is saved.
fn own_files<R: Runtime>(config: &Config) -> io::Result<[Option<String>; 2]> {
    let manifest = read_manifest::<R>(config, &aof_directory(config));
    let manifest = if config.appendonly { Some(manifest?) } else { manifest.ok() };
    let base = manifest.and_then(|manifest| manifest.live().next().map(|entry| word_for(&entry.name)));
    let rdb = Fingerprint::at::<R>(&rdb_path(config)).unwrap_or_default();
    Ok([base, rdb.map(Fingerprint::text)])
}

/// The backup that this line has loaded before, if the files that a start would load instead are later than that.
fn loaded_content<R: Runtime>(config: &Config) -> io::Result<Option<String>> {
    let lines = record::read::<R>(&record_path(config))?;
    let [line, content, earlier_files @ ..] = &lines[..] else { return Ok(None) };
    let [aof, rdb] = own_files::<R>(config)?;
    let is_later = aof.filter(|_| config.appendonly).or(rdb).is_some_and(|own| !earlier_files.contains(&own));
    Ok((*line == word_for(&config.preload_file) && is_later).then(|| content.clone()))
}

fn about(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {}", path.display(), error_text(error)))
}

fn open<R: Runtime>(path: &Path) -> io::Result<Found<R>> {
    let file = R::open(path, OpenMode::Read).map_err(|e| about(path, &e))?;
    Ok(Found { name: path.display().to_string(), bytes: file.length()?, file })
}

fn open_manifest<R: Runtime>(path: &Path, names: Names) -> io::Result<Files<R>> {
    let invalid = |why: String| about(path, &io::Error::new(io::ErrorKind::InvalidData, why));
    let text = R::read_file(path).map_err(|e| about(path, &e))?;
    let manifest = Manifest::parse(names, &text).map_err(|e| invalid(e.to_string()))?;
    if manifest.is_empty() {
        return Err(invalid("it names no files".into()));
    }
    let files = manifest.live().map(|entry| open(&directory_of(path).join(&entry.name)));
    let files = files.collect::<io::Result<Vec<Found<R>>>>()?;
    let sizes: Vec<u64> = files.iter().map(|found| found.bytes).collect();
    let is_sealed =
        SealedBackup::parse(&text).map_or(Ok(false), |it| it.is_unchanged(&sizes)).map_err(invalid)?;
    let end = if is_sealed { TornEnd::Refused } else { TornEnd::Skipped };
    Ok(Files::of(files, replay::has_whole_base(&manifest), end))
}
