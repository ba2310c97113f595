//! This node in a group: does what the state machine in `seawall_ha::group` asks for, and decides nothing.
//!
//! Other tasks only give it inputs. One task does what it asks for, after all that were ready have run. So the
//! writes and reads of many clients share a message and a round.
//!
//! | file | what it does |
//! |---|---|
//! | `start` | reads group.state, and opens the sentinel's port |
//! | `links` | the protocol of links between members |
//! | `applying` | loads the base, and applies committed entries |
//! | `copying` | sends and fetches the base |
//! | `upkeep` | looks at the room on the disk, and begins rewrites |
//! | `input`, `tasks` | what these tasks share |

mod applying;
pub(super) mod copying;
mod input;
pub(super) mod links;
mod start;
pub(super) mod tasks;
mod upkeep;

use std::io;
use std::path::PathBuf;
use std::pin::pin;
use std::rc::Rc;

use seawall_base::buggify;
use seawall_base::saves::Saves;

use start::{Accept, Resources};
pub(super) use start::{dry_run, load};
use tracing::warn;

use super::clock::now;
use super::config_file;
use super::effects::{flush_effects, hand_over_effects};
use super::gate::open_gate;
use super::persistence::group::{changing, reading, scanning, synced, writing};
use super::saver::{self, StateFile};
use super::shared::Shared;
use input::{is_damage, on_file_error, with};
use seawall_engine::Engine;
use seawall_ha::group::raft::Raft;
use seawall_ha::group::{DiskId, Effect, Header, SavedState};
use seawall_runtime::{File, Monotonic, Runtime};

/// Starts the tasks of a member. It tells the others about itself while it still reads its files.
pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>, resources: Resources<R>, accept: Accept<R>) {
    let (sentinel, state_path) = resources.start_sentinel(shared, accept);
    R::spawn(
        Member { shared: shared.clone(), sentinel, state_path, shown: None, upkeep: Default::default() }
            .run(),
    );
    R::spawn(applying::run(shared.clone()));
}

/// Whether the files are a group's. Then [`bring_up`] reads them, and they are not loaded like those of other servers.
pub(super) fn has_files(engine: &Engine) -> bool {
    engine.group.as_ref().is_some_and(|state| state.group.is_bound())
}

/// Reads the log, if there is one. Call it when other data have been loaded.
pub(super) async fn bring_up<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    let Some(has_log) = shared.engine.borrow().group.as_ref().map(|state| state.group.has_log()) else {
        return Ok(());
    };
    // A copy that a crash has interrupted may be large.
    let _ = changing::incoming_path(shared).and_then(|path| R::remove(&path));
    let record = synced::open(shared)?;
    with(shared, |group, _| group.on_synced_record(&record));
    let found = match if has_log { Some(scanning::open(shared).await) } else { None }.transpose() {
        Err(e) if !is_damage(&e) => return Err(e),
        found => found.map_err(|e| e.to_string()),
    };
    with(shared, |group, now| group.on_started(found, now));
    Ok(())
}

struct Member<R: Runtime> {
    shared: Rc<Shared<R>>,
    /// The service on the sentinel's port.
    sentinel: Rc<Shared<R>>,
    state_path: PathBuf,
    upkeep: upkeep::Upkeep,
    /// The primary and the role at the last look at where the primary is, and when the next look is due.
    shown: Option<(Option<DiskId>, bool, Monotonic)>,
}

impl<R: Runtime> Member<R> {
    /// Under load the next deadline changes with most turns, and a new timer may cost a system call. So a timer that
    /// is too early is kept: a needless turn does nothing.
    async fn run(mut self) {
        let mut timer_at = R::now();
        let mut timer = pin!(R::sleep_until(timer_at));
        let mut has_expired = true;
        loop {
            self.shared.wait_while_frozen().await;
            let due = self.turn();
            if has_expired || due < timer_at {
                timer_at = due;
                timer.set(R::sleep_until(due));
            }
            has_expired = tokio::select! {
                biased;
                () = self.shared.group.work.notified() => false,
                () = &mut timer => true,
            };
        }
    }

    /// Returns when the next turn is due.
    fn turn(&mut self) -> Monotonic {
        let (shared, at) = (&self.shared.clone(), now::<R>());
        flush_effects(shared);
        self.upkeep.run_if_due(shared, &self.state_path, at.mono);
        shared.engine.borrow_mut().observe_member(at);
        let due = advance(shared);
        hand_over_effects(shared);
        shared.engine.borrow_mut().sample_data(at);
        let effects = shared.engine.borrow_mut().group.as_mut().map(|state| state.group.take_effects());
        effects.into_iter().flatten().for_each(|effect| self.execute(effect));
        self.show_primary();
        self.wake_waiting();
        due.unwrap_or(Monotonic(u64::MAX))
    }

