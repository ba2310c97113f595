//! Makes snapshots for full resyncs: one for all replicas that wait together.
//!
//! ```text
//! a replica waits ──delay──► begin: one moment, one offset for all ──► pieces | file ──► next
//! ```
//!
//! It is a save like any other ([`Purpose::Sync`]), but its bytes go to the replicas. With
//! `repl-diskless-sync` they are sent while they are made. Otherwise they are written to a file first, and
//! replicas that come while the file is sent can join. When the last replica has disconnected, the snapshot
//! is aborted.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{buggify, sometimes, tuned};
use seawall_data::dump::VERSION_VALKEY_9;
use seawall_data::keyspace::SnapshotStep;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::background::Kind;
use seawall_engine::host::Order;
use seawall_engine::persistence::{Purpose, SaveHead};
use seawall_engine::session::{Closing, SessionHandle};
use seawall_ha::replication::{Needs, Parts, Stage, common_codec};
use seawall_runtime::{File, Runtime};
use tracing::{info, warn};

use super::transfer::Transfer;
use crate::background::turn::give_turn;
use crate::clock::{TICK_MAX, now};
use crate::effects::flush_effects;
use crate::persistence::{self, Pace, Snapshot, Streamed};
use crate::shared::Shared;

/// Minimum size of a piece that is sent.
const PIECE_BYTES: usize = 64 * 1024;
/// Length of the mark that ends a snapshot whose length is not announced.
const MARK_BYTES: usize = 40;

/// A snapshot whose moment and offset are fixed.
struct Begun<R: Runtime> {
    head: SaveHead,
    transfer: Rc<RefCell<Transfer<R>>>,
    /// For a snapshot without a file.
    streamed: Option<Streamed>,
}

/// Decides whether the event loop sleeps while a piece is sent. Where both threads compete for a core, the scheduler lets a
/// sleeping one answer a request at once. Without requests, or under full load, that would only slow the snapshot down.
struct Turns {
    has_few_cores: bool,
    /// The count at the last piece.
    commands: u64,
}

impl Turns {
    fn are_due(&mut self, engine: &Engine, snapshot: &Snapshot) -> bool {
        let before = std::mem::replace(&mut self.commands, engine.stats.total_commands_processed);
        self.has_few_cores && self.commands != before && snapshot.has_short_slices()
    }
}

/// Requests a snapshot for a replica.
pub(super) fn ask<R: Runtime>(shared: &Rc<Shared<R>>, client: SessionHandle) {
    if join(shared, client) {
        return;
    }
    let mut syncs = shared.syncs.borrow_mut();
    if !std::mem::replace(&mut syncs.is_making, true) {
        R::spawn(run(shared.clone()));
    }
}

/// Lets a replica join a file that is being sent to others. That is possible because the replication stream
/// since the file's offset is still in the backlog.
fn join<R: Runtime>(shared: &Rc<Shared<R>>, client: SessionHandle) -> bool {
    let (mut engine, mut syncs) = (shared.engine.borrow_mut(), shared.syncs.borrow_mut());
    let Some(last) = syncs.last_file.clone() else { return false };
    let mut transfer = last.borrow_mut();
    let loads = |client: &SessionHandle| {
        let stage = engine.replication.replicas.get(client).map(|replica| replica.stage());
        matches!(stage, Some(Stage::Loading(loading)) if loading.offset == transfer.offset)
    };
    let is_wanted = engine.replication.replicas.get(&client).is_some_and(|r| r.parts == transfer.parts);
    if transfer.has_failed || !is_wanted || !transfer.takers().iter().any(loads) {
        return false;
    }
    transfer.join(client);
    sometimes!("primary: replica joins a snapshot file");
    announce::<R>(&mut engine, client, transfer.offset);
    if let Some(length) = transfer.length() {
        announce_length(&mut engine, client, length);
    }
    syncs.of.insert(client, last.clone());
    // The announcement has to leave before the first bytes of the file.
    shared.wake(client);
    true
}

