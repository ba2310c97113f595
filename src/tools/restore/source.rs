//! Finds out what a path holds, and opens its files.

use std::fs;
use std::path::{Path, PathBuf};

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::text::size::human;
use seawall_data::persistence::aof::{Manifest, Names, SealedBackup};
use seawall_data::persistence::rdb::Part;

use super::input::{ENOUGH, Input, MORE, read_text};
use super::moment;
use super::whole::{self, Share};
use crate::backup::description::{self, Description, ShardFile};
use crate::storage::directory::TEMPORARY;
use crate::storage::terminal::{Progress, note, shown};

const MANIFEST: &str = ".manifest";
/// The first bytes of files that have to be unpacked: gzip, zstd, xz, bzip2, zip and LZ4.
const PACKED: [&[u8]; 4] = [b"\x1f\x8b", b"\xfd7zXZ", b"BZh", b"PK\x03\x04"];

/// The data of one server.
pub struct Source {
    /// The path that stands for it in messages.
    pub name: String,
    pub kind: Kind,
    /// The files with its latest data, in the order in which they are loaded.
    pub inputs: Vec<Input>,
    /// What rewrites have replaced, the oldest first.
    pub earlier: Vec<Earlier>,
    /// For each slot, whether another shard of the same backup has it. May be empty.
    pub foreign_slots: Vec<bool>,
    /// Its part of a cluster, if that is known.
    pub share: Option<Share>,
    /// The RDB files beside an AOF that was found in a directory.
    pub rivals: Vec<Input>,
    /// By its time file, an AOF has all writes from before this second.
    pub complete_at: Option<i64>,
    /// Where the server of an AOF records for which times it was current.
    pub gap_file: Option<PathBuf>,
    /// Why it is not the last state of its server.
    pub outdated: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// An RDB file.
    Snapshot,
    /// The files of BACKUP, with the time of their seal.
    Sealed(i64),
    /// An AOF. Its last file may end in the middle of a write.
    Aof,
}

/// A base with its increments, which a rewrite has replaced. There may be too many to keep them open.
pub struct Earlier {
    /// The paths, and whether each is a base.
    files: Vec<(PathBuf, bool)>,
    /// Whether they have every write up to the base that comes next in the source.
    pub is_continued: bool,
}

impl Earlier {
    pub fn open(&self) -> Result<Vec<Input>, String> {
        self.files.iter().map(|(path, is_base)| Input::open(path, *is_base)).collect()
    }
}

impl Source {
    fn of(path: &Path, kind: Kind, inputs: Vec<Input>) -> Source {
        let (earlier, foreign_slots, share, rivals, complete_at, outdated) = Default::default();
        Source {
            name: shown(path),
            kind,
            inputs,
            earlier,
            foreign_slots,
            share,
            rivals,
            complete_at,
            gap_file: None,
            outdated,
        }
    }
}

/// The sources at a path. Only the backup of a cluster has several.
pub fn find(path: &Path) -> Result<Vec<Source>, String> {
    // The RDB files are opened first, so that they have nothing that a running server has not written to its AOF.
    let (file, rivals) = if path.is_dir() { main_file(path)? } else { (path.to_owned(), Vec::new()) };
    let beside = |name: &str| Input::open(&file.with_file_name(name), true);
    let source = match name_of(&file) {
        name if name.ends_with(".json") => return of_description(&Input::open(&file, false)?, beside),
        name if name.ends_with(MANIFEST) => of_running_manifest(&file)?,
        _ => of_file(Input::open(&file, false)?)?,
    };
    Ok(vec![Source { rivals, share: whole::share_of(&file), outdated: lone_base(&file), ..source }])
}

