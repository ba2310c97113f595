//! The AOF's executor: tells the policy what has happened, and executes its actions.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{buggify, sometimes};
use seawall_config::AppendFsync;
use seawall_data::persistence::aof::{Action, Rewrite, Sums, Written};
use seawall_engine::Engine;
use seawall_engine::effects::Piece;
use seawall_engine::persistence::Purpose;
use seawall_runtime::{File, Now, Runtime};
use tracing::{error, info, warn};

use super::aof_writer::{AofWriter, Task};
use super::files::error_text;
use super::{group, places, rewrite, time_file};
use crate::clock::now;
use crate::effects::hand_over_effects;
use crate::gate::open_gate;
use crate::shared::Shared;

/// Effects get a checksum after this time at the latest, even if there are few.
const SEAL_INTERVAL: Duration = Duration::from_secs(1);

/// Runs periodically: passes on effects, and lets the policy do what is due.
pub(crate) fn tick<R: Runtime>(shared: &Rc<Shared<R>>) {
    hand_over_effects(shared);
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    let now = R::now();
    if now - log.sealed_at >= SEAL_INTERVAL || buggify!("aof: checksum is written early") {
        log.sealed_at = now;
        places::append_if_due(&mut engine, &mut log);
        execute(shared, &mut engine, &mut log);
        seal(&mut engine, &mut log);
        execute(shared, &mut engine, &mut log);
    }
    expect_imported_keys(&mut engine);
    engine.aof.decide(|policy, out| policy.on_tick(now, out));
    execute(shared, &mut engine, &mut log);
    time_file::update(&engine, &mut log);
}

/// A shard would rewrite its AOF at each doubling of an import. It still does so when its disk fills.
fn expect_imported_keys(engine: &mut Engine) {
    let is_importing = engine.group.is_some() && engine.hidden_slots().is_some();
    engine.aof.policy.expect_base(if is_importing { engine.stored_bytes() } else { 0 });
}

/// Tells the policy that other tasks have run.
fn go_on<R: Runtime>(shared: &Rc<Shared<R>>) {
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    engine.aof.decide(|policy, out| policy.on_turn(R::now(), out));
    execute(shared, &mut engine, &mut log);
}

/// Adds a checksum over everything that has none yet.
pub(super) fn seal<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>) {
    if engine.config.aof_checksum && engine.aof.policy.collects() && !log.sums.is_empty() {
        let mut line = Vec::new();
        log.sums.write(&mut line);
        append(engine, log, &line);
    }
}

/// Adds a line that does not come from an effect.
pub(super) fn append<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>, line: &[u8]) {
    let bytes = log.held.extend(|held| held.extend_from_slice(line)) as u64;
    log.held.end_batch();
    engine.aof.decide(|policy, out| policy.on_annotation(R::now(), bytes, out));
}

/// Takes the effects from the engine. All earlier actions must have been executed, because the policy must
/// know the result of each write before it decides on the next.
pub(crate) fn hand_in<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>, at: Now) {
    debug_assert!(engine.aof.actions.is_empty(), "what was decided is done first");
    engine.ask_for_acks();
    if engine.has_group_log() {
        return group::writing::hand_in(engine, log, at);
    }
    if engine.effects.is_empty() {
        return;
    }
    let is_logged = engine.effects.readers().log;
    let (is_annotated, is_summed) =
        (is_logged && engine.config.writes_aof_timestamps(), engine.config.aof_checksum);
    let AofWriter { annotator, sums, held, gaps, .. } = log;
    let mut bytes = 0;
    if is_annotated {
        gaps.changed_seconds = at.wall.seconds();
        bytes += held.extend(|chunk| {
            let before = chunk.len();
            annotator.annotate(at.wall.seconds(), chunk);
            sums.add(&chunk[before..]);
        });
    }
    held.take_spare().into_iter().for_each(|spare| engine.effects.offer_buffer(spare));
    engine.hand_over(|piece| {
        add_piece(sums, &piece);
        bytes += held.push(piece);
    });
    if bytes > 0 {
        bytes += places::add(engine, log);
    }
    if is_summed && log.sums.is_due() {
        bytes += log.held.extend(|chunk| log.sums.write(chunk));
    }
    log.held.end_batch();
    if let Some(arrivals) = &mut log.arrivals {
        arrivals.add(bytes);
    }
    if bytes > 0 {
        engine.aof.decide(|policy, out| policy.on_effects(at.mono, bytes as u64, out));
    }
}

