//! Rewrites the AOF: a snapshot of the data becomes its base, and later effects go to a new increment.
//!
//! One task does all rewrites, one after the other. An aborted rewrite ends at its next step.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_config::Config;
use seawall_data::persistence::aof::{BaseForm, Manifest, Rewrite};
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::persistence::{Purpose, SaveHead};
use seawall_ha::group::Header;
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::{info, warn};

use super::aof::{execute, hand_in, seal};
use super::aof_writer::Task;
use super::files::read_manifest;
use super::group::remainder::{Remainder, fetch_later_base};
use super::group::rewriting::{self, Switch};
use super::group::room;
use super::steps::{Files, perform};
use super::{places, save};
use crate::clock::{TICK_MAX, now};
use crate::shared::Shared;

/// How often a rewrite that waits for other members looks whether it can go on.
const POLL: Duration = Duration::from_millis(20);

/// Does the requested rewrites until there are no more.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    while let Some(task) = next(&shared) {
        let at = now::<R>();
        shared.engine.borrow_mut().note_rewrite_begun(at);
        let ended = room::attempt(&shared, rewrite(&shared, task)).await;
        let was_abandoned = shared.aof.borrow().is_abandoned;
        match &ended {
            Ok(_) => info!("Background AOF rewrite finished successfully"),
            Err(_) if was_abandoned => info!("Background AOF rewrite cancelled"),
            Err(e) => warn!("Background AOF rewrite terminated with error: {e}"),
        }
        sometimes!("aof: rewrite fails", ended.is_err() && !was_abandoned);
        tell(&shared, task, ended.ok(), was_abandoned);
        shared.deliver();
        collect(&shared).await;
        leave_if_off(&shared);
    }
}

/// Releases the lock of an AOF that is off. The manifest is dropped too, since the next AOF may start in
/// another directory.
pub(crate) fn leave_if_off<R: Runtime>(shared: &Shared<R>) {
    let (engine, mut log) = (shared.engine.borrow(), shared.aof.borrow_mut());
    // The data that is being loaded may come from the AOF.
    if engine.persistence.loading().is_some() {
        return;
    }
    if !engine.config.appendonly || log.owned.aof_home().is_none() {
        log.owned.note_aof_off();
        log.owned.leave_aof();
        log.manifest = None;
    }
}

fn next<R: Runtime>(shared: &Rc<Shared<R>>) -> Option<Task> {
    let mut log = shared.aof.borrow_mut();
    log.is_abandoned = false;
    // During a shutdown, the request is kept, because the shutdown may be aborted.
    let task = if log.is_ending { None } else { log.wanted.take() };
    log.has_rewriter = task.is_some();
    task
}

/// Tells the engine and the policy how a rewrite has ended. `base_bytes` is the size of its base; `None` if
/// it has failed.
fn tell<R: Runtime>(shared: &Rc<Shared<R>>, task: Task, base_bytes: Option<u64>, was_abandoned: bool) {
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    // A rewrite that was aborted because of a disk error counts as failed. The AOF needs another one.
    let has_failed = engine.aof.policy.rewrite_kind() == Some(Rewrite::Fresh);
    let well = (!was_abandoned || has_failed).then_some(base_bytes.is_some() && !was_abandoned);
    engine.note_rewrite_ended(well, now::<R>());
    if task == Task::WhileOff || was_abandoned {
        return;
    }
    let result = base_bytes.ok_or(());
    engine.aof.decide(|policy, out| policy.on_rewrite_ended(R::now(), result, out));
    execute(shared, &mut engine, &mut log);
    if let Some(bytes) = base_bytes {
        log.places.set_before(bytes);
        places::append(&mut engine, &mut log);
        execute(shared, &mut engine, &mut log);
    }
    // The new files may make writes durable for which WAITAOF waits, and no sync need follow.
    engine.note_copies();
    engine.serve_waiting(now::<R>());
}

