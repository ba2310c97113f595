//! What the tasks of the bus share.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::task::Waker;

use tokio::sync::Notify;

use crate::cluster::LinkId;

/// What the tasks of the bus share.
#[derive(Default)]
pub(in crate::node) struct Bus {
    /// The tasks of the links.
    pub links: RefCell<BTreeMap<LinkId, Waker>>,
    /// A command has left something to do.
    pub work: Notify,
    /// A save of nodes.conf has ended.
    pub saved: Notify,
}