/// Makes snapshots while replicas wait for one.
async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    while let Some(due) = next_is_due(&shared) {
        if !shared.may_run(Activity::ReplicaSnapshot) {
            sometimes!("primary: snapshot waits for a save or script");
            shared.wait_for(Activity::ReplicaSnapshot).await;
            continue;
        }
        match due.is_zero().then(|| begin(&shared)).flatten() {
            Some(begun) => make(&shared, begun).await,
            None => R::sleep(due.clamp(Duration::from_millis(1), TICK_MAX)).await,
        }
    }
}

/// The time until the next snapshot must begin. `None` if no replica waits for one; then the task ends.
fn next_is_due<R: Runtime>(shared: &Rc<Shared<R>>) -> Option<Duration> {
    let engine = shared.engine.borrow();
    let waiting = engine.waiting_replicas();
    let Some((since, parts, replicas)) = waiting else {
        shared.syncs.borrow_mut().is_making = false;
        return None;
    };
    let config = &engine.config;
    let enough = config.repl_diskless_sync_max_replicas as usize;
    if !is_streamed(&engine, parts, &replicas) || enough > 0 && replicas.len() >= enough {
        return Some(Duration::ZERO);
    }
    if engine.expects_refusal(&replicas, R::now()) {
        sometimes!("primary: snapshot that may be refused does not wait");
        return Some(Duration::ZERO);
    }
    let delay = Duration::from_secs(config.repl_diskless_sync_delay_seconds.into());
    Some(delay.saturating_sub(R::now() - since))
}

/// Whether a snapshot is sent without a file.
fn is_streamed(engine: &Engine, parts: Parts, replicas: &[SessionHandle]) -> bool {
    let takes = |client: &SessionHandle| engine.replication.replicas[client].capabilities.eof;
    (engine.config.repl_diskless_sync || !parts.is_all()) && replicas.iter().all(takes)
}

/// Fixes the moment of the snapshot. All earlier effects are passed on first, so that the offset matches the
/// data.
fn begin<R: Runtime>(shared: &Rc<Shared<R>>) -> Option<Begun<R>> {
    flush_effects(shared);
    let mut engine = shared.engine.borrow_mut();
    debug_assert!(engine.effects.is_empty(), "what was done has been handed over");
    let (_, parts, replicas) = engine.waiting_replicas()?;
    let needs = needs(shared, &mut engine, parts)?;
    let is_streamed = is_streamed(&engine, parts, &replicas);
    let is_uncompressed = replicas.iter().all(|it| engine.replication.replicas[it].wants_uncompressed);
    let version = needs.as_ref().map_or(parts.reads, |needs| needs.version);
    let codec =
        common_codec(engine.config.link_codec(), replicas.iter().map(|it| &engine.replication.replicas[it]));
    let head = begin_save::<R>(
        &mut engine,
        Order { parts, streamed: is_streamed.then_some((version, is_uncompressed, codec)) },
    )?;
    if !engine.replication.faults.forgets_select {
        engine.effects.select_again();
    }
    let offset = engine.replication.stream.offset();
    info!(
        "Starting BGSAVE for SYNC with target: {}, for {} replica(s){}",
        if is_streamed { "replicas sockets" } else { "disk" },
        replicas.len(),
        match codec {
            Some(codec) if is_streamed => format!(", compressed with {}", codec.name()),
            None if is_streamed && is_uncompressed =>
                ", without compression since they load from the socket".into(),
            _ => String::new(),
        }
    );
    sometimes!("primary: one snapshot for several replicas", replicas.len() > 1);
    let transfer = Rc::new(RefCell::new(Transfer::new(offset, parts, is_streamed, &replicas)));
    let mut syncs = shared.syncs.borrow_mut();
    for client in replicas {
        announce::<R>(&mut engine, client, offset);
        syncs.of.insert(client, transfer.clone());
        shared.wake(client);
    }
    syncs.last_file = (!is_streamed).then(|| transfer.clone());
    if let Some(needs) = needs {
        engine.note_must_read(&transfer.borrow().takers(), &needs);
    }
    engine.look_at_replicas(R::now());
    sometimes!("primary: snapshot begins");
    Some(Begun {
        head,
        transfer,
        streamed: is_streamed.then_some(Streamed { version, is_uncompressed, codec }),
    })
}

