//! The engine's part of saving and loading: what is under way, how it ended last, and what is forbidden
//! meanwhile.
//!
//! ```text
//! loading --all is loaded--> idle --begin_save--> saving --end_save--> idle
//!                                                 saving --abort_save--> clearing --end_save--> idle
//! ```
//!
//! A save iterates over all databases and shows the data as it was when the save began, although writes go
//! on. The node writes the files: it takes what [`Engine::save_step`](crate::Engine::save_step) shows, and reports how the save ended.
//!
//! The base of an AOF and the snapshots for replicas are made in the same way. They do not count as saves in
//! INFO.
//!
//! While an AOF is loaded, no key expires: the AOF itself contains the deletions.
//!
//! Guarantees:
//!
//! - There is at most one save at a time.
//! - Changes count as saved only when they are durable.

mod flushed;
mod inline;
mod loading;
mod saving;

pub use loading::insert;

use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_ha::replication::ReplicationId;

use crate::Failure;

/// The saves and loads of this node: what is under way, and how the last ones ended.
#[derive(Debug, Default)]
pub struct Persistence {
    loading: Option<Loading>,
    /// The `used_memory` of the server that has made the snapshot under load, if it has told.
    saved_memory_bytes: Option<u64>,
    /// The key that the file under load has announced as blessed. Its entry comes next.
    pub(crate) next_blessed: Option<Vec<u8>>,
    /// Set while an AOF is loaded, and while commands of the primary are applied: their time in Unix
    /// milliseconds.
    replaying: Option<i64>,
    saving: Option<Saving>,
    /// A save is to begin as soon as possible (BGSAVE SCHEDULE).
    scheduled: bool,
    /// The current request has flushed all data. Its reply waits until the RDB file has been replaced.
    has_flushed: bool,
    last: LastSave,
    /// The number of successful saves.
    saves: u64,
    /// The counters of the last load.
    pub loaded: LoadFigures,
}

/// The progress of a load.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Loading {
    /// When the load began.
    pub since: Now,
    /// The size of the files in bytes.
    pub total_bytes: u64,
    /// The bytes that have been read so far.
    pub loaded_bytes: u64,
}

/// The counters of a load.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LoadFigures {
    /// Keys that were loaded.
    pub keys: u64,
    /// Keys that were left out because they had expired.
    pub expired: u64,
}

/// What a save is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Purpose {
    /// The RDB file.
    #[default]
    Dump,
    /// The base of the AOF.
    Base,
    /// A full resync of replicas.
    Sync,
    /// The base of a backup.
    Backup,
}

impl Purpose {
    /// What the status page and traces call such a save.
    pub fn name(self) -> &'static str {
        match self {
            Purpose::Dump => "save",
            Purpose::Base => "AOF rewrite",
            Purpose::Sync => "snapshot for replicas",
            Purpose::Backup => "base of a backup",
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Saving {
    purpose: Purpose,
    since: Now,
    /// The value of `Engine::changes` when the save began: the file holds these changes.
    changes: u64,
    /// How many keys the save has to show. `shown` is how many it has shown.
    keys: u64,
    shown: u64,
    aborted: bool,
    /// No client waits for the save. If it fails, writes are refused (`stop-writes-on-bgsave-error`).
    in_background: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct LastSave {
    /// When the last successful save or the load at the start ended, in Unix seconds. 0 before that.
    ended: i64,
    /// The value of `Engine::changes` that it saved.
    changes: u64,
    tried: Option<Monotonic>,
    /// A background save has failed since then. Writes are refused (`stop-writes-on-bgsave-error`).
    failed: bool,
    /// A background save has left no file since then, because it failed or was aborted.
    unfinished: bool,
    /// The number of background saves that have failed since then.
    failures: u64,
    took: Option<Duration>,
}

/// What comes before the entries in an RDB file or an AOF base.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SaveHead {
    /// What the save is for.
    pub purpose: Purpose,
    /// For each database, in order: the number of keys, and of those with a TTL.
    pub databases: Vec<(usize, usize)>,
    /// The source texts of the function libraries.
    pub libraries: Vec<Vec<u8>>,
    /// When the save began.
    pub at: Now,
    /// The memory in use at that time, in bytes.
    pub used_memory: usize,
    /// The data's position in the replication stream. `None` if there is none from which a partial resync
    /// could continue.
    pub position: Option<Position>,
    /// The data's [`origin`](crate::roles::replication::Replication::origin).
    pub origin: Option<ReplicationId>,
    /// The primary from which the data comes, as in `replicaof`. Not set in snapshots for replicas, whose
    /// primary is this node.
    pub followed: Option<String>,
    /// The slot imports that are under way, as [values of AUX fields](crate::roles::imports::Imports::AUX).
    pub imports: Vec<Vec<u8>>,
    /// How this node has started. Set only if replicas may get the file.
    pub start: Option<seawall_ha::replication::Start>,
}

/// A position in a replication stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Position {
    /// The stream's replication ID.
    pub id: ReplicationId,
    /// The offset in bytes.
    pub offset: u64,
    /// The database that is selected there.
    pub db: usize,
}

/// The figures that INFO and LASTSAVE show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SaveFigures {
    /// Changes since the last successful save.
    pub changes: u64,
    /// When the last successful save ended, or the node started, in Unix seconds.
    pub last_save: i64,
    /// Whether the last background save left a file.
    pub last_ok: bool,
    /// How long the last save took.
    pub last_took: Option<Duration>,
    /// The save under way: when it began, the keys shown so far, and the keys to be shown.
    pub under_way: Option<(Now, u64, u64)>,
    /// The number of successful saves.
    pub saves: u64,
    /// The memory of old values that are kept for the save under way, in bytes.
    pub held_bytes: usize,
}

/// The error for a save while another one is under way.
pub const IN_PROGRESS: Failure = Failure::fixed("ERR Background save already in progress");
/// The error for a save while the AOF is rewritten, which is a save as well.
pub const REWRITING: Failure = Failure::fixed(
    "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a BGSAVE \
     whenever possible.",
);
impl Persistence {
    pub(crate) fn note_shown(&mut self, keys: u64) {
        self.saving.iter_mut().for_each(|saving| saving.shown = keys);
    }

    /// The progress of the load under way.
    #[inline]
    pub fn loading(&self) -> Option<Loading> {
        self.loading
    }

    /// The time at which commands are applied that have happened before, in Unix milliseconds. They come from
    /// an AOF or from the primary.
    #[inline]
    pub fn replaying(&self) -> Option<i64> {
        self.replaying
    }

    /// What the save under way is for.
    pub fn saving_for(&self) -> Option<Purpose> {
        self.saving.map(|saving| saving.purpose)
    }

    /// The number of keys that the save under way has shown.
    pub fn shown(&self) -> u64 {
        self.saving.map_or(0, |saving| saving.shown)
    }

    /// When the last successful save ended, or else the node started, in Unix seconds.
    fn last_save(&self, started: Now) -> i64 {
        self.last.ended.max(started.wall.seconds())
    }

    /// Whether a save is under way.
    pub fn is_saving(&self) -> bool {
        self.saving.is_some()
    }

    /// Whether the save under way was aborted. Its output must then be discarded.
    pub fn is_aborted(&self) -> bool {
        self.saving.is_some_and(|saving| saving.aborted)
    }

    /// Whether a background save has failed since the last successful one.
    #[inline]
    pub fn has_failed(&self) -> bool {
        self.last.failed
    }

    /// Lets a save begin as soon as possible.
    pub fn schedule(&mut self) {
        self.scheduled = true;
    }
}