/// A base is all of its AOF only if the manifest says so.
fn lone_base(path: &Path) -> Option<String> {
    let name = name_of(path);
    let (stem, _) = name.strip_suffix(".base.rdb").or(name.strip_suffix(".base.aof"))?.rsplit_once('.')?;
    let aof = of_running_manifest(&path.with_file_name(format!("{stem}{MANIFEST}")));
    let is_all = aof.is_ok_and(|aof| aof.inputs.iter().all(|it| it.bytes == 0 || name_of(&it.path) == name));
    (!is_all).then(|| {
        format!(
            "{} is only the base of an AOF, without the writes after it. Name its directory.",
            shown(path)
        )
    })
}

/// One line about files between which the operator may have to choose.
pub fn candidate<'a>(name: &str, inputs: impl IntoIterator<Item = &'a Input>) -> String {
    let (bytes, time) =
        inputs.into_iter().fold((0, 0), |(bytes, time), it| (bytes + it.bytes, it.modified.0.max(time)));
    format!("{name}: {}, written at {}", human(bytes), moment::text(time))
}

fn choices(files: &[PathBuf]) -> String {
    let line = |file: &PathBuf| match file.is_file().then(|| find(file)) {
        Some(Ok(all)) => candidate(&shown(file), all.iter().flat_map(|it| &it.inputs)),
        Some(Err(why)) => why,
        None => shown(file),
    };
    let lines = Vec::from_iter(files.iter().map(line)).join("\n  ");
    format!("Name one of these, or all if they are the shards of a cluster:\n  {lines}")
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// The entries of a directory, without temporary files.
fn listing(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = fs::read_dir(directory).map_err(|e| format!("Cannot read {}: {e}", shown(directory)))?;
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| !name_of(path).starts_with(TEMPORARY));
    paths.sort();
    Ok(paths)
}

fn ending_in(paths: &[PathBuf], ending: &str) -> Vec<PathBuf> {
    paths.iter().filter(|path| name_of(path).ends_with(ending)).cloned().collect()
}

/// The file in a directory that says what its data are, and the RDB files that it counts before.
fn main_file(directory: &Path) -> Result<(PathBuf, Vec<Input>), String> {
    let paths = listing(directory)?;
    let is_part =
        |name: &str| name.starts_with("shard-") || name.contains(".base.") || name.contains(".incr.");
    let whole = Vec::from_iter(paths.iter().filter(|it| it.is_file() && !is_part(&name_of(it))).cloned());
    let (mut found, snapshots) = (ending_in(&paths, MANIFEST), snapshots_among(&whole));
    if found.is_empty() {
        found = [manifests_below(&paths)?, ending_in(&whole, ".aof")].concat();
    }
    found.extend(paths.iter().find(|it| name_of(it) == description::NAME).cloned());
    match (&found[..], &snapshots[..]) {
        ([], []) => Err(format!("{} has no complete backup, no AOF and no RDB file.", shown(directory))),
        ([], [file]) => Ok((file.clone(), Vec::new())),
        ([file], _) => {
            Ok((file.clone(), snapshots.iter().filter_map(|it| Input::open(it, true).ok()).collect()))
        }
        ([], all) | (all, _) => Err(choices(all)),
    }
}

/// `dbfilename` may be any name. Copies with names such as `dump.rdb.bak` do not count.
fn snapshots_among(files: &[PathBuf]) -> Vec<PathBuf> {
    let is_snapshot = |path: &&PathBuf| match name_of(path) {
        name if name.contains(".rdb") || name.contains(".aof") => name.ends_with(".rdb"),
        _ => Input::open(path, true).is_ok_and(|it| {
            it.head.starts_with(b"VCS\x01") || it.has_rdb() && it.head.get(6..8).is_some_and(is_number)
        }),
    };
    files.iter().filter(is_snapshot).cloned().collect()
}

fn is_number(text: &[u8]) -> bool {
    text.iter().all(u8::is_ascii_digit)
}