fn begin_save<R: Runtime>(engine: &mut Engine, order: Order) -> Option<SaveHead> {
    engine.hosting.order_snapshot(Some(order));
    let head = engine.begin_save(Purpose::Sync, now::<R>());
    engine.hosting.order_snapshot(None);
    head.ok()
}

/// What the data needs from its readers, if that is more than these replicas are known to support. The outer
/// option is `None` if it is not known yet.
fn needs<R: Runtime>(shared: &Shared<R>, engine: &mut Engine, parts: Parts) -> Option<Option<Needs>> {
    let exceeds = |needs: &Needs| parts.data && needs.version > parts.reads;
    let mut syncs = shared.syncs.borrow_mut();
    syncs.exceeded.take_if(|needs| !engine.still_needs(needs, parts));
    match syncs.exceeded.clone().filter(exceeds) {
        Some(needs) => Some(Some(needs)),
        None => Some(engine.rdb_needs().ok()?.filter(exceeds)),
    }
}

/// Tells a replica that it gets a full resync from this offset.
fn announce<R: Runtime>(engine: &mut Engine, client: SessionHandle, offset: u64) {
    let id = engine.replication.stream.id();
    let Some(replica) = engine.replication.replicas.get_mut(&client) else { return };
    replica.begin_snapshot(offset, R::now());
    if !replica.is_old {
        let line = format!("+FULLRESYNC {id} {offset}\r\n");
        engine.sessions[client].outbox.extend_from_slice(line.as_bytes());
    }
}

fn announce_length(engine: &mut Engine, client: SessionHandle, length: u64) {
    engine.sessions[client].outbox.extend_from_slice(format!("${length}\r\n").as_bytes());
}

/// Makes a snapshot until it is complete or has failed. Sending it may take longer.
async fn make<R: Runtime>(shared: &Rc<Shared<R>>, begun: Begun<R>) {
    let Begun { head, transfer, streamed } = begun;
    let made = match streamed {
        Some(streamed) => stream(shared, head, streamed, &transfer).await,
        None => write(shared, head, &transfer).await,
    };
    if let Err(e) = &made {
        match e.kind() {
            io::ErrorKind::Interrupted => info!("The snapshot for replicas was cancelled"),
            _ => warn!("Error making a snapshot for replicas: {e}"),
        }
        transfer.borrow_mut().has_failed = true;
        sometimes!("primary: snapshot is cancelled");
        let mut engine = shared.engine.borrow_mut();
        for client in transfer.borrow().takers() {
            engine.close_session(client, Closing::Now);
        }
    }
    persistence::end_snapshot(shared, made.is_ok()).await;
    shared.deliver();
}

fn given_up<R: Runtime>(shared: &Rc<Shared<R>>, transfer: &RefCell<Transfer<R>>) -> io::Result<()> {
    let is_aborted = shared.engine.borrow().persistence.is_aborted();
    if is_aborted || transfer.borrow().takers().is_empty() || buggify!("primary: gives up a snapshot") {
        return Err(io::ErrorKind::Interrupted.into());
    }
    Ok(())
}

/// Wakes the connections that send this snapshot.
fn wake_takers<R: Runtime>(shared: &Rc<Shared<R>>, transfer: &RefCell<Transfer<R>>) {
    transfer.borrow().takers().into_iter().for_each(|client| shared.wake(client));
}

fn mark<R: Runtime>() -> Vec<u8> {
    let digits: String = (0..3).map(|_| format!("{:016x}", R::random())).collect();
    digits.as_bytes()[..MARK_BYTES].to_vec()
}

