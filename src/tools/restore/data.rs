//! The keys, function libraries, search indexes and shared users of one source, in the state that was chosen.

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_data::dump::Loaded;
use seawall_data::persistence::rdb::{Activity, BLESSED, COMMAND, Part};
use seawall_data::types::{Object, Payload, Value};
use seawall_engine::Engine;
use seawall_engine::stored::{Kind, UserNotes};

use super::input::{ENOUGH, Input, MORE};
use super::moves::Moves;
use super::ownership::Ownership;
use super::replay::{self, Replayed};
use super::survey::{Place, Survey};
use crate::indexes::{Catalog, files};
use crate::storage::terminal::Progress;

/// Progress is reported after this many keys from memory.
const KEYS_PER_STEP: u64 = 1024;

/// A key with all that is restored of it.
pub struct Entry<'a> {
    pub db: u64,
    pub key: &'a [u8],
    pub value: Value<'a>,
    /// In Unix milliseconds.
    pub expiry_ms: Option<i64>,
    /// Whether BLESS has protected it from eviction.
    pub is_blessed: bool,
}

/// Gets the keys. An error ends the reading.
pub type Each<'a> = &'a mut dyn FnMut(Entry<'_>) -> Result<(), String>;

/// The source texts of function libraries.
pub type Libraries = Vec<Vec<u8>>;

/// What a source has beside its keys.
pub struct Definitions {
    pub libraries: Libraries,
    pub catalog: Catalog,
    pub users: UserNotes,
}

pub struct Data {
    pub name: String,
    /// Its state is not earlier than this, in Unix seconds.
    pub time: Option<i64>,
    pub inputs: Vec<Input>,
    pub moves: Moves,
    pub ownership: Ownership,
    pub is_region: bool,
    pub is_from_valkey: bool,
    cut: Option<Place>,
    /// Whether commands have to be applied. Otherwise the first file is read as a stream.
    has_commands: bool,
    /// For each slot, whether another shard has it. May be empty.
    foreign_slots: Vec<bool>,
    engine: Option<Box<Replayed>>,
}

impl Data {
    pub fn new(name: String, inputs: Vec<Input>, survey: &Survey, foreign_slots: Vec<bool>) -> Data {
        let has_writes = survey.first_write.is_some_and(|first| survey.cut.is_none_or(|cut| first < cut));
        // A region's snapshot can have a merge that has not reached all keys yet.
        let is_from_valkey = survey.is_from_valkey || inputs.iter().any(|it| it.head.starts_with(b"VALKEY"));
        let has_commands = has_writes
            || survey.is_region
            || survey.has_inline_commands
            || inputs.first().is_none_or(|first| !first.has_rdb());
        Data {
            name,
            time: survey.state_time.max(survey.base_time),
            inputs,
            moves: survey.moves(),
            ownership: Ownership::default(),
            is_region: survey.is_region,
            is_from_valkey,
            cut: survey.cut,
            has_commands,
            foreign_slots,
            engine: None,
        }
    }

    /// Whether the key is a leftover in a slot of another shard. No client could read it here.
    pub fn is_foreign(&self, key: &[u8]) -> bool {
        self.foreign_slots.get(usize::from(hash_slot(key))) == Some(&true)
    }

    /// Whether a backup has said which slots are of other shards.
    pub fn has_known_slots(&self) -> bool {
        !self.foreign_slots.is_empty()
    }

    pub fn leave_out(&mut self, is_foreign: impl Fn(u16) -> bool) {
        self.foreign_slots = (0..SLOT_COUNT).map(is_foreign).collect();
    }

    /// Applies the commands now, and not each time that the keys are read.
    pub fn keep_in_memory(&mut self) -> Result<(), String> {
        self.engine = self.has_commands.then(|| self.replay().map(Box::new)).transpose()?;
        Ok(())
    }

    fn replay(&self) -> Result<Replayed, String> {
        let bytes = self.inputs.iter().map(|input| input.bytes).sum();
        replay::load(&self.inputs, self.cut, &Progress::new(&format!("Loading {}", self.name), Some(bytes)))
    }

    /// The files that lead to its state, each with the position at which its commands end.
    pub fn inputs_until_cut(&self) -> impl Iterator<Item = (&Input, u64)> {
        replay::until_cut(&self.inputs, self.cut)
    }

    /// The file with all of its data, unless commands have to be applied.
    pub fn snapshot(&self) -> Option<&Input> {
        self.inputs.first().filter(|_| !self.has_commands)
    }

    /// Gives `each` the notes with the HNSW graphs of a snapshot. After commands, they might be those of other indexes.
    pub fn read_graphs(&self, mut each: impl FnMut(&[u8]) -> Result<(), String>) -> Result<(), String> {
        let Some(input) = self.snapshot() else { return Ok(()) };
        let progress = Progress::new(&format!("Writing the graphs of {}", self.name), Some(input.bytes));
        let ended = input.read_rdb(&progress, |part| match part {
            Part::Aux { name, value } if files::is_of_graph(&name, &value) => each(&value).and(MORE),
            Part::Entry { .. } => ENOUGH,
            _ => MORE,
        });
        ended.map(drop)
    }

    /// Gives each key to `each`. `doing` is a verb for the progress.
    pub fn read(&self, doing: &str, each: Each<'_>) -> Result<Definitions, String> {
        let what = format!("{doing} {}", self.name);
        match (&self.engine, self.inputs.first()) {
            (Some(engine), _) => read_engine(engine, &what, each),
            (None, Some(first)) if !self.has_commands => read_snapshot(first, &what, each),
            (None, _) => read_engine(&self.replay()?, &what, each),
        }
    }
}

fn read_engine(
    Replayed { engine, users, .. }: &Replayed,
    what: &str,
    each: Each<'_>,
) -> Result<Definitions, String> {
    let (progress, mut count) = (Progress::new(what, Some(engine.keyspace.len() as u64)), 0);
    replay::each_key(engine, |db, it| {
        count += 1;
        if count == KEYS_PER_STEP {
            progress.advance(std::mem::take(&mut count));
        }
        let is_blessed = engine.keyspace.databases[db as usize].is_blessed(it.key());
        each(Entry { db, key: it.key(), value: it.value(), expiry_ms: it.expiry(), is_blessed })
    })?;
    let libraries = engine.scripts.libraries().iter().map(|(_, library)| library.text.to_vec()).collect();
    Ok(Definitions { libraries, catalog: files::catalog_of(engine)?, users: users.clone() })
}

fn read_snapshot(input: &Input, what: &str, each: Each<'_>) -> Result<Definitions, String> {
    let mut reading = Reading {
        db: 0,
        libraries: Vec::new(),
        search: None,
        users: UserNotes::default(),
        stream: None,
        blessed: Vec::new(),
        each,
    };
    input.read_rdb(&Progress::new(what, Some(input.bytes)), |part| reading.add(part).and(MORE))?;
    reading.end_stream()?;
    let catalog = reading.search.as_ref().map(files::catalog_of).transpose()?.unwrap_or_default();
    Ok(Definitions { libraries: reading.libraries, catalog, users: reading.users })
}

/// Holds one value at a time.
struct Reading<'a> {
    db: u64,
    libraries: Libraries,
    users: UserNotes,
    /// It gets the definitions of search, and no key.
    search: Option<Engine>,
    /// A stream with its key and expiry. Fields after it may say when its consumers were last active.
    stream: Option<(Vec<u8>, Object, Option<i64>)>,
    /// The keys that were announced as blessed and have not been passed on: a stream that is held, and the next key.
    blessed: Vec<Vec<u8>>,
    each: Each<'a>,
}