/// The manifests in the directories among these paths, without those of backups.
fn manifests_below(paths: &[PathBuf]) -> Result<Vec<PathBuf>, String> {
    let mut found = Vec::new();
    for directory in paths.iter().filter(|path| path.is_dir() && name_of(path) != "backupdir") {
        let is_usual = name_of(directory) == "appendonlydir";
        let below = listing(directory).or_else(|why| if is_usual { Err(why) } else { Ok(Vec::new()) })?;
        let is_sealed =
            |path: &PathBuf| read_text(path).is_ok_and(|text| SealedBackup::parse(&text).is_some());
        found.extend(ending_in(&below, MANIFEST).into_iter().filter(|path| is_usual || !is_sealed(path)));
    }
    Ok(found)
}

/// An RDB file, or the single file of an AOF from before Redis 7.
pub fn of_file(mut input: Input) -> Result<Source, String> {
    let (path, name) = (&input.path.clone(), name_of(&input.path));
    input.is_snapshot =
        (name.ends_with(".rdb") || input.has_rdb() && !name.contains(".aof")) && !is_preamble(&input);
    let has_commands = input.head.starts_with(b"*") || input.head.starts_with(b"#TS:");
    match input.has_rdb() {
        _ if name.ends_with(".incr.aof") => {
            Err(input.damaged("it is only a part of an AOF. Name its directory"))
        }
        _ if PACKED.iter().any(|magic| input.head.starts_with(magic)) => {
            Err(input.damaged("unpack it first"))
        }
        true if input.is_snapshot => Ok(Source::of(path, Kind::Snapshot, vec![input])),
        has_rdb if has_rdb || has_commands && !input.is_snapshot => {
            Ok(Source::of(path, Kind::Aof, vec![input]))
        }
        _ => Err(input.damaged("it is neither an RDB file nor an AOF")),
    }
}

/// A file that comes without its directory may still say that it is a base.
pub fn unnamed_base(input: &Input) -> Option<String> {
    let mut is_base = false;
    let end = input.read_rdb(&Progress::new("Reading", None), |part| {
        let Part::Aux { name, value } = part else { return if is_base { MORE } else { ENOUGH } };
        is_base |= *name == *b"aof-base" && *value == *b"1";
        MORE
    });
    (is_base && end == Ok(input.bytes))
        .then(|| format!("{} has only the base of an AOF, without the writes after it.", input.name()))
}

/// Whether RDB data say that commands may follow them. An AOF may have been copied under any name, and a base may
/// have been joined with its increments.
fn is_preamble(input: &Input) -> bool {
    let (may_be_joined, mut is_preamble) = (!name_of(&input.path).ends_with(".rdb"), false);
    let read = input.read_rdb(&Progress::new("Reading", None), |part| {
        let Part::Aux { name, value } = part else { return ENOUGH };
        is_preamble |=
            *value == *b"1" && (*name == *b"aof-preamble" || may_be_joined && *name == *b"aof-base");
        MORE
    });
    // Damage is reported when the data are read.
    read.is_ok() && is_preamble
}

/// `open` gives a file of the backup by its name.
pub fn of_description(
    input: &Input,
    open: impl Fn(&str) -> Result<Input, String>,
) -> Result<Vec<Source>, String> {
    let found = Description::parse(&input.text()?);
    let shards = found.map_err(|why| format!("{}: {}.", input.name(), shown(why)))?.shards;
    let total = shards.iter().fold(0, |sum, shard| shard.bytes.saturating_add(sum));
    let progress = Progress::new("Comparing checksums", Some(total));
    let mut owned = vec![false; usize::from(SLOT_COUNT)];
    shards.iter().for_each(|shard| shard.mark_slots(&mut owned, true));
    shards.iter().map(|shard| of_shard(open(&shard.file)?, shard, &owned, &progress)).collect()
}

