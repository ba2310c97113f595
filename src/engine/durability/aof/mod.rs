//! The engine's part of the AOF: its policy, the actions that the policy wants, and the result of the last
//! rewrite.
//!
//! [`AofPolicy`] only decides. Its inputs come from here (parameters, commands) and from the node (writes,
//! syncs, rewrites). The actions that it wants collect here until the node takes them.

mod events;
pub(crate) mod gate;

use std::time::Duration;

use seawall_base::time::Now;
use seawall_config::{AppendFsync, Config};
use seawall_data::persistence::aof::{Action, AofPolicy, Fsync, Settings};

/// The state of the AOF.
#[derive(Debug)]
pub struct AofState {
    /// Decides when to write, to sync and to reply.
    pub policy: AofPolicy,
    /// The actions that the policy wants, in this order.
    pub actions: Vec<Action>,
    /// A rewrite was requested and has not begun.
    pub scheduled: bool,
    /// Files of the open AOF were removed or replaced, so a start would not load what is written to it.
    #[doc(hidden)]
    pub is_lost: bool,
    /// How often that has happened.
    #[doc(hidden)]
    pub losses: u64,
    /// Writes wait at their gate for a late sync.
    pub(crate) has_waiting_writers: bool,
    /// Since when a rewrite is under way.
    rewriting: Option<Now>,
    last: LastRewrite,
}

/// The result of the last rewrite, for INFO.
#[derive(Clone, Copy, Debug, Default)]
pub struct LastRewrite {
    /// How long the last rewrite took, if there was one.
    pub took: Option<Duration>,
    /// The last rewrite has failed.
    pub failed: bool,
    /// The number of rewrites that have begun.
    pub begun: u64,
    /// The number of failed rewrites since the last successful one.
    pub failures: u64,
}

impl AofState {
    pub(crate) fn new(config: &Config) -> AofState {
        AofState {
            policy: AofPolicy::off(settings(config)),
            actions: Vec::new(),
            scheduled: false,
            is_lost: false,
            losses: 0,
            has_waiting_writers: false,
            rewriting: None,
            last: LastRewrite::default(),
        }
    }

    /// When the rewrite under way began.
    pub fn rewriting(&self) -> Option<Now> {
        self.rewriting
    }

    /// The result of the last rewrite.
    pub fn last_rewrite(&self) -> LastRewrite {
        self.last
    }

    /// Passes an input to the policy, and keeps the actions that it wants.
    pub fn decide(&mut self, input: impl FnOnce(&mut AofPolicy, &mut Vec<Action>)) {
        input(&mut self.policy, &mut self.actions);
    }
}

/// The parameters that the policy needs.
fn settings(config: &Config) -> Settings {
    // A member of a group acknowledges only what is on disk.
    let is_member = config.group.is_enabled();
    let fsync = match config.appendfsync {
        _ if is_member => Fsync::Always,
        AppendFsync::Always => Fsync::Always,
        AppendFsync::EverySecond => Fsync::EverySecond,
        AppendFsync::No => Fsync::No,
    };
    Settings {
        fsync,
        no_fsync_on_rewrite: config.no_appendfsync_on_rewrite && !is_member,
        rewrite_percentage: config.auto_aof_rewrite_percentage,
        rewrite_bytes_min: config.auto_aof_rewrite_min_size_bytes,
    }
}