fn add_piece(sums: &mut Sums, piece: &Piece<'_>) {
    match piece {
        Piece::Bytes(bytes) => sums.add(bytes),
        Piece::Buffer(bytes) => sums.add(bytes),
        Piece::Blocks(blocks) => match blocks.checksum() {
            Some(checksum) => sums.join(checksum),
            None => blocks.iter().for_each(|block| sums.add(block)),
        },
    }
}

/// Starts a rewrite that BGREWRITEAOF has requested, if one can begin now.
pub(crate) fn begin_scheduled<R: Runtime>(
    shared: &Rc<Shared<R>>,
    engine: &mut Engine,
    log: &mut AofWriter<R>,
) {
    if !engine.aof.scheduled || engine.aof.rewriting().is_some() || log.wanted.is_some() {
        return;
    }
    let task = match engine.aof.policy.on_rewrite_requested() {
        Some(kind) => Task::Log(kind),
        None if !engine.config.appendonly => Task::WhileOff,
        None => return,
    };
    want(shared, engine, log, task);
}

/// Executes the actions of the policy.
pub(crate) fn execute<R: Runtime>(shared: &Rc<Shared<R>>, engine: &mut Engine, log: &mut AofWriter<R>) {
    // An action may add further ones at the end. The list is kept to reuse its memory.
    let mut actions = std::mem::take(&mut engine.aof.actions);
    let mut done = 0;
    while done < actions.len() {
        let action = std::mem::replace(&mut actions[done], Action::Accept);
        done += 1;
        if let Action::Write { bytes } = action {
            write(shared, engine, log, bytes, &mut actions);
        } else {
            act(shared, engine, log, action);
        }
    }
    actions.clear();
    engine.aof.actions = actions;
    engine.update_readers();
}

fn write<R: Runtime>(
    shared: &Rc<Shared<R>>,
    engine: &mut Engine,
    log: &mut AofWriter<R>,
    bytes: u64,
    out: &mut Vec<Action>,
) {
    // Without execution in between, two inputs may request the same write (CONFIG SET twice in a pipeline).
    if bytes > engine.aof.policy.held() || engine.aof.policy.delegated_write().is_some() {
        return;
    }
    let is_delayed = log.delays_write(engine.debug.aof_write_delay, R::now());
    if let Some(file) =
        log.file.as_ref().filter(|_| !is_delayed && engine.io_threads.delegated_bytes.contains(&bytes))
        && let Some(ticket) = engine.aof.policy.delegate_write(R::now(), out)
    {
        return R::spawn(write_on_pool(shared.clone(), file.clone(), log.held.copy(bytes as usize), ticket));
    }
    let begun = engine.measure();
    let written = if is_delayed { Written::Portion { bytes: 0 } } else { log.write(bytes) };
    if begun.is_some() {
        engine.note_since("aof-write", begun, now::<R>());
    }
    engine.aof.policy.waits_for_space = log.waits_for_space();
    engine.aof.policy.on_written(R::now(), bytes, written, out);
}

/// The effects stay pending until they are written, so that a failed write can be tried again.
async fn write_on_pool<R: Runtime>(shared: Rc<Shared<R>>, file: Rc<R::File>, effects: Vec<u8>, ticket: u64) {
    let (wanted, begun) = (effects.len(), R::now());
    R::be_preempted().await;
    let appended = file.append_on_pool(effects).await;
    R::be_preempted().await;
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    execute(&shared, &mut engine, &mut log);
    if engine.aof.policy.delegated_write() == Some(ticket) {
        let written = log.note_appended(wanted, appended);
        sometimes!("aof: write on another thread fails", matches!(written, Written::Part { .. }));
        engine.note_latency("aof-write", R::now() - begun, now::<R>());
        engine.aof.policy.waits_for_space = log.waits_for_space();
        engine.aof.decide(|policy, out| policy.on_delegated_write(R::now(), wanted as u64, written, out));
        execute(&shared, &mut engine, &mut log);
    }
}