/// `owned` has the slots of all shards. Keys of a slot without an owner are restored.
fn of_shard(input: Input, shard: &ShardFile, owned: &[bool], progress: &Progress) -> Result<Source, String> {
    if input.bytes != shard.bytes || input.checksum(progress)? != shard.crc64 {
        return Err(input.damaged("it is damaged, or belongs to another backup"));
    }
    let mut foreign_slots = owned.to_vec();
    shard.mark_slots(&mut foreign_slots, false);
    shard
        .stale
        .iter()
        .for_each(|why| note(&format!("{} was taken with --allow-stale: {}", input.name(), shown(why))));
    Ok(Source {
        foreign_slots,
        share: Share::of_backup(shard),
        ..Source::of(&input.path.clone(), Kind::Snapshot, vec![input])
    })
}

/// A running server may remove files between the reading of the manifest and their opening.
fn of_running_manifest(path: &Path) -> Result<Source, String> {
    loop {
        let text = read_text(path)?;
        let opened = of_manifest(path, &text);
        if opened.is_ok() || read_text(path)? == text {
            return opened;
        }
    }
}

fn of_manifest(path: &Path, text: &[u8]) -> Result<Source, String> {
    let about = |why: String| format!("{}: {why}.", shown(path));
    let names = Names { file: name_of(path).trim_end_matches(MANIFEST).to_owned() };
    let manifest = Manifest::parse(names, text).map_err(|e| about(e.to_string()))?;
    let recorded = read_text(&path.with_extension("time")).unwrap_or_default();
    let inputs = open_live(path, &manifest)?;
    let sizes: Vec<u64> = inputs.iter().map(|input| input.bytes).collect();
    let kind = match SealedBackup::parse(text) {
        Some(backup) if backup.is_unchanged(&sizes).map_err(about)? => Kind::Sealed(backup.sealed),
        _ if inputs.is_empty() => return Err(about("it names no files".into())),
        _ => Kind::Aof,
    };
    let complete_at = complete_at(&recorded, &manifest, &sizes);
    let (earlier, gap_file) = (earlier_of(path, &manifest), Some(path.with_extension("gaps")));
    Ok(Source { earlier, complete_at, gap_file, ..Source::of(path, kind, inputs) })
}

/// The time in a time file, unless that was copied later than the increment.
fn complete_at(recorded: &[u8], manifest: &Manifest, sizes: &[u64]) -> Option<i64> {
    let mut words = str::from_utf8(recorded).ok()?.split_whitespace();
    let seconds = words.next()?.parse().ok()?;
    let needed = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
    ((manifest.increments.last()?.sequence, *sizes.last()?) >= needed).then_some(seconds)
}

/// The last file is opened first. If it has data, a running server has stopped appending to those before it.
fn open_live(path: &Path, manifest: &Manifest) -> Result<Vec<Input>, String> {
    let is_base =
        |name: &str| manifest.base.as_ref().is_some_and(|it| it.name == name) && name != manifest.names.file;
    let names: Vec<&str> = manifest.live().map(|entry| entry.name.as_str()).collect();
    let opened = names.iter().rev().map(|name| Input::open(&path.with_file_name(name), is_base(name)));
    Ok(opened.collect::<Result<Vec<_>, _>>()?.into_iter().rev().collect())
}

fn earlier_of(path: &Path, manifest: &Manifest) -> Vec<Earlier> {
    let groups: Vec<_> =
        manifest.kept.chunk_by(|(_, one), (_, next)| one.replacement == next.replacement).collect();
    let bases = groups.iter().skip(1).map(|group| Some(&group[0].0)).chain([manifest.base.as_ref()]);
    let earlier = groups.iter().zip(bases).map(|(group, next_base)| {
        let replacement = group[0].1.replacement;
        let is_whole = |name: &str| name != manifest.names.file;
        Earlier {
            files: group
                .iter()
                .map(|(it, kept)| (path.with_file_name(&it.name), kept.is_base && is_whole(&it.name)))
                .collect(),
            is_continued: replacement.is_continued
                && next_base.is_some_and(|it| it.sequence == replacement.by),
        }
    });
    earlier.collect()
}
