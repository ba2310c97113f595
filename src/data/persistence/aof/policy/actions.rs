//! The settings of the policy, and the actions that it decides on.

use seawall_base::time::Monotonic;

/// When the AOF is synced (`appendfsync`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fsync {
    /// Before a write is answered.
    Always,
    /// Every second.
    EverySecond,
    /// When the operating system decides.
    No,
}

/// The parameters that the policy needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The value of `appendfsync`.
    pub fsync: Fsync,
    /// The value of `no-appendfsync-on-rewrite`.
    pub no_fsync_on_rewrite: bool,
    /// The value of `auto-aof-rewrite-percentage`; 0 disables automatic rewrites.
    pub rewrite_percentage: u64,
    /// The value of `auto-aof-rewrite-min-size`.
    pub rewrite_bytes_min: u64,
}

/// A kind of rewrite.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rewrite {
    /// The AOF in force gets a new increment: `Manifest::begin_rewrite`.
    Beside,
    /// No AOF is in force that could be continued: `Manifest::begin_fresh`.
    Fresh,
}

/// What the node must do. Actions are executed in the order in which they are returned.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Append the first `bytes` of the pending effects to the current file. Call `AofPolicy::on_written`
    /// before anything else happens. Written bytes are no longer pending.
    Write {
        /// At least 1.
        bytes: u64,
    },
    /// Start to sync the current file. Call `AofPolicy::on_synced` when it has ended.
    Sync {
        /// To be passed to `on_synced`.
        ticket: u64,
    },
    /// Truncate the current file by `bytes`, because their sync failed. They are only in the page cache, a
    /// later sync would not report that, and a start would take them for durable. It does no harm if this
    /// fails too.
    CutBack {
        /// At least 1.
        bytes: u64,
    },
    /// Call [`AofPolicy::on_turn`](super::AofPolicy::on_turn) after other tasks have run.
    GoOn,
    /// Call [`AofPolicy::on_tick`](super::AofPolicy::on_tick) at this time or shortly after.
    TickAt(Monotonic),
    /// Write to the file that the rewrite has opened from now on.
    NextFile,
    /// Drop the first `bytes` of the pending effects, because a snapshot contains them.
    Discard {
        /// At least 1.
        bytes: u64,
    },
    /// Replies that wait for this position or an earlier one can be sent.
    Acknowledge {
        /// Greater than in all earlier actions.
        through: u64,
    },
    /// Start a rewrite as soon as possible, then call `AofPolicy::on_rewrite_started`. If it cannot start,
    /// call `AofPolicy::on_rewrite_ended`.
    StartRewrite(Rewrite),
    /// Abort the rewrite that is running or starting, and remove its files. No call is needed afterwards.
    AbandonRewrite,
    /// Refuse clients' writes with MISCONF from now on.
    Refuse {
        /// The error from the disk.
        error: String,
    },
    /// Accept writes again.
    Accept,
    /// End the process without sending any reply, because the promise of `appendfsync always` cannot be kept.
    Exit {
        /// The error from the disk.
        error: String,
    },
}

/// The result of a write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Written {
    /// Everything was written.
    All,
    /// A part was written. The rest is large, so other tasks run first.
    Portion {
        /// Less than requested; 0 if the write is only delayed (DEBUG AOF-FLUSH-SLEEP).
        bytes: u64,
    },
    /// The write has failed. A part may have been written.
    Part {
        /// Number of bytes written, less than requested.
        bytes: u64,
        /// The error from the disk.
        error: String,
    },
}
