//! A backup in a pipe is a tar archive of the files that its directory would have.

use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Read, Write};
use std::os::fd::AsFd;

use super::mode::FileMode;
use super::spool::{self, Files};
use super::terminal::shown;
use crate::platform;

const HEADER_BYTES: u64 = 512;
const MAGIC_AT: usize = 257;
const BUFFER_BYTES: usize = 256 << 10;
/// One for each node that a search can find, and the description.
const FILES_MAX: usize = 2001;

pub enum Received {
    Archive(Files),
    /// Anything else, such as an RDB file.
    Plain(File),
}

/// Writes to standard output, and syncs that if it is a file.
pub fn send(files: &Files, mode: FileMode) -> io::Result<()> {
    let output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let mut archive = tar::Builder::new(BufWriter::with_capacity(BUFFER_BYTES, &output));
    for (name, file) in files {
        let mut header = tar::Header::new_gnu();
        header.set_metadata(&file.metadata()?);
        mode.bits().into_iter().for_each(|bits| header.set_mode(bits));
        archive.append_data(&mut header, name, file)?;
    }
    archive.into_inner()?.flush()?;
    if output.metadata()?.is_file() { platform::sync(&output) } else { Ok(()) }
}

pub fn receive() -> Result<Received, String> {
    if io::stdin().is_terminal() {
        return Err("The source '-' is standard input, which is a terminal. Pipe a backup into it.".into());
    }
    let mut input = io::stdin().lock();
    let head = head_of(&mut input).map_err(failure)?;
    let whole = head.as_slice().chain(input);
    if is_archive(&head[..]) {
        unpack(whole).map(Received::Archive)
    } else {
        spooled(whole).map(Received::Plain)
    }
}

fn head_of(input: impl Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    input.take(HEADER_BYTES).read_to_end(&mut head).map(|_| head)
}

/// It reads the first header.
pub fn is_archive(input: impl Read) -> bool {
    let head = head_of(input).unwrap_or_default();
    matches!(head.get(MAGIC_AT..MAGIC_AT + 8), Some(b"ustar  \0" | b"ustar\x0000"))
}

/// Directories in the names are dropped, and no name is used as a path.
pub fn unpack(input: impl Read) -> Result<Files, String> {
    let (mut archive, mut files) = (tar::Archive::new(input), Files::new());
    for entry in archive.entries().map_err(failure)? {
        let entry = entry.map_err(failure)?;
        if entry.header().entry_type().is_file() {
            let name = shown(entry.path().map_err(failure)?.file_name().unwrap_or_default());
            check_next(&files, &name)?;
            files.push((name, spooled(entry)?));
        }
    }
    // The writer would fail if its padding were not read.
    let more = io::BufReader::new(archive.into_inner()).bytes().find(|it| !matches!(it, Ok(0)));
    match more.transpose().map_err(failure)? {
        Some(_) => {
            Err("More data follow the end of the archive. Name each backup as a file of its own.".into())
        }
        None => Ok(files),
    }
}

fn check_next(files: &Files, name: &str) -> Result<(), String> {
    match files.iter().any(|(other, _)| other == name) {
        true => Err(format!("The archive has {name} twice. Unpack it, and name one backup.")),
        false if files.len() == FILES_MAX => Err(format!("The archive has more than {FILES_MAX} files.")),
        false => Ok(()),
    }
}

fn spooled(mut input: impl Read) -> Result<File, String> {
    let mut file = spool::file()?;
    io::copy(&mut input, &mut file).map(|_| file).map_err(failure)
}

fn failure(error: io::Error) -> String {
    match spool::is_full(&error) {
        true => spool::failure(error),
        false => format!("The backup is incomplete or damaged: {}.", shown(error.to_string())),
    }
}
