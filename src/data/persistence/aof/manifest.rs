//! The manifest: which files make up the AOF, and in which order. The format is that of Redis 7.
//!
//! ```text
//! file appendonly.aof.2.base.rdb seq 2 type b      at most one base, first
//! file appendonly.aof.1.incr.aof seq 1 type h      history: no longer needed, to be removed
//! file appendonly.aof.2.incr.aof seq 2 type i      increments in rising order; the last one is written to
//! ```
//!
//! The data is the base, followed by each increment in order. A manifest is always replaced as a whole. So
//! one with an error was damaged, and is refused.

use std::fmt;

use seawall_base::text::number::{parse_i64, write_i64};
use seawall_base::text::quote::{split_args, write_quoted};

use super::kept::Kept;

/// Maximum length of a line, including its end.
const LINE_BYTES_MAX: usize = 1024;
const TOO_LONG: &str = "The AOF manifest file contains too long line";

/// The largest accepted sequence number. It leaves space for following ones.
const SEQUENCE_MAX: i64 = i64::MAX / 2;

/// The format of a base.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BaseForm {
    /// An RDB file (`aof-use-rdb-preamble yes`).
    Dump,
    /// Commands.
    Log,
}

/// Makes the names of the AOF's files from `appendfilename`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Names {
    /// The value of `appendfilename`. Before Redis 7, it was the name of the whole AOF, a single file outside
    /// the directory.
    pub file: String,
}

impl Names {
    /// The name of the manifest.
    pub fn manifest(&self) -> String {
        format!("{}.manifest", self.file)
    }

    /// The name of a manifest that is not in force yet.
    pub fn temporary_manifest(&self) -> String {
        format!("temp-{}.manifest", self.file)
    }

    /// The name of a base.
    pub fn base(&self, sequence: i64, form: BaseForm) -> String {
        let ending = match form {
            BaseForm::Dump => "rdb",
            BaseForm::Log => "aof",
        };
        format!("{}.{sequence}.base.{ending}", self.file)
    }

    /// The name of a base that is being written.
    pub fn temporary_base(&self) -> String {
        format!("temp-{}.base", self.file)
    }

    /// The name of an increment.
    pub fn increment(&self, sequence: i64) -> String {
        format!("{}.{sequence}.incr.aof", self.file)
    }

    /// The name of an increment to a base that is being written, while no AOF is in force.
    pub fn temporary_increment(&self) -> String {
        format!("temp-{}.incr", self.file)
    }

    /// The files in a listing that an interrupted change has left. They can be removed.
    pub fn leftovers<'a>(&self, listing: &'a [String]) -> impl Iterator<Item = &'a String> {
        let ours = [self.temporary_manifest(), self.temporary_base(), self.temporary_increment()];
        listing.iter().filter(move |name| ours.contains(name))
    }

    /// The sequence number in the name of a base or an increment; `None` for other names.
    pub fn sequence(&self, name: &str) -> Option<i64> {
        let middle = name.strip_prefix(&self.file)?.strip_prefix('.')?;
        let (digits, kind) = middle.split_once('.')?;
        matches!(kind, "base.rdb" | "base.aof" | "incr.aof").then(|| parse_i64(digits.as_bytes()))?
    }
}

/// A file of the AOF.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The file's name in the AOF's directory.
    pub name: String,
    /// The sequence number, at least 1. Bases and increments are numbered separately.
    pub sequence: i64,
}

/// The files of an AOF. The last increment is the one that is written to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Manifest {
    /// Makes the names of further files.
    pub names: Names,
    /// The data to which increments are applied; `None` if the AOF begins without data.
    pub base: Option<Entry>,
    /// The increments, by rising sequence number.
    pub increments: Vec<Entry>,
    /// Files that are no longer needed.
    pub history: Vec<Entry>,
    /// Replaced files that are kept, the oldest first. Each base comes before its increments.
    pub kept: Vec<(Entry, Kept)>,
    /// The time in Unix seconds, if the next change is to keep the files that it replaces. This field is not
    /// part of the text.
    pub keeps_at: Option<i64>,
    /// Files that a failed change may have created, and that the manifest on disk may name. This field is not
    /// part of the text. The files must stay, and their sequence numbers must not be reused, until a manifest
    /// without them is durable.
    pub(super) abandoned: Vec<Entry>,
}

