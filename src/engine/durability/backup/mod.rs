//! The state of BACKUP. The node writes the files.
//!
//! ```text
//! idle ──START──► pending ──► snapshotting ──► incrementing ──SEAL──► sealing ──► sealed ──CLEANUP──► idle
//!                    ▲             │
//!                    └─ FLUSHALL ──┘          ABORT, an error, or other data: failed, which START accepts too
//! ```
//!
//! A backup is a snapshot, and a [copy](super::effects::Effects::begin_copy) of all effects from that moment to
//! the seal. It shares nothing with the AOF. So it works the same with and without one and in a group, and a
//! backup that fails cannot harm the AOF.

mod copy;
mod steps;

use std::path::PathBuf;

use crate::Failure;

const NOT_RUNNING: Failure = Failure::fixed("ERR No backup in progress");
const RUNNING: Failure =
    Failure::fixed("ERR A backup is already in progress. Use BACKUP SEAL or BACKUP ABORT");
const SEALED: Failure = Failure::fixed("ERR A sealed backup exists. Copy it, then use BACKUP CLEANUP");
const SEALING: Failure = Failure::fixed("ERR The backup is being sealed");
const NO_BASE: Failure =
    Failure::fixed("ERR The base of the backup is not complete. Wait for the state 'incrementing'");

/// How far a backup is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Stage {
    /// There is no backup.
    #[default]
    Idle,
    /// The snapshot waits for another save, a load or a script.
    Pending,
    /// The base is being written.
    Snapshotting,
    /// The base is complete, and effects are added to the increment.
    Incrementing,
    /// BACKUP SEAL waits until all files are durable.
    Sealing,
    /// The files are complete and do not change.
    Sealed,
    /// The last backup was given up.
    Failed,
}

impl Stage {
    /// Its name in BACKUP STATUS.
    pub fn word(self) -> &'static str {
        match self {
            Stage::Idle => "idle",
            Stage::Pending => "pending",
            Stage::Snapshotting => "snapshotting",
            Stage::Incrementing | Stage::Sealing => "incrementing",
            Stage::Sealed => "sealed",
            Stage::Failed => "failed",
        }
    }

    /// Whether a backup was started, and has neither been sealed nor failed.
    pub fn is_running(self) -> bool {
        !matches!(self, Stage::Idle | Stage::Sealed | Stage::Failed)
    }
}

/// The present backup.
#[derive(Debug, Default)]
pub struct Backup {
    /// How far it is.
    pub stage: Stage,
    /// Why it has failed.
    pub error: String,
    /// When it was started, in Unix seconds; 0 if there is none.
    pub started: i64,
    /// Counts the backups since the node started.
    pub number: u64,
    /// The number of the last backup that was sealed, and the time of its seal in Unix seconds.
    pub last_sealed: Option<(u64, i64)>,
    /// When `seawall backup` last reported a complete backup, in Unix seconds.
    pub last_reported: Option<i64>,
    /// Where its files are. CONFIG SET dir does not move them.
    pub directory: PathBuf,
    /// Whether a task is writing or removing files. Only one may.
    pub has_task: bool,
}

impl Backup {
    /// Refuses BACKUP START while there is a backup.
    pub fn check_start(&self) -> Result<(), Failure> {
        match self.stage {
            Stage::Idle | Stage::Failed => Ok(()),
            Stage::Sealed => Err(SEALED),
            _ => Err(RUNNING),
        }
    }

    /// Refuses BACKUP CLEANUP while a backup is being made.
    pub fn check_cleanup(&self) -> Result<(), Failure> {
        if self.stage.is_running() { Err(RUNNING) } else { Ok(()) }
    }

    /// Refuses BACKUP SEAL and BACKUP ABORT unless a backup is being made, and is not being sealed.
    pub fn check_open(&self) -> Result<(), Failure> {
        match self.stage {
            Stage::Idle => Err(NOT_RUNNING),
            Stage::Failed => Err(Failure::new(format!("ERR The backup has failed: {}", self.error))),
            Stage::Sealed => Err(SEALED),
            Stage::Sealing => Err(SEALING),
            Stage::Pending | Stage::Snapshotting | Stage::Incrementing => Ok(()),
        }
    }

    /// Begins a backup into this directory.
    pub fn start(&mut self, directory: PathBuf, started: i64) {
        self.forget();
        (self.stage, self.directory, self.started) = (Stage::Pending, directory, started);
        self.number += 1;
    }

    /// BACKUP SEAL.
    pub fn begin_seal(&mut self) -> Result<(), Failure> {
        self.check_open()?;
        if self.stage != Stage::Incrementing {
            return Err(NO_BASE);
        }
        self.stage = Stage::Sealing;
        Ok(())
    }

    /// Notes that the manifest is durable.
    pub fn end_seal(&mut self, sealed: i64) {
        (self.stage, self.last_sealed) = (Stage::Sealed, Some((self.number, sealed)));
    }

    /// Notes that a client has stored a complete backup elsewhere.
    pub fn note_reported(&mut self, seconds: i64) {
        self.last_reported = Some(seconds);
    }

    /// When the last backup was sealed or reported, in Unix seconds.
    pub(crate) fn last_time(&self) -> Option<i64> {
        self.last_sealed.map(|(_, at)| at).max(self.last_reported)
    }

    /// When the present backup was sealed, in Unix seconds.
    pub fn sealed(&self) -> Option<i64> {
        self.last_sealed.filter(|_| self.stage == Stage::Sealed).map(|(_, sealed)| sealed)
    }

    /// Returns to idle. The files must not be listed any more.
    pub fn forget(&mut self) {
        (self.stage, self.error, self.started) = (Stage::Idle, String::new(), 0);
    }
}
