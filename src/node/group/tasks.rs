//! What the tasks of a member share.

use std::cell::Cell;

use seawall_ha::group::LinkId;
use tokio::sync::{Mutex, Notify};

use crate::peer::{Names, WakeUps};

/// What the tasks of a member share.
#[derive(Default)]
pub(crate) struct GroupTasks {
    /// The state machine has had an input, or more of the log is on disk.
    pub work: Notify,
    /// There may be entries to apply, or data to load.
    pub applicable: Notify,
    pub names: Names,
    /// A recent offset that is committed, and the database that the log has selected there.
    pub selected: Cell<(u64, usize)>,
    pub(super) wake_ups: WakeUps<LinkId>,
    /// Held while the log is truncated or replaced.
    pub(super) files: Mutex<()>,
}