/// It depends on the data, so ask when they are loaded.
pub(super) fn base_form<R: Runtime>(shared: &Shared<R>) -> BaseForm {
    if seawall_engine::flex::uses_rdb_preamble(&shared.engine.borrow()) {
        BaseForm::Dump
    } else {
        BaseForm::Log
    }
}

async fn rewrite<R: Runtime>(shared: &Rc<Shared<R>>, task: Task) -> io::Result<u64> {
    if shared.engine.borrow().has_group_log() {
        return if lacks_data(shared) {
            shorten_group_log(shared).await
        } else {
            rewrite_group_log(shared).await
        };
    }
    wait_for_turn(shared).await?;
    let directory = shared.aof.borrow_mut().owned.take_aof(&shared.engine.borrow().config)?;
    let mut files = Files::new(shared, &directory);
    let manifest = manifest(shared, &directory)?;
    let names = manifest.names.clone();
    match task {
        Task::Log(Rewrite::Beside) => perform(shared, &mut files, manifest.begin_rewrite()).await?,
        Task::Log(Rewrite::Fresh) => perform(shared, &mut files, manifest.begin_fresh()).await?,
        Task::WhileOff => R::create_directory(&directory)?,
    }
    let head = begin(shared, task, &files).await?;
    sometimes!("aof: rewrite while the AOF is off", task == Task::WhileOff);
    sometimes!("aof: rewrite begins");
    let form = base_form(shared);
    let temporary = names.temporary_base();
    let file = save::save_base(shared, &head, &files.path(&temporary), form).await?;
    let bytes = file.length()?;
    files.put(&temporary, Rc::new(file));
    sometimes!("aof: new base is written");
    let manifest = self::manifest(shared, &directory)?;
    let change = match task {
        Task::Log(Rewrite::Beside) => manifest.end_rewrite(form),
        Task::Log(Rewrite::Fresh) => {
            if let Some(file) = shared.aof.borrow().file.clone() {
                files.put(&names.temporary_increment(), file);
            }
            manifest.end_fresh(form)
        }
        Task::WhileOff => manifest.end_rewrite_while_off(form),
    };
    perform(shared, &mut files, change).await?;
    sometimes!("aof: new manifest is in force");
    if task != Task::Log(Rewrite::Beside) {
        shared.aof.borrow().owned.note_aof_begun();
    }
    Ok(bytes)
}

/// The base of a group's log is always an RDB file, since other members verify its checksum.
async fn rewrite_group_log<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<u64> {
    wait_for_turn(shared).await?;
    let directory = shared.aof.borrow_mut().owned.take_aof(&shared.engine.borrow().config)?;
    let mut files = Files::new(shared, &directory);
    perform(shared, &mut files, manifest(shared, &directory)?.begin_rewrite()).await?;
    let switch = switch_group_log(shared, &files).await?;
    let head = switch.begin_snapshot(shared).await?;
    let temporary = manifest(shared, &directory)?.names.temporary_base();
    let file = save::save_base(shared, &head, &files.path(&temporary), BaseForm::Dump).await?;
    let bytes = file.length()?;
    files.put(&temporary, Rc::new(file));
    switch.wait_until_replaceable(shared).await?;
    let change = manifest(shared, &directory)?.end_rewrite(BaseForm::Dump);
    let base = change.after.base.as_ref().map(|base| files.path(&base.name)).unwrap_or_default();
    perform(shared, &mut files, change).await?;
    sometimes!("group: log is compacted");
    switch.end(shared, base, None);
    Ok(bytes)
}

/// A rewrite at a member without data. It makes no snapshot, so it waits for no other activity.
async fn shorten_group_log<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<u64> {
    let directory = shared.aof.borrow_mut().owned.take_aof(&shared.engine.borrow().config)?;
    let (mut files, names) = (Files::new(shared, &directory), manifest(shared, &directory)?.names);
    let temporaries = [names.temporary_base(), names.temporary_increment()].map(|name| files.path(&name));
    let shortened = replace_base(shared, &mut files, &directory, &temporaries).await;
    // After a success there are no such files.
    temporaries.iter().for_each(|path| drop(R::remove(path)));
    shortened
}

