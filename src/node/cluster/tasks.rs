//! What the tasks of the bus share.

use seawall_ha::cluster::LinkId;
use tokio::sync::Notify;

use crate::peer::WakeUps;

/// What the tasks of the bus share.
#[derive(Default)]
pub(crate) struct BusTasks {
    pub(super) wake_ups: WakeUps<LinkId>,
    /// A command has left something to do.
    pub work: Notify,
}
