//! Loads the AOF: its base, then each increment. An atomic batch is applied as a whole or not at all.
//!
//! A crash can leave an incomplete end in the file that was written to last. It is cut off, unless
//! `aof-load-truncated` is off. After any other error the node does not start.

use std::io;
use std::path::Path;
use std::rc::Rc;

use seawall_base::{sometimes, tuned};
use seawall_data::persistence::aof::{AtomicBatch, Corrupt, Entry, Manifest, Next, Reader, Torn};
use seawall_data::persistence::rdb;
use seawall_engine::session::{SessionHandle, User};
use seawall_runtime::{Address, File, Monotonic, OpenMode, Runtime};
use tracing::{info, warn};

use super::fingerprint::read_exactly;
use super::load::{self, CHUNK_BYTES, Found, PROGRESS, SLICE};
use crate::clock::now;
use crate::shared::Shared;

/// With a cold value, those of the commands in so many further bytes are fetched.
const AHEAD_BYTES: u64 = 64 << 10;

/// The files of an AOF, in the order in which they are loaded.
pub(crate) struct Files<R: Runtime> {
    files: Vec<Found<R>>,
    /// Whether the first file is a base that a crash cannot have left incomplete.
    has_whole_base: bool,
    torn_end: TornEnd,
}

/// What happens to an incomplete end of the last file, if `aof-load-truncated` allows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TornEnd {
    /// It is cut off, because the node will append to the file.
    Cut,
    /// It is not loaded, and the file stays as it is.
    Skipped,
    /// It is damage, because the files are a sealed backup.
    Refused,
}

/// A base is complete before a manifest names it. The exception is the single file of an old AOF.
pub(super) fn has_whole_base(manifest: &Manifest) -> bool {
    manifest.base.as_ref().is_some_and(|base| base.name != manifest.names.file)
}

/// Adds to an error which file of the manifest could not be opened.
pub(super) fn about_file(entry: &Entry) -> impl Fn(io::Error) -> io::Error + Copy {
    move |e| io::Error::new(e.kind(), format!("Can't open the AOF file {}: {e}", entry.name))
}

impl<R: Runtime> Files<R> {
    /// Files that are open already.
    pub(super) fn of(files: Vec<Found<R>>, has_whole_base: bool, torn_end: TornEnd) -> Files<R> {
        Files { files, has_whole_base, torn_end }
    }

    /// Opens all files that the manifest names. Fails if one is missing.
    pub fn open(directory: &Path, manifest: &Manifest) -> io::Result<Files<R>> {
        let mut files = Vec::new();
        for entry in manifest.live() {
            let about = about_file(entry);
            let path = directory.join(&entry.name);
            let bytes = R::open(&path, OpenMode::Read).and_then(|file| file.length()).map_err(about)?;
            // For writing too, because an incomplete end may have to be cut off.
            let file = R::open(&path, OpenMode::ReadWrite).map_err(about)?;
            files.push(Found { name: entry.name.clone(), file, bytes });
        }
        Ok(Files::of(files, has_whole_base(manifest), TornEnd::Cut))
    }

    /// Makes the contents of all files durable. Parts of them may be only in the page cache.
    pub async fn sync(&self) -> io::Result<()> {
        for found in &self.files {
            super::found_files::sync(&found.file).await?;
        }
        Ok(())
    }

    /// Total size of the files.
    pub fn bytes(&self) -> u64 {
        self.files.iter().map(|file| file.bytes).sum()
    }

    /// The files, in the order in which they are loaded.
    pub(super) fn found(&self) -> &[Found<R>] {
        &self.files
    }
}

/// Loads the files. If the end of the last one is incomplete, it is cut off durably.
pub(super) async fn load<R: Runtime>(shared: &Rc<Shared<R>>, files: &Files<R>) -> io::Result<()> {
    let client = {
        let mut engine = shared.engine.borrow_mut();
        engine.begin_replay(now::<R>());
        let nowhere = Address::Unix("AOF".into());
        engine.sessions.open(nowhere.clone(), nowhere, Some(User::Internal), now::<R>())
    };
    let loaded = load_all(shared, files, client).await;
    let mut engine = shared.engine.borrow_mut();
    engine.disconnect(client);
    // The statistics only contain commands from the AOF, not from clients.
    engine.stats.reset_after_replay();
    loaded
}