fn act<R: Runtime>(shared: &Rc<Shared<R>>, engine: &mut Engine, log: &mut AofWriter<R>, action: Action) {
    match action {
        Action::Write { .. } => unreachable!("writes are done where their outcome is looked at"),
        Action::Sync { ticket } => sync(shared, log, ticket),
        Action::GoOn => {
            let (shared, delayed_until) = (shared.clone(), log.delayed_until);
            R::spawn(async move {
                match delayed_until {
                    Some(at) => R::sleep_until(at).await,
                    None => R::yield_now().await,
                }
                go_on(&shared);
            });
        }
        Action::TickAt(at) => {
            let shared = shared.clone();
            R::spawn(async move {
                R::sleep_until(at).await;
                tick(&shared);
            });
        }
        Action::CutBack { bytes } => log.cut_back(bytes),
        Action::NextFile => log.go_on_in_next(),
        Action::Discard { bytes } => log.held.forget(bytes as usize),
        Action::Acknowledge { .. } if engine.group.is_some() => shared.group.work.notify_one(),
        Action::Acknowledge { through } => open_gate(shared, through),
        Action::StartRewrite(kind) => {
            if kind == Rewrite::Beside {
                info!("Starting automatic rewriting of AOF");
                sometimes!("aof: automatic rewrite");
            }
            want(shared, engine, log, Task::Log(kind));
        }
        Action::AbandonRewrite => {
            sometimes!("aof: rewrite is abandoned");
            (log.is_abandoned, log.wanted) = (true, None);
            if engine.persistence.saving_for() == Some(Purpose::Base) {
                engine.abort_save();
            }
        }
        Action::Refuse { error } => {
            sometimes!("aof: writes are refused");
            warn!("Error writing to the AOF file: {error}. Write commands are refused until this is solved.");
        }
        Action::Accept => info!("AOF write error looks solved. The server can write again."),
        Action::Exit { error } => {
            sometimes!("aof: error ends the process");
            let text = format!(
                "Can't recover from AOF write error when the AOF fsync policy is 'always': {error}. Exiting..."
            );
            error!("{text}");
            shared.fail(io::Error::other(text));
        }
    }
}

pub(super) fn want<R: Runtime>(
    shared: &Rc<Shared<R>>,
    engine: &mut Engine,
    log: &mut AofWriter<R>,
    task: Task,
) {
    engine.aof.scheduled = false;
    log.wanted = Some(task);
    if !std::mem::replace(&mut log.has_rewriter, true) {
        R::spawn(rewrite::run(shared.clone()));
    }
}

/// Starts to sync the current file, and tells the policy the result.
fn sync<R: Runtime>(shared: &Rc<Shared<R>>, log: &AofWriter<R>, ticket: u64) {
    // There is always a file: the policy only syncs what was written.
    let Some(file) = log.file.clone() else { return };
    let (shared, syncing, begun) = (shared.clone(), file.sync(), R::now());
    R::spawn(async move {
        let result = syncing.await.map_err(|e| error_text(&e));
        {
            let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
            if engine.config.appendfsync == AppendFsync::Always {
                engine.note_latency("aof-fsync-always", R::now() - begun, now::<R>());
            }
            engine.aof.decide(|policy, out| policy.on_synced(R::now(), ticket, result, out));
            execute(&shared, &mut engine, &mut log);
            engine.note_copies();
            engine.serve_waiting(now::<R>());
            engine.wake_writers_of_aof(R::now());
        }
        shared.deliver();
        drop(file);
    });
}
