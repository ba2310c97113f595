//! Saves: when one is due, its steps, and how it ended.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_config::SavePoint;
use seawall_data::keyspace::{Database, Shown, SnapshotStep};

use super::{IN_PROGRESS, Persistence, Purpose, REWRITING, SaveFigures, SaveHead, Saving};
use crate::activity::Activity;
use crate::host::contract::Stage;
use crate::host::snapshots;
use crate::host::state::has_types;
use crate::roles::regions::state::Region;
use crate::{Engine, Failure, stored};

/// How long after a failed automatic save the next one is tried.
const RETRY: Duration = Duration::from_secs(5);

impl Engine {
    /// Begins a save of the data as it is now. Fails if a save is under way, or if the data is incomplete:
    /// while it is loaded, or while a script is suspended.
    pub fn begin_save(&mut self, purpose: Purpose, now: Now) -> Result<SaveHead, Failure> {
        if !self.may_run(purpose.activity(), now.mono) {
            let is_rewriting = matches!(self.persistence.saving_for(), Some(Purpose::Base | Purpose::Backup));
            return Err(if is_rewriting { REWRITING } else { IN_PROGRESS });
        }
        let (used_memory, position) = (self.used_memory(), self.position());
        let origin = self.replication.origin;
        let followed = self.followed_primary().filter(|_| purpose != Purpose::Sync);
        let start = (purpose == Purpose::Sync).then(|| self.own_start(now.mono));
        let mut head = SaveHead {
            purpose,
            at: now,
            used_memory,
            position,
            origin,
            followed,
            start,
            imports: self.imports.saved_jobs(),
            ..SaveHead::default()
        };
        let keys = self.keyspace.len() as u64;
        if purpose == Purpose::Dump {
            self.persistence.scheduled = false;
            self.persistence.last.tried = Some(now.mono);
        }
        self.persistence.saving = Some(Saving {
            purpose,
            since: now,
            changes: self.changes,
            keys,
            shown: 0,
            aborted: false,
            in_background: false,
        });
        self.hosting.announce_save(&self.config, Stage::Begun, purpose);
        if has_types(&self.config) {
            snapshots::fork(self, &head, begin_walk)
        } else {
            begin_walk(self, &mut head)
        }
        Ok(head)
    }

    /// Begins a save to the RDB file for which no client waits.
    pub fn begin_save_in_background(&mut self, now: Now) -> Result<SaveHead, Failure> {
        let head = self.begin_save(Purpose::Dump, now)?;
        if let Some(saving) = &mut self.persistence.saving {
            saving.in_background = true;
        }
        Ok(head)
    }

