//! Reads one file of a source: RDB data, commands, or one after the other.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::{self, File};
use std::ops::ControlFlow;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use seawall_data::persistence::aof::{AtomicBatch, Next, Reader, Torn};
use seawall_data::persistence::rdb::{Loader, MAGIC, Part};

use crate::backup::description::checksum;
use crate::backup::snapshot::limits;
use crate::indexes::files;
use crate::storage::terminal::{Progress, shown};

const CHUNK_BYTES: usize = 256 << 10;
/// A larger file is neither a manifest nor a description.
const TEXT_BYTES_MAX: u64 = 64 << 20;

/// What a reader's callback returns: whether it wants more.
pub type Wanted = Result<ControlFlow<()>, String>;
pub const MORE: Wanted = Ok(ControlFlow::Continue(()));
pub const ENOUGH: Wanted = Ok(ControlFlow::Break(()));

/// An open file, as long as it was when it was opened. A running server may append to it, or remove it.
pub struct Input {
    pub path: PathBuf,
    file: File,
    pub bytes: u64,
    /// Its first bytes.
    pub head: Vec<u8>,
    /// Whether it is the data of one moment, and not a sequence of writes.
    pub is_snapshot: bool,
    /// Its time in the file system, in Unix seconds and nanoseconds.
    pub modified: (i64, i64),
    /// The module types whose auxiliary data were passed over.
    pub skipped_modules: RefCell<BTreeSet<String>>,
    /// The definitions of search that cannot be read, each with the reason.
    pub lost_indexes: RefCell<BTreeSet<String>>,
    /// Why its commands cannot be applied without a module, once that has turned out.
    pub needs_module: RefCell<Option<String>>,
}

pub fn read_text(path: &Path) -> Result<Vec<u8>, String> {
    Input::open(path, false)?.text()
}

impl Input {
    pub fn open(path: &Path, is_snapshot: bool) -> Result<Input, String> {
        let about = |e: std::io::Error| format!("Cannot read {}: {e}", shown(path));
        if !fs::metadata(path).map_err(about)?.is_file() {
            return Err(format!("{} is not a regular file. For a pipe, name '-'.", shown(path)));
        }
        Input::of(File::open(path).map_err(about)?, path, is_snapshot)
    }

    /// `path` only names the file.
    pub fn of(file: File, path: &Path, is_snapshot: bool) -> Result<Input, String> {
        let about = |e: std::io::Error| format!("Cannot read {}: {e}", shown(path));
        let found = file.metadata().map_err(about)?;
        let (bytes, modified) = (found.len(), (found.mtime(), found.mtime_nsec()));
        let mut head = vec![0; bytes.min(8) as usize];
        file.read_exact_at(&mut head, 0).map_err(about)?;
        Ok(Input {
            path: path.to_owned(),
            file,
            bytes,
            head,
            is_snapshot,
            modified,
            skipped_modules: RefCell::default(),
            lost_indexes: RefCell::default(),
            needs_module: RefCell::default(),
        })
    }

    pub fn name(&self) -> String {
        shown(&self.path)
    }

    /// All of a small file.
    pub fn text(&self) -> Result<Vec<u8>, String> {
        if self.bytes > TEXT_BYTES_MAX {
            return Err(self.damaged("it is too large for a list of files"));
        }
        let mut text = vec![0; self.bytes as usize];
        self.file.read_exact_at(&mut text, 0).map(|()| text).map_err(|e| self.damaged(e))
    }

    /// Whether a base has a key, or a command in place of one.
    pub fn has_data(&self, progress: &Progress) -> Result<bool, String> {
        let mut has_data = false;
        let mut note = |is_data| {
            has_data = is_data;
            if is_data { ENOUGH } else { MORE }
        };
        match self.has_rdb() {
            true => _ = self.read_rdb(progress, |part| note(matches!(part, Part::Entry { .. })))?,
            false => _ = self.read_commands(0, progress, |_| note(true))?,
        }
        Ok(has_data)
    }

    /// Whether it begins with RDB data.
    pub fn has_rdb(&self) -> bool {
        MAGIC.iter().any(|magic| self.head.starts_with(magic))
    }

    /// Whether it has commands, or may have some after its RDB data.
    pub fn has_commands(&self) -> bool {
        !(self.is_snapshot && self.has_rdb())
    }

    pub fn damaged(&self, why: impl Display) -> String {
        format!("{} cannot be restored: {why}.", shown(&self.path))
    }

