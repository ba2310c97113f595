//! A directory that gets all of its files or none.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use super::mode::FileMode;
use super::signals::{Cleanup, uninterrupted};
use super::terminal::shown;
use super::{is_like_url, lock};
use crate::platform;

/// The beginning of the name of a file that is not complete.
pub const TEMPORARY: &str = "temp-";

/// Files have temporary names until they are published. A signal or an earlier drop removes them.
pub struct NewDirectory {
    path: PathBuf,
    mode: FileMode,
    made: Arc<Mutex<Made>>,
    cleanup: Option<Cleanup>,
}

#[derive(Default)]
struct Made {
    /// The directories of the path that did not exist before, the deepest first.
    directories: Vec<PathBuf>,
    /// The files by their final names, in the order of their creation.
    files: Vec<(String, File)>,
}

impl Made {
    /// What cannot be removed stays. The error that has led here matters more.
    fn remove(&mut self, path: &Path) {
        for (name, _) in self.files.drain(..).rev() {
            let _ = fs::remove_file(temporary(path, &name)).or_else(|_| fs::remove_file(path.join(name)));
        }
        self.directories.drain(..).for_each(|directory| drop(fs::remove_dir(directory)));
    }
}

fn temporary(directory: &Path, name: &str) -> PathBuf {
    directory.join(format!("{TEMPORARY}{name}"))
}

/// Whether a run that was killed has left this file. One that still runs holds its lock.
fn is_leftover(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()?.strip_prefix(TEMPORARY)).unwrap_or_default();
    let number = name.strip_prefix("shard-").and_then(|rest| rest.strip_suffix(".rdb")?.parse::<u16>().ok());
    let is_ours = number.is_some() || name == "dump.rdb" || name == "backup.json";
    is_ours && path.is_file() && File::open(path).is_ok_and(|file| file.try_lock().is_ok())
}

impl NewDirectory {
    /// Fails unless the directory is missing or empty. `lost+found` and leftovers do not count.
    pub fn check(path: &Path) -> Result<(), String> {
        check_local(path)?;
        let mut entries = match fs::read_dir(path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => return check_missing(path),
            entries => entries.map_err(|e| format!("Cannot use {}: {e}", shown(path)))?.flatten(),
        };
        entries.find(|entry| entry.file_name() != "lost+found" && !is_leftover(&entry.path())).map_or(
            Ok(()),
            |entry| {
                let (path, name) = (shown(path), shown(entry.file_name()));
                let cause =
                    if name.starts_with(TEMPORARY) { ", from a run that has not completed" } else { "" };
                Err(format!(
                    "{path} is not empty: it has {name}{cause}. Name a new directory. Nothing was changed."
                ))
            },
        )
    }

    pub fn create(path: &Path, mode: FileMode) -> Result<NewDirectory, String> {
        NewDirectory::check(path)?;
        let entries = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
        entries.filter(|it| is_leftover(it)).for_each(|it| drop(fs::remove_file(it)));
        let directory = NewDirectory::at(path.to_owned(), mode);
        let new = Vec::from_iter(missing(path));
        uninterrupted(|| new.iter().rev().try_for_each(|it| mode.create_directory(it)))
            .map_err(|e| format!("Cannot create {}: {e}", shown(path)))?;
        Ok(directory)
    }

    fn at(path: PathBuf, mode: FileMode) -> NewDirectory {
        let directories = missing(&path).map(Path::to_owned).collect();
        let made = Arc::new(Mutex::new(Made { directories, files: Vec::new() }));
        let (home, shared) = (path.clone(), made.clone());
        let cleanup = Cleanup::new(move || {
            lock(&shared).remove(&home);
            format!("Nothing is left in {}.", shown(&home))
        });
        NewDirectory { path, mode, made, cleanup: Some(cleanup) }
    }

    /// The message for an error while one of its files is written.
    pub fn failure(&self, error: io::Error) -> String {
        format!("Cannot write to {}: {error}", shown(&self.path))
    }

    /// Creates a file that gets this name when it is published.
    pub fn file(&self, name: &str) -> Result<File, String> {
        let create = || {
            let file = self.mode.create_file(&temporary(&self.path, name))?;
            // On a file system without locks, nothing counts as a leftover.
            let (_, other) = (file.try_lock(), file.try_clone());
            lock(&self.made).files.push((name.to_owned(), file));
            other
        };
        uninterrupted(create).map_err(|e| self.failure(e))
    }

    /// Makes the files durable under their names, one after the other.
    pub fn publish(mut self) -> Result<(), String> {
        uninterrupted(|| {
            self.rename_all(&lock(&self.made)).map_err(|e| self.failure(e))?;
            (self.made, self.cleanup) = Default::default();
            Ok(())
        })
    }

    fn rename_all(&self, made: &Made) -> io::Result<()> {
        made.files.iter().for_each(|(_, file)| self.mode.apply(file));
        made.files.iter().try_for_each(|(_, file)| platform::sync(file))?;
        for (name, _) in &made.files {
            // A server may have been started in the directory meanwhile.
            if self.path.join(name).exists() {
                return Err(io::Error::other(format!("another program has written {name} there")));
            }
            fs::rename(temporary(&self.path, name), self.path.join(name))?;
            sync_directory(&self.path)?;
        }
        made.directories.iter().try_for_each(|directory| sync_directory(&directory.join("..")))
    }
}

/// These would name local files, which nobody means by them.
fn check_local(path: &Path) -> Result<(), String> {
    match path == Path::new("-") || is_like_url(&path.to_string_lossy()) {
        // It is not repeated, since a URL can hold a password.
        true => {
            Err("The directory must be a local path, and neither a URL nor '-'. Nothing was changed.".into())
        }
        false => Ok(()),
    }
}

/// The directories of a path that do not exist, the deepest first.
fn missing(path: &Path) -> impl Iterator<Item = &Path> {
    path.ancestors().take_while(|it| !it.as_os_str().is_empty() && !it.exists())
}

/// Once `new` is created, `old/new/..` is a directory that was not checked.
fn check_missing(path: &Path) -> Result<(), String> {
    match missing(path).any(|it| it.ends_with("..")) {
        true => Err(format!("Cannot use {}: '..' follows a directory that does not exist.", shown(path))),
        false => Ok(()),
    }
}

/// Some file systems cannot sync a directory. Names are as durable there as they can be.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    match platform::sync(&File::open(path)?) {
        Err(e) if e.kind() == io::ErrorKind::InvalidInput => Ok(()),
        synced => synced,
    }
}

impl Drop for NewDirectory {
    fn drop(&mut self) {
        lock(&self.made).remove(&self.path);
    }
}
