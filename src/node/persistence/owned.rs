//! Tracks which files belong to this node.
//!
//! Two servers must not write to one AOF, so an active AOF is locked. With an active AOF, an RDB file that
//! this node has neither read nor written is not replaced: it may be a backup that was put there to be
//! loaded, or the data of another server.
//!
//! Without an AOF, the node reads its RDB file at the start. With an AOF it does not. Then it must remember
//! which RDB file it has written last. The lock file of the AOF contains a note about that (`aof_note.rs`).

use std::io;
use std::path::{Path, PathBuf};

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::{info, warn};

use super::aof_note::{Note, State, lock_path, lock_unused, note_end};
use super::files::{aof_directory, error_text, manifest_path, rdb_path, read_manifest};
use super::fingerprint::Fingerprint;
use super::resuming::record_names;

/// Number of RDB files with other names that the note contains.
const OTHERS_MAX: usize = 2;

/// The location of an active AOF. CONFIG SET dir does not move it.
struct Home<R: Runtime> {
    directory: PathBuf,
    /// The lock file, which contains the note. `None` on file systems without locks.
    note: Option<R::File>,
}

/// What `last_save.rs` records about the RDB file that was last saved or loaded.
#[derive(Clone, Default)]
pub(super) struct LastSave {
    /// The path of the record.
    pub path: PathBuf,
    pub line: String,
    pub is_recorded: bool,
}

/// The files that belong to this node.
pub(crate) struct Owned<R: Runtime> {
    /// The path of the protected RDB file. If CONFIG SET names another file later, that may be replaced,
    /// because the operator has chosen it.
    path: PathBuf,
    /// The protected file as this node has last read or written it; `None` if there was no file.
    fingerprint: Option<Fingerprint>,
    /// The last RDB files that were written under other names.
    others: Vec<Fingerprint>,
    /// The location of the AOF while it is on.
    home: Option<Home<R>>,
    /// The foreign RDB file that was last reported in the log.
    reported: Option<Fingerprint>,
    /// Whether a foreign RDB file was renamed. That is done only once, because otherwise two servers with the
    /// same file name would fill the disk.
    has_moved: bool,
    pub(super) last_save: Option<LastSave>,
}

impl<R: Runtime> Default for Owned<R> {
    fn default() -> Self {
        Owned {
            path: PathBuf::new(),
            fingerprint: None,
            others: Vec::new(),
            home: None,
            reported: None,
            has_moved: false,
            last_save: None,
        }
    }
}

impl<R: Runtime> Owned<R> {
    /// For a start without an AOF, which reads the RDB file if there is one.
    pub fn reading_dump(config: &Config) -> Owned<R> {
        tell_of_aof::<R>(config);
        // If the file cannot be read, loading fails later and reports the reason.
        let path = rdb_path(config);
        lock_unused::<R>(config).inspect(|lock| note_end(lock, &path, State::Skipped));
        let fingerprint = Fingerprint::at::<R>(&path).unwrap_or_default();
        Owned { path, fingerprint, ..Owned::default() }
    }

    /// For a start with an AOF. `reads_dump` means that there is no AOF yet, so the RDB file is read. Fails
    /// if another server uses the AOF.
    pub fn reading_aof(config: &Config, reads_dump: bool) -> io::Result<Owned<R>> {
        let mut owned = Owned { path: rdb_path(config), ..Owned::default() };
        owned.take_aof(config)?;
        owned.fingerprint = Fingerprint::at::<R>(&owned.path).unwrap_or_default();
        let noted = owned.note().map(Note::read).unwrap_or_default();
        if !reads_dump && owned.fingerprint.is_some() {
            let name = &config.dbfilename;
            info!(
                "{name} is not loaded, because the data is loaded from the AOF in {}.",
                config.appenddirname
            );
            // Without a note, the AOF comes from an older version. Then the RDB file counts as this node's.
            if !noted.is_empty() && !noted.names(owned.fingerprint) {
                owned.fingerprint = None;
                owned.note().inspect(|lock| noted.turned_on(&owned.path).write(*lock));
                return Ok(owned);
            }
        }
        owned.write_note(&[owned.fingerprint]);
        Ok(owned)
    }

