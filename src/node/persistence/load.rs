//! Loads an RDB file in slices, between which clients get `-LOADING`.

use std::io;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_base::{sometimes, tuned};
use seawall_data::flex::Store;
use seawall_data::keyspace::{Access, Place};
use seawall_data::persistence::rdb::{COMMAND, Loader, Part, Preparation, Used};
use seawall_engine::host;
use seawall_engine::imports::Imports;
use seawall_engine::state::Databases;
use seawall_engine::state::Urgency;
use seawall_engine::{Engine, Existing, regions, stored};
use seawall_ha::shard::ShardState;
use seawall_runtime::{File, Now, OpenMode, Runtime};
use tracing::{info, warn};

use super::ahead::Ahead;
use super::pace::Pace;
use super::unknown_value::load_error;
use crate::clock::now;
use crate::log_text::{LineCounts, excerpt};
use crate::shared::Shared;

/// Size of one read.
pub(super) const CHUNK_BYTES: usize = 256 * 1024;
/// Compressed bytes can grow 88 times, so the clock is read after this many.
const PORTION_BYTES: usize = 16 * 1024;
/// Maximum number of parts that are processed together.
const BATCH: usize = 32;
/// Minimum size of an entry: one byte each for encoding, key and value.
const ENTRY_BYTES_MIN: u64 = 3;
/// After this time other tasks run, so that clients are answered.
pub(super) const SLICE: Duration = Duration::from_millis(3);
/// Interval between progress messages in the log.
pub(super) const PROGRESS: Duration = Duration::from_secs(5);

/// An open file that must be loaded before the node serves.
pub(crate) struct Found<R: Runtime> {
    pub(super) name: String,
    pub(super) file: R::File,
    pub(super) bytes: u64,
}

/// Opens the RDB file, if there is one.
pub(super) fn find<R: Runtime>(engine: &Engine) -> io::Result<Option<Found<R>>> {
    let name = engine.config.dbfilename.clone();
    let about = |e: io::Error| io::Error::new(e.kind(), format!("Can't open {name}: {e}"));
    let file = match R::open(Path::new(&name), OpenMode::Read) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened.map_err(about)?,
    };
    let bytes = file.length().map_err(about)?;
    Ok(Some(Found { name, file, bytes }))
}

/// Loads an RDB file at the start. After an error the node must not serve, because there is data that cannot
/// be read.
pub(super) async fn load<R: Runtime>(shared: &Rc<Shared<R>>, found: &Found<R>) -> io::Result<()> {
    let started = R::now();
    if let Err(e) = read(shared, found, 0).await {
        sometimes!("load: RDB file cannot be read");
        let text =
            format!("Fatal error loading the DB from {}: {e}. Exiting. The file is unchanged.", found.name);
        return Err(io::Error::new(e.kind(), text));
    }
    let (figures, lasted) = (shared.engine.borrow().persistence.loaded, R::now() - started);
    info!(
        "DB loaded from disk: {:.3} seconds, {} keys, {} expired",
        lasted.as_secs_f64(),
        figures.keys,
        figures.expired
    );
    Ok(())
}

/// Loads the RDB file at a path into an engine that has begun a load.
pub(crate) async fn load_rdb<R: Runtime>(shared: &Rc<Shared<R>>, path: &Path) -> io::Result<()> {
    let file = R::open(path, OpenMode::Read)?;
    let found = Found::<R> { name: path.display().to_string(), bytes: file.length()?, file };
    shared.engine.borrow_mut().begin_load(found.bytes, now::<R>());
    read(shared, &found, 0).await.map(drop)
}

