//! Describes the contents of an RDB file and its errors.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use seawall_base::text::quote::write_quoted;

use super::load::{Broken, Loader};
use super::parts::Part;
use super::{BLESSED, COMMAND};
use crate::dump::module::is_unknown_type;
use crate::dump::{Limits, Loaded, Version};
use crate::types::Payload;

/// The contents of a file and its errors.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Report {
    /// The version; `None` if the header could not be read.
    pub version: Option<Version>,
    /// AUX fields, each with the position after it.
    pub aux: Vec<(u64, Vec<u8>, Vec<u8>)>,
    /// Number of function libraries.
    pub libraries: u64,
    /// Keys that were read, by database.
    pub databases: BTreeMap<u64, Keys>,
    /// Number of keys that were skipped because their value has no elements.
    pub empty_keys: u64,
    /// Keys with a wrong number that is corrected from their data on loading, and the name of that number.
    pub corrected: Vec<(Vec<u8>, &'static str)>,
    /// Length up to the end of the RDB data, or up to the error.
    pub bytes: u64,
    /// The error that ended the check; `None` for a complete file.
    pub broken: Option<Broken>,
}

/// Numbers of keys in one database.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Keys {
    /// Number of keys of each type.
    pub types: BTreeMap<&'static str, u64>,
    /// Number of keys with an expiry.
    pub volatile: u64,
    /// Number of keys that have expired.
    pub expired: u64,
}

impl Keys {
    /// Number of all keys.
    pub fn count(&self) -> u64 {
        self.types.values().sum()
    }
}

/// Checks a file. It is fed with pieces of the file and returns a [`Report`].
pub struct Check {
    loader: Loader,
    now_ms: i64,
    database: u64,
    report: Report,
    is_done: bool,
}

impl Check {
    /// Starts the check of a file of `file_bytes` bytes, including its checksum. `now_ms` is the time for
    /// counting expired keys, in Unix milliseconds. `limits` do not affect the result.
    pub fn new(limits: Limits, file_bytes: u64, now_ms: i64) -> Check {
        let loader = Loader::new(limits, file_bytes, true).with_commands();
        Check { loader, now_ms, database: 0, report: Report::default(), is_done: false }
    }

    /// Adds the next bytes. Returns false if further bytes are not needed.
    pub fn feed(&mut self, chunk: &[u8]) -> bool {
        if !self.is_done {
            self.loader.feed(chunk);
            self.read();
        }
        !self.is_done
    }

    /// Ends the input and returns the report.
    pub fn finish(mut self) -> Report {
        self.loader.finish();
        if !self.is_done {
            self.read();
        }
        self.report.version = self.loader.version();
        self.report.empty_keys = self.loader.empty_keys();
        self.report.corrected = self.loader.take_corrected();
        self.report
    }

    fn read(&mut self) {
        loop {
            let got = self.loader.next().map(|part| part.map(Fact::of));
            self.report.bytes = self.loader.position();
            match got {
                Ok(Some(Fact::End)) => return self.is_done = true,
                Ok(Some(fact)) => self.note(fact),
                Ok(None) => return,
                Err(broken) => {
                    self.report.bytes = broken.at;
                    self.report.broken = Some(broken);
                    return self.is_done = true;
                }
            }
        }
    }

    fn note(&mut self, fact: Fact) {
        match fact {
            Fact::Aux(name, value) => self.report.aux.push((self.report.bytes, name, value)),
            Fact::Database(database) => self.database = database,
            Fact::Library => self.report.libraries += 1,
            Fact::Key { type_name, expiry_ms } => {
                let keys = self.report.databases.entry(self.database).or_default();
                *keys.types.entry(type_name).or_default() += 1;
                keys.volatile += u64::from(expiry_ms.is_some());
                keys.expired += u64::from(expiry_ms.is_some_and(|at_ms| at_ms < self.now_ms));
            }
            Fact::Other | Fact::End => {}
        }
    }
}

