//! Decides what to load at the start, loads it, and opens the AOF.
//!
//! ```text
//! appendonly no    the RDB file, if there is one
//! appendonly yes   the AOF that the manifest names
//!                  else the single file of an AOF from before Redis 7, which becomes the base of a new AOF
//!                  else the RDB file, which becomes the base of a new AOF (Redis would start empty)
//!                  else nothing: an empty base
//! ```
//!
//! Before that, `resuming.rs` fills in missing lines, and moves an outdated AOF aside.
//!
//! With a `preload-file` that has not been loaded before, only that is loaded. With `appendonly yes` it then replaces the
//! AOF.
//!
//! The node serves after everything is loaded and the AOF is open. If there is data that cannot be read, the
//! node does not start, because it would lose this data.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seawall_base::sometimes;
use seawall_config::Config;
use seawall_data::persistence::aof::{Entry, Manifest, Names, Sums};
use seawall_engine::Engine;
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::info;

use super::files::{aof_directory, data_file_mode, directory_of, rdb_path, read_manifest};
use super::load::{self, Found};
use super::owned::Owned;
use super::preload::{self, Preload};
use super::replay::{self, Files as Logs};
use super::steps::{Files, perform};
use super::{backup, history, places, rewrite};
use crate::clock::now;
use crate::shared::Shared;

/// What must be done before the node serves.
#[allow(clippy::large_enum_variant, reason = "a process has one")]
pub(crate) enum Plan<R: Runtime> {
    /// Load an RDB file.
    Dump(Found<R>),
    /// Load or create the AOF.
    Log(FoundLog<R>),
    /// Load a backup, without an AOF.
    Preload(Preload<R>),
    /// Load nothing. The node serves when it has looked at the files of BACKUP.
    Empty,
}

/// The files of an AOF as they were found.
pub(crate) struct FoundLog<R: Runtime> {
    directory: PathBuf,
    listing: Vec<String>,
    manifest: Manifest,
    /// Whether the single file of an old AOF must be converted.
    upgrades: bool,
    /// The RDB file to load if there is no AOF.
    dump: Option<Found<R>>,
    /// The backup to load instead of the AOF.
    preload: Option<Preload<R>>,
}

/// Finds the files to load, and which files belong to this node. If there is something to do, clients get
/// `-LOADING` from now on.
pub(crate) fn find<R: Runtime>(engine: &mut Engine) -> io::Result<(Option<Plan<R>>, Owned<R>)> {
    let preload = Preload::find(&engine.config)?;
    preload::forget_if_unset::<R>(&engine.config)?;
    if !engine.config.appendonly {
        let owned = Owned::reading_dump(&engine.config);
        return Ok((find_without_aof(engine, preload)?, owned));
    }
    let directory = aof_directory(&engine.config);
    let manifest = read_manifest::<R>(&engine.config, &directory)?;
    let listing = list::<R>(&directory)?;
    let upgrades = must_upgrade::<R>(Path::new(&manifest.names.file), &manifest, &listing)?;
    let reads_dump = manifest.is_empty() && !upgrades;
    let owned = Owned::reading_aof(&engine.config, reads_dump)?;
    history::resume::<R>(&mut engine.config, &directory, &manifest)?;
    let mut dump = None;
    if reads_dump {
        refuse_orphans::<R>(&directory, &manifest.names, &listing)?;
        dump = if preload.is_none() { load::find(engine)? } else { None };
    }
    let bytes = dump.as_ref().map(|found| found.bytes).or(preload.as_ref().map(Preload::bytes));
    engine.begin_load(bytes.unwrap_or(0), now::<R>());
    Ok((Some(Plan::Log(FoundLog { directory, listing, manifest, upgrades, dump, preload })), owned))
}

/// Whether the single file of an old AOF must be converted. One that cannot be opened must not count as none: a new
/// AOF would take its place, and no later start would look at it.
fn must_upgrade<R: Runtime>(old: &Path, manifest: &Manifest, listing: &[String]) -> io::Result<bool> {
    match manifest.needs_upgrade(true, listing.contains(&manifest.names.file)) {
        true => is_readable::<R>(old),
        false => Ok(false),
    }
}

/// False if there is no such file, and an error if it cannot be opened.
fn is_readable<R: Runtime>(path: &Path) -> io::Result<bool> {
    match R::open(path, OpenMode::Read) {
        Ok(_) => Ok(true),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(e) => Err(io::Error::new(e.kind(), format!("Can't open {}: {e}", path.display()))),
    }
}