impl Reading<'_> {
    fn add(&mut self, part: Part<'_>) -> Result<(), String> {
        if !matches!(part, Part::Aux { .. }) {
            self.end_stream()?;
        }
        match part {
            Part::Database(db) => self.db = db,
            Part::Library(code) => self.libraries.push(code.into_owned()),
            Part::Entry { key, value: Loaded::Object(stream @ Object::Stream(_)), expiry_ms, .. } => {
                self.stream = Some((key.into_owned(), stream, expiry_ms));
            }
            Part::Entry { key, value, expiry_ms, .. } => {
                return self.pass(&key, view(&value), expiry_ms);
            }
            Part::Aux { name, .. } if *name == *COMMAND => {
                return Err(
                    "The snapshot has commands between its keys, but does not say that it is of Valkey 9.2."
                        .into(),
                );
            }
            Part::Aux { name, value } => self.add_field(&name, &value),
            Part::Sizes { .. } | Part::End => {}
        }
        Ok(())
    }

    fn add_field(&mut self, name: &[u8], value: &[u8]) {
        match Kind::of_field(name, value) {
            Some(Kind::Keys) if name == BLESSED => self.blessed.push(value.to_vec()),
            Some(Kind::Keys) => _ = self.note_activity(value),
            Some(Kind::SharedUsers) => self.users.apply(value),
            Some(Kind::ModuleStates) => {
                files::load(self.search.get_or_insert_with(files::new_engine), name, value)
            }
            // A file with these metadata is loaded into an engine instead, and functions have no fields.
            Some(Kind::RegionMetadata | Kind::Functions) | None => {}
            // A restore leaves these out.
            Some(Kind::Feed | Kind::ProxyTable) => {}
        }
    }

    fn note_activity(&mut self, text: &[u8]) -> Option<()> {
        let activity = Activity::parse(text)?;
        let (_, Object::Stream(stream), _) = self.stream.as_mut().filter(|it| it.0 == activity.key)? else {
            return None;
        };
        let mut group = stream.edit_group(&activity.group)?;
        let consumer = group.find_consumer(&activity.consumer)?;
        group.consumer_mut(consumer).active_ms = activity.active_ms;
        Some(())
    }

    fn end_stream(&mut self) -> Result<(), String> {
        let Some((key, stream, expiry_ms)) = self.stream.take() else { return Ok(()) };
        self.pass(&key, Value::Object(stream.view()), expiry_ms)
    }

    fn pass(&mut self, key: &[u8], value: Value<'_>, expiry_ms: Option<i64>) -> Result<(), String> {
        let found = self.blessed.iter().position(|it| it == key);
        let is_blessed = found.map(|at| self.blessed.drain(..=at)).is_some();
        (self.each)(Entry { db: self.db, key, value, expiry_ms, is_blessed })
    }
}

pub fn view<'a>(loaded: &'a Loaded<'_>) -> Value<'a> {
    match loaded {
        Loaded::Int(number) => Value::Int(*number),
        Loaded::Text(text) => Value::Bytes(text),
        Loaded::Object(object) => Value::Object(object.view()),
    }
}