/// An error in a manifest.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ManifestError {
    /// Line number, from 1; 0 if there is no line.
    pub line: usize,
    /// The text of the line.
    pub text: String,
    /// What is wrong with the line.
    pub what: &'static str,
}

impl fmt::Display for ManifestError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line > 0 {
            writeln!(formatter, "Reading the manifest file, at line {}", self.line)?;
            writeln!(formatter, ">>> '{}'", self.text.escape_debug())?;
        }
        formatter.write_str(self.what)
    }
}

impl std::error::Error for ManifestError {}

impl Manifest {
    /// A manifest without files.
    pub fn empty(names: Names) -> Manifest {
        Manifest {
            names,
            base: None,
            increments: Vec::new(),
            history: Vec::new(),
            kept: Vec::new(),
            keeps_at: None,
            abandoned: Vec::new(),
        }
    }

    /// Parses a manifest. Lines may contain unknown pairs of words, which later versions can add.
    pub fn parse(names: Names, text: &[u8]) -> Result<Manifest, ManifestError> {
        let mut manifest = Manifest::empty(names);
        if text.is_empty() {
            return Err(ManifestError { line: 0, text: String::new(), what: "Found an empty AOF manifest" });
        }
        for (index, line) in text.split_inclusive(|byte| *byte == b'\n').enumerate() {
            let error = |what| {
                let shown = &line[..line.len().min(LINE_BYTES_MAX)];
                let text = String::from_utf8_lossy(shown).trim().to_owned();
                ManifestError { line: index + 1, text, what }
            };
            manifest.add_line(line).map_err(error)?;
        }
        Ok(manifest)
    }

    fn add_line(&mut self, line: &[u8]) -> Result<(), &'static str> {
        if line.len() > LINE_BYTES_MAX || !line.ends_with(b"\n") {
            // This includes the rest of a line that was cut.
            return Err(TOO_LONG);
        }
        if line.starts_with(b"#") {
            return Ok(());
        }
        let (entry, kind, kept) = read_line(line)?;
        match kind {
            b'b' if self.base.is_some() => return Err("Found duplicate base file information"),
            b'b' => self.base = Some(entry),
            b'h' => match kept {
                Some(kept) => self.kept.push((entry, kept)),
                None => self.history.push(entry),
            },
            b'i' if self.increments.last().is_some_and(|last| entry.sequence <= last.sequence) => {
                return Err("Found a non-monotonic sequence number");
            }
            b'i' => self.increments.push(entry),
            _ => return Err("Unknown AOF file type"),
        }
        Ok(())
    }

    /// The text of the manifest.
    pub fn text(&self) -> Vec<u8> {
        let mut out = Vec::new();
        let history = self.history.iter().map(|entry| (entry, b'h'));
        let increments = self.increments.iter().map(|entry| (entry, b'i'));
        let base = self.base.iter().map(|entry| (entry, b'b'));
        base.chain(history).for_each(|(entry, kind)| write_line(&mut out, entry, kind));
        self.kept.iter().for_each(|(entry, kept)| write_kept(&mut out, entry, kept));
        increments.for_each(|(entry, kind)| write_line(&mut out, entry, kind));
        out
    }

    /// Keeps only files that were replaced after this time, in Unix seconds. The others become history.
    pub fn keeping_after(mut self, seconds: i64) -> Manifest {
        let old = self.kept.extract_if(.., |(_, kept)| kept.replacement.at <= seconds);
        self.history.extend(old.map(|(entry, _)| entry));
        self
    }

    /// Files that are not loaded, and whose names must not be used again.
    pub(super) fn retired(&self) -> impl Iterator<Item = &Entry> {
        self.history.iter().chain(self.kept.iter().map(|(entry, _)| entry)).chain(&self.abandoned)
    }

    /// Whether there are no files to load.
    pub fn is_empty(&self) -> bool {
        self.base.is_none() && self.increments.is_empty()
    }

    /// The files to load, in this order.
    pub fn live(&self) -> impl Iterator<Item = &Entry> {
        self.base.iter().chain(&self.increments)
    }

    /// Whether this file is needed for loading.
    pub fn is_live(&self, name: &str) -> bool {
        self.live().any(|entry| entry.name == name)
    }

    /// The increment that is written to.
    pub fn last_increment(&self) -> Option<&Entry> {
        self.increments.last()
    }

    /// Sequence numbers for the next base and the next increment. They are higher than all known ones.
    pub(super) fn next_sequences(&self) -> (i64, i64) {
        let named = |ending: &str| {
            let taken =
                self.retired().filter(|entry| entry.name.contains(ending)).map(|entry| entry.sequence);
            taken.max().unwrap_or(0)
        };
        let base = self.base.as_ref().map_or(0, |entry| entry.sequence).max(named(".base."));
        let increment = self.last_increment().map_or(0, |entry| entry.sequence).max(named(".incr."));
        (base.saturating_add(1), increment.saturating_add(1))
    }
}