/// Fails if a start could not read the files that `find` chooses. Returns those that it also has to write to.
pub fn check_data_files<R: Runtime>(config: &Config) -> io::Result<Vec<PathBuf>> {
    if config.sentinel.is_some() || Preload::<R>::find(config)?.is_some() {
        return Ok(Vec::new());
    }
    let of_aof = if config.appendonly { check_aof_files::<R>(config)? } else { Vec::new() };
    if of_aof.is_empty() {
        is_readable::<R>(&config.in_directory(&config.dbfilename))?;
    }
    Ok(of_aof)
}

/// The files of the AOF. There are none before the first start.
fn check_aof_files<R: Runtime>(config: &Config) -> io::Result<Vec<PathBuf>> {
    let directory = aof_directory(config);
    let (manifest, listing) = (read_manifest::<R>(config, &directory)?, list::<R>(&directory)?);
    let old = config.in_directory(&manifest.names.file);
    if must_upgrade::<R>(&old, &manifest, &listing)? {
        return Ok(vec![old]);
    }
    if manifest.is_empty() {
        refuse_orphans::<R>(&directory, &manifest.names, &listing)?;
    }
    let check = |entry: &Entry| {
        let path = directory.join(&entry.name);
        R::open(&path, OpenMode::Read).map(|_| path).map_err(replay::about_file(entry))
    };
    manifest.live().map(check).collect()
}

fn find_without_aof<R: Runtime>(
    engine: &mut Engine,
    preload: Option<Preload<R>>,
) -> io::Result<Option<Plan<R>>> {
    let (bytes, plan) = match preload {
        Some(preload) => (preload.bytes(), Plan::Preload(preload)),
        None => match load::find(engine)? {
            Some(found) => (found.bytes, Plan::Dump(found)),
            None if backup::has_files::<R>(engine) => (0, Plan::Empty),
            None => return Ok(None),
        },
    };
    engine.begin_load(bytes, now::<R>());
    Ok(Some(plan))
}

fn list<R: Runtime>(directory: &Path) -> io::Result<Vec<String>> {
    match R::list(directory) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        listed => listed,
    }
}

/// Fails if there are increments with data but no manifest. Then the manifest was lost. While an AOF is being
/// created, its increment is empty.
fn refuse_orphans<R: Runtime>(directory: &Path, names: &Names, listing: &[String]) -> io::Result<()> {
    for name in listing.iter().filter(|name| name.ends_with(".incr.aof") && names.sequence(name).is_some()) {
        let bytes = R::open(&directory.join(name), OpenMode::Read)?.length()?;
        if bytes > 0 {
            let (directory, manifest) = (directory.display(), names.manifest());
            let text = format!(
                "{directory} contains {name} with {bytes} bytes, but the manifest {manifest} is missing. \
                 Not starting, to prevent data loss. Restore the manifest, or move the directory away."
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, text));
        }
    }
    Ok(())
}

/// Loads the data and opens the AOF. After an error the node must not serve.
pub(crate) async fn bring_up<R: Runtime>(shared: &Rc<Shared<R>>, plan: Plan<R>) -> io::Result<()> {
    let has_aof = matches!(&plan, Plan::Log(found) if found.dump.is_none() && found.preload.is_none());
    match plan {
        Plan::Dump(found) => load_dump(shared, &found).await?,
        Plan::Log(found) => open_log(shared, found).await?,
        Plan::Preload(preload) => preload.load(shared).await?,
        Plan::Empty => {}
    }
    {
        let (mut engine, at) = (shared.engine.borrow_mut(), now::<R>());
        engine.end_load(at);
        shared.wake_waiters(&engine);
        engine.adopt_loaded_position();
        if has_aof {
            places::resume(&engine, &mut shared.aof.borrow_mut());
        }
        sometimes!("load: is complete");
        // CONFIG SET may have changed them during loading.
        engine.log_settings_changed(at.mono);
    }
    rewrite::leave_if_off(shared);
    Ok(())
}

