//! What a rewrite of the AOF does differently in a group.
//!
//! The new increment begins at the end of the log. A follower has not applied that yet, so its snapshot begins later,
//! when its data are exactly there. The snapshot replaces the old files only when its position is committed.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_engine::Engine;
use seawall_engine::persistence::{Purpose, SaveHead};
use seawall_ha::group::Header;
use seawall_runtime::Runtime;

use super::segments::Segment;
use super::writing::begin_segment;
use crate::clock::now;
use crate::persistence::aof_writer::AofWriter;
use crate::shared::Shared;

/// How often a condition is checked.
const POLL: Duration = Duration::from_millis(2);

/// Where a rewrite has begun its increment.
#[derive(Clone, Copy)]
pub(in crate::persistence) struct Switch {
    pub offset: u64,
    /// Where the header ends, among the positions of the AOF's policy.
    position: u64,
    /// That of the data.
    generation: u64,
}

/// Writes the header of the new increment.
pub(in crate::persistence) fn switch<R: Runtime>(
    engine: &mut Engine,
    log: &mut AofWriter<R>,
    path: PathBuf,
    header: Header,
) -> Switch {
    let offset = header.base.position.offset;
    begin_segment(engine, log, path, header);
    let generation = engine.group.as_ref().map_or(0, |state| state.generation);
    Switch { offset, position: engine.aof.policy.accepted(), generation }
}

impl Switch {
    /// Begins the snapshot when the data have reached the new increment. Call it in the same step as [`switch`].
    pub async fn begin_snapshot<R: Runtime>(self, shared: &Shared<R>) -> io::Result<SaveHead> {
        shared.engine.borrow_mut().group.iter_mut().for_each(|state| state.apply_until = Some(self.offset));
        let begun = self.wait_for_data(shared).await;
        shared.engine.borrow_mut().group.iter_mut().for_each(|state| state.apply_until = None);
        shared.group.work.notify_one();
        begun
    }

    async fn wait_for_data<R: Runtime>(self, shared: &Shared<R>) -> io::Result<SaveHead> {
        let is_early = shared.faults.group.snapshot_is_early;
        while shared.engine.borrow().replication.stream.offset() < self.offset && !is_early {
            sometimes!("group: snapshot waits until entries are applied");
            R::sleep(POLL).await;
            self.check(shared)?;
        }
        debug_assert!(
            shared.engine.borrow().replication_offset() == self.offset || is_early,
            "the base and the increment overlap"
        );
        let begun = shared.engine.borrow_mut().begin_save(Purpose::Base, now::<R>());
        begun.map_err(|_| io::Error::other("a save or a script has begun in the meantime"))
    }

    fn check<R: Runtime>(self, shared: &Shared<R>) -> io::Result<()> {
        let (engine, log) = (shared.engine.borrow(), shared.aof.borrow());
        let is_same = engine.group.as_ref().is_some_and(|state| state.generation == self.generation);
        if is_same && !log.is_abandoned && !log.is_ending {
            Ok(())
        } else {
            Err(io::ErrorKind::Interrupted.into())
        }
    }

    /// Waits until the snapshot may replace the old files. A follower that is catching up from them gets
    /// `repl-timeout` for that, or it would have to begin again.
    pub async fn wait_until_replaceable<R: Runtime>(self, shared: &Shared<R>) -> io::Result<()> {
        let patient_until =
            R::now() + Duration::from_secs(shared.engine.borrow().config.repl_timeout_seconds.into());
        while !self.is_replaceable(&shared.engine.borrow(), R::now(), patient_until) {
            sometimes!("group: rewrite waits before it replaces files");
            R::sleep(5 * POLL).await;
            self.check(shared)?;
        }
        self.check(shared)
    }

    fn is_replaceable(self, engine: &Engine, now: Monotonic, patient_until: Monotonic) -> bool {
        let Some(state) = &engine.group else { return false };
        let is_committed = state.committed() >= self.offset || state.group.faults.uncommitted_base;
        let is_needed =
            state.group.needs_files_before(self.offset) && now < patient_until && !state.has_damaged_file;
        is_committed && engine.aof.policy.synced() >= self.position && !is_needed
    }

    /// The new manifest is in force, with this base, and perhaps a remainder before the new increment.
    pub fn end<R: Runtime>(self, shared: &Shared<R>, base: PathBuf, remainder: Option<Segment>) {
        let offset = remainder.as_ref().map_or(self.offset, Segment::start);
        if let Some(files) = &mut shared.aof.borrow_mut().group {
            files.base = base;
            files.segments.splice(..files.segments.len() - 1, remainder);
        }
        let at = now::<R>();
        let mut engine = shared.engine.borrow_mut();
        engine.group.iter_mut().for_each(|state| state.has_damaged_file = false);
        engine.with_group(at, |group| group.on_compacted(offset, at.mono));
    }
}

/// Waits until the data of a snapshot are committed. An RDB file must not have what may still be undone.
pub(in crate::persistence) async fn wait_for_commit<R: Runtime>(shared: &Shared<R>, head: &SaveHead) {
    let offset = head.position.map_or(0, |position| position.offset);
    let Some(timeout) = shared.engine.borrow().group.as_ref().map(|state| state.group.settings.timeout)
    else {
        return;
    };
    let until = R::now() + 2 * timeout;
    while shared.engine.borrow().group.as_ref().is_some_and(|state| state.committed() < offset) {
        if R::now() > until || shared.engine.borrow().persistence.is_aborted() {
            return shared.engine.borrow_mut().abort_save();
        }
        R::sleep(POLL).await;
    }
}