/// Loads an RDB file, or the part of a file that is in RDB format. Also returns where that part ends.
/// `before` is the size of the files loaded before this one, for progress figures.
pub(super) async fn read<R: Runtime>(
    shared: &Rc<Shared<R>>,
    found: &Found<R>,
    before: u64,
) -> io::Result<(Intake, u64)> {
    let file = &found.file;
    let mut intake = Intake::new(&shared.engine.borrow(), found.bytes);
    let mut chunks = Ahead::<R>::new(file, found.bytes, tuned!(CHUNK_BYTES, 16..=4096));
    let (mut offset, mut slice, mut said) = (0, R::now(), R::now());
    let mut pace = Pace::Load(shared.engine.borrow().persistence.loaded.keys);
    loop {
        let preparation = chunks.next().await?;
        let (is_compressed, position) = (preparation.frames_bytes.is_some(), preparation.file_position);
        shared.drop_pages_behind(
            file,
            position,
            (position - std::mem::replace(&mut offset, position)) as usize,
        );
        let chunk = intake.expect(preparation);
        let take = |portion: &[u8]| intake.take::<R>(&mut shared.engine.borrow_mut(), portion);
        let ended = in_portions(shared, &chunk, take).await?;
        shared.engine.borrow_mut().note_loaded(before + offset);
        pace.keep(shared).await;
        if ended && is_compressed {
            sometimes!("load: RDB file is compressed");
            return chunks.end_compressed(intake.position()).await.map(|end| (intake, end));
        }
        if ended {
            let end = intake.position();
            return Ok((intake, end));
        }
        if chunk.is_empty() {
            let text = match is_compressed {
                true => {
                    format!("unexpected end of the decompressed data (at their offset {})", intake.position())
                }
                false => format!("unexpected end of file (at offset {offset})"),
            };
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, text));
        }
        if R::now() - said > PROGRESS {
            said = R::now();
            info!("Loading {}: {offset} of {} bytes", found.name, found.bytes);
        }
        if R::now() - slice > SLICE {
            sometimes!("load: slice of an RDB file ends by time");
            R::yield_now().await;
            slice = R::now();
        }
    }
}

/// With cold values, what a portion grows to must fit into the last 3 % of `maxmemory`.
fn portion_bytes(engine: &Engine) -> usize {
    let fitting = engine.flex.as_ref().map_or(usize::MAX, |_| engine.config.maxmemory_bytes as usize / 4096);
    tuned!(PORTION_BYTES, 512..=4096).min(fitting.max(4096))
}

