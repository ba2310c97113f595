//! Decides what is done with a key, a database and a function library, and how many keys are read at a time. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use seawall_base::text::pattern::{Case, matches};

use super::values::Comparison;
use crate::replies::{counted, printable};

pub const BATCH_KEYS_MAX: usize = 1000;
/// A batch ends with the value that reaches this size.
pub const BATCH_BYTES_MAX: usize = 8 << 20;
/// A batch may grow by this many keys for each whose size was just seen.
const GROWTH: usize = 7;
const EXAMPLES_MAX: usize = 10;
const KEY_SHOWN_BYTES: usize = 200;

#[derive(clap::Args, Clone, Default)]
pub struct Patterns {
    /// Copy, compare and delete only keys that match this pattern, as in 'user:*'. It can be given several times
    #[arg(long, value_name = "PATTERN")]
    pattern: Vec<OsString>,
}

impl Patterns {
    pub fn select_all(&self) -> bool {
        self.pattern.is_empty() || self.pattern.iter().any(|it| it == "*")
    }

    pub fn select(&self, key: &[u8]) -> bool {
        self.select_all() || self.pattern.iter().any(|it| matches(it.as_encoded_bytes(), key, Case::Matters))
    }
}

/// What the operator allows for data that the target has already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Existing {
    /// They must be equal to the source's.
    Refuse,
    Replace,
    Mirror,
}

impl Existing {
    /// `is_shared`: the target has had keys at the start, or other clients have written to it. Without an option
    /// the copy has ended before, unless all those keys were the source's.
    pub fn may_delete(self, is_shared: bool) -> bool {
        self != Existing::Replace || !is_shared
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Writes without reading the target.
    Write,
    /// Writes what differs, and reads it back.
    Repair,
    /// Only counts.
    Inspect,
}

/// Whether the target gets the state of the source's key. There is no comparison in [`Mode::Write`].
pub fn is_sent(mode: Mode, comparison: Option<Comparison>, is_in_source: bool, may_delete: bool) -> bool {
    mode != Mode::Inspect && comparison != Some(Comparison::Equal) && (is_in_source || may_delete)
}

/// The size of the next batch. A server holds all replies of a batch in memory, so it grows in steps and shrinks at once.
pub fn next_batch_keys(limit: usize, keys_read: usize, bytes_read: usize, bytes_max: usize) -> usize {
    let fitting = bytes_max / 2 / (bytes_read / keys_read.max(1)).max(1);
    fitting.min(limit + GROWTH * keys_read).clamp(1, BATCH_KEYS_MAX)
}

/// A database of the source, and the one of the target that gets its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    pub from: u64,
    pub to: u64,
}

/// The databases of one side.
pub struct Databases {
    /// The one in its URL.
    pub named: Option<u64>,
    pub with_keys: BTreeSet<u64>,
}

/// Database 0 is always read, since the INFO of a proxy may not list it.
pub fn routes(source: &Databases, target: &Databases) -> Result<Vec<Route>, String> {
    match (source.named, target.named, source.with_keys.iter().find(|db| **db != 0)) {
        (Some(from), to, _) => Ok(vec![Route { from, to: to.unwrap_or(from) }]),
        (None, Some(to), None) => Ok(vec![Route { from: 0, to }]),
        (None, Some(_), Some(db)) => Err(format!(
            "The target's URL names one database, and the source has keys in database {db}. Name a database in both \
             URLs, or in neither."
        )),
        (None, None, _) => {
            let all: BTreeSet<u64> = source.with_keys.union(&target.with_keys).copied().chain([0]).collect();
            Ok(all.into_iter().map(|db| Route { from: db, to: db }).collect())
        }
    }
}

/// The code of each function library, by name.
pub type Libraries = BTreeMap<Vec<u8>, Vec<u8>>;

/// The names of the libraries that are not equal.
pub fn compare_libraries(source: &Libraries, target: &Libraries) -> Vec<(Vec<u8>, Comparison)> {
    let unequal = source.keys().filter(|name| source.get(*name) != target.get(*name));
    let kind = |name| if target.contains_key(name) { Comparison::Different } else { Comparison::Missing };
    let others = target.keys().filter(|name| !source.contains_key(*name));
    unequal
        .map(|name| (name.clone(), kind(name)))
        .chain(others.map(|it| (it.clone(), Comparison::OnlyInTarget)))
        .collect()
}

/// What a pass has found and done.
#[derive(Default)]
pub struct Tally {
    /// The names that were still keys of the source when they were read.
    pub keys: u64,
    /// The names of the source that no pattern selects.
    pub unmatched: u64,
    /// Writes that have changed the target.
    pub changed: u64,
    /// The differences that are left.
    pub missing: u64,
    pub different: u64,
    pub only_in_target: u64,
    pub examples: Vec<String>,
    /// How many keys of each type of a loadable module could not be compared.
    pub not_compared: BTreeMap<&'static str, u64>,
}

impl Tally {
    /// Counts a difference that is left as it is.
    pub fn add(&mut self, comparison: Comparison, name: impl FnOnce() -> String) {
        let (count, words) = match comparison {
            Comparison::Equal | Comparison::Equivalent => return,
            Comparison::Unknown(name) => return *self.not_compared.entry(name).or_default() += 1,
            Comparison::Missing => (&mut self.missing, "is missing in the target"),
            Comparison::Different => (&mut self.different, "differs"),
            Comparison::OnlyInTarget => (&mut self.only_in_target, "is only in the target"),
        };
        *count += 1;
        if self.examples.len() < EXAMPLES_MAX {
            self.examples.push(format!("  {} {words}", name()));
        }
    }

    pub fn differences(&self) -> u64 {
        self.missing + self.different + self.only_in_target
    }

    /// A line for each type of which keys could not be compared.
    pub fn not_compared_lines(&self) -> impl Iterator<Item = String> {
        let line = |(name, count)| {
            format!("Not compared: the values of {} of the type {name}.", counted(count, "key"))
        };
        self.not_compared.iter().map(line)
    }

    pub fn summary(&self) -> String {
        let Tally { missing, different, only_in_target, .. } = self;
        let all = counted(self.differences(), "difference");
        format!(
            "{all}: {missing} missing in the target, {different} unequal, {only_in_target} only in the target"
        )
    }
}

pub fn key_title(key: &[u8], db: u64) -> String {
    let more = if key.len() > KEY_SHOWN_BYTES { "..." } else { "" };
    format!("the key '{}{more}' of database {db}", printable(&key[..key.len().min(KEY_SHOWN_BYTES)]))
}