/// Loads the RDB file at the start.
async fn load_dump<R: Runtime>(shared: &Rc<Shared<R>>, found: &load::Found<R>) -> io::Result<()> {
    shared.engine.borrow_mut().replication.origin = None;
    load::load(shared, found).await?;
    shared.engine.borrow_mut().end_dump_load();
    if super::last_save::is_own(shared) && !shared.engine.borrow().replication.is_replica() {
        shared.engine.borrow_mut().following.note_own_file_loaded(R::now());
    }
    let path = rdb_path(&shared.engine.borrow().config);
    super::last_save::note(shared, &path);
    Ok(())
}

async fn open_log<R: Runtime>(shared: &Rc<Shared<R>>, found: FoundLog<R>) -> io::Result<()> {
    let FoundLog { directory, listing, manifest, upgrades, dump, preload } = found;
    let about = |e: io::Error| io::Error::new(e.kind(), format!("Can't open the AOF: {e}"));
    let mut files = Files::new(shared, &directory);
    let (names, is_new) = (manifest.names.clone(), manifest.is_empty() && !upgrades);
    for name in names.leftovers(&listing) {
        sometimes!("load: leftover file is removed");
        R::remove(&directory.join(name)).map_err(about)?;
    }
    shared.aof.borrow_mut().manifest = Some(manifest.clone());
    if upgrades {
        info!("Migrating the old-style AOF {} into the AOF directory", names.file);
        perform(shared, &mut files, manifest.upgrade()).await.map_err(about)?;
    }
    if let Some(preload) = &preload {
        preload.load(shared).await?;
    }
    let form = || rewrite::base_form(shared);
    if is_new {
        if let Some(dump) = &dump {
            sometimes!("load: RDB file becomes the base of the AOF");
            load_dump(shared, dump).await?;
        }
        perform(shared, &mut files, Manifest::first(names, form(), &listing)).await.map_err(about)?;
    } else if preload.is_some() {
        perform(shared, &mut files, rewrite::manifest(shared, &directory)?.replace(form()))
            .await
            .map_err(about)?;
    } else {
        load_log(shared, &directory).await?;
    }
    open_increment(shared, &mut files).await.map_err(about)?;
    rewrite::collect(shared).await;
    Ok(())
}

/// Loads the files that the manifest names, and then makes them durable. After a crash of the process,
/// contents and names may be only in the page cache. But clients will see this data and build on it.
async fn load_log<R: Runtime>(shared: &Rc<Shared<R>>, directory: &Path) -> io::Result<()> {
    let manifest = shared.aof.borrow().manifest.clone();
    // The caller has set it.
    let Some(manifest) = manifest else { return Ok(()) };
    let logs = Logs::<R>::open(directory, &manifest)?;
    {
        let mut engine = shared.engine.borrow_mut();
        (engine.replication.origin, engine.replication.has_loaded) = (None, true);
        engine.begin_load(logs.bytes(), now::<R>());
    }
    let loaded = replay::load(shared, &logs).await;
    loaded.map_err(|e| io::Error::new(e.kind(), format!("{e} Exiting. The AOF is unchanged.")))?;
    sometimes!("load: AOF is loaded, and not synced yet");
    logs.sync().await?;
    R::sync_directory(directory).await?;
    R::sync_directory(directory_of(directory)).await
}

/// Opens the last increment and turns the AOF on.
async fn open_increment<R: Runtime>(shared: &Rc<Shared<R>>, files: &mut Files<R>) -> io::Result<()> {
    let change = shared.aof.borrow().manifest.as_ref().and_then(Manifest::open);
    if let Some(change) = change {
        // The increment is new, so its checksums start at its beginning.
        shared.aof.borrow_mut().sums = Sums::default();
        perform(shared, files, change).await?;
    }
    let mut log = shared.aof.borrow_mut();
    let Some(manifest) = &log.manifest else { return Ok(()) };
    let length = |name: &str| R::open(&files.path(name), OpenMode::Read)?.length();
    let base_bytes = manifest.base.as_ref().map_or(Ok(0), |base| length(&base.name))?;
    let mut bytes = base_bytes;
    for entry in &manifest.increments {
        bytes += length(&entry.name)?;
    }
    // There is always one: `Manifest::open` has added it if necessary.
    let last = manifest.last_increment().map(|entry| files.path(&entry.name));
    let last = last.ok_or(io::ErrorKind::NotFound)?;
    let file = R::open_with_mode(&last, data_file_mode(&shared.engine.borrow()))?;
    log.places.set_before(bytes - file.length()?);
    log.file = Some(Rc::new(file));
    shared.engine.borrow_mut().begin_log(base_bytes, bytes, R::now());
    Ok(())
}