/// Passes a piece of RDB data to `take` until that returns true. Other tasks run meanwhile if it takes long.
pub(crate) async fn in_portions<R: Runtime>(
    shared: &Shared<R>,
    piece: &[u8],
    mut take: impl FnMut(&[u8]) -> io::Result<bool>,
) -> io::Result<bool> {
    let mut slice = R::now();
    let portions = piece.chunks(portion_bytes(&shared.engine.borrow()));
    for portion in portions {
        if R::now() - slice > SLICE {
            R::yield_now().await;
            slice = R::now();
        }
        shared.make_room_for_load().await?;
        let is_whole = take(portion)?;
        complete_state(shared).await;
        if is_whole {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Lets the state of a module cover all keys that have been loaded.
pub(super) async fn complete_state<R: Runtime>(shared: &Shared<R>) {
    let step = |engine: &mut Engine| {
        engine.has_state()
            && engine.persistence.loading().is_some()
            && engine.step_state(Urgency::Load, now::<R>())
    };
    while step(&mut shared.engine.borrow_mut()) {
        shared.pause_for_state().await;
        R::yield_now().await;
    }
}

/// Loads RDB data that arrives in pieces into the keyspace.
pub(crate) struct Intake {
    loader: Loader,
    taking: Taking,
    /// Counts the memory of an incomplete list or stream between two pieces.
    store: Option<Rc<Store>>,
}

impl Drop for Intake {
    fn drop(&mut self) {
        self.store.iter().for_each(|store| store.loading_bytes.set(0));
    }
}

impl Intake {
    /// For data of this length; `u64::MAX` if it is not known.
    pub fn new(engine: &Engine, bytes: u64) -> Intake {
        let limits = engine.load_limits();
        let verifies = engine.uses_rdb_checksums() && !engine.debug.skips_checksums;
        let aux_types =
            Databases::of(engine).modules().map(|state| state.aux_types()).chain(engine.hosting.aux_types());
        let loader =
            Loader::new(limits, bytes, verifies).allowing_texts_of(engine.config.proto_max_bulk_len_bytes);
        let loader = aux_types.fold(loader.with_commands(), Loader::keeping_modules);
        let room = bytes.min(UNKNOWN_BYTES) / ENTRY_BYTES_MIN;
        let store = engine.flex.as_ref().map(|flex| flex.tiering.store.clone());
        Intake { loader, store, taking: Taking { room, ..Taking::default() } }
    }

    /// Announces the next chunk of a file, and returns its bytes for [`Intake::take`].
    pub fn expect(&mut self, preparation: Preparation) -> Arc<Vec<u8>> {
        let bytes = preparation.bytes();
        self.loader.expect(preparation);
        bytes
    }

    /// Adds the next piece. Returns true when the data is complete.
    pub fn take<R: Runtime>(&mut self, engine: &mut Engine, piece: &[u8]) -> io::Result<bool> {
        self.loader.feed(piece);
        self.store.iter().for_each(|store| store.loading_bytes.set(0));
        let taken = self.taking.take_all::<R>(engine, &mut self.loader);
        self.store
            .iter()
            .for_each(|it| it.loading_bytes.set(self.loader.follow_block_rules(&it.block_rules())));
        let lines = &mut self.taking.lines;
        for (key, what) in self.loader.take_corrected().into_iter().filter(|_| lines.admits("corrected keys"))
        {
            warn!("Key \"{}\": {what} was wrong in the RDB file and has been corrected", excerpt(&key));
        }
        for module in self
            .loader
            .take_skipped_modules()
            .into_iter()
            .filter(|_| taken.is_ok() && lines.admits("skipped modules"))
        {
            warn!("Skipped auxiliary data of the module type {module} in the RDB file. No key is left out");
        }
        taken
    }

    /// Number of bytes that have been processed.
    pub fn position(&self) -> u64 {
        self.loader.position()
    }

    /// The function libraries of data that is loaded into separate databases. They are held back until it is
    /// complete.
    pub fn libraries(&self) -> &[Vec<u8>] {
        &self.taking.libraries
    }
}

/// The length that is assumed if it is not known.
const UNKNOWN_BYTES: u64 = 1 << 30;

/// Puts the loader's parts into the keyspace.
#[derive(Default)]
struct Taking {
    db: usize,
    /// For how many more entries space may be reserved in advance. The limit follows from the file's length,
    /// in case the file announces too many.
    room: u64,
    /// Function libraries that are held back until the data is complete.
    libraries: Vec<Vec<u8>>,
    lines: LineCounts,
}

impl Taking {
    /// Processes all available parts. Returns true at the end of the data.
    fn take_all<R: Runtime>(&mut self, engine: &mut Engine, loader: &mut Loader) -> io::Result<bool> {
        let at = now::<R>();
        loop {
            let position = loader.position();
            let refused = |what: String| {
                let text = format!("{what} (after offset {position})");
                io::Error::new(io::ErrorKind::InvalidData, text)
            };
            let parts =
                loader.batch(BATCH, |_, _| ()).map_err(|broken| load_error(broken, self.db as u64))?;
            if parts.is_empty() {
                return Ok(false);
            }
            let places = self.prefetch(engine, &parts);
            for (part, place) in parts.into_iter().zip(places) {
                if self.take(engine, part, place, at).map_err(refused)? {
                    return Ok(true);
                }
            }
        }
    }

    /// Hashes the keys, and only then prefetches their buckets. In a large table each prefetch waits for the translation
    /// of its address, and the processor overlaps those waits only if nothing stands between them.
    fn prefetch(&self, engine: &Engine, parts: &[Part<'_>]) -> [Option<Place>; BATCH] {
        let places = std::array::from_fn(|index| match parts.get(index) {
            Some(Part::Entry { key, .. }) => Some(engine.keyspace.hasher().key(key).place()),
            _ => None,
        });
        if let Some(database) =
            engine.following.incoming.as_ref().unwrap_or(&engine.keyspace).databases.get(self.db)
        {
            places.iter().flatten().for_each(|place| database.prefetch_bucket(&place.key(b"")));
        }
        places
    }

    /// Processes a part. Returns true at the end of the data.
    fn take(
        &mut self,
        engine: &mut Engine,
        part: Part<'_>,
        place: Option<Place>,
        at: Now,
    ) -> Result<bool, String> {
        match part {
            Part::End => return Ok(true),
            Part::Database(db) => self.db = usize::try_from(db).unwrap_or(usize::MAX),
            Part::Entry { key, value, expiry_ms, used } => {
                regions::check_loaded(&engine.config, &key, &value)?;
                let place = place.unwrap_or_else(|| engine.expect_entry(self.db, &key));
                let clock = clock(engine.access(), used, at.wall.millis());
                let unread = |name| {
                    format!("the module type {name} can't read the value of the key \"{}\"", excerpt(&key))
                };
                let value = host::read(engine, (self.db, &key), value).map_err(unread)?;
                engine.load_entry(self.db, place.key(&key), value, expiry_ms, clock, at)?;
                host::on_loaded(engine, self.db, &key);
            }
            Part::Library(code) if engine.is_loading_beside() => self.libraries.push(code.into_owned()),
            Part::Library(code) => {
                engine
                    .load_library(&code, Existing::Stays)
                    .map_err(|e| format!("can't load a function library: {}", excerpt(e.text())))?;
            }
            Part::Aux { name, value } if *name == *ShardState::AUX.as_bytes() => {
                engine.load_shard_state(&value)?
            }
            Part::Aux { name, value } if *name == *COMMAND => {
                engine.load_inline_command(self.db, &value, at)?
            }
            Part::Aux { name, value } if stored::load_field(engine, self.db, &name, &value, at)? => {}
            Part::Aux { name, value } => note(engine, &name, &value, &mut self.lines),
            Part::Sizes { keys, volatile } => {
                // Keys with an expiry may have expired, so no space is reserved for them.
                let keys = keys.saturating_sub(volatile).min(self.room);
                self.room -= keys;
                engine.expect_entries(self.db, keys as usize);
            }
        }
        Ok(false)
    }
}

/// Processes an AUX field.
fn note(engine: &mut Engine, name: &[u8], value: &[u8], lines: &mut LineCounts) {
    if matches!(name, b"redis-ver" | b"valkey-ver") {
        // A snapshot begins with this field, and names all imports that are under way.
        engine.imports.begin_snapshot(engine.following.incoming.is_some());
        engine.following.is_valkey = name == b"valkey-ver";
        engine.following.keeps_empty_documents =
            engine.following.is_valkey || matches!(value, [b'0'..=b'7', b'.', ..]);
    }
    engine.note_loaded_writer(name, value);
    match name {
        b"redis-ver" | b"valkey-ver" if !lines.admits("versions") => {}
        b"redis-ver" => info!("Loading RDB produced by version {}", excerpt(value)),
        b"valkey-ver" => info!("Loading RDB produced by Valkey version {}", excerpt(value)),
        b"used-mem" => engine.note_saved_memory(value),
        b"ctime" | b"redis-bits" | b"slot-info" => {}
        b"cluster-asm-task" if value.is_empty() || engine.imports.note_task(value).is_some() => {}
        _ if name == Imports::AUX.as_bytes() && engine.imports.load_job(value).is_some() => {}
        b"repl-stream-db" | b"repl-id" | b"repl-offset" => engine.note_loaded_position(name, value),
        b"repl-origin" | b"repl-followed" => engine.note_loaded_origin(name, value),
        b"aof-base" | b"aof-preamble" | b"repl-start" | b"repl-writer" => {}
        // Redis 4 to 6 save scripts here, because the replication stream may run them by their SHA-1.
        b"lua" => {
            if let Err(failure) = engine.hold_script(value, true)
                && lines.admits("invalid scripts")
            {
                warn!("Can't add a script to the script cache: {}", excerpt(failure.text()));
            }
        }
        _ if !lines.admits("unrecognized AUX fields") => {}
        _ => warn!("Unrecognized RDB AUX field: '{}' '{}'", excerpt(name), excerpt(value)),
    }
}

/// The access clock of a key, from the idle time or counter in the file.
fn clock(access: Access, used: Used, now_ms: i64) -> u32 {
    match (access, used) {
        (Access::Lru, Used::IdleSeconds(seconds)) => {
            access.clock_restored(u32::try_from(seconds.min(0xff_ffff)).unwrap_or(0xff_ffff), 0, now_ms)
        }
        (Access::Lfu { .. }, Used::Frequency(frequency)) => access.clock_restored(0, frequency, now_ms),
        _ => access.clock_on_create(now_ms),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seawall_config::Config;
    use seawall_engine::Identity;
    use seawall_engine::table::CommandTable;
    use seawall_runtime::{Monotonic, UnixTime};

    #[test]
    fn numbers_that_lie_make_no_more_room_than_a_file_can_fill() {
        let at = Now { mono: Monotonic(1), wall: UnixTime(1) };
        let mut engine = Engine::new(Config::default(), CommandTable::new(&[]), Identity::default(), 1);
        let (before, mut taking) =
            (engine.keyspace.memory_bytes(), Taking { room: 100_000, ..Taking::default() });
        for db in 0..16 {
            taking.take(&mut engine, Part::Database(db), None, at).expect("a database");
            let sizes = Part::Sizes { keys: u64::MAX, volatile: 0 };
            taking.take(&mut engine, sizes, None, at).expect("numbers");
        }
        assert!(engine.keyspace.memory_bytes() - before < 16 * 100_000);
    }
}