async fn replace_base<R: Runtime>(
    shared: &Rc<Shared<R>>,
    files: &mut Files<R>,
    directory: &Path,
    [base, increment]: &[PathBuf; 2],
) -> io::Result<u64> {
    let header = unless_given_up(shared, fetch_later_base(shared, base)).await?;
    let mut remainder = Remainder::begin(shared, increment.clone(), header).await?;
    perform(shared, files, manifest(shared, directory)?.begin_rewrite_with_remainder()).await?;
    let switch = unless_given_up(shared, complete(shared, files, &mut remainder)).await?;
    let ((file, mut segment), old) = (remainder.finish().await?, manifest(shared, directory)?);
    let bytes = R::open(base, OpenMode::Read)?.length()? + segment.bytes;
    files.put(&old.names.temporary_increment(), Rc::new(file));
    let change = old.end_rewrite_with_remainder();
    let paths: Vec<PathBuf> = change.after.live().map(|entry| files.path(&entry.name)).collect();
    perform(shared, files, change).await?;
    sometimes!("group: log is shortened by a fetched base");
    segment.path.clone_from(&paths[1]);
    switch.end(shared, paths[0].clone(), Some(segment));
    Ok(bytes)
}

/// Switches to the new increment when the remainder has nearly reached it, and then copies the rest.
async fn complete<R: Runtime>(
    shared: &Rc<Shared<R>>,
    files: &Files<R>,
    remainder: &mut Remainder<R>,
) -> io::Result<Switch> {
    loop {
        let committed = shared.engine.borrow().committed_offset();
        remainder.extend(shared, committed).await?;
        given_up(shared)?;
        if let Some(switch) = try_switch(shared, files, |it| it.header_after(remainder.end, remainder.db))? {
            switch.wait_until_replaceable(shared).await?;
            return remainder.extend(shared, switch.offset).await.map(|()| switch);
        }
        R::sleep(POLL).await;
    }
}

/// A truncation of the log, or a shutdown, must not wait for another member.
async fn unless_given_up<R: Runtime, T>(
    shared: &Rc<Shared<R>>,
    work: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    let mut work = std::pin::pin!(work);
    loop {
        given_up(shared)?;
        if !lacks_data(shared) {
            return Err(io::Error::other("this member has data again"));
        } else if let Ok(done) = R::timeout(POLL, &mut work).await {
            return done;
        }
    }
}

/// From now on, entries go to the new increment.
async fn switch_group_log<R: Runtime>(shared: &Rc<Shared<R>>, files: &Files<R>) -> io::Result<Switch> {
    loop {
        wait_for_turn(shared).await?;
        if let Some(switch) = try_switch(shared, files, Engine::next_header)? {
            return Ok(switch);
        }
        R::sleep(TICK_MAX).await;
    }
}

/// `None` while the log is being changed, or the data are far behind it.
fn try_switch<R: Runtime>(
    shared: &Rc<Shared<R>>,
    files: &Files<R>,
    header: impl Fn(&Engine) -> Option<Header>,
) -> io::Result<Option<Switch>> {
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    execute(shared, &mut engine, &mut log);
    hand_in(&mut engine, &mut log, now::<R>());
    execute(shared, &mut engine, &mut log);
    shared.wake_group(&mut engine);
    let name = opened(&log.manifest, Rewrite::Beside)
        .filter(|_| engine.aof.policy.rewrite_kind() == Some(Rewrite::Beside));
    let name = name.ok_or_else(|| io::Error::other("the state of the AOF has changed in the meantime"))?;
    let Some(header) = header(&engine) else { return Ok(None) };
    (log.next, log.annotator) = (files.get(&name), Default::default());
    engine.begin_rewritten_log(Rewrite::Beside, R::now());
    execute(shared, &mut engine, &mut log);
    let switch = rewriting::switch(&mut engine, &mut log, files.path(&name), header);
    execute(shared, &mut engine, &mut log);
    Ok(Some(switch))
}

