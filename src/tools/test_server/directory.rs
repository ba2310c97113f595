//! The temporary directory of a deployment.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

/// Only this user can enter it. It is removed when this is dropped.
pub struct Directory(PathBuf);

impl Directory {
    pub fn new() -> Result<Directory, String> {
        let parent = std::env::temp_dir();
        let about = |e| format!("Cannot make a directory in {}: {e}", parent.display());
        let mut number = std::process::id();
        loop {
            let path = std::path::absolute(parent.join(format!("seawall-test-{number}"))).map_err(about)?;
            match DirBuilder::new().mode(0o700).create(&path) {
                Err(e) if e.kind() == io::ErrorKind::AlreadyExists => number += 1,
                made => return made.map(|()| Directory(path)).map_err(about),
            }
        }
    }

    /// The folder of the process with this index.
    pub fn folder(&self, index: usize) -> PathBuf {
        self.0.join(index.to_string())
    }

    /// An empty folder for the process with this index. The last process that had it must have ended.
    pub fn new_folder(&self, index: usize) -> io::Result<PathBuf> {
        let path = self.folder(index);
        if path.exists() {
            fs::remove_dir_all(&path)?;
        }
        // A cleaner of temporary files may have removed the whole directory during a long run.
        DirBuilder::new().mode(0o700).recursive(true).create(&path).map(|()| path)
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
