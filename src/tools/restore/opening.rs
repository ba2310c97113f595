//! Opens the sources at any location. Those in a pipe, an archive or S3 are first copied into temporary files.

use std::fs::File;
use std::path::Path;

use super::input::Input;
use super::source::{self, Source};
use super::whole;
use crate::backup::description::NAME;
use crate::storage::archive::{self, Received};
use crate::storage::spool::{self, Files};
use crate::storage::{Location, s3};

pub fn open(location: &Location) -> Result<Vec<Source>, String> {
    match location {
        Location::Path(path) => of_path(path),
        Location::S3(prefix) => of_prefix(prefix),
        Location::Pipe => match archive::receive()? {
            Received::Archive(files) => of_archive(Path::new(""), &files),
            Received::Plain(file) => Ok(vec![of_one(file, "the pipe")?]),
        },
    }
}

fn of_path(path: &Path) -> Result<Vec<Source>, String> {
    if path.is_file() && File::open(path).is_ok_and(archive::is_archive) {
        let file = File::open(path).map_err(|e| e.to_string())?;
        return of_archive(path, &archive::unpack(file)?);
    }
    let found = whole::expanded(path)?.iter().map(|it| source::find(it)).collect::<Result<Vec<_>, _>>()?;
    Ok(found.into_iter().flatten().collect())
}

fn of_one(file: File, name: &str) -> Result<Source, String> {
    let input = Input::of(file, Path::new(name), false)?;
    Ok(Source { outdated: source::unnamed_base(&input), ..source::of_file(input)? })
}

fn of_prefix(prefix: &s3::Prefix) -> Result<Vec<Source>, String> {
    let url = prefix.url();
    let open = |name: &str| Input::of(prefix.download(name)?, &Path::new(&url).join(name), true);
    match open(NAME) {
        Err(_) if url.ends_with(".rdb") => {
            Ok(vec![Source { share: share_of(prefix), ..of_one(prefix.download("")?, &url)? }])
        }
        description => source::of_description(&description?, open),
    }
}

/// By the description beside an object.
fn share_of(object: &s3::Prefix) -> Option<whole::Share> {
    let description = Input::of(object.download_beside(NAME).ok()?, Path::new(NAME), false).ok()?;
    whole::share_in_description(&description.text().ok()?, Path::new(&object.url()))
}

fn of_archive(path: &Path, files: &Files) -> Result<Vec<Source>, String> {
    let open = |name: &str| {
        let missing = || format!("The archive has no complete backup: {} is missing.", name.escape_debug());
        let (_, file) = files.iter().find(|(it, _)| it == name).ok_or_else(missing)?;
        Input::of(file.try_clone().map_err(spool::failure)?, &path.join(name), true)
    };
    source::of_description(&open(NAME)?, open)
}
