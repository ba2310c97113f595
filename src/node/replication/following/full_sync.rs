//! Receives and loads the snapshot of a full resync, in one of three ways (`repl-diskless-load`).
//!
//! ```text
//! file    received into a file, its checksum compared ── then the data is dropped, and the file is loaded
//! socket  there is no data: loaded while it is received
//! beside  loaded into separate databases while it is received ── then these replace the data
//! ```
//!
//! The data is dropped only when the snapshot that replaces it is known to be usable:
//!
//! - If a transfer breaks, the data stays.
//! - If a snapshot cannot be read, it is refused while it is received.
//! - If the primary has lost the data that this replica holds, its snapshot is refused at the first bytes
//!   (P15 in `docs/promises.md`).
//!
//! While the snapshot is loaded, clients get `-LOADING`. If loading fails, the node is empty and requests a
//! full resync.

use std::cell::RefCell;
use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{buggify, sometimes, tuned};
use seawall_config::DisklessLoad;
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::replication::following::Instead;
use seawall_ha::replication::{Form, Link, ReplicationId};
use seawall_runtime::{File, Monotonic, Runtime, UnixTime};
use tracing::info;

use super::checksum::Seal;
use super::peek::Peek;
use super::snapshot_body::Body;
use super::{invalid, refusing};
use crate::clock::now;
use crate::log_text::excerpt;
use crate::peer::{Connection, Peer};
use crate::persistence::{self, Ahead, Behind, Intake, Pace, UnknownValue, in_portions};
use crate::shared::Shared;

/// The file is for this node alone, and it is not known yet whether the snapshot has password hashes.
const PRIVATE_MODE: u32 = 0o600;
/// Size of one write to the file.
const WRITE_BYTES: usize = 512 * 1024;
/// Size of one read when the file is loaded.
const CHUNK_BYTES: usize = 256 * 1024;
/// Loading pauses after this time, so that clients are answered.
const SLICE: Duration = Duration::from_millis(5);
/// Interval at which the primary is told that this node is alive while it loads.
const ALIVE: Duration = Duration::from_secs(1);

/// A replication ID and an offset, if the primary has sent them.
type MaybePlace = Option<(ReplicationId, u64)>;

/// Receives and loads the snapshot. The node is then at `place` in the replication stream. An error ends the
/// link.
pub(super) async fn receive<R: Runtime>(
    shared: &Rc<Shared<R>>,
    primary: &Peer,
    connection: &mut Connection<R>,
    place: MaybePlace,
) -> io::Result<()> {
    let sync = Sync {
        shared,
        primary,
        place,
        stages: RefCell::new(vec![("wait for the snapshot", R::wall_clock())]),
    };
    let received = receive_snapshot(&sync, connection).await;
    shared.engine.borrow_mut().trace_work(
        "full resync",
        &sync.stages.take(),
        received.is_err(),
        R::wall_clock(),
    );
    received
}

async fn receive_snapshot<R: Runtime>(sync: &Sync<'_, R>, connection: &mut Connection<R>) -> io::Result<()> {
    let (shared, place) = (sync.shared, sync.place);
    let form = header(connection).await?;
    sync.begin_stage("transfer");
    let mut body = Body::begin(form, connection).await?;
    sometimes!("replica: snapshot begins to arrive");
    let (from_socket, instead) = {
        let mut engine = shared.engine.borrow_mut();
        let link = Link::Transfer { total: body.total(), received: 0, last: R::now() };
        engine.set_link(link, R::now());
        let is_known = place.is_some_and(|(id, _)| engine.replication.stream.id() == id);
        let instead = match engine.config.repl_diskless_load {
            DisklessLoad::SwapDb if is_known => Instead::Shown,
            DisklessLoad::SwapDb => Instead::Hidden,
            _ => Instead::OfAll,
        };
        (loads_from_socket(&engine), instead)
    };
    // The first bytes were received with the line before them.
    sync.hears()(connection.bytes().len());
    let what = match (body.total(), from_socket) {
        (Some(bytes), _) => format!("receiving {bytes} bytes from master"),
        (None, _) => "receiving streamed RDB from master".to_owned(),
    };
    info!("MASTER <-> REPLICA sync: {what} {}", if from_socket { "to parser" } else { "to disk" });
    if from_socket {
        sync.as_it_comes(connection, &mut body, instead).await?;
    } else {
        let path = file_path(shared);
        let taken = sync.by_file(connection, &mut body, &path).await;
        clear::<R>(&path);
        taken?;
    }
    info!("MASTER <-> REPLICA sync: Finished with success");
    sometimes!("replica: full resync done");
    Ok(())
}