    /// Records that the RDB file was read after the start (DEBUG RELOAD).
    pub(super) fn has_read(&mut self, config: &Config) {
        self.path = rdb_path(config);
        self.fingerprint = Fingerprint::at::<R>(&self.path).unwrap_or_default();
    }

    /// Locks the AOF, if this node has not locked it yet, and returns its directory. Fails if another server
    /// uses it.
    pub fn take_aof(&mut self, config: &Config) -> io::Result<PathBuf> {
        if let Some(directory) = self.aof_home().map(Path::to_owned) {
            return self.renew_lock(config, &directory).map(|()| directory);
        }
        let directory = aof_directory(config);
        self.home = Some(Home { note: lock::<R>(config, &directory)?, directory: directory.clone() });
        record_names::<R>(config);
        Ok(directory)
    }

    /// A lock file that was removed keeps no other server out. Its directory is created again too.
    fn renew_lock(&mut self, config: &Config, directory: &Path) -> io::Result<()> {
        if R::is_missing(directory) || self.note().is_some_and(|it| !it.is_at(&lock_path(config, directory)))
        {
            self.home = Some(Home { note: lock::<R>(config, directory)?, directory: directory.to_owned() });
            self.note_aof_begun();
        }
        Ok(())
    }

    /// Releases the lock of an AOF that is off. The next AOF starts in the directory that is configured then.
    pub fn leave_aof(&mut self) {
        self.home = None;
    }

    /// Records that the AOF no longer gets the node's writes.
    pub(super) fn note_aof_off(&self) {
        self.note().inspect(|lock| note_end(*lock, &self.path, State::Off));
    }

    /// The directory of the AOF; `None` if it is off.
    pub fn aof_home(&self) -> Option<&Path> {
        self.home.as_ref().map(|home| home.directory.as_path())
    }

    fn note(&self) -> Option<&R::File> {
        self.home.as_ref()?.note.as_ref()
    }

    /// Records that a new AOF contains the data. So the present RDB file may be replaced.
    pub fn note_aof_begun(&self) {
        self.write_note(&[self.fingerprint]);
    }

    /// Writes the note. `possible` are the files of which one is this node's RDB file.
    fn write_note(&self, possible: &[Option<Fingerprint>]) {
        let Some(note) = self.note() else { return };
        let others = self.others.iter().map(|fingerprint| Some(*fingerprint));
        Note::new(&self.path, possible.iter().copied().chain(others)).write(note);
    }
}

/// Locks an AOF for this process. Fails if another server uses it, or if it cannot be created.
fn lock<R: Runtime>(config: &Config, directory: &Path) -> io::Result<Option<R::File>> {
    let path = lock_path(config, directory);
    R::create_directory(directory)
        .map_err(|e| about(&e, "Can't open or create append-only dir", directory))?;
    match R::open_locked(&path) {
        Ok(file) => Ok(Some(file)),
        Err(e) if e.kind() == io::ErrorKind::WouldBlock => {
            let (directory, name) = (directory.display(), &config.appendfilename);
            let text = format!(
                "Another server is using the AOF {name} in {directory}. Give each server its own dir or \
                 appendfilename."
            );
            Err(io::Error::new(e.kind(), text))
        }
        // There is no AOF yet, and none can be created there.
        Err(e) if !is_there::<R>(&path) && !is_there::<R>(&manifest_path(config, directory)) => {
            Err(about(&e, "Can't create files in", directory))
        }
        Err(e) => {
            warn!("Can't lock {}: {}", path.display(), error_text(&e));
            Ok(None)
        }
    }
}

fn is_there<R: Runtime>(path: &Path) -> bool {
    !matches!(R::open(path, OpenMode::Read), Err(e) if e.kind() == io::ErrorKind::NotFound)
}

