//! `preload-file`: loads a backup at the start, instead of the node's own files. The backup is only read.

use std::io;
use std::path::Path;
use std::rc::Rc;

use seawall_config::Config;
use seawall_data::persistence::aof::{Manifest, Names, SealedBackup, Sums};
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::warn;

use super::files::{directory_of, error_text};
use super::load::{self, Found};
use super::replay::{self, Files, TornEnd};
use crate::shared::Shared;

/// The open files that `preload-file` names.
pub(crate) enum Preload<R: Runtime> {
    Dump(Found<R>),
    Log(Files<R>),
}

impl<R: Runtime> Preload<R> {
    /// Opens the files. `None` without the parameter.
    pub(super) fn find(config: &Config) -> io::Result<Option<Preload<R>>> {
        let Some((kind, name)) = config.preload_file.split_once(':') else { return Ok(None) };
        let (path, name) = (config.in_directory(name), Path::new(name).file_name().unwrap_or_default());
        let found = match name.to_string_lossy().strip_suffix(".manifest") {
            _ if kind.eq_ignore_ascii_case("rdb") => open(&path).map(Preload::Dump),
            Some(file) => open_manifest(&path, Names { file: file.to_owned() }).map(Preload::Log),
            None => open(&path).map(|found| Preload::Log(Files::of(vec![found], false, TornEnd::Skipped))),
        };
        found.map(Some).map_err(|e| io::Error::new(e.kind(), format!("Can't load preload-file: {e}")))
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
        // The node's own AOF does not continue these files.
        shared.aof.borrow_mut().sums = Sums::default();
        let mut engine = shared.engine.borrow_mut();
        engine.forget_loaded_position();
        engine.end_dump_load();
        if !engine.config.save.0.is_empty() {
            engine.persistence.schedule();
        }
        warn!(
            "The data were loaded from preload-file {}. Remove this parameter now: each start with it drops all \
             later writes.",
            engine.config.preload_file
        );
        Ok(())
    }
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
