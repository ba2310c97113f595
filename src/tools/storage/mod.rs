//! Where backups are kept: a directory, a pipe, or S3.
//!
//! | file | what it does |
//! |---|---|
//! | `target` | writes all files of a backup to any of these, or none |
//! | `directory`, `archive`, `s3` | a new directory, a tar archive in a pipe, objects with one prefix |
//! | `mode` | who may read the files |
//! | `spool` | temporary files for what is sent or received |
//! | `signals` | cleans up when the tool is interrupted |
//! | `terminal` | results, notes and progress |

pub mod archive;
pub mod directory;
pub mod mode;
pub mod s3;
pub mod signals;
pub mod spool;
pub mod target;
pub mod terminal;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

pub enum Location {
    Path(PathBuf),
    /// Standard input or output.
    Pipe,
    S3(Arc<s3::Prefix>),
}

impl Location {
    /// Reads an argument. It sends no request.
    pub fn of(argument: &Path, options: &s3::Options) -> Result<Location, String> {
        let text = argument.to_string_lossy();
        match text.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("s3") => {
                s3::Prefix::new(rest, options).map(|prefix| Location::S3(Arc::new(prefix)))
            }
            // It is not repeated, since a URL can hold a password.
            _ if is_like_url(&text) && !argument.exists() => {
                Err("A backup must be a local path, '-' or s3://BUCKET/PREFIX. Nothing was changed.".into())
            }
            _ if text == "-" => Ok(Location::Pipe),
            _ => Ok(Location::Path(argument.to_owned())),
        }
    }

    /// For messages.
    pub fn name(&self) -> String {
        match self {
            Location::Path(path) => terminal::shown(path),
            Location::Pipe => "the pipe".into(),
            Location::S3(prefix) => terminal::shown(prefix.url()),
        }
    }
}

/// Also a mistyped URL, such as `s3:/bucket`, must not become a local directory. `./s3:` names one.
fn is_like_url(text: &str) -> bool {
    let has_scheme =
        text.split_once(":/").is_some_and(|it| it.0.chars().all(|it| it.is_ascii_alphanumeric()));
    has_scheme || text.contains("://") || ["s3:", "s3//"].iter().any(|it| text.to_lowercase().starts_with(it))
}

/// A cleanup must also run after another thread has panicked.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
