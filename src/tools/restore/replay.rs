//! Applies commands with the server's own engine. Their result depends on the data, so all data are in memory.

use seawall_base::address::Address;
use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now, UnixTime};
use seawall_config::Config;
use seawall_data::keyspace::EntryRef;
use seawall_data::persistence::aof::AtomicBatch;
use seawall_data::persistence::rdb::{COMMAND, Part};
use seawall_engine::regions::{self, Dot, Figures};
use seawall_engine::session::{SessionHandle, User};
use seawall_engine::stored::{self, Kind, UserNotes};
use seawall_engine::{Engine, Existing, Identity};

use super::input::{ENOUGH, Input, MORE};
use super::survey::{Place, is_named};
use crate::backup::snapshot::limits;
use crate::indexes::files;
use crate::modules;
use crate::replies::printable;
use crate::storage::terminal::Progress;
use crate::users::files::user_note_in;

/// An engine without data.
pub fn new_engine() -> Engine {
    use std::hash::{BuildHasher, RandomState};
    let mut config = Config::default();
    config.databases = files::DATABASES.into();
    config.save.0.clear();
    Engine::new(config, seawall_commands::table(), Identity::default(), RandomState::new().hash_one(()))
}

/// The state after the commands.
pub struct Replayed {
    pub engine: Engine,
    pub users: UserNotes,
    /// The version vector, if the files are those of an active-active region.
    pub vector: Option<Vec<Dot>>,
}

/// Loads the files up to `cut`, as a server does at its start. No key expires meanwhile.
pub fn load(inputs: &[Input], cut: Option<Place>, progress: &Progress) -> Result<Replayed, String> {
    let now = Now { mono: Monotonic(1), wall: UnixTime(chrono::Utc::now().timestamp_micros()) };
    let (mut engine, nowhere) = (new_engine(), Address::Unix("AOF".into()));
    engine.begin_load(0, now);
    engine.begin_replay(now);
    let client = engine.sessions.open(nowhere.clone(), nowhere, Some(User::Internal), now);
    let mut replay = Replay { engine, users: UserNotes::default(), client, db: 0, now, reply: Vec::new() };
    for (input, end) in until_cut(inputs, cut) {
        replay.load(input, end, progress)?;
    }
    let vector = Figures::of(&replay.engine).vector();
    regions::drop_metadata(&mut replay.engine);
    Ok(Replayed { engine: replay.engine, users: replay.users, vector })
}

/// The files that have something before `cut`, each with the position at which its commands end.
pub fn until_cut(inputs: &[Input], cut: Option<Place>) -> impl Iterator<Item = (&Input, u64)> {
    let end = move |index| cut.filter(|cut| cut.input == index).map_or(u64::MAX, |cut| cut.position);
    inputs.iter().zip((0..).map(end)).take(cut.map_or(usize::MAX, |cut| cut.input + 1))
}

