//! What a power loss would leave of a disk, and how the disk has been.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::Disk;

/// A disk whose syncs may take longer than this counts as slow.
const SYNC_MAX: Duration = Duration::from_millis(20);

impl Disk {
    /// All files after a power loss that keeps no unsynced content. It keeps all unsynced changes of names, or none.
    /// Either can be the worse case: a name may be missing, or lead to a file without its content.
    pub(crate) fn remains(&self, keeps_names: bool) -> Vec<(PathBuf, Vec<u8>)> {
        let copy = |(path, inode)| (path, self.store.durable(inode).unwrap_or_default().to_vec());
        self.store.tree.files_left(keeps_names).into_iter().map(copy).collect()
    }

    /// One file after a power loss that keeps nothing unsynced.
    pub(crate) fn durable(&self, path: &Path) -> Option<&[u8]> {
        self.store.durable(self.store.tree.find_durable(path)?)
    }

    pub(super) fn note_replacement(&mut self, from: &Path, to: &Path) {
        let inode = self.store.tree.find_file(to).and(self.store.tree.find_file(from)).ok();
        let Some(content) = inode.and_then(|inode| self.store.content(inode)) else { return };
        let mut bytes = vec![0; content.length() as usize];
        content.read_at(&mut bytes, 0);
        // An increment is in use while it is renamed. What has its name is in no manifest.
        if bytes != content.durable() && !to.to_string_lossy().ends_with(".incr.aof") {
            self.replaced_early = Some(to.display().to_string());
        }
    }

    /// The number of changes of names that are not durable yet.
    pub(crate) fn pending_names(&self) -> usize {
        self.store.tree.pending_count()
    }

    /// Until when the disk has failed or is slow. An operation that begins `now` ends by then.
    pub(crate) fn troubled_until(&self, now: Duration) -> Duration {
        let slowest = self.settings.sync_latency.end.max(self.settings.write_latency.end);
        let until = if slowest > SYNC_MAX { now + slowest } else { Duration::from_nanos(self.failed_at) };
        until.max(Duration::from_nanos(self.hold.until))
    }

    pub(crate) fn has_just_failed(&self, now: Duration) -> bool {
        self.failed_at > 0 && now < Duration::from_nanos(self.failed_at) + SYNC_MAX
    }

    /// When an operator or bit rot last changed the disk.
    pub(crate) fn touched_at(&self) -> Option<Duration> {
        self.touched_at.map(Duration::from_nanos)
    }
}