    /// The next bytes. They are empty at the end.
    fn chunk<'a>(&self, at: u64, buffer: &'a mut [u8], progress: &Progress) -> Result<&'a [u8], String> {
        let length = self.bytes.saturating_sub(at).min(buffer.len() as u64) as usize;
        let chunk = &mut buffer[..length];
        self.file.read_exact_at(chunk, at).map_err(|e| format!("Cannot read {}: {e}", shown(&self.path)))?;
        progress.advance(length as u64);
        Ok(chunk)
    }

    /// Gives `each` the bytes before a position, in pieces.
    pub fn read_head(
        &self,
        end: u64,
        progress: &Progress,
        mut each: impl FnMut(&[u8]) -> Result<(), String>,
    ) -> Result<(), String> {
        let mut buffer = vec![0; CHUNK_BYTES];
        (0..end).step_by(CHUNK_BYTES).try_for_each(|at| {
            let length = (end - at).min(CHUNK_BYTES as u64) as usize;
            each(self.chunk(at, &mut buffer[..length], progress)?)
        })
    }

    /// A server would load only the first of several files that were joined. Returns the position.
    fn end_rdb(&self, loader: &mut Loader, progress: &Progress) -> Result<u64, String> {
        self.skipped_modules.borrow_mut().extend(loader.take_skipped_modules());
        let position = loader.position();
        match self.chunk(position, &mut [0; 5], progress)? {
            b"REDIS" | b"VALKE" => {
                Err(self.damaged("a second snapshot follows the first. Name each as a file of its own"))
            }
            [b'*', b'1'..=b'9', ..] | [b'#', b'T', b'S', ..] if self.is_snapshot => {
                Err(self.damaged("commands follow its snapshot. Give it a name that ends in .aof"))
            }
            _ => Ok(position),
        }
    }

    fn note_unsupported(&self, part: &Part<'_>) {
        if let Part::Aux { name, value } = part {
            self.lost_indexes.borrow_mut().extend(files::unsupported(name, value));
        }
    }

    /// The checksum as backup.json has it.
    pub fn checksum(&self, progress: &Progress) -> Result<String, String> {
        checksum(&self.file, |bytes| progress.advance(bytes)).map_err(|e| self.damaged(e))
    }

    /// Reads the RDB data, if there are any. Returns the position up to which it has read.
    pub fn read_rdb(&self, progress: &Progress, each: impl FnMut(Part<'_>) -> Wanted) -> Result<u64, String> {
        self.read_rdb_keeping(&[], progress, each)
    }

    /// [`Input::read_rdb`] with the auxiliary data of these module types, beside those of search.
    pub fn read_rdb_keeping(
        &self,
        modules: &'static [&'static str],
        progress: &Progress,
        mut each: impl FnMut(Part<'_>) -> Wanted,
    ) -> Result<u64, String> {
        if !self.has_rdb() {
            return Ok(0);
        }
        let (mut loader, mut buffer, mut fed) = (
            Loader::new(limits(), self.bytes, true)
                .with_commands()
                .keeping_modules(files::AUX_TYPES)
                .keeping_modules(modules),
            vec![0; CHUNK_BYTES],
            0,
        );
        loop {
            match loader.next().map_err(|broken| self.damaged(broken))? {
                Some(Part::End) => return self.end_rdb(&mut loader, progress),
                Some(part) => {
                    self.note_unsupported(&part);
                    if each(part)?.is_break() {
                        return Ok(loader.position());
                    }
                }
                None if fed == self.bytes => return Err(self.damaged("it ends too early")),
                None => {
                    let chunk = self.chunk(fed, &mut buffer, progress)?;
                    loader.feed(chunk);
                    fed += chunk.len() as u64;
                }
            }
        }
    }

    /// Reads the commands from a position on. Returns the incomplete end, if it has met one.
    pub fn read_commands(
        &self,
        from: u64,
        progress: &Progress,
        mut each: impl FnMut(AtomicBatch<'_>) -> Wanted,
    ) -> Result<Option<Torn>, String> {
        let (mut reader, mut buffer) = (Reader::new(from, self.bytes), vec![0; CHUNK_BYTES]);
        loop {
            match reader.next().map_err(|corrupt| self.damaged(corrupt))? {
                Next::Batch(batch) if each(batch)?.is_continue() => {}
                Next::Batch(_) | Next::End | Next::Later { .. } => return Ok(None),
                Next::Torn(torn) => return Ok(Some(torn)),
                Next::More => match self.chunk(reader.fed(), &mut buffer, progress)? {
                    [] => reader.end(),
                    chunk => reader.feed(chunk),
                },
            }
        }
    }
}

/// Modules write such data even if they were never used.
pub fn module_text(name: &str) -> String {
    format!("Left out: what belongs to no key (auxiliary data of the module type {name}).")
}