/// Gives `each` all keys with their databases. A walk shows each key once, since nothing changes meanwhile.
pub fn each_key(
    engine: &Engine,
    mut each: impl FnMut(u64, EntryRef<'_>) -> Result<(), String>,
) -> Result<(), String> {
    for (db, database) in (0..).zip(&engine.keyspace.databases).filter(|(_, it)| !it.is_empty()) {
        let (mut cursor, mut result) = (Some(0), Ok(()));
        while let Some(at) = cursor.filter(|_| result.is_ok()) {
            let next = database
                .scan(at, |it| result = std::mem::replace(&mut result, Ok(())).and_then(|()| each(db, it)));
            cursor = Some(next).filter(|next| *next != 0);
        }
        result?;
    }
    Ok(())
}

struct Replay {
    engine: Engine,
    users: UserNotes,
    client: SessionHandle,
    /// The database of the RDB data.
    db: usize,
    now: Now,
    reply: Vec<u8>,
}

impl Replay {
    fn load(&mut self, input: &Input, end: u64, progress: &Progress) -> Result<(), String> {
        let from =
            input.read_rdb(progress, |part| self.add(part).map_err(|why| input.damaged(why)).and(MORE))?;
        if !input.has_commands() {
            return Ok(());
        }
        // Each file starts in database 0.
        self.engine.sessions[self.client].db = 0;
        let torn = input.read_commands(from, progress, |batch| match batch.start < end {
            true => self.apply(batch, input).map_err(|why| input.damaged(why)).and(MORE),
            false => ENOUGH,
        })?;
        torn.filter(|_| input.is_snapshot).map_or(Ok(()), |torn| Err(input.damaged(format!("it {torn}"))))
    }

    fn add(&mut self, part: Part<'_>) -> Result<(), String> {
        match part {
            Part::Database(db) => self.db = usize::try_from(db).unwrap_or(usize::MAX),
            Part::Entry { key, value, expiry_ms, .. } => {
                let key = self.engine.keyspace.hasher().key(&key);
                self.engine.load_entry(self.db, key, value, expiry_ms, 0, self.now)?;
            }
            Part::Library(code) => drop(load_library(&mut self.engine, &code)?),
            Part::Aux { name, value } => self.add_field(&name, &value)?,
            Part::Sizes { .. } | Part::End => {}
        }
        Ok(())
    }

    fn add_field(&mut self, name: &[u8], value: &[u8]) -> Result<(), String> {
        match Kind::of_field(name, value) {
            // The engine would warn that it has no `acl-shared`.
            Some(Kind::SharedUsers) => self.users.apply(value),
            Some(Kind::ModuleStates) => files::load(&mut self.engine, name, value),
            Some(Kind::Keys | Kind::RegionMetadata | Kind::Feed | Kind::ProxyTable | Kind::Functions) => {
                stored::load_field(&mut self.engine, self.db, name, value, self.now)?;
            }
            None if name == COMMAND => self.engine.load_inline_command(self.db, value, self.now)?,
            // Redis 4 to 6 save scripts here, because later commands may run them by their SHA-1.
            None if name == b"lua" => drop(self.engine.hold_script(value, true)),
            None => self.engine.note_loaded_writer(name, value),
        }
        Ok(())
    }

    /// The engine passes over a definition of search that fails. It has no reply for one with too few arguments.
    fn note_if_skipped(&self, command: Request<'_>, input: &Input) {
        if self.reply.first().is_none_or(|kind| *kind == b'-') && self.engine.state().may_skip(command) {
            let why = printable(self.reply.get(1..).unwrap_or(b"invalid command").trim_ascii_end());
            let [name, subject] = [0, 1].map(|at| printable(command.get(at).unwrap_or_default()));
            input.lost_indexes.borrow_mut().insert(format!("{name} {subject} ({why})"));
        }
    }

    fn apply(&mut self, batch: AtomicBatch<'_>, input: &Input) -> Result<(), String> {
        // The notes for graphs would have all indexes built here.
        for command in batch.commands().filter(|it| !files::is_idle_ping(*it)) {
            if let Some(note) = user_note_in(command) {
                self.users.apply(note);
                continue;
            }
            self.reply.clear();
            let applied = self.engine.replay(self.client, command, &mut self.reply, self.now);
            applied.map_err(|why| {
                if let Some(cause) = module_cause(command, why.is_unknown) {
                    input.needs_module.replace(Some(cause));
                }
                format!("{why}, at offset {}", batch.start)
            })?;
            self.note_if_skipped(command, input);
        }
        // No periodic work frees what the commands have deleted.
        while self.engine.has_garbage() && self.engine.free_garbage() {}
        Ok(())
    }
}

/// Why a command that has failed here may work in a server with a module.
fn module_cause(command: Request<'_>, is_unknown: bool) -> Option<String> {
    if is_unknown {
        return Some(format!(
            "The AOF has the command {}, which is not built in.",
            printable(command.name())
        ));
    }
    let is_restore = is_named(command, b"restore") || is_named(command, b"restore-asking");
    let name = modules::opaque_type_of_payload(command.get(3).filter(|_| is_restore)?, &limits())?;
    Some(format!("The AOF has a value of the type {name}, which is not built in."))
}

/// Compiles a library of functions, and returns its name.
pub fn load_library(engine: &mut Engine, code: &[u8]) -> Result<Vec<u8>, String> {
    let loaded = engine.load_library(code, Existing::Goes);
    loaded.map_err(|failure| format!("a function library cannot be loaded: {}", printable(failure.text())))
}
