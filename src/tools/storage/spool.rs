//! Temporary files without a name, which vanish however the tool ends.
//!
//! With them a slow upload holds up no server and can be repeated, and a download can be checked before it is used.

use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::OpenOptionsExt;

use super::terminal::shown;

/// Files with the names that they have in a backup. The one that marks it as complete is the last.
pub type Files = Vec<(String, File)>;

pub fn random_name() -> String {
    format!("seawall-{:016x}", RandomState::new().hash_one(()))
}

pub fn file() -> Result<File, String> {
    let path = std::env::temp_dir().join(random_name());
    let opened = File::options().read(true).write(true).create_new(true).mode(0o600).open(&path);
    opened.and_then(|file| fs::remove_file(&path).map(|()| file)).map_err(failure)
}

pub fn failure(error: io::Error) -> String {
    let directory = shown(std::env::temp_dir());
    format!(
        "Cannot use a temporary file in {directory}: {error}. Set TMPDIR to a directory with room for the backup."
    )
}

pub fn is_full(error: &io::Error) -> bool {
    use io::ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge)
}
