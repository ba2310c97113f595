//! The state of the tasks for shared users.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;

use seawall_engine::Failure;
use seawall_runtime::Monotonic;

/// The state of the tasks for shared users.
#[derive(Default)]
pub(crate) struct UserTasks {
    /// CONFIG SET may change `dir` and `dbfilename`, and the file stays where the start has read it.
    pub(super) path: PathBuf,
    /// By the address of the other node.
    pub(super) exchanges: RefCell<BTreeMap<(String, u16), Exchanges>>,
}

impl UserTasks {
    pub fn new(path: PathBuf) -> UserTasks {
        UserTasks { path, exchanges: RefCell::default() }
    }
}

/// The exchanges with one node.
#[derive(Default)]
pub(super) struct Exchanges {
    pub is_running: bool,
    pub due_at: Monotonic,
    /// The number of this node's own changes when the last one began.
    pub told_changes: u64,
    /// Why the last one has failed.
    pub failure: Option<Failure>,
    pub warned_at: Option<Monotonic>,
}