/// What the report needs from a part.
enum Fact {
    Aux(Vec<u8>, Vec<u8>),
    Database(u64),
    Library,
    Key { type_name: &'static str, expiry_ms: Option<i64> },
    Other,
    End,
}

impl Fact {
    fn of(part: Part<'_>) -> Fact {
        match part {
            // The graphs of search indexes: binary, and as large as the vectors.
            Part::Aux { name, .. } if *name == *b"module-note" => Fact::Other,
            // These can be as many as the keys.
            Part::Aux { name, .. } if *name == *COMMAND || *name == *BLESSED => Fact::Other,
            Part::Aux { name, value } => Fact::Aux(name.into_owned(), value.into_owned()),
            Part::Database(database) => Fact::Database(database),
            Part::Library(_) => Fact::Library,
            Part::Sizes { .. } => Fact::Other,
            Part::End => Fact::End,
            Part::Entry { value, expiry_ms, .. } => {
                let type_name = match value {
                    Loaded::Int(_) | Loaded::Text(_) => "string",
                    Loaded::Object(object) => object.view().type_name(),
                };
                Fact::Key { type_name, expiry_ms }
            }
        }
    }
}

impl Report {
    /// Whether the file is complete and readable.
    pub fn is_sound(&self) -> bool {
        self.broken.is_none()
    }

    /// The types of loadable modules that the file has values of.
    #[doc(hidden)]
    pub fn unknown_types(&self) -> BTreeSet<&'static str> {
        let all = self.databases.values().flat_map(|keys| keys.types.keys().copied());
        all.filter(|name| is_unknown_type(name)).collect()
    }

    fn total(&self, of: impl Fn(&Keys) -> u64) -> u64 {
        self.databases.values().map(of).sum()
    }
}

/// The format is that of redis-check-rdb.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(version) = self.version {
            writeln!(f, "[info] RDB version {version}")?;
        }
        for (offset, name, value) in &self.aux {
            let (name, value) = (String::from_utf8_lossy(name), String::from_utf8_lossy(value));
            writeln!(f, "[offset {offset}] AUX FIELD {} = '{}'", name.escape_debug(), value.escape_debug())?;
        }
        match &self.broken {
            None => {
                writeln!(f, "[offset {}] \\o/ RDB looks OK! \\o/", self.bytes)?;
            }
            Some(broken) => write_broken(f, broken)?,
        }
        for (key, what) in &self.corrected {
            let mut quoted = Vec::new();
            write_quoted(&mut quoted, key);
            let key = String::from_utf8_lossy(&quoted);
            writeln!(f, "[info] key {key}: {what} is wrong, but is corrected when the file is loaded")?;
        }
        for (database, keys) in &self.databases {
            let types: Vec<_> = keys.types.iter().map(|(name, count)| format!("{count} {name}")).collect();
            writeln!(f, "[info] db{database}: {}", types.join(", "))?;
        }
        for name in self.unknown_types() {
            writeln!(f, "[info] only a server with the module of the type {name} can load this file")?;
        }
        writeln!(f, "[info] {} functions libraries", self.libraries)?;
        writeln!(f, "[info] {} keys read", self.total(Keys::count))?;
        writeln!(f, "[info] {} keys without a value skipped", self.empty_keys)?;
        writeln!(f, "[info] {} expires", self.total(|keys| keys.volatile))?;
        writeln!(f, "[info] {} already expired", self.total(|keys| keys.expired))
    }
}

fn write_broken(f: &mut fmt::Formatter<'_>, broken: &Broken) -> fmt::Result {
    writeln!(f, "--- RDB ERROR DETECTED ---")?;
    writeln!(f, "[offset {}] {}", broken.at, broken.what)?;
    if let Some(key) = &broken.key {
        let mut quoted = Vec::new();
        write_quoted(&mut quoted, key);
        writeln!(f, "[additional info] Reading key {}", String::from_utf8_lossy(&quoted))?;
    }
    Ok(())
}
