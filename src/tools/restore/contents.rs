//! Reads all sources to their end before anything is written, and notes what a target has to offer.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_data::dump::{Format, VERSION_8_12, VERSION_MIN, Version};
use seawall_data::types::{ObjectRef, Value};
use seawall_engine::stored::UserNotes;

use super::data::{Data, Definitions, Each, Entry};
use super::replay::{load_library, new_engine};
use super::selection::{Outcome, Selection, Times};
use crate::backup::snapshot::limits;
use crate::indexes::Catalog;
use crate::modules::opaque_type;
use crate::regions;
use crate::replies::{counted, printable, with_definitions};
use crate::storage::terminal::note;
use crate::triggers;

/// The auxiliary data of loadable modules, as they follow their opcode.
#[derive(Default)]
pub struct Auxiliary {
    pub before_keys: Vec<Vec<u8>>,
    pub after_keys: Vec<Vec<u8>>,
}

#[derive(Default)]
pub struct Contents {
    /// For each database with keys: their number, and the number of those with a TTL.
    pub databases: BTreeMap<u64, (usize, usize)>,
    /// The source texts of the function libraries, by name.
    pub libraries: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The names of the libraries that have triggers.
    pub with_triggers: BTreeSet<Vec<u8>>,
    pub catalog: Catalog,
    /// Empty without `--users`.
    pub users: UserNotes,
    /// The oldest RDB version of Redis that can hold all keys apart from path hashes, and a key that needs it.
    pub version: (Version, Vec<u8>),
    /// A key with a path hash, which Valkey has and Redis lacks.
    pub path_hash: Option<Vec<u8>>,
    /// The name of each type that a module adds, and a key that has it.
    pub module_types: BTreeMap<&'static str, Vec<u8>>,
    /// A key of a loadable module that is taken, and its type.
    pub opaque_key: Option<(Vec<u8>, &'static str)>,
    /// Whether a key of a loadable module is not taken.
    pub leaves_out_opaque: bool,
    pub auxiliary: Auxiliary,
    /// A key that no active-active region can hold, and its type.
    pub unfit_for_regions: Option<(Vec<u8>, &'static str)>,
    /// The key of a stream. A region can hold it only in format 2.
    pub stream: Option<Vec<u8>>,
    /// Keys that had expired at this time, in Unix milliseconds, are left out.
    pub now_ms: i64,
    /// The number of keys by their database, and by the logarithm of the milliseconds for which they last at least.
    lives: BTreeMap<(u64, u32), u64>,
    /// For each slot, the index of the source that has keys of it, selected or not.
    pub owners: Vec<Option<usize>>,
    /// The databases of the sources from which keys are taken.
    taken_from: BTreeSet<u64>,
    outcomes: BTreeMap<Outcome, u64>,
    pub selection: Selection,
}

impl Contents {
    pub fn of(all: &[Data], selection: &Selection) -> Result<Contents, String> {
        let (now_ms, owners) = (chrono::Utc::now().timestamp_millis(), vec![None; usize::from(SLOT_COUNT)]);
        let mut contents = Contents { now_ms, owners, selection: selection.clone(), ..Contents::default() };
        for (index, data) in all.iter().enumerate() {
            let Definitions { libraries, catalog, users } = contents.add_keys(all, index, selection)?;
            contents.users.merge(&users);
            for name in contents.catalog.merge(catalog) {
                note(&format!("{} has another version of {name}, which is left out.", data.name));
            }
            contents.add_libraries(if selection.is_part() { Vec::new() } else { libraries }, &data.name)?;
        }
        selection.against_indexes().into_iter().for_each(|why| contents.leave_out_indexes(why));
        contents.leave_out_unwanted();
        contents.check_selection().map(|()| contents)
    }

    /// Old users would bring revoked passwords back, so they are taken only on request.
    fn leave_out_unwanted(&mut self) {
        if !self.selection.users
            && let count @ 1.. = std::mem::take(&mut self.users).count()
        {
            note(&format!("Left out: {}, because --users is not given.", counted(count, "shared user")));
        }
        while self.selection.no_triggers
            && let Some(name) = self.with_triggers.pop_first()
        {
            self.libraries.remove(&name);
            note(&format!(
                "Left out: the function library '{}', because of --no-triggers.",
                printable(&name)
            ));
        }
    }

    pub fn leave_out_indexes(&mut self, why: &str) {
        std::mem::take(&mut self.catalog)
            .names()
            .for_each(|name| note(&format!("Left out: {name}, because {why}.")));
    }

    fn add_keys(&mut self, all: &[Data], index: usize, selection: &Selection) -> Result<Definitions, String> {
        let (data, limits) = (&all[index], limits());
        data.read("Checking", &mut |entry| {
            let mut outcome = Outcome::Foreign;
            if !data.is_foreign(entry.key) {
                claim_slot(&mut self.owners, all, index, entry.key)?;
                outcome = selection.pass(&entry, self.times(data), &limits, &mut |taken| {
                    self.taken_from.insert(entry.db);
                    self.count(&taken);
                    Ok(())
                })?;
            }
            self.note_opaque(&entry, outcome);
            *self.outcomes.entry(outcome).or_default() += 1;
            Ok(())
        })
    }

    fn note_opaque(&mut self, entry: &Entry<'_>, outcome: Outcome) {
        match (opaque_type(entry.value), outcome) {
            (Some(name), Outcome::Taken | Outcome::Persisted) => {
                self.opaque_key.get_or_insert_with(|| (entry.key.to_vec(), name));
            }
            (name, _) => self.leaves_out_opaque |= name.is_some(),
        }
    }

    fn check_selection(&self) -> Result<(), String> {
        match self.taken_from.len() {
            0 if self.selection.is_part() && self.users.count() == 0 => {
                Err(format!("No key is selected.{}", self.outcomes_text()))
            }
            2.. if self.selection.into_db.is_some() => {
                Err("--into-db takes the keys of one database, and these are of several. Add --from-db."
                    .into())
            }
            _ => Ok(()),
        }
    }

    fn times(&self, data: &Data) -> Times {
        Times { state_ms: data.time.unwrap_or(0).saturating_mul(1000), now_ms: self.now_ms }
    }

    fn count(&mut self, entry: &Entry<'_>) {
        let (keys, volatile) = self.databases.entry(entry.db).or_default();
        (*keys, *volatile) = (*keys + 1, *volatile + usize::from(entry.expiry_ms.is_some()));
        let format = Format::of(entry.value, VERSION_MIN);
        // A hash or set vanishes with its last field or member.
        let is_timed = matches!(entry.value, Value::Object(object) if object.soonest().is_some());
        let end_ms = if is_timed { Some(0) } else { entry.expiry_ms };
        *self.lives.entry((entry.db, self.life_until(end_ms.unwrap_or(i64::MAX)))).or_default() += 1;
        let version = if format == Format::PathHash { VERSION_MIN } else { format.version() };
        let version = if entry.is_blessed { version.max(VERSION_8_12) } else { version };
        if version > self.version.0 {
            self.version = (version, entry.key.to_vec());
        }
        if format == Format::PathHash {
            self.path_hash.get_or_insert_with(|| entry.key.to_vec());
        }
        if entry.is_blessed || format == Format::SetTimed {
            let what = if entry.is_blessed { "blessed key" } else { "set with TTLs of members" };
            self.unfit_for_regions.get_or_insert_with(|| (entry.key.to_vec(), what));
        }
        self.note_type(entry);
    }

    fn note_type(&mut self, entry: &Entry<'_>) {
        let Value::Object(object) = entry.value else { return };
        if let Some(name) = type_unfit_for_regions(object) {
            self.unfit_for_regions.get_or_insert_with(|| (entry.key.to_vec(), name));
        }
        if let ObjectRef::Stream(_) = object {
            self.stream.get_or_insert_with(|| entry.key.to_vec());
        }
        if let ObjectRef::Module(value) = object {
            self.module_types.entry(value.value_type().name).or_insert_with(|| entry.key.to_vec());
        }
    }

    fn life_until(&self, end_ms: i64) -> u32 {
        end_ms.saturating_sub(self.now_ms).max(1).ilog2()
    }

    /// At least this many keys of a database have not expired at a time.
    pub fn lasting(&self, db: u64, at_ms: i64) -> u64 {
        self.lives.range((db, self.life_until(at_ms) + 1)..=(db, u32::MAX)).map(|(_, count)| count).sum()
    }

    /// Each shard has its own copy of a library. If they differ, the first is taken.
    fn add_libraries(&mut self, libraries: Vec<Vec<u8>>, source: &str) -> Result<(), String> {
        let mut engine = None;
        for code in libraries {
            let engine = engine.get_or_insert_with(new_engine);
            let name = load_library(engine, &code).map_err(|why| format!("{source}: {why}"))?;
            if *self.libraries.entry(name.clone()).or_insert_with(|| code.clone()) != code {
                note(&format!(
                    "{source} has another version of the library {}, which is left out.",
                    printable(&name)
                ));
            } else if triggers::count_in(engine, &name) > 0 {
                self.with_triggers.insert(name);
            }
        }
        Ok(())
    }

    /// Gives `each` the keys that were counted.
    pub fn read(&self, all: &[Data], doing: &str, each: Each<'_>) -> Result<(), String> {
        for data in all {
            data.read(doing, &mut |entry| match data.is_foreign(entry.key) {
                true => Ok(()),
                false => self.selection.pass(&entry, self.times(data), &limits(), each).map(drop),
            })?;
        }
        Ok(())
    }

    /// One line for the operator.
    pub fn text(&self) -> String {
        let keys = counted(self.databases.values().map(|(keys, _)| keys).sum::<usize>(), "key");
        let databases = (self.databases.len() > 1).then(|| format!(" in {} databases", self.databases.len()));
        let users = self.selection.users.then(|| format!(", {}", counted(self.users.count(), "shared user")));
        let all = with_definitions(
            keys + &databases.unwrap_or_default() + &users.unwrap_or_default(),
            self.libraries.len(),
            self.catalog.index_count(),
        );
        format!("Checked: {all}.{}", self.outcomes_text())
    }

    fn outcomes_text(&self) -> String {
        let texts = [
            (Outcome::Expired, "Left out because they have expired"),
            (Outcome::Foreign, "Left out because another shard has their slot"),
            (Outcome::Unselected, "Left out because they are not selected"),
            (Outcome::Persisted, "Taken without a TTL that has ended"),
        ];
        texts.iter().filter_map(|(it, text)| Some(format!(" {text}: {}.", self.outcomes.get(it)?))).collect()
    }
}

/// If no two sources have keys of one slot, no key is there twice. Comparing keys would take memory for each.
fn claim_slot(owners: &mut [Option<usize>], all: &[Data], index: usize, key: &[u8]) -> Result<(), String> {
    let slot = hash_slot(key);
    match *owners[usize::from(slot)].get_or_insert(index) {
        owner if owner == index => Ok(()),
        owner => Err(format!(
            "{} and {} both have keys of slot {slot}. Several sources must be different shards of one cluster, \
             from a time when that slot was not being moved.",
            all[owner].name, all[index].name
        )),
    }
}

fn type_unfit_for_regions(object: ObjectRef<'_>) -> Option<&'static str> {
    match object {
        ObjectRef::Stream(stream) if stream.producers().is_used() => Some("stream with idempotent producers"),
        ObjectRef::Stream(stream) => {
            stream.groups().have_nacked().then_some("stream with entries released by XNACK")
        }
        _ => Some(object.type_name()).filter(|name| !regions::holds_type(name)),
    }
}
