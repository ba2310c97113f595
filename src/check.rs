//! `--check-aof`: finds a log's files, feeds them to the checks, and cuts what may be cut.

mod modules;
mod repair;

use std::path::{Path, PathBuf};

use seawall::config::Config;
use seawall::config::arguments::CheckAof;
use seawall::dump::Limits;
use seawall::keyspace::HashKey;
use seawall::persistence::aof::{
    Corrupt, DumpCheck, FileCheck, FileReport, Manifest, Names, Repair, Verdict, Wish,
};
use seawall::persistence::rdb::{Loader, Part};
use seawall::runtime::tokio::{DiskFile, Tokio};
use seawall::runtime::{File, OpenMode, Runtime};

use modules::Needs;

/// A file is read in pieces of this size, in bytes.
const CHUNK_BYTES: usize = 1 << 20;

/// What there is to tell.
pub struct Outcome {
    pub text: String,
    /// Whether a server can load it, as it is now.
    pub is_valid: bool,
}

/// Makes the copy of a file's end and its directory durable, and then cuts the file durably to the length.
pub type Cut = fn(file: DiskFile, length: u64, copy: DiskFile, directory: PathBuf) -> std::io::Result<()>;

/// A base in dump form, which a log may follow.
struct Dump {
    loader: Loader,
    needs: Needs,
}

impl DumpCheck for &mut Dump {
    fn feed(&mut self, bytes: &[u8]) -> Result<Option<u64>, Corrupt> {
        self.loader.feed_for_check(bytes);
        loop {
            match self.loader.next() {
                Ok(None) => return Ok(None),
                Ok(Some(Part::End)) => return Ok(Some(self.loader.position())),
                Ok(Some(part)) => self.needs.note_part(&part),
                Err(broken) => return Err(Corrupt { at: broken.at, whole: 0, what: broken.to_string() }),
            }
        }
    }
}

fn dump_check(file_bytes: u64) -> Dump {
    let limits = Limits::of(&Config::default(), HashKey::new(Tokio::random(), Tokio::random()))
        .with_types(seawall::commands::table().loaders().with_unknown());
    Dump { loader: Loader::new(limits, file_bytes, true).with_commands(), needs: Needs::default() }
}

/// Checks a directory, a manifest or a file. The error is a text for the operator.
pub fn aof(wanted: &CheckAof, cut: Cut) -> Result<Outcome, String> {
    let path = Path::new(&wanted.path);
    let manifest = manifest_of(path)?;
    // Before anything is read: a cut is right only for the bytes that were checked.
    let may_change = wanted.fix || wanted.until.is_some();
    let _locks = may_change.then(|| repair::lock(manifest.as_deref().unwrap_or(path))).transpose()?;
    let (mut text, files) = match manifest {
        Some(manifest) => (format!("Checking the AOF of {}\n", manifest.display()), files_of(&manifest)?),
        None => (String::new(), vec![path.to_owned()]),
    };
    let wish = Wish { fix: wanted.fix, until: wanted.until };
    let mut outcome = Outcome { text: String::new(), is_valid: true };
    let mut all_checked = true;
    for (index, path) in files.iter().enumerate() {
        let (report, needs) = check_file(path, wish)?;
        text.push_str(&report.describe(&path.display().to_string()));
        text.push('\n');
        text.push_str(&needs.text());
        all_checked &= report.verdict != Verdict::Unchecked;
        // As the start sees it: a crash may leave an increment that has been opened, and is not written to yet.
        let repair = report.repair(wish, files[index + 1..].iter().all(|file| is_empty(file)));
        outcome.is_valid = act(path, &report, repair, &mut text, cut)?;
        if !outcome.is_valid {
            break;
        }
    }
    if outcome.is_valid {
        text.push_str(if all_checked {
            "All AOF files are valid"
        } else {
            "All checked AOF files are valid"
        });
    }
    outcome.text = text;
    Ok(outcome)
}

fn is_empty(path: &Path) -> bool {
    Tokio::open(path, OpenMode::Read).and_then(|file| file.length()).is_ok_and(|bytes| bytes == 0)
}

/// Whether the file is valid in the end.
fn act(
    path: &Path,
    report: &FileReport,
    repair: Repair,
    text: &mut String,
    cut: Cut,
) -> Result<bool, String> {
    match repair {
        Repair::None => Ok(true),
        Repair::Refused(why) => {
            text.push_str(&format!("{} is not valid: {why}\n", path.display()));
            Ok(false)
        }
        Repair::Cut(length) => {
            let unable = |e| format!("Can't truncate {}: {e}", path.display());
            let file = Tokio::open(path, OpenMode::ReadWrite).map_err(unable)?;
            let (kept, copy) = repair::copy_end(path, &file, length).map_err(unable)?;
            cut(file, length, copy, kept.parent().unwrap_or(path).join(".")).map_err(unable)?;
            let (from, lost) = (report.bytes, report.bytes.saturating_sub(length));
            text.push_str(&format!(
                "Successfully truncated {} from {from} to {length} bytes: {lost} bytes were removed\n",
                path.display()
            ));
            text.push_str(&format!("They are kept in {}\n", kept.display()));
            Ok(true)
        }
    }
}

/// The manifest that is meant, if it is not a single file.
fn manifest_of(path: &Path) -> Result<Option<PathBuf>, String> {
    const ENDING: &str = ".manifest";
    let Ok(names) = Tokio::list(path) else {
        let is_manifest = path.to_str().is_some_and(|name| name.ends_with(ENDING));
        return Ok(is_manifest.then(|| path.to_owned()));
    };
    let found: Vec<&String> =
        names.iter().filter(|name| name.ends_with(ENDING) && !name.starts_with("temp-")).collect();
    match found[..] {
        [name] => Ok(Some(path.join(name))),
        [] => Err(format!("There is no manifest in {}", path.display())),
        _ => Err(format!("There is more than one manifest in {}", path.display())),
    }
}

/// The files that a manifest names, in the order in which they are loaded.
fn files_of(manifest: &Path) -> Result<Vec<PathBuf>, String> {
    let text = Tokio::read_file(manifest).map_err(|e| format!("Can't read {}: {e}", manifest.display()))?;
    // What the files were called matters to changes only.
    let names = Names { file: String::new() };
    let manifest_read = Manifest::parse(names, &text).map_err(|e| format!("{}: {e}", manifest.display()))?;
    let directory = manifest.parent().unwrap_or(Path::new(""));
    Ok(manifest_read.live().map(|entry| directory.join(&entry.name)).collect())
}

fn check_file(path: &Path, wish: Wish) -> Result<(FileReport, Needs), String> {
    let unreadable = |e| format!("Can't read {}: {e}", path.display());
    let file = Tokio::open(path, OpenMode::Read).map_err(unreadable)?;
    let length = file.length().map_err(unreadable)?;
    let mut dump = dump_check(length);
    let mut check = FileCheck::new(length, wish, Some(Box::new(&mut dump)));
    let (mut chunk, mut at) = (vec![0; CHUNK_BYTES], 0);
    loop {
        let read = file.read_at(&mut chunk, at).map_err(unreadable)?;
        at += read as u64;
        if read == 0 || !check.feed(&chunk[..read]) {
            break;
        }
    }
    let report = check.finish();
    dump.needs.note_commands(&file, dump.loader.position(), report.whole, &mut chunk).map_err(unreadable)?;
    Ok((report, dump.needs))
}