    fn execute(&self, effect: Effect) {
        let shared = &self.shared;
        match effect {
            Effect::Open(link, address) => R::spawn(links::dial(shared.clone(), link, address)),
            Effect::Attend(link) => shared.group.wake_ups.wake(link),
            Effect::Save(text) => saver::begin(shared, GroupStateFile(self.state_path.clone(), text)),
            Effect::Read(disk, from) => R::spawn(read(shared.clone(), disk, from)),
            Effect::Truncate(offset) => R::spawn(truncate(shared.clone(), offset)),
            Effect::Fetch(address) => R::spawn(copying::fetch(shared.clone(), address)),
            Effect::Found(header) => R::spawn(found(shared.clone(), header)),
        }
    }

    /// Tells INFO and the sentinel's port where the primary is. Under load that is looked up only now and then.
    fn show_primary(&mut self) {
        let (mut engine, at) = (self.shared.engine.borrow_mut(), now::<R>());
        let primary = engine.group.as_ref().and_then(|state| state.group.raft()).and_then(Raft::primary);
        let (is_serving, is_known) =
            (engine.is_serving_group(), engine.directory.as_ref().is_some_and(|it| it.primary.is_some()));
        if is_known
            && self
                .shown
                .is_some_and(|shown| (shown.0, shown.1) == (primary, is_serving) && at.mono < shown.2)
        {
            return;
        }
        R::tell_role(!is_serving);
        self.shown = Some((primary, is_serving, at.mono + super::clock::TICK_MAX));
        if let Some(directory) = engine.refresh_directory(at) {
            self.sentinel.engine.borrow_mut().set_directory(directory);
            self.sentinel.deliver();
        }
    }

    fn wake_waiting(&self) {
        let mut engine = self.shared.engine.borrow_mut();
        engine.serve_waiting(now::<R>());
        let raft =
            engine.group.as_ref().filter(|state| state.is_serving()).and_then(|state| state.group.raft());
        raft.into_iter().for_each(|raft| open_gate(&self.shared, raft.confirmed_round()));
        if engine.applying_step().is_some() {
            self.shared.group.applicable.notify_one();
        }
        drop(engine);
        self.shared.deliver();
    }
}

/// Tells the state machine how far the log is on disk, and lets it do what is due.
fn advance<R: Runtime>(shared: &Rc<Shared<R>>) -> Option<Monotonic> {
    let offset = writing::take_synced(&shared.engine.borrow(), &mut shared.aof.borrow_mut());
    let due = input::with_quietly(shared, |group, now| {
        offset.into_iter().for_each(|offset| group.on_synced(offset, now));
        group.advance(now)
    });
    if offset.is_some() {
        synced::write(shared);
    }
    due
}

/// Reads entries for a follower that is behind. Other tasks run between two reads.
async fn read<R: Runtime>(shared: Rc<Shared<R>>, disk: DiskId, from: u64) {
    R::yield_now().await;
    let entries = reading::read(&shared.aof.borrow(), from).unwrap_or_else(|e| {
        if e.kind() == io::ErrorKind::InvalidData {
            shared.engine.borrow_mut().repair_log(&e.to_string(), now::<R>());
        }
        Vec::new()
    });
    let entries = if buggify!("group: entries cannot be read for a moment") { Vec::new() } else { entries };
    with(&shared, |group, now| group.on_read(disk, from, entries, now));
}

async fn truncate<R: Runtime>(shared: Rc<Shared<R>>, offset: u64) {
    let _turn = shared.group.files.lock().await;
    warn!("Dropping the entries after offset {offset}, since the primary lacks them.");
    match changing::truncate(&shared, offset).await {
        Ok(()) => drop(with(&shared, |group, now| group.on_truncated(now))),
        Err(e) => on_file_error(&shared, &e),
    }
}

async fn found<R: Runtime>(shared: Rc<Shared<R>>, header: Header) {
    let _turn = shared.group.files.lock().await;
    match changing::found(&shared, &header).await {
        Ok(()) => {
            shared.engine.borrow_mut().adopt_header(&header);
            if shared.engine.borrow().keeps_only_log() {
                shared.engine.borrow_mut().invalidate_data(now::<R>());
            }
            with(&shared, |group, now| group.on_founded(&header, now));
        }
        Err(e) => on_file_error(&shared, &io::Error::other(e)),
    }
}

/// A save of group.state at this path, with the text that the state machine had when it asked for it.
struct GroupStateFile(PathBuf, String);

impl StateFile for GroupStateFile {
    fn saves(engine: &Engine) -> Option<&Saves> {
        engine.group.as_ref().map(|state| &state.group.saves)
    }

    async fn write<R: Runtime>(self, _: &Shared<R>) -> Result<(), String> {
        let text = |_: &[u8], file: &R::File| {
            SavedState::stamped(self.1, file.created_at().map(|at| at.0)).into_bytes()
        };
        config_file::replace_with::<R>(&self.0, text).await.map_err(|e| e.to_string())
    }

    fn on_saved<R: Runtime>(shared: &Rc<Shared<R>>, result: Result<(), String>) {
        with(shared, |group, now| group.on_saved(result, now));
    }
}