    /// Continues the save for this many buckets, or for some elements of a large value. `sink` gets each
    /// entry once, with the number of the database in which it was. Large entries come in parts. `Done` means
    /// that all has been shown and nothing is left to clean up.
    pub fn save_step(&mut self, buckets: usize, mut sink: impl FnMut(usize, Shown<'_>)) -> SnapshotStep {
        self.save_step_with_blessings(buckets, |database, shown, _| sink(database, shown))
    }

    /// [`Engine::save_step`]. `sink` also learns whether the key that begins is protected from eviction.
    #[doc(hidden)]
    pub fn save_step_with_blessings(
        &mut self,
        buckets: usize,
        mut sink: impl FnMut(usize, Shown<'_>, bool),
    ) -> SnapshotStep {
        if Region::of(self).is_some_and(|mut region| region.abort_save_step(buckets)) {
            return SnapshotStep::More;
        }
        let mut shown = 0;
        let step = self.keyspace.snapshot_step_with_blessings(buckets, |database, part, is_blessed| {
            shown += u64::from(!matches!(part, Shown::Part(_)));
            sink(database, part, is_blessed);
        });
        if let Some(saving) = &mut self.persistence.saving {
            saving.shown += shown;
        }
        step
    }

    /// Aborts the save under way, if there is one. Nothing more is shown, but the save must still be stepped
    /// to its end.
    pub fn abort_save(&mut self) {
        if self.transfer.has_snapshot && self.shutdown.is_under_way() {
            self.fail_export("The source shuts down");
            while self.clean_export() {}
        }
        if let Some(saving) = &mut self.persistence.saving {
            saving.aborted = true;
            self.states.unsaved = None;
            self.feed.end_save();
            self.keyspace.databases.iter_mut().for_each(Database::snapshot_abort);
        }
    }

    /// Like [`Engine::abort_save`], for a save that has failed. It does not count as aborted on purpose.
    pub fn abort_failed_save(&mut self) {
        self.keyspace.databases.iter_mut().for_each(Database::snapshot_abort);
    }

    /// Notes the end of a save. All old values that were kept for it must have been freed.
    pub fn end_save(&mut self, durable: bool, now: Now) {
        let Some(saving) = self.persistence.saving.take() else { return };
        drop(self.hosting.take_child());
        self.hosting.announce_save(
            &self.config,
            if durable { Stage::Ended } else { Stage::Failed },
            saving.purpose,
        );
        self.states.unsaved = None;
        self.feed.end_save();
        self.trace_work(saving.purpose.name(), &[("snapshot", saving.since.wall)], !durable, now.wall);
        if saving.purpose != Purpose::Dump {
            return;
        }
        let last = &mut self.persistence.last;
        if durable {
            (last.ended, last.changes) = (now.wall.seconds(), saving.changes);
            (last.failed, last.unfinished, last.failures) = (false, false, 0);
            self.persistence.saves += 1;
        }
        last.took = Some(now.mono - saving.since.mono);
        // A client that waits for a save, or aborts it, learns how it ended. As in Redis, only other failed
        // saves make the node refuse writes.
        let has_no_file = !durable && saving.in_background;
        last.unfinished |= has_no_file;
        last.failed |= has_no_file && !saving.aborted;
        last.failures += u64::from(has_no_file && !saving.aborted);
    }

    /// The number of background saves that have failed since the last successful save.
    pub(crate) fn failed_saves(&self) -> u64 {
        self.persistence.last.failures
    }

    /// Whether an automatic or a scheduled save is due.
    pub fn save_is_due(&self, now: Now) -> bool {
        let Persistence { last, scheduled, .. } = &self.persistence;
        if !self.may_run(Activity::Save, now.mono) {
            return false;
        }
        if self.group.as_ref().is_some_and(|state| state.is_without_data()) {
            return false;
        }
        if last.failed && last.tried.is_some_and(|tried| now.mono - tried <= RETRY) {
            return false;
        }
        let (changes, seconds) =
            (self.unsaved_changes(), now.wall.seconds() - self.persistence.last_save(self.identity.started));
        let reached = |point: &SavePoint| {
            changes >= point.changes && seconds > i64::try_from(point.seconds).unwrap_or(i64::MAX)
        };
        // With save points, a failed save refuses writes. So no change would ever reach a point and repeat it.
        let is_repeated = last.failed && !self.config.save.0.is_empty();
        *scheduled || is_repeated || self.config.save.0.iter().any(reached)
    }

    /// Changes since the last successful save.
    pub fn unsaved_changes(&self) -> u64 {
        self.changes.saturating_sub(self.persistence.last.changes)
    }

    /// The figures that INFO and LASTSAVE show.
    pub fn save_figures(&self) -> SaveFigures {
        let Persistence { last, saving, saves, .. } = &self.persistence;
        let held = self.keyspace.databases.iter().map(Database::snapshot_memory_bytes);
        SaveFigures {
            changes: self.unsaved_changes(),
            last_save: self.persistence.last_save(self.identity.started),
            last_ok: !last.unfinished,
            last_took: last.took,
            under_way: saving.map(|saving| (saving.since, saving.shown, saving.keys)),
            saves: *saves,
            held_bytes: held.sum(),
        }
    }
}

impl Purpose {
    /// The activity that begins such a snapshot.
    #[doc(hidden)]
    pub fn activity(self) -> Activity {
        match self {
            Purpose::Dump => Activity::Save,
            Purpose::Base => Activity::AofBase,
            Purpose::Backup => Activity::Backup,
            Purpose::Sync => Activity::ReplicaSnapshot,
        }
    }
}

/// Lets the data and the state of the shard remember this moment.
fn begin_walk(engine: &mut Engine, head: &mut SaveHead) {
    engine.states.unsaved = stored::begin_save(engine, head);
    engine.begin_saving_shard_state();
}
