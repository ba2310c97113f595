//! The steps of a backup that concern the whole engine.

use std::path::PathBuf;

use seawall_base::time::Now;
use seawall_data::persistence::aof::{Names, SealedBackup};

use super::Stage;
use crate::Engine;
use crate::durability::persistence::{Purpose, SaveHead};

impl Engine {
    /// Begins the snapshot of a pending backup, and the copy of effects. `None` if that is not possible now.
    pub fn begin_backup_base(&mut self, now: Now) -> Option<SaveHead> {
        // The snapshot contains effects that have not been handed over, and the copy would repeat them.
        let head = self.effects.is_empty().then(|| self.begin_save(Purpose::Backup, now))?.ok()?;
        self.effects.begin_copy();
        self.backup.stage = Stage::Snapshotting;
        Some(head)
    }

    /// Lets the backup wait for another snapshot, because FLUSHALL or a shutdown has aborted its first.
    pub fn repeat_backup_base(&mut self) {
        self.effects.end_copy();
        self.backup.stage = Stage::Pending;
    }

    /// Gives up the backup that is being made, if there is one. Its task then removes the files.
    pub fn fail_backup(&mut self, why: &str) {
        if !self.backup.stage.is_running() {
            return;
        }
        (self.backup.stage, self.backup.error) = (Stage::Failed, why.to_owned());
        self.effects.end_copy();
        if self.persistence.saving_for() == Some(Purpose::Backup) {
            self.abort_save();
        }
    }

    /// Call it when the data change without effects. A backup whose snapshot has begun would lack the change.
    pub fn note_unlogged_change(&mut self) {
        if self.backup.stage != Stage::Pending {
            self.fail_backup("the data were replaced by a full resync, a rollback or a DEBUG command");
        }
    }

    /// The files of the backup that do not change any more (BACKUP LIST).
    pub fn backup_files(&self) -> Vec<PathBuf> {
        let count = match self.backup.stage {
            Stage::Incrementing | Stage::Sealing => 1,
            Stage::Sealed => 3,
            _ => 0,
        };
        let files = SealedBackup::files(&Names { file: self.config.appendfilename.clone() });
        files.iter().take(count).map(|name| self.backup.directory.join(name)).collect()
    }

    /// Whether the sealed backup is older than `backup-sealed-ttl`.
    pub fn has_expired_backup(&self, now: Now) -> bool {
        let ttl = self.config.backup_sealed_ttl_seconds;
        self.backup.sealed().is_some_and(|sealed| ttl > 0 && now.wall.seconds().saturating_sub(sealed) > ttl)
    }
}