async fn load_all<R: Runtime>(
    shared: &Rc<Shared<R>>,
    Files { files, has_whole_base, torn_end }: &Files<R>,
    client: SessionHandle,
) -> io::Result<()> {
    let (mut before, mut is_altered, started) = (0, false, R::now());
    for (index, found) in files.iter().enumerate() {
        // A file is durable before anything is written to the next one. So its end can only be incomplete if
        // all later files are empty.
        let is_whole = index == 0 && *has_whole_base;
        let is_last = !is_whole && files[index + 1..].iter().all(|file| file.bytes == 0);
        sometimes!("load: AOF has several increments", index > 1);
        let mut loading =
            Loading { shared, found, client, before, is_altered, is_whole, torn_end: *torn_end };
        loading.load(is_last).await.map_err(|e| {
            let what = if e.kind() == io::ErrorKind::OutOfMemory { "Error" } else { "Bad file format" };
            let text = format!("{what} reading the append only file {}: {e}.", found.name);
            io::Error::new(e.kind(), text)
        })?;
        (before, is_altered) = (before + found.bytes, loading.is_altered);
    }
    load::complete_state(shared).await;
    let lasted = R::now() - started;
    info!("DB loaded from append only file: {:.3} seconds", lasted.as_secs_f64());
    Ok(())
}

/// Lets other tasks run if the slice that began at this time is over.
async fn share_time<R: Runtime>(slice: &mut Monotonic) {
    if R::now() - *slice > SLICE {
        sometimes!("load: slice of an AOF ends by time");
        R::yield_now().await;
        *slice = R::now();
    }
}

/// A file that is being loaded.
struct Loading<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    found: &'a Found<R>,
    client: SessionHandle,
    /// Total size of the files before it.
    before: u64,
    /// Whether the data loaded so far may differ from what was written: by an edit, or a skipped command.
    is_altered: bool,
    /// It is a base to which nothing was appended.
    is_whole: bool,
    torn_end: TornEnd,
}