/// Makes a snapshot in pieces, as fast as the slowest replica takes them.
async fn stream<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: SaveHead,
    streamed: Streamed,
    transfer: &Rc<RefCell<Transfer<R>>>,
) -> io::Result<()> {
    let mark = mark::<R>();
    transfer.borrow_mut().push([b"$EOF:", &mark[..], b"\r\n"].concat());
    let parts = transfer.borrow().parts;
    let mut snapshot = Snapshot::begin(
        BaseForm::Dump,
        &mut shared.engine.borrow_mut(),
        head,
        parts,
        Some(streamed),
        shared.faults,
    );
    let (mut pace, mut turns) = (Pace::Save(0), Turns { has_few_cores: R::cores() <= 2, commands: 0 });
    loop {
        given_up(shared, transfer)?;
        let step = snapshot.slice::<R>(&mut shared.engine.borrow_mut());
        shared.pause_for_snapshot().await;
        pace.keep(shared).await;
        if let Some(needs) = snapshot.exceeds_header() {
            // A replica that relies on the header might crash on such a value.
            let text = format!(
                "its header has a lower version than the data needs: {needs}. The next attempt uses \
                         that version"
            );
            shared.syncs.borrow_mut().exceeded = Some(needs);
            return Err(io::Error::other(text));
        }
        if let Some(needs) =
            snapshot.needs().filter(|it| parts.reads == VERSION_VALKEY_9 && it.version < parts.reads)
        {
            // No header would do, so these replicas have to wait as those do that are too old.
            shared.engine.borrow_mut().note_must_read(&transfer.borrow().takers(), &needs);
            return Err(io::Error::other(format!("Valkey does not support {needs}")));
        }
        if step == SnapshotStep::Done {
            break;
        }
        let piece = snapshot.take::<R>(tuned!(PIECE_BYTES, 1..=4096)).await?;
        if !piece.is_empty() {
            let takes_turns = turns.are_due(&shared.engine.borrow(), &snapshot);
            send(shared, transfer, piece, takes_turns).await?;
        }
        give_turn(shared, Kind::Snapshot).await;
    }
    let (rest, _) = snapshot.end::<R>().await?;
    transfer.borrow_mut().end_with(rest, mark);
    sometimes!("primary: diskless snapshot is made");
    wake_takers(shared, transfer);
    given_up(shared, transfer)
}

/// Adds a piece. Then waits until the slowest replica has taken enough, or until the snapshot is aborted.
async fn send<R: Runtime>(
    shared: &Rc<Shared<R>>,
    transfer: &Rc<RefCell<Transfer<R>>>,
    piece: Vec<u8>,
    takes_turns: bool,
) -> io::Result<()> {
    transfer.borrow_mut().push(piece);
    wake_takers(shared, transfer);
    loop {
        let room = std::future::poll_fn(|cx| transfer.borrow_mut().poll_room(takes_turns, cx));
        if R::timeout(TICK_MAX, room).await.is_ok() {
            return Ok(());
        }
        given_up(shared, transfer)?;
    }
}

/// Writes a snapshot to a file. The file is removed at once and read through its open handle, so that nothing
/// is left after a crash.
async fn write<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: SaveHead,
    transfer: &Rc<RefCell<Transfer<R>>>,
) -> io::Result<()> {
    let path = {
        let config = &shared.engine.borrow().config;
        config.temporary_path("for-replicas.rdb")
    };
    let parts = transfer.borrow().parts;
    let written = persistence::write_parts(shared, &head, &path, BaseForm::Dump, parts).await;
    let removed = R::remove(&path);
    let (file, needs) = written?;
    removed?;
    given_up(shared, transfer)?;
    let length = file.length()?;
    let takers = transfer.borrow().takers();
    if let Some(needs) = needs {
        shared.engine.borrow_mut().note_must_read(&takers, &needs);
    }
    transfer.borrow_mut().end_in_file(file, length);
    sometimes!("primary: snapshot file is made");
    let mut engine = shared.engine.borrow_mut();
    takers.iter().for_each(|client| announce_length(&mut engine, *client, length));
    drop(engine);
    wake_takers(shared, transfer);
    Ok(())
}
