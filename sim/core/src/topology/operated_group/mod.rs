//! A group as its user runs it. Clients ask the members for the primary, and an operator follows docs/strong-mode.md.
//!
//! | file | what it does |
//! |---|---|
//! | `disks` | knows which disks the faults have destroyed, and whether a majority is left |
//! | `procedures` | what the operator does: a member leaves, or the group is continued without a majority |

mod disks;
mod procedures;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_ha::group::DiskId;

use super::{Group, Pending, Topology};
use crate::deployment::{Deployment, Number, address};
use crate::session::Way;
use crate::workload::replicated::Shared;
use disks::Successor;

/// The port on which a member answers as a sentinel.
const SENTINEL_PORT: u16 = 26379;

/// A group in which all servers are meant to be voters.
pub struct OperatedGroup {
    pub group: Rc<Group>,
    /// `group-timeout`.
    timeout: Duration,
    /// The disks that were erased or damaged.
    destroyed: RefCell<BTreeSet<DiskId>>,
    /// The servers that the primary may not add unless they get GROUP JOIN.
    to_join: RefCell<BTreeSet<Number>>,
    successor: Cell<Option<Successor>>,
}

impl OperatedGroup {
    pub fn new(group: Group, timeout: Duration) -> OperatedGroup {
        OperatedGroup {
            group: Rc::new(group),
            timeout,
            destroyed: RefCell::default(),
            to_join: RefCell::default(),
            successor: Cell::new(None),
        }
    }

    /// The address at which a member answers as a sentinel.
    pub fn sentinel_address(node: Number) -> SocketAddr {
        SocketAddr::new(address(node).ip(), SENTINEL_PORT)
    }

    fn deployment(&self) -> &Deployment {
        &self.shared().deployment
    }

    /// How long its operator tries a procedure again. TCP may need a minute after a fault.
    pub(super) fn patience(&self) -> Duration {
        Duration::from_secs(60).max(10 * self.timeout)
    }

    fn nodes(&self) -> impl Iterator<Item = Number> {
        self.group.nodes.iter().copied()
    }

    async fn fail_over(&self, to: Number) -> Option<Number> {
        self.group.hand_over(to).await?;
        let serves = || self.group.serves(to).then_some(()).ok_or_else(String::new);
        self.shared().wait(2 * self.timeout, "after FAILOVER", serves).await.ok().map(|()| to)
    }
}

impl Topology for OperatedGroup {
    fn shared(&self) -> &Shared {
        self.group.shared()
    }

    fn has_own_limits(&self) -> bool {
        self.group.has_own_limits()
    }

    fn members(&self) -> Vec<Number> {
        self.group.members()
    }

    fn groups(&self) -> &[OperatedGroup] {
        std::slice::from_ref(self)
    }

    fn way(&self, client: usize) -> Way {
        let sentinels = self.nodes().map(OperatedGroup::sentinel_address).collect();
        Way::Service {
            sentinels: Rc::new(RefCell::new(sentinels)),
            next: client,
            keeps_primary: false,
            kept: None,
        }
    }

    fn check_order(&self) -> Result<(), String> {
        self.group.check_order()
    }

    fn copies(&self) -> Vec<Vec<Number>> {
        self.group.copies()
    }

    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        Box::pin(self.fail_over(to))
    }

    fn describe(&self) -> String {
        self.group.describe()
    }
}