impl<R: Runtime> Loading<'_, R> {
    async fn load(&mut self, is_last: bool) -> io::Result<()> {
        if self.found.bytes > 0 {
            // A position in the replication stream is only valid at the end of the AOF.
            self.shared.engine.borrow_mut().forget_loaded_position();
        }
        let origin = if self.begins_as_dump()? {
            info!("Reading {} as an RDB file", self.found.name);
            let (_, end) = load::read(self.shared, self.found, self.before).await?;
            self.shared.engine.borrow_mut().forget_loaded_position();
            end
        } else {
            0
        };
        // Each file starts in database 0.
        self.shared.engine.borrow_mut().sessions[self.client].db = 0;
        let torn = self.load_batches(origin).await?;
        match torn {
            Some(torn) => self.cut(torn, is_last).await,
            None => Ok(()),
        }
    }

    fn begins_as_dump(&self) -> io::Result<bool> {
        let head = read_exactly(&self.found.file, 0, self.found.bytes.min(6))?;
        Ok(rdb::MAGIC.iter().any(|magic| head.starts_with(magic)))
    }

    /// Applies all complete batches. Returns the incomplete end, if there is one.
    async fn load_batches(&mut self, origin: u64) -> io::Result<Option<Torn>> {
        let mut reader = Reader::new(origin, self.found.bytes);
        let mut buffer = vec![0; tuned!(CHUNK_BYTES, 16..=4096)];
        let (mut offset, mut slice, mut said) = (origin, R::now(), R::now());
        loop {
            match self.found.file.read_at(&mut buffer, offset)? {
                0 => reader.end(),
                length => reader.feed(&buffer[..length]),
            }
            offset = reader.fed();
            loop {
                let next = reader.next();
                if self.shared.faults.load_past_torn
                    && let Some(wrong_at) = wrong_at(&next)
                {
                    let Some(behind) = self.request_behind(wrong_at)? else { return Ok(None) };
                    reader = Reader::new(behind, self.found.bytes);
                    offset = behind;
                    break;
                }
                match next.map_err(invalid)? {
                    Next::Batch(batch) => {
                        while !self.prepare_state(&batch) {
                            self.shared.pause_for_disk(self.client).await;
                            share_time::<R>(&mut slice).await;
                        }
                        if self.shared.engine.borrow().flex.is_some() {
                            self.wait_for_values(&batch).await?;
                        }
                        self.run(batch)?;
                    }
                    Next::More => break,
                    Next::Torn(torn) => {
                        self.end(&mut reader);
                        return Ok(Some(torn));
                    }
                    Next::End => {
                        if self.is_whole && reader.sums_from() > origin {
                            self.shared.engine.borrow_mut().note_own_base();
                        }
                        self.end(&mut reader);
                        return Ok(None);
                    }
                    Next::Later { .. } => return Ok(None),
                }
                share_time::<R>(&mut slice).await;
            }
            // One large command takes many reads.
            share_time::<R>(&mut slice).await;
            self.shared.engine.borrow_mut().note_loaded(self.before + offset);
            if R::now() - said > PROGRESS {
                said = R::now();
                info!("Loading {}: {offset} of {} bytes", self.found.name, self.found.bytes);
            }
        }
    }

    /// Takes what holds after the last complete batch: the checksum, and the place in the replication stream.
    fn end(&mut self, reader: &mut Reader) {
        self.shared.aof.borrow_mut().sums = reader.take_sums();
        self.is_altered |= reader.shows_edit(self.before);
        let is_empty = self.shared.engine.borrow().keyspace.is_empty();
        match reader.place_at_end() {
            // The crash may have taken all keys. With an offset, sentinels could promote this node.
            Some(_) if is_empty && !reader.has_orderly_end() => {}
            Some(_) if self.is_altered => {
                warn!("The replication offset in {} is not used: the AOF was changed", self.found.name);
            }
            Some(place) => {
                sometimes!("load: AOF has its replication offset after a crash", !reader.has_orderly_end());
                self.shared.engine.borrow_mut().note_loaded_place(place);
            }
            None => {}
        }
    }

    /// Finds something that looks like a request after this position. Only for the injected bug
    /// [`Faults::load_past_torn`](crate::Faults).
    fn request_behind(&self, position: u64) -> io::Result<Option<u64>> {
        let mut rest = vec![0; self.found.bytes.saturating_sub(position) as usize];
        let length = self.found.file.read_at(&mut rest, position)?;
        let found = memchr::memmem::find(&rest[..length], b"\r\n*");
        Ok(found.map(|at| position + at as u64 + 2))
    }

    /// Takes a step for the state of a module. True if the batch can be applied.
    fn prepare_state(&self, batch: &AtomicBatch<'_>) -> bool {
        let mut engine = self.shared.engine.borrow_mut();
        !engine.has_state()
            || batch.commands().next().is_none_or(|it| engine.prepare_state_for(self.client, it, now::<R>()))
    }

    async fn wait_for_values(&self, batch: &AtomicBatch<'_>) -> io::Result<()> {
        let engine = &self.shared.engine;
        let requests =
            Vec::from_iter(batch.commands().map(|it| (it, engine.borrow().prepare_applied(0, it))));
        self.shared.make_room_for_load().await?;
        while !engine.borrow_mut().has_values_for(self.client, requests.iter().copied()) {
            let ahead = read_exactly(
                &self.found.file,
                batch.start,
                self.found.bytes.saturating_sub(batch.start).min(AHEAD_BYTES),
            )?;
            engine.borrow_mut().fetch_ahead_in(self.client, &ahead);
            self.shared.pause_for_disk(self.client).await;
        }
        Ok(())
    }

    fn run(&mut self, batch: AtomicBatch<'_>) -> io::Result<()> {
        let mut engine = self.shared.engine.borrow_mut();
        let (mut reply, at) = (Vec::new(), now::<R>());
        for request in batch.commands() {
            reply.clear();
            let Err(unapplied) = engine.replay(self.client, request, &mut reply, at) else { continue };
            let within = if batch.is_transaction { " in the transaction" } else { "" };
            let text = format!("{unapplied}{within} at offset {}", batch.start);
            // With this injected bug, commands after the incomplete record may be nonsense.
            if self.shared.faults.load_past_torn {
                continue;
            }
            if unapplied.misplaces {
                return Err(invalid(text));
            }
            if !engine.config.aof_skip_failing_commands {
                let hint = if text.contains("unknown command") {
                    ". To keep those of a module, add its loadmodule line"
                } else {
                    ""
                };
                return Err(invalid(format!(
                    "{text}. To start without such commands, set aof-skip-failing-commands to yes{hint}"
                )));
            }
            warn!("{}: {text}. Skipped, because aof-skip-failing-commands is enabled", self.found.name);
            self.is_altered = true;
            engine.lose_exactness();
        }
        Ok(())
    }

    /// Cuts off an incomplete end that a crash has left.
    async fn cut(&self, torn: Torn, is_last: bool) -> io::Result<()> {
        if self.torn_end == TornEnd::Refused {
            return Err(invalid(format!("it {torn}, although the backup was sealed")));
        }
        if !is_last {
            return Err(invalid(format!(
                "it {torn}. A crash can't cause this, because it is not the last \
                                        file of the AOF"
            )));
        }
        if !self.shared.engine.borrow().config.aof_load_truncated {
            sometimes!("load: incomplete end is refused");
            return Err(invalid(format!(
                "it {torn}. You can: 1) make a backup of the file, then use seawall --check-aof --fix. 2) Set the \
                 'aof-load-truncated' configuration option to yes and start again"
            )));
        }
        if self.torn_end == TornEnd::Skipped {
            warn!(
                "{} {torn}. That end is not loaded, because aof-load-truncated is enabled",
                self.found.name
            );
            return Ok(());
        }
        warn!(
            "{} {torn}. Truncating the AOF to its valid part, because aof-load-truncated is enabled",
            self.found.name
        );
        self.found.file.set_length(torn.cut_at)?;
        sometimes!("load: incomplete end is cut off");
        self.found.file.sync().await.map(drop)
    }
}

/// The position at which a file is not well-formed, if it is not.
fn wrong_at(next: &Result<Next<'_>, Corrupt>) -> Option<u64> {
    match next {
        Ok(Next::Torn(torn)) => Some(torn.cut_at),
        Err(corrupt) => Some(corrupt.at),
        Ok(_) => None,
    }
}

fn invalid(what: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.to_string())
}
