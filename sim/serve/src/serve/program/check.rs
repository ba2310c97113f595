//! The user's own assertion, which runs against the healed deployment. The program can leave files for it in a folder
//! of the run, since several runs may be under way.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

/// The folders that exist, and the number of those that were ever tried.
static FOLDERS: Mutex<(Vec<PathBuf>, u64)> = Mutex::new((Vec::new(), 0));

/// The command of `--check`, for one run.
#[derive(Debug)]
pub struct Check {
    pub(super) words: Vec<String>,
    pub(super) folder: Folder,
}

/// A new, empty folder, which is removed with its files when this is dropped.
#[derive(Debug)]
pub(super) struct Folder(pub PathBuf);

impl Check {
    /// `command` is for the shell.
    pub fn new(command: &str) -> Result<Check, String> {
        Ok(Check { words: ["sh", "-c", command].map(String::from).into(), folder: Folder::create()? })
    }
}

impl Folder {
    fn create() -> Result<Folder, String> {
        let (all, count) = &mut *FOLDERS.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            *count += 1;
            let path = std::env::temp_dir().join(format!("seawall-sim-{}-{count}", std::process::id()));
            match DirBuilder::new().mode(0o700).create(&path) {
                Ok(()) => {
                    all.push(path.clone());
                    return Ok(Folder(path));
                }
                Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(format!("--check needs a folder: {}: {error}", path.display())),
            }
        }
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        _ = std::fs::remove_dir_all(&self.0);
        FOLDERS.lock().unwrap_or_else(PoisonError::into_inner).0.retain(|path| *path != self.0);
    }
}

/// Removes the folders of the runs that are under way. Call it before the process exits for a signal.
pub fn remove_folders() {
    let folders = FOLDERS.lock().unwrap_or_else(PoisonError::into_inner);
    folders.0.iter().for_each(|path| _ = std::fs::remove_dir_all(path));
}
