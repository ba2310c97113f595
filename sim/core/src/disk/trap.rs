//! Traps: faults that wait for one particular disk operation. With them a test can put a crash or an error at
//! every step that a node takes on its disk. A trap skips some operations, strikes the next ones, and is then
//! used up.

use std::time::Duration;

/// A disk operation that a trap can strike. Opening an existing file, listing a directory and reading a
/// length change nothing and are not included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// A new file is created.
    Create,
    /// Bytes are read.
    Read,
    /// Bytes are appended or written at an offset.
    Write,
    /// A file is truncated or extended.
    SetLength,
    /// A sync of a file completes.
    Sync,
    /// A sync of a directory completes.
    DirectorySync,
    /// A file or directory is renamed. A trap matches the new path.
    Rename,
    /// A file is removed.
    Remove,
    /// Directories are created.
    CreateDirectory,
}

impl Operation {
    /// All operations that change something, without syncs.
    pub const WRITES: &[Operation] = &[
        Operation::Create,
        Operation::Write,
        Operation::SetLength,
        Operation::Rename,
        Operation::Remove,
        Operation::CreateDirectory,
    ];

    /// All operations that change what is on the disk, so that a crash before or after them makes a
    /// difference.
    pub const CHANGES: &[Operation] = &[
        Operation::Create,
        Operation::Write,
        Operation::SetLength,
        Operation::Sync,
        Operation::DirectorySync,
        Operation::Rename,
        Operation::Remove,
        Operation::CreateDirectory,
    ];
}

/// What a trap does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The operation fails with EIO. If it is a sync, the data that it should have made durable are given up.
    Fail,
    /// The disk is full. A write can only fill up the file's last sector. If nothing fits there, it fails
    /// with ENOSPC.
    Full,
    /// The process ends, as by `kill -9`.
    Crash(When),
    /// The machine loses its power.
    PowerLoss(When),
}

/// The moment of a crash or power loss within an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// Before the operation does anything.
    Before,
    /// In the middle: the first part of a write is done. Other operations cannot be done in part, and are
    /// treated as with `Before`.
    Midway,
    /// When the operation is done, but before its result is returned.
    After,
}

/// A record of what a trap did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Strike {
    /// The moment, by true time.
    pub at: Duration,
    /// What the trap did.
    pub effect: Effect,
    /// The operation that it struck.
    pub operation: Operation,
    /// The path of the file or directory.
    pub path: String,
}

/// A fault that waits for one particular disk operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trap {
    /// The operations that it counts and strikes.
    pub operations: &'static [Operation],
    /// Only operations on paths that contain this text count. An empty text matches all.
    pub path: String,
    /// The number of matching operations that it skips first.
    pub skip: u64,
    /// The number of matching operations that it strikes after that.
    pub times: u64,
    /// What it does.
    pub effect: Effect,
}

impl Trap {
    /// A trap that strikes the next of these operations, on any file.
    pub fn on(operations: &'static [Operation], effect: Effect) -> Trap {
        Trap { operations, path: String::new(), skip: 0, times: 1, effect }
    }

    /// Counts an operation. Returns the effect if the trap strikes it.
    pub(super) fn step(&mut self, operation: Operation, path: &str) -> Option<Effect> {
        if !self.operations.contains(&operation) || !path.contains(&self.path) || self.times == 0 {
            return None;
        }
        if self.skip > 0 {
            self.skip -= 1;
            return None;
        }
        self.times -= 1;
        Some(self.effect)
    }
}
