//! The files of a backup while they are written. Nothing passes for a backup until they are published.

use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use super::directory::NewDirectory;
use super::mode::FileMode;
use super::spool::{self, Files};
use super::{Location, archive, s3};

/// How the files of a backup are stored.
#[derive(clap::Args)]
#[group(id = "target-options")]
pub struct Options {
    /// The mode of the files in a directory or an archive. By default the umask decides, but a file with shared users gets 0600
    #[arg(long, value_name = "MODE")]
    file_mode: Option<FileMode>,
    #[command(flatten)]
    objects: s3::ObjectOptions,
}

pub enum Target {
    Directory(NewDirectory),
    Pipe(Files, FileMode),
    S3(Files, Arc<s3::Prefix>, s3::ObjectOptions),
}

impl Target {
    /// Fails if a backup cannot go there, before a server has made a snapshot.
    pub fn check(location: &Location, options: &Options) -> Result<(), String> {
        options.objects.check(matches!(location, Location::S3(_)))?;
        match location {
            Location::Path(path) => NewDirectory::check(path),
            Location::Pipe if io::stdout().is_terminal() => {
                Err("The target '-' is standard output, which is a terminal. Redirect it.".into())
            }
            Location::Pipe => Ok(()),
            Location::S3(prefix) => prefix.check_empty(),
        }
    }

    pub fn create(location: &Location, options: &Options) -> Result<Target, String> {
        match location {
            Location::Path(path) => {
                NewDirectory::create(path, options.file_mode.unwrap_or_default()).map(Target::Directory)
            }
            Location::Pipe => Ok(Target::Pipe(Files::new(), options.file_mode.unwrap_or_default())),
            Location::S3(prefix) => Ok(Target::S3(Files::new(), prefix.clone(), options.objects.clone())),
        }
    }

    /// Write to it at given positions only: its cursor must stay at the beginning.
    pub fn file(&mut self, name: &str) -> Result<File, String> {
        match self {
            Target::Directory(directory) => directory.file(name),
            Target::Pipe(files, _) | Target::S3(files, ..) => {
                let file = spool::file()?;
                files.push((name.into(), file.try_clone().map_err(spool::failure)?));
                Ok(file)
            }
        }
    }

    pub fn write(&mut self, name: &str, content: &[u8]) -> Result<(), String> {
        self.file(name)?.write_all_at(content, 0).map_err(|e| self.failure(e))
    }

    /// The message for an error while one of its files is written.
    pub fn failure(&self, error: io::Error) -> String {
        match self {
            Target::Directory(directory) => directory.failure(error),
            Target::Pipe(..) | Target::S3(..) => spool::failure(error),
        }
    }

    /// Stores the files in the order of their creation.
    pub fn publish(self) -> Result<(), String> {
        match self {
            Target::Directory(directory) => directory.publish(),
            Target::Pipe(files, mode) => archive::send(&files, mode)
                .map_err(|e| format!("Cannot write to the pipe: {e}. There is no backup.")),
            Target::S3(files, prefix, options) => s3::upload(prefix, &files, &options),
        }
    }
}
