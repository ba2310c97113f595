//! What a member does now and then about its files: it looks at the room on its disk, and begins the rewrites that
//! the state machine needs.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::group::Data;
use seawall_ha::group::policy::compaction;
use seawall_ha::group::space::{RESERVE_BYTES, Usage};
use seawall_runtime::{File, Monotonic, OpenMode, Runtime};

use crate::clock::TICK_MAX;
use crate::persistence::group::room;
use crate::shared::Shared;

const RESERVE_FILE: &str = "group.reserve";
/// After this much of the log, the next look does not wait for its time.
const LOOK_BYTES: u64 = 256 << 10;
/// The wait after a rewrite that has failed.
const RETRY: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Upkeep {
    /// The time of the last look, and the size of the AOF then.
    looked: (Monotonic, u64),
    /// `None` until the first look.
    has_reserve: Option<bool>,
    /// The snapshots that were being written at the last look.
    unfinished_bytes: u64,
    rewriting_at: Monotonic,
    /// An offset that may not be committed yet, with the selected database and the generation of the data.
    selected: (u64, usize, u64),
    stored: StoredBytes,
}

/// [`Engine::stored_bytes`] samples keys, which takes too long for each look at a log that grows fast.
#[derive(Default)]
struct StoredBytes {
    bytes: u64,
    sampled_at: Monotonic,
    /// The memory of the data and the size of the AOF at that time.
    basis: [u64; 2],
}

impl StoredBytes {
    fn get(&mut self, engine: &Engine, now: Monotonic) -> u64 {
        let basis = [engine.keyspace.memory_bytes() as u64, engine.aof.policy.sizes().0];
        let has_moved = basis.iter().zip(self.basis).any(|(new, old)| new.abs_diff(old) >= old / 128);
        if has_moved || now - self.sampled_at >= TICK_MAX / 2 {
            *self = StoredBytes { bytes: engine.stored_bytes(), sampled_at: now, basis };
        }
        self.bytes
    }
}

impl Upkeep {
    pub fn run_if_due<R: Runtime>(&mut self, shared: &Rc<Shared<R>>, state_path: &Path, now: Monotonic) {
        let engine = &mut *shared.engine.borrow_mut();
        let (bytes, _) = engine.aof.policy.sizes();
        if now - self.looked.0 >= TICK_MAX / 2 || bytes.abs_diff(self.looked.1) >= LOOK_BYTES {
            self.looked = (now, bytes);
            self.look_at_disk(shared, engine, state_path);
            self.schedule_rewrite(engine, now);
            self.note_selected(shared, engine);
        }
    }

    fn look_at_disk<R: Runtime>(&mut self, shared: &Shared<R>, engine: &mut Engine, state_path: &Path) {
        if !engine.aof.policy.is_in_force() {
            return;
        }
        let usage = usage(shared, engine, self.stored.get(engine, self.looked.0));
        let unfinished =
            if usage.is_some_and(Usage::is_low) { room::unfinished_bytes(shared, engine) } else { 0 };
        // The blocks of a file that has just been removed may not be free yet.
        let lent = std::mem::replace(&mut self.unfinished_bytes, unfinished).max(unfinished);
        let Some(space) = engine.group.as_mut().map(|state| &mut state.group.space) else { return };
        let Some(usage) = usage else { return *space = Default::default() };
        space.update(Usage { free_bytes: usage.free_bytes.saturating_add(lent), ..usage });
        self.keep_reserve::<R>(!space.is_full() && usage.free_bytes >= RESERVE_BYTES, state_path);
    }

    /// A reserve that cannot be made or removed is only missed when the disk is full.
    fn keep_reserve<R: Runtime>(&mut self, is_wanted: bool, state_path: &Path) {
        if self.has_reserve.replace(is_wanted) != Some(is_wanted) {
            sometimes!("group: disk is nearly full", !is_wanted);
            let path = state_path.with_file_name(RESERVE_FILE);
            R::spawn(async move {
                drop(if is_wanted { fill::<R>(path).await } else { release::<R>(path).await })
            });
        }
    }

    fn schedule_rewrite(&mut self, engine: &mut Engine, now: Monotonic) {
        let rest = RETRY * engine.aof.last_rewrite().failures.min(30) as u32;
        if engine.aof.rewriting().is_some() || engine.aof.scheduled {
            self.rewriting_at = now;
        } else if now - self.rewriting_at >= rest
            && engine.group.as_ref().is_some_and(|it| compaction::is_due(&it.group))
        {
            (engine.aof.scheduled, self.rewriting_at) = (true, now);
        }
    }

    /// Spares a truncation from reading the whole increment to find the database of the dropped entries.
    fn note_selected<R: Runtime>(&mut self, shared: &Shared<R>, engine: &Engine) {
        let Some(state) = engine.group.as_ref().filter(|state| state.follows_log()) else { return };
        let (offset, db, generation) = self.selected;
        if generation == state.generation && offset > state.committed() {
            return;
        } else if generation == state.generation {
            shared.group.selected.set((offset, db));
        }
        let db = engine.replication.upstream.as_ref().map(|it| it.db).or(engine.effects.selected());
        if let Some(db) = db.filter(|_| engine.effects.is_empty()) {
            self.selected = (engine.replication.stream.offset(), db, state.generation);
        }
    }
}

/// `None` if the file system does not tell its room.
fn usage<R: Runtime>(shared: &Shared<R>, engine: &Engine, stored_bytes: u64) -> Option<Usage> {
    let (log, has_data) = (shared.aof.borrow(), engine.group.as_ref()?.data == Data::Current);
    let increment_bytes = room::increment_bytes(shared);
    Some(Usage {
        free_bytes: log.owned.aof_home().and_then(R::free_bytes)?,
        base_bytes: engine.aof.policy.sizes().0.saturating_sub(increment_bytes),
        increment_bytes,
        data_bytes: has_data.then_some(stored_bytes),
    })
}

/// The bytes are not zeros, which some file systems store in no blocks.
async fn fill<R: Runtime>(path: PathBuf) -> io::Result<()> {
    let file = R::open(&path, OpenMode::ReadWrite)?;
    let words =
        (file.length()? / 8..RESERVE_BYTES / 8).map(|index| index.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    file.append_aside(words.flat_map(u64::to_le_bytes).collect(), false).await
}

/// Some file systems give the blocks to other files only when the removal is durable.
async fn release<R: Runtime>(path: PathBuf) -> io::Result<()> {
    R::remove(&path)?;
    R::sync_directory(&path.with_file_name(".")).await
}
