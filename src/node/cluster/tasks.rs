//! What the tasks of the bus share.

use tokio::sync::Notify;

use crate::cluster::LinkId;
use crate::node::peer::WakeUps;

/// What the tasks of the bus share.
#[derive(Default)]
pub(in crate::node) struct BusTasks {
    pub(super) wake_ups: WakeUps<LinkId>,
    /// A command has left something to do.
    pub work: Notify,
}
