//! The disks that faults have destroyed. A loss of writes is excused only if these were a majority, and another group
//! has taken the place of the first one.

use std::fmt;
use std::time::Duration;

use seawall_checker::loss::{Allowance, Cause};
use seawall_engine::Engine;
use seawall_ha::group::{Membership, Position, STATE_FILE, SavedState};
use seawall_scenario::Harm;

use super::OperatedGroup;
use crate::deployment::Number;
use crate::invariant::group::Rules;
use crate::topology::Topology;

/// The group that follows one without a majority of its disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Successor {
    /// GROUP FORCE continues with the log of this member.
    Forced(Number),
    /// No log is left.
    Empty,
}

impl fmt::Display for Successor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Successor::Forced(node) => {
                write!(f, "a majority was destroyed. The group was down until GROUP FORCE at n{}", node + 1)
            }
            Successor::Empty => write!(f, "all that had the data were destroyed. An empty group was formed"),
        }
    }
}

impl OperatedGroup {
    /// A fault is about to erase or damage the files of this member.
    pub fn on_destroyed_disk(&self, node: Number, harm: Harm) {
        self.destroyed.borrow_mut().extend(self.saved_state(node).map(|state| state.disk));
        self.group.rules.borrow_mut().tampered.push(node);
        let is_new = |other| self.saved_state(other).is_none_or(|state| state.group.is_none());
        // Servers that are all new form a group without an operator.
        if harm == Harm::Wipe && self.nodes().filter(|other| *other != node).all(is_new) {
            self.expect(Successor::Empty);
        }
    }

    /// The group that has taken the place of the first one, if any has.
    pub fn successor(&self) -> Option<Successor> {
        self.successor.get()
    }

    /// Tells the invariants and the loss meter that another group follows.
    pub(super) fn expect(&self, successor: Successor) {
        self.successor.set(Some(successor));
        match successor {
            Successor::Forced(_) => self.group.rules.borrow_mut().is_forced = true,
            Successor::Empty => *self.group.rules.borrow_mut() = Rules::default(),
        }
        for node in 0..self.deployment().len() as u32 {
            let (time, cause) = (Duration::ZERO..Duration::MAX, Cause::Restarted);
            self.shared().ledger.borrow_mut().allow(Allowance::Acknowledged { node, time, cause });
        }
    }

    /// What has to follow the group. `None` if the member with the best log can get the votes of a majority.
    pub(super) fn needed_successor(&self) -> Option<Successor> {
        let log_of = |node| Some((self.deployment().inspect(node, |engine| self.intact_log(engine))??, node));
        let best = self.nodes().filter_map(log_of).max_by_key(|((end, _), _)| *end);
        let Some(((_, members), node)) = best else {
            return (!self.has_intact_disk()).then_some(Successor::Empty);
        };
        let destroyed = self.destroyed.borrow();
        (!members.has_majority(|disk| !destroyed.contains(&disk))).then_some(Successor::Forced(node))
    }

    /// The end of a member's log, and the members that it names.
    fn intact_log(&self, engine: &Engine) -> Option<(Position, Membership)> {
        let group = &engine.group.as_ref()?.group;
        let log = group.raft().map(|raft| raft.log()).filter(|log| log.exists())?;
        (!self.destroyed.borrow().contains(&group.disk())).then(|| (log.end(), log.membership()))
    }

    /// Whether a disk that no fault has destroyed holds a log, whatever its server makes of it.
    fn has_intact_disk(&self) -> bool {
        let mut states = self.nodes().filter_map(|node| self.saved_state(node));
        states.any(|state| state.has_log && !self.destroyed.borrow().contains(&state.disk))
    }

    fn saved_state(&self, node: Number) -> Option<SavedState> {
        let deployment = self.deployment();
        SavedState::parse(&deployment.sim().read_file(deployment.id(node), STATE_FILE.as_ref()).ok()?)
    }
}
