//! Where backups are kept: a directory, a pipe, or S3.
//!
//! | file | what it does |
//! |---|---|
//! | `target` | writes all files of a backup to any of these, or none |
//! | `directory`, `archive`, `s3` | a new directory, a tar archive in a pipe, objects with one prefix |
//! | `spool` | temporary files for what is sent or received |
//! | `signals` | cleans up when the tool is interrupted |
//! | `terminal` | results, notes and progress |

pub mod archive;
pub mod directory;
pub mod s3;
pub mod signals;
pub mod spool;
pub mod target;
pub mod terminal;

use std::path::{Path, PathBuf};
use std::sync::Arc;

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
            Some(_) => {
                Err("A backup must be a local path, '-' or s3://BUCKET/PREFIX. Nothing was changed.".into())
            }
            None if text == "-" => Ok(Location::Pipe),
            None => Ok(Location::Path(argument.to_owned())),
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