/// Parses a line. Returns its file, the first letter of the file's type, and whether it is kept.
fn read_line(line: &[u8]) -> Result<(Entry, u8, Option<Kept>), &'static str> {
    const INVALID: &str = "Invalid AOF manifest file format";
    let words = split_args(line.trim_ascii()).map_err(|_| INVALID)?;
    if words.len() < 6 || words.len() % 2 == 1 {
        return Err(INVALID);
    }
    // If a key appears twice, the newline between two lines was damaged.
    let value = |key: &[u8]| {
        let mut values = words.as_chunks::<2>().0.iter().filter(|pair| pair[0].eq_ignore_ascii_case(key));
        let value = values.next().map(|pair| pair[1].as_slice()).ok_or(INVALID)?;
        if values.next().is_some() { Err(INVALID) } else { Ok(value) }
    };
    let name = std::str::from_utf8(value(b"file")?).map_err(|_| INVALID)?;
    if name.contains(['/', '\\']) || matches!(name, "." | "..") {
        return Err("File can't be a path, just a filename");
    }
    let sequence =
        parse_i64(value(b"seq")?).filter(|sequence| (1..=SEQUENCE_MAX).contains(sequence)).ok_or(INVALID)?;
    let kind = *value(b"type")?.first().ok_or(INVALID)?;
    if name.is_empty() || name.contains('\0') {
        return Err(INVALID);
    }
    let entry = Entry { name: name.to_owned(), sequence };
    // Quotes can make a name longer. What was read must be short enough to be written again.
    let mut written = Vec::new();
    write_line(&mut written, &entry, kind);
    if written.len() > LINE_BYTES_MAX { Err(TOO_LONG) } else { Ok((entry, kind, Kept::parse(&words))) }
}

/// A file whose line would be too long with the further words is written as ordinary history.
fn write_kept(out: &mut Vec<u8>, entry: &Entry, kept: &Kept) {
    let (start, words) = (out.len(), kept.words());
    write_line(out, entry, b'h');
    if out.len() - start + words.len() <= LINE_BYTES_MAX {
        out.splice(out.len() - 1..out.len() - 1, words.bytes());
    }
}

fn write_line(out: &mut Vec<u8>, entry: &Entry, kind: u8) {
    let name = entry.name.as_bytes();
    out.extend_from_slice(b"file ");
    if name.iter().all(|byte| byte.is_ascii_graphic() && !b"\"'\\".contains(byte)) {
        out.extend_from_slice(name);
    } else {
        write_quoted(out, name);
    }
    out.extend_from_slice(b" seq ");
    write_i64(out, entry.sequence);
    out.extend_from_slice(b" type ");
    out.extend_from_slice(&[kind, b'\n']);
}
