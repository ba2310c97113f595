//! What a rewrite of the AOF does differently in a group. [`Compaction`] says when it may go on.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::persistence::{Purpose, SaveHead};
use seawall_ha::group::policy::compaction::{Compaction, Facts, Verdict};
use seawall_ha::group::{Group, Header};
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
        while !self.may(shared, Compaction::may_snapshot, false)? {
            sometimes!("group: snapshot waits until entries are applied");
            R::sleep(POLL).await;
        }
        let begun = shared.engine.borrow_mut().begin_save(Purpose::Base, now::<R>());
        begun.map_err(|_| io::Error::other("a save or a script has begun in the meantime"))
    }

    /// Asks the policy. An error means that the rewrite has to end.
    fn may<R: Runtime>(
        self,
        shared: &Shared<R>,
        ask: fn(Compaction, &Group, Facts) -> Verdict,
        has_time: bool,
    ) -> io::Result<bool> {
        let (engine, log) = (shared.engine.borrow(), shared.aof.borrow());
        let state = engine.group.as_ref().ok_or(io::ErrorKind::Interrupted)?;
        let facts = Facts {
            applied: engine.replication_offset(),
            generation: state.generation,
            is_abandoned: log.is_abandoned || log.is_ending,
            is_header_synced: engine.aof.policy.synced() >= self.position,
            waits_for_followers: has_time && !state.has_damaged_file,
        };
        match ask(Compaction { offset: self.offset, generation: self.generation }, &state.group, facts) {
            Verdict::Abort => Err(io::ErrorKind::Interrupted.into()),
            verdict => Ok(verdict == Verdict::Go),
        }
    }

    /// Waits until the snapshot may replace the old files. A follower that is catching up from them gets
    /// `repl-timeout` for that, or it would have to begin again.
    pub async fn wait_until_replaceable<R: Runtime>(self, shared: &Shared<R>) -> io::Result<()> {
        let patient_until =
            R::now() + Duration::from_secs(shared.engine.borrow().config.repl_timeout_seconds.into());
        while !self.may(shared, Compaction::may_replace, R::now() < patient_until)? {
            sometimes!("group: rewrite waits before it replaces files");
            R::sleep(5 * POLL).await;
        }
        Ok(())
    }

    /// The new manifest is in force, with this base, and perhaps a remainder before the new increment.
    pub fn end<R: Runtime>(self, shared: &Shared<R>, base: PathBuf, remainder: Option<Segment>) {
        let (offset, is_fetched) =
            (remainder.as_ref().map_or(self.offset, Segment::start), remainder.is_some());
        if let Some(files) = &mut shared.aof.borrow_mut().group {
            files.base = base;
            files.segments.splice(..files.segments.len() - 1, remainder);
        }
        let at = now::<R>();
        let mut engine = shared.engine.borrow_mut();
        engine.group.iter_mut().for_each(|state| state.has_damaged_file = false);
        engine.with_group(at, |group| group.on_compacted(offset, at.mono));
        if is_fetched && engine.with_group(at, |group| group.ends_repair(offset, at.mono)) == Some(true) {
            engine.invalidate_data(at);
            shared.group.work.notify_one();
        }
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
