//! `--to`: writes one RDB file. A server loads it whether `appendonly` is on or off, and a group is formed from it.
//!
//! The file names no replication ID. So no replica continues from its own data, which may be later.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use seawall_data::dump::{VERSION_7_4, VERSION_MIN, VERSION_VALKEY_9, Version};
use seawall_data::persistence::rdb::{Options, Saver, Used};
use seawall_engine::REDIS_VERSION;
use seawall_engine::state::{NOTE_AUX, Record};
use seawall_engine::stored::Kind;

use super::contents::Contents;
use super::data::{Data, Entry};
use crate::indexes::files;
use crate::replies::printable;
use crate::storage::directory::NewDirectory;
use crate::storage::mode::{FileMode, make_private};
use crate::storage::terminal::note;
use crate::triggers;

/// The size of one write.
const CHUNK_BYTES: usize = 1 << 20;

/// Redis and Valkey store the TTLs of hash fields in different forms. Seawall reads both.
#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
pub enum Dialect {
    Redis,
    Valkey,
}

/// Without such TTLs, one file serves all servers.
fn readers(wanted: Option<Dialect>, all: &[Data], contents: &Contents) -> Result<Version, String> {
    let is_from_valkey = || all.iter().any(|it| it.is_from_valkey);
    if let (Some(key), Some(Dialect::Redis)) = (&contents.path_hash, wanted) {
        return Err(format!("Redis has no form for the key '{}'. Nothing was changed.", printable(key)));
    }
    match (&contents.version, wanted) {
        ((VERSION_7_4, _), Some(Dialect::Valkey)) => Ok(VERSION_VALKEY_9),
        ((VERSION_7_4, _), None) if contents.path_hash.is_some() || is_from_valkey() => Ok(VERSION_VALKEY_9),
        ((version, key), Some(Dialect::Valkey)) if *version > VERSION_7_4 => {
            Err(format!("Valkey has no form for the key '{}'. Nothing was changed.", printable(key)))
        }
        _ => Ok(VERSION_MIN),
    }
}

/// A dialect says that the file is for Redis or Valkey.
fn check_features(dialect: Option<Dialect>, contents: &Contents) -> Result<(), String> {
    let refuse =
        |why: &str| Err(format!("--dialect asks for a file for another server. {why}\nNothing was changed."));
    if !contents.with_triggers.is_empty() {
        let why = format!(
            "Only Seawall can load {}. {}",
            triggers::title(&contents.with_triggers),
            triggers::LEAVE_OUT
        );
        dialect.map_or(Ok(()), |_| refuse(&why))?;
        note(&why);
    }
    if contents.users.count() > 0 {
        dialect.map_or(Ok(()), |_| refuse("Only Seawall has shared users, so leave out --users."))?;
        note("The shared users can log in only at a server with acl-shared yes.");
    }
    Ok(())
}

pub fn write(
    path: &Path,
    mode: FileMode,
    dialect: Option<Dialect>,
    all: &[Data],
    contents: &Contents,
) -> Result<(), String> {
    let readers = readers(dialect, all, contents)?;
    check_features(dialect, contents)?;
    if all.iter().any(|it| it.is_region) {
        note(
            "The file gets no active-active metadata. Start only one region from it, and join the others empty.",
        );
    }
    let directory = NewDirectory::create(path, mode)?;
    let mut output = Output::begin(directory.file("dump.rdb")?, readers, contents);
    // The graphs of several shards cannot be joined.
    if let ([only], false) = (all, contents.catalog.is_empty()) {
        only.read_graphs(|note| output.add_note(note).map_err(|e| directory.failure(e)))?;
    }
    contents
        .read(all, "Writing", &mut |entry| output.add(&entry, contents).map_err(|e| directory.failure(e)))?;
    output.end(contents).map_err(|e| directory.failure(e))?;
    directory.publish()
}

struct Output {
    file: File,
    saver: Saver,
}

impl Output {
    /// Redis 7.0 can read the file, unless a value needs a later version.
    fn begin(file: File, readers: Version, contents: &Contents) -> Output {
        let mut saver = Saver::new(Options { compress: true, checksum: true, readers, header: None });
        saver.aux("redis-ver", REDIS_VERSION.as_bytes());
        saver.aux("ctime", (contents.now_ms / 1000).to_string().as_bytes());
        if contents.users.count() > 0 {
            make_private(&file);
        }
        let mut output = Output { file, saver };
        Kind::keys_last().for_each(|kind| output.add_before_keys(kind, contents));
        output
    }

    fn add_before_keys(&mut self, kind: Kind, contents: &Contents) {
        match kind {
            Kind::Functions => contents.libraries.values().for_each(|code| self.saver.library(code)),
            // They describe the keys of one moment in one region, and not a selection of them or those of several shards.
            Kind::RegionMetadata => {}
            // Its entries describe the past of one deployment, to whose readers the restored keys are all new.
            Kind::Feed => {}
            // It is about the connections of one group.
            Kind::ProxyTable => {}
            Kind::SharedUsers => contents.users.texts().for_each(|note| self.saver.aux(NOTE_AUX, note)),
            Kind::ModuleStates => self.add_module_states(contents),
            // They are read from the sources while they are written, through `add`.
            Kind::Keys => {}
        }
    }

    fn add_module_states(&mut self, contents: &Contents) {
        for record in files::records(&contents.catalog) {
            match record {
                Record::Aux(bytes) => self.saver.module_aux(&bytes),
                Record::Note(note) => self.saver.aux(NOTE_AUX, &note),
                Record::Command(_) => {}
            }
        }
        contents.auxiliary.before_keys.iter().for_each(|aux| self.saver.module_aux(aux));
    }

    fn add_note(&mut self, note: &[u8]) -> io::Result<()> {
        self.saver.aux(NOTE_AUX, note);
        self.write_if_full()
    }

    fn add(&mut self, entry: &Entry<'_>, contents: &Contents) -> io::Result<()> {
        let (keys, volatile) = contents.databases.get(&entry.db).copied().unwrap_or_default();
        self.saver.database(entry.db as usize, keys, volatile);
        if entry.is_blessed {
            self.saver.bless_next();
        }
        self.saver.entry(entry.key, entry.value, entry.expiry_ms, Used::Unknown);
        self.write_if_full()
    }

    fn write_if_full(&mut self) -> io::Result<()> {
        if self.saver.buffered() < CHUNK_BYTES { Ok(()) } else { self.file.write_all(&self.saver.take()) }
    }

    fn end(mut self, contents: &Contents) -> io::Result<()> {
        contents.auxiliary.after_keys.iter().for_each(|aux| self.saver.module_aux(aux));
        self.saver.end();
        self.file.write_all(&self.saver.take())?;
        self.saver.final_header().map_or(Ok(()), |header| self.file.write_all_at(&header, 0))
    }
}