/// Adds to an error what could not be done, and where.
fn about(error: &io::Error, what: &str, path: &Path) -> io::Error {
    io::Error::new(error.kind(), format!("{what} {}: {}", path.display(), error_text(error)))
}

/// Warns if there is an AOF with data that is not loaded because `appendonly` is off.
fn tell_of_aof<R: Runtime>(config: &Config) {
    let directory = aof_directory(config);
    let Ok(manifest) = read_manifest::<R>(config, &directory) else { return };
    let bytes = |name: &str| {
        let opened = R::open(&directory.join(name), OpenMode::Read);
        opened.and_then(|file| file.length()).unwrap_or(0)
    };
    let total: u64 = manifest.base.iter().chain(&manifest.increments).map(|entry| bytes(&entry.name)).sum();
    if total > 0 {
        warn!(
            "The AOF {} in {} has {total} bytes, but is not loaded because appendonly is off. To load it, \
             restart with appendonly yes. CONFIG SET appendonly yes replaces it with the data in memory.",
            config.appendfilename, config.appenddirname
        );
    }
}

impl<R: Runtime> Owned<R> {
    /// Whether an RDB file must not be replaced: it is foreign, and the data is safe in the AOF. The log
    /// reports each foreign file once.
    pub(super) fn protects(&mut self, path: &Path, engine: &Engine) -> bool {
        if !engine.aof.policy.is_in_force() || self.path != path {
            return false;
        }
        let Ok(Some(there)) = Fingerprint::at::<R>(path) else { return false };
        if self.fingerprint == Some(there) {
            return false;
        }
        if self.reported.replace(there) != Some(there) {
            let (name, directory) = (path.display(), &engine.config.appenddirname);
            warn!(
                "{name} was not created or loaded by this server, so it is not overwritten and no RDB file is \
                 saved. The data is in the AOF. To load {name}, stop the server, move {directory} away and \
                 start the server again. To save an RDB file, move {name} away."
            );
        }
        true
    }

    /// Records a new RDB file as this node's before it replaces the old one. The record is durable after the
    /// returned sync. There is none without an active AOF, because the next start reads the RDB file.
    pub(super) fn claim(
        &self,
        new: Fingerprint,
        engine: &Engine,
    ) -> Option<impl Future<Output = io::Result<u64>> + 'static> {
        let note = self.note().filter(|_| engine.aof.policy.is_in_force())?;
        // If the node crashes before the rename, the old file is still its own. So the note contains both.
        self.write_note(&[self.fingerprint, Some(new)]);
        Some(note.sync())
    }

    /// Renames the new file to its final path.
    pub(super) fn replace(&mut self, path: &Path, new: Fingerprint, temporary: &Path) -> io::Result<()> {
        let is_usual = self.path == path;
        let there = Fingerprint::at::<R>(path).unwrap_or(self.fingerprint);
        if is_usual && there.is_some() && there != self.fingerprint {
            self.move_away(path, there);
        }
        R::rename(temporary, path)?;
        if is_usual {
            self.fingerprint = Some(new);
        } else {
            self.others.insert(0, new);
            self.others.truncate(OTHERS_MAX);
        }
        Ok(())
    }

    /// Renames a foreign file before it is replaced. That happens without an active AOF, when the data must
    /// be saved.
    fn move_away(&mut self, path: &Path, there: Option<Fingerprint>) {
        let ends = there.map_or(0, |fingerprint| fingerprint.ends);
        let kept = PathBuf::from(format!("{}.{ends:016x}", path.display()));
        let name = path.display();
        if std::mem::replace(&mut self.has_moved, true) {
            warn!("Another server also writes to {name}. Give each server its own dir or dbfilename.");
        } else if let Err(e) = R::rename(path, &kept) {
            warn!("{name} was not created or loaded by this server, and can't be renamed to keep it: {e}");
        } else {
            warn!("{name} was not created or loaded by this server. It is kept as {}.", kept.display());
        }
    }
}