/// Whether a snapshot would be loaded while it is received.
pub(super) fn loads_from_socket(engine: &Engine) -> bool {
    match engine.config.repl_diskless_load {
        DisklessLoad::Disabled => false,
        // Modules keep state by the names of keys, so nothing is loaded beside their data.
        DisklessLoad::SwapDb if seawall_engine::host::has_types(&engine.config) => false,
        // Commands between the keys can only run on the data that are served.
        DisklessLoad::SwapDb if engine.following.refuses_inline_commands => false,
        DisklessLoad::OnEmptyDb => engine.keyspace.is_empty(),
        DisklessLoad::FlushDb | DisklessLoad::FlushBeforeLoad | DisklessLoad::SwapDb => true,
    }
}

/// Reads the line before the snapshot. Until the primary has made the snapshot, it sends empty lines.
async fn header<R: Runtime>(connection: &mut Connection<R>) -> io::Result<Form> {
    loop {
        let line = connection.line().await.map_err(|e| about("reading bulk length from MASTER", &e))?;
        if line.is_empty() {
            continue;
        }
        if let Some(error) = line.strip_prefix(b"-") {
            let text = excerpt(error);
            return Err(io::Error::other(format!("MASTER aborted replication with an error: {text}")));
        }
        return Form::parse(&line).ok_or_else(|| {
            let text = excerpt(&line);
            invalid(format!(
                "Bad protocol from MASTER, the first byte is not '$' (we received '{text}'), are you sure the host and port are right?"
            ))
        });
    }
}

fn unloadable(why: impl Display) -> io::Error {
    invalid(format!("Failed trying to load the MASTER synchronization DB: {why}"))
}

fn about(doing: &str, e: &io::Error) -> io::Error {
    io::Error::new(e.kind(), format!("I/O error {doing}: {e}"))
}

/// The path of the file into which a snapshot is received.
pub(super) fn file_path<R: Runtime>(shared: &Shared<R>) -> PathBuf {
    shared.engine.borrow().config.temporary_path("from-primary.rdb")
}

/// Removes the file of an earlier transfer, if there is one.
pub(super) fn clear<R: Runtime>(path: &Path) {
    // If it cannot be removed, the next transfer overwrites it.
    let _ = R::remove(path);
}

/// Exists from the moment when the data is dropped until the snapshot is loaded. If it is dropped earlier,
/// the node becomes empty.
struct Loading<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
}

impl<'a, R: Runtime> Loading<'a, R> {
    fn begin(shared: &'a Rc<Shared<R>>, bytes: Option<u64>, instead: Instead) -> Self {
        if instead == Instead::OfAll {
            persistence::leave_log(shared);
            info!("MASTER <-> REPLICA sync: Flushing old data");
            sometimes!("replica: old data are dropped");
        }
        let mut engine = shared.engine.borrow_mut();
        engine.begin_full_sync(bytes.unwrap_or(0), instead, now::<R>());
        drop(engine);
        shared.deliver();
        info!("MASTER <-> REPLICA sync: Loading DB in memory");
        Loading { shared }
    }

    /// Completes the full resync after the snapshot is loaded.
    fn end(self, place: MaybePlace, libraries: &[Vec<u8>]) -> io::Result<()> {
        let beside = self.shared.engine.borrow().is_loading_beside();
        if beside {
            persistence::leave_log(self.shared);
        }
        sometimes!("replica: snapshot is swapped in", beside);
        let ended = self.shared.engine.borrow_mut().end_full_sync(place, libraries, now::<R>());
        ended.map_err(|failure| unloadable(excerpt(failure.text())))?;
        persistence::renew_log(self.shared);
        self.shared.deliver();
        Ok(())
    }
}

impl<R: Runtime> Drop for Loading<'_, R> {
    fn drop(&mut self) {
        // A promotion has given the load up already.
        if self.shared.engine.borrow().is_loading_from_primary() {
            // The AOF on disk stays unchanged, since it holds the last complete data.
            sometimes!("replica: load of a snapshot fails midway");
            self.shared.engine.borrow_mut().fail_full_sync(now::<R>());
            self.shared.wake_waiters(&self.shared.engine.borrow());
        }
    }
}