/// Waits until a rewrite may begin its snapshot. Fails if it was aborted.
async fn wait_for_turn<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    sometimes!("aof: rewrite waits for a save or script", !shared.may_run(Activity::Rewrite));
    loop {
        given_up(shared)?;
        if lacks_data(shared) {
            return Err(io::Error::other("this member has no data"));
        } else if shared.wait_at_most(TICK_MAX, Activity::Rewrite).await {
            return given_up(shared);
        }
    }
}

fn lacks_data<R: Runtime>(shared: &Shared<R>) -> bool {
    shared.engine.borrow().group.as_ref().is_some_and(|state| state.is_without_data())
}

fn given_up<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    let log = shared.aof.borrow();
    if log.is_abandoned || log.is_ending { Err(io::ErrorKind::Interrupted.into()) } else { Ok(()) }
}

/// The manifest, from which a change can be planned now. It is read from disk if the AOF has been off so far.
pub(super) fn manifest<R: Runtime>(shared: &Rc<Shared<R>>, directory: &Path) -> io::Result<Manifest> {
    let (config, mut log) = (&shared.engine.borrow().config, shared.aof.borrow_mut());
    let mut manifest = match &log.manifest {
        Some(manifest) => manifest.clone(),
        None => log.manifest.insert(read_manifest::<R>(config, directory)?).clone(),
    };
    manifest.keeps_at = (config.aof_history_seconds > 0).then(|| R::wall_clock().seconds());
    Ok(manifest)
}

/// Begins the snapshot. From the same moment on, effects go to the new increment.
async fn begin<R: Runtime>(shared: &Rc<Shared<R>>, task: Task, files: &Files<R>) -> io::Result<SaveHead> {
    loop {
        wait_for_turn(shared).await?;
        let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
        let at = now::<R>();
        hand_in(&mut engine, &mut log, at);
        execute(shared, &mut engine, &mut log);
        seal(&mut engine, &mut log);
        execute(shared, &mut engine, &mut log);
        if log.is_abandoned {
            return Err(io::ErrorKind::Interrupted.into());
        }
        if let Task::Log(kind) = task
            && engine.aof.policy.rewrite_kind() != Some(kind)
        {
            return Err(io::Error::other("the state of the AOF has changed in the meantime"));
        }
        let Ok(head) = engine.begin_save(Purpose::Base, at) else { continue };
        if let Task::Log(kind) = task {
            log.next = opened(&log.manifest, kind).and_then(|name| files.get(&name));
            (log.annotator, log.places, log.sums) = Default::default();
            engine.begin_rewritten_log(kind, at.mono);
            execute(shared, &mut engine, &mut log);
        }
        return Ok(head);
    }
}

/// The name of the increment that a rewrite of this kind has opened.
fn opened(manifest: &Option<Manifest>, kind: Rewrite) -> Option<String> {
    let manifest = manifest.as_ref()?;
    match kind {
        Rewrite::Beside => manifest.last_increment().map(|entry| entry.name.clone()),
        Rewrite::Fresh => Some(manifest.names.temporary_increment()),
    }
}

/// Replaced files are kept if that happened after this time, in Unix seconds.
pub(super) fn kept_after<R: Runtime>(config: &Config) -> i64 {
    match config.aof_history_seconds {
        0 => i64::MAX,
        seconds => R::wall_clock().seconds() - i64::from(seconds) - 1,
    }
}

/// Removes files that the AOF no longer needs. Returns false if that fails.
pub(super) async fn collect<R: Runtime>(shared: &Rc<Shared<R>>) -> bool {
    let disabled = shared.engine.borrow().config.aof_disable_auto_gc;
    let Some(directory) = shared.aof.borrow().owned.aof_home().map(Path::to_owned) else { return false };
    let after = kept_after::<R>(&shared.engine.borrow().config);
    let manifest = shared.aof.borrow().manifest.clone();
    let Some(change) = manifest.and_then(|it| it.keeping_after(after).collect(disabled)) else { return true };
    let removed = perform(shared, &mut Files::new(shared, &directory), change).await;
    removed.inspect_err(|e| warn!("Can't remove obsolete AOF files: {e}")).is_ok()
}