struct Sync<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    primary: &'a Peer,
    place: MaybePlace,
    /// For its span: its stages so far, each with its beginning.
    stages: RefCell<Vec<(&'static str, UnixTime)>>,
}

impl<R: Runtime> Sync<'_, R> {
    fn hears(&self) -> impl Fn(usize) + '_ {
        |bytes| self.shared.engine.borrow_mut().heard_of_primary(bytes, R::now())
    }

    fn begin_stage(&self, name: &'static str) {
        self.stages.borrow_mut().push((name, R::wall_clock()));
    }

    /// Loads the snapshot while it is received.
    async fn as_it_comes(
        &self,
        connection: &mut Connection<R>,
        body: &mut Body,
        instead: Instead,
    ) -> io::Result<()> {
        let (mut peek, mut head) = (Peek::new(self.shared, false), Vec::new());
        while peek.seen.is_none() {
            match body.next(connection, self.hears()).await? {
                Some(piece) => {
                    peek.see(piece)?;
                    head.extend_from_slice(piece);
                }
                None => return Err(invalid("the snapshot ends too early")),
            }
        }
        self.refuse_if_lost(&peek).await?;
        self.keep_other_data(&peek, connection).await?;
        let mut turns = Turns::new::<R>();
        turns.wait_for_data(self.shared, connection).await;
        let loading = Loading::begin(self.shared, body.rdb_bytes(), instead);
        let mut intake = Intake::new(&self.shared.engine.borrow(), body.rdb_bytes().unwrap_or(u64::MAX));
        let applies_early = self.shared.engine.borrow().replication.faults.applies_early;
        let first = if applies_early { head.len() / 2 } else { head.len() };
        let mut is_whole = self.take(&mut intake, &head[..first]).await?;
        drop(head);
        while let Some(piece) = body.next(connection, self.hears()).await? {
            if applies_early {
                continue;
            }
            if is_whole {
                return Err(invalid("unexpected data after the end of the snapshot"));
            }
            is_whole = self.take(&mut intake, piece).await?;
            turns.pass(connection).await;
        }
        if !is_whole && !applies_early {
            return Err(invalid("the snapshot ends too early"));
        }
        turns.wait_for_data(self.shared, connection).await;
        loading.end(self.place, intake.libraries())
    }

    async fn take(&self, intake: &mut Intake, piece: &[u8]) -> io::Result<bool> {
        let engine = &self.shared.engine;
        let mut pace = Pace::Load(engine.borrow().persistence.loaded.keys);
        let is_whole =
            in_portions(self.shared, piece, |it| intake.take::<R>(&mut engine.borrow_mut(), it)).await;
        engine.borrow_mut().note_loaded(intake.position());
        pace.keep(self.shared).await;
        is_whole.map_err(|e| if UnknownValue::of(&e).is_some() { e } else { unloadable(e) })
    }

    /// Receives the snapshot into a file, then loads it.
    async fn by_file(&self, connection: &mut Connection<R>, body: &mut Body, path: &Path) -> io::Result<()> {
        let opened = R::open_with_mode(path, Some(PRIVATE_MODE)).and_then(|file| {
            file.set_length(0)?;
            Ok(file)
        });
        let about_file = |e: io::Error| {
            let text = format!(
                "Write error or short write writing to the DB RDB file needed for MASTER <-> REPLICA sync: {e}"
            );
            io::Error::new(e.kind(), text)
        };
        let file = opened.map_err(about_file)?;
        let mut behind = Behind::<R>::new(file, false);
        // Without data, nothing is lost if the snapshot cannot be read. So only the beginning is checked.
        let has_data = !self.shared.engine.borrow().keyspace.is_empty();
        let (mut peek, mut seal, mut gathered) =
            (Peek::new(self.shared, has_data), Seal::default(), Vec::new());
        while let Some(piece) = body.next(connection, self.hears()).await? {
            if !peek.is_done() {
                let is_judged = peek.seen.is_some();
                in_portions(self.shared, piece, |portion| peek.see(portion).map(|()| peek.is_done())).await?;
                if !is_judged {
                    self.refuse_if_lost(&peek).await?;
                }
            }
            seal.add(piece);
            gathered.extend_from_slice(piece);
            if gathered.len() >= tuned!(WRITE_BYTES, 1..=8192) {
                sometimes!("replica: snapshot is written in pieces");
                behind.write(std::mem::take(&mut gathered)).await.map_err(about_file)?;
            }
        }
        behind.write(gathered).await.map_err(about_file)?;
        let file = behind.end().await.map_err(about_file)?;
        let verifies = self.shared.engine.borrow().config.rdbchecksum;
        seal.check(peek.version(), verifies)?;
        sometimes!("replica: snapshot is in its file");
        if peek.has_commands {
            let Engine { following, config, .. } = &mut *self.shared.engine.borrow_mut();
            following.check_inline_commands(config).map_err(unloadable)?;
        }
        self.keep_other_data(&peek, connection).await?;
        self.load(&file, connection).await
    }

    async fn load(&self, file: &R::File, connection: &mut Connection<R>) -> io::Result<()> {
        self.begin_stage("loading");
        let bytes = file.length()?;
        let mut turns = Turns::new::<R>();
        turns.wait_for_data(self.shared, connection).await;
        let loading = Loading::begin(self.shared, Some(bytes), Instead::OfAll);
        let mut intake = Intake::new(&self.shared.engine.borrow(), bytes);
        let mut chunks = Ahead::<R>::new(file, bytes, tuned!(CHUNK_BYTES, 100..=8192));
        let applies_early = self.shared.engine.borrow().replication.faults.applies_early;
        loop {
            let chunk = intake.expect(chunks.next().await?);
            let length = chunk.len();
            let taken = if applies_early { length / 2 } else { length };
            if self.take(&mut intake, &chunk[..taken]).await? || applies_early {
                break;
            }
            if length == 0 {
                return Err(invalid("the snapshot ends too early"));
            }
            turns.pass(connection).await;
        }
        loading.end(self.place, &[])
    }

    async fn refuse_if_lost(&self, peek: &Peek) -> io::Result<()> {
        self.shared.engine.borrow_mut().note_continued(peek.seen.and_then(|glimpse| glimpse.start?.previous));
        let Some(glimpse) = peek.seen else { return Ok(()) };
        refusing::check(self.shared, self.primary, self.place.map(|(id, _)| id), glimpse).await
    }

    /// Saves the data to a file of their own, if the snapshot would replace what may be their last copy.
    async fn keep_other_data(&self, peek: &Peek, connection: &mut Connection<R>) -> io::Result<()> {
        let id = self.place.map(|(id, _)| id);
        if !peek.seen.is_some_and(|glimpse| self.shared.engine.borrow().replaces_other_data(id, glimpse)) {
            return Ok(());
        }
        let mut keeping = std::pin::pin!(persistence::keep_replaced(self.shared));
        loop {
            match R::timeout(ALIVE, &mut keeping).await {
                Ok(kept) => return kept,
                Err(_) => connection.report(b"\n"),
            }
        }
    }
}

/// Lets other tasks run during long work, and tells the primary that this node is alive.
struct Turns {
    slice: Monotonic,
    alive: Monotonic,
}

impl Turns {
    fn new<R: Runtime>() -> Turns {
        Turns { slice: R::now(), alive: R::now() }
    }

    /// Waits until the data may be replaced.
    async fn wait_for_data<R: Runtime>(&mut self, shared: &Shared<R>, connection: &mut Connection<R>) {
        if !shared.may_run(Activity::FullResync) {
            info!("MASTER <-> REPLICA sync: Waiting for a running script to end before replacing the data");
            sometimes!("replica: snapshot waits for a script");
        }
        while !shared.wait_at_most(ALIVE / 4, Activity::FullResync).await {
            self.pass(connection).await;
        }
    }

    async fn pass<R: Runtime>(&mut self, connection: &mut Connection<R>) {
        let at = R::now();
        if at - self.alive > ALIVE {
            self.alive = at;
            connection.report(b"\n");
            sometimes!("replica: sends a newline while it loads");
        }
        if at - self.slice > SLICE || buggify!("replica: yields while it loads") {
            R::yield_now().await;
            self.slice = R::now();
        }
    }
}
